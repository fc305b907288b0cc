// Benchmarks Redisson's locks with a port of ../../support/workload.cpp. ../README.md describes the protocol.

import io.netty.channel.EventLoopGroup;
import io.netty.channel.nio.NioEventLoopGroup;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.redisson.Redisson;
import org.redisson.api.RBucket;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** A single run of a workload, together with its results. */
public class Peer {
    static final Scanner input = new Scanner(System.in);
    // The clients share their thread pools, because each would otherwise start 48 threads.
    static final EventLoopGroup eventLoops = new NioEventLoopGroup(Runtime.getRuntime().availableProcessors());
    static final ExecutorService executor = Executors.newFixedThreadPool(4);
    static String address, user, password;
    static int database;

    final String pattern, prefix;
    final int threads, clientCount, names, operations;
    final long sectionNanos, spreadNanos, pauseNanos, leaseMillis;
    final Consumer<String> stopwatch;

    final AtomicLong overlaps = new AtomicLong(), lost = new AtomicLong();
    final List<List<Long>> latencyNanos = new ArrayList<>(); // Indexed by thread.
    final List<RedissonClient> clients = new ArrayList<>();

    Peer(String request, Consumer<String> stopwatch) {
        Scanner fields = new Scanner(request);
        pattern = fields.next();
        threads = fields.nextInt();
        clientCount = fields.nextInt();
        names = fields.nextInt();
        sectionNanos = fields.nextLong() * 1000;
        spreadNanos = fields.nextLong() * 1000;
        pauseNanos = fields.nextLong() * 1000;
        leaseMillis = fields.nextLong();
        operations = fields.nextInt();
        prefix = fields.next();
        this.stopwatch = stopwatch;
        for (int i = 0; i < threads; ++i) latencyNanos.add(new ArrayList<>());
    }

    RedissonClient newClient() {
        Config config = new Config()
                .setEventLoopGroup(eventLoops)
                .setExecutor(executor)
                .setCodec(StringCodec.INSTANCE)
                .setCheckLockSyncedSlaves(false)
                .setLockWatchdogTimeout(leaseMillis);
        if (!user.isEmpty()) config.setUsername(user);
        if (!password.isEmpty()) config.setPassword(password);
        config.useSingleServer()
                .setAddress(address)
                .setDatabase(database)
                .setTimeout(60_000)
                .setConnectTimeout(60_000)
                .setSubscriptionTimeout(60_000)
                .setConnectionMinimumIdleSize(1)
                .setSubscriptionsPerConnection(100_000); // The default allows only 250 concurrent waits.
        clients.add(Redisson.create(config));
        return clients.get(clients.size() - 1);
    }

    void release(RLock lock) {
        try {
            lock.unlock();
        } catch (IllegalMonitorStateException notHeld) {
            lost.incrementAndGet();
        }
    }

    List<RLock> acquireAll(RedissonClient client) {
        List<RLock> locks = new ArrayList<>();
        for (int name = 0; name < names; ++name) locks.add(client.getLock(prefix + name));
        locks.forEach(RLock::lock);
        return locks;
    }

    static Thread startThread(Runnable body) {
        Thread thread = new Thread(body);
        thread.start();
        return thread;
    }

    RLock exclusiveLock(RedissonClient client, String name) {
        return switch (pattern) {
            case "fifo_turns" -> client.getFairLock(name);
            case "read_write_turns" -> client.getReadWriteLock(name).writeLock();
            default -> client.getLock(name);
        };
    }

    /** Parks in a loop, because a permit left over from an earlier wait makes parkNanos return at once. */
    static void sleep(long nanos) {
        for (long end = System.nanoTime() + nanos; nanos > 0; nanos = end - System.nanoTime())
            LockSupport.parkNanos(nanos);
    }

    /** Returns the latency of one operation, which is only its wait in the pattern "turns". */
    long cycle(RLock lock, int weight, AtomicInteger holders, RBucket<String> counter, long section) {
        long start = System.nanoTime();
        lock.lock();
        long wait = System.nanoTime() - start;
        int others = holders.getAndAdd(weight); // A writer weighs as much as all threads, and a reader 1.
        if (others + weight > threads) overlaps.incrementAndGet();
        if (pattern.endsWith("turns")) sleep(section);
        while (System.nanoTime() - start < wait + section) {}
        if (pattern.equals("updates")) {
            String value = Objects.requireNonNullElse(counter.get(), "0"); // The warm-up starts without a counter.
            counter.set(Long.toString(Long.parseLong(value) + 1));
        }
        holders.addAndGet(-weight);
        release(lock);
        return pattern.endsWith("turns") ? wait : System.nanoTime() - start;
    }

    void cycles() throws InterruptedException {
        for (int i = 0; i < clientCount; ++i) newClient();
        List<AtomicInteger> holdersOfName = new ArrayList<>();
        for (int name = 0; name < names; ++name) holdersOfName.add(new AtomicInteger());
        AtomicInteger begun = new AtomicInteger();
        CountDownLatch ready = new CountDownLatch(threads), finished = new CountDownLatch(threads);
        Semaphore started = new Semaphore(0), timed = new Semaphore(0);
        List<Thread> contenders = new ArrayList<>();
        for (int i = 0; i < threads; ++i) {
            RLock lock = exclusiveLock(clients.get(i % clientCount), prefix + i % names);
            RLock readLock = clients.get(i % clientCount).getReadWriteLock(prefix + i % names).readLock();
            RBucket<String> counter = clients.get(i % clientCount).getBucket(prefix + "counter");
            AtomicInteger holders = holdersOfName.get(i % names);
            List<Long> latencies = latencyNanos.get(i);
            contenders.add(startThread(() -> {
                cycle(lock, threads, holders, counter, 0);
                ready.countDown();
                started.acquireUninterruptibly();
                for (int number = begun.getAndIncrement(); number < operations; number = begun.getAndIncrement()) {
                    boolean isReader = pattern.equals("read_write_turns") && number % 10 != 0;
                    long hold = sectionNanos + spreadNanos * (number * 37L % 101) / 100;
                    if (isReader) latencies.add(cycle(readLock, 1, holders, counter, hold));
                    else latencies.add(cycle(lock, threads, holders, counter, hold));
                    if (pauseNanos > 0) sleep(pauseNanos);
                }
                finished.countDown();
                timed.acquireUninterruptibly();
            }));
        }
        ready.await();
        stopwatch.accept("start");
        started.release(threads);
        finished.await();
        stopwatch.accept("stop");
        timed.release(threads);
        for (Thread thread : contenders) thread.join();
    }

    void handOverEachLock(RedissonClient holder, RedissonClient waiter) throws InterruptedException {
        List<RLock> held = acquireAll(holder);
        long[] granted = new long[names];
        List<Thread> waiters = new ArrayList<>();
        for (int i = 0; i < names; ++i) {
            int name = i;
            waiters.add(startThread(() -> {
                RLock lock = waiter.getLock(prefix + name);
                lock.lock();
                granted[name] = System.nanoTime();
                release(lock);
            }));
        }
        Thread.sleep(5 + names / 2);
        for (int name = 0; name < names; ++name) {
            long released = System.nanoTime();
            release(held.get(name));
            waiters.get(name).join();
            if (granted[name] < released) overlaps.incrementAndGet();
            latencyNanos.get(0).add(granted[name] - released);
        }
    }

    void handOvers() throws InterruptedException {
        RedissonClient holder = newClient(), waiter = newClient();
        stopwatch.accept("start");
        while (latencyNanos.get(0).size() < operations) handOverEachLock(holder, waiter);
        stopwatch.accept("stop");
    }

    /** Runs the workload and returns the result line of the protocol. */
    String run() throws InterruptedException {
        switch (pattern) {
            case "cycles", "updates", "turns", "fifo_turns", "read_write_turns" -> cycles();
            case "hand_overs" -> handOvers();
            default -> throw new IllegalArgumentException("unknown pattern " + pattern);
        }
        clients.parallelStream().forEach(client -> client.shutdown(0, 1, TimeUnit.SECONDS));

        IntSummaryStatistics counts = latencyNanos.stream().mapToInt(List::size).summaryStatistics();
        StringBuilder line = new StringBuilder(overlaps + " " + lost + " " + counts.getMax() + " " + counts.getMin());
        latencyNanos.stream().flatMap(List::stream).forEach(nanos -> line.append(' ').append(nanos / 1e3));
        return line.toString();
    }

    /** Runs every pattern so that JIT compilation is finished before the measurements. */
    static void warmUp(String prefix) throws InterruptedException {
        List<String> requests = List.of(
                "cycles 64 1 64 0 0 0 120000 50000", "cycles 4 4 1 10 0 0 120000 5000",
                "hand_overs 1 1 500 0 0 0 120000 2000",
                "cycles 1 1 1 0 0 0 120000 10000", "updates 1 1 1 0 0 0 120000 5000",
                "fifo_turns 4 4 1 0 0 0 10000 2000", "read_write_turns 4 4 1 0 0 0 10000 2000");
        for (int round = 0; round < 2; ++round)
            for (String request : requests) new Peer(request + " " + prefix, event -> {}).run();
    }

    static void notifySuite(String event) {
        System.out.println(event);
        input.nextLine();
    }

    static void readAddress() {
        address = "redis://" + input.nextLine() + ":" + input.nextLine();
    }

    public static void main(String[] arguments) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        readAddress();
        database = Integer.parseInt(input.nextLine());
        user = input.nextLine();
        password = input.nextLine();
        warmUp(input.nextLine());
        System.out.println("ready");
        while (input.hasNextLine()) {
            readAddress();
            System.out.println(new Peer(input.nextLine(), Peer::notifySuite).run());
        }
        System.exit(0);
    }
}
