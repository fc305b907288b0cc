// This file fails to compile if the library's warning flags leak into the consumer.
int sloppy(int count, double unused) {
    unsigned char small = count;
    int shadow = small;
    {
        int shadow = (int)3.5;
        small += shadow;
    }
    return shadow + small;
}
