import java.util.concurrent.atomic.LongAdder;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Arguments: seconds, then the addresses of the sentinels. For each line of input, prints the lock cycles per second. */
public class Locks {
    static final int THREADS = 16;

    public static void main(String[] arguments) throws Exception {
        Config config = new Config();
        var sentinels = config.useSentinelServers().setMasterName("mymaster");
        for (int n = 1; n < arguments.length; n++) {
            sentinels.addSentinelAddress("redis://" + arguments[n]);
        }
        RedissonClient client = Redisson.create(config);
        for (var input = new java.util.Scanner(System.in); input.hasNextLine(); input.nextLine()) {
            System.out.println(measure(client, Double.parseDouble(arguments[0])));
        }
        client.shutdown();
    }

    static double measure(RedissonClient client, double seconds) throws InterruptedException {
        LongAdder cycles = new LongAdder();
        long began = System.nanoTime();
        Thread[] threads = new Thread[THREADS];
        for (int n = 0; n < THREADS; n++) {
            RLock lock = client.getLock("lock:" + n);
            threads[n] = new Thread(() -> {
                while (System.nanoTime() - began < seconds * 1e9) {
                    lock.lock();
                    lock.unlock();
                    cycles.increment();
                }
            });
            threads[n].start();
        }
        for (Thread thread : threads) {
            thread.join();
        }
        return cycles.sum() * 1e9 / (System.nanoTime() - began);
    }
}
