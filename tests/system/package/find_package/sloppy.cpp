// A user's file that fails with our warning flags: they must not leak into the user's project.
int sloppy(int count, double unused) {
    unsigned char small = count;
    int shadow = small;
    {
        int shadow = (int)3.5;
        small += shadow;
    }
    return shadow + small;
}
