import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RBucket;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.NettyHook;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Users of locks without retries, for tests/bench/library_groups.py, which describes input and output. */
public class Groups {
    static volatile long pause;

    public static void main(String[] arguments) throws Exception {
        Map<String, Group> groups = new HashMap<>();
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            String[] words = input.nextLine().split(" ");
            if (words[0].equals("stop")) {
                break;
            } else if (words[0].equals("pause")) {
                pause = Long.parseLong(words[1]);
            } else {
                if (groups.containsKey(words[1])) {
                    groups.get(words[1]).close();
                }
                groups.put(words[1], new Group(words[1], words[2] + ":" + words[3]));
                System.out.println("moved " + words[1]);
            }
        }
        for (Group group : groups.values()) {
            group.close();
        }
        System.exit(0);
    }

    static class Group implements NettyHook {
        final String name;
        final RedissonClient client;
        final Thread thread = new Thread(this::work);
        volatile boolean stopping;
        volatile boolean closing;

        Group(String name, String address) {
            this.name = name;
            Config config = new Config().setThreads(1).setNettyThreads(2).setNettyHook(this);
            config.useSingleServer()
                .setAddress("redis://" + address)
                .setConnectionPoolSize(2)
                .setConnectionMinimumIdleSize(2)
                .setSubscriptionConnectionPoolSize(1)
                .setRetryAttempts(0)
                .setTimeout(30_000);
            client = Redisson.create(config);
            thread.start();
        }

        @Override
        public void afterBoostrapInitialization(Bootstrap bootstrap) {}

        @Override
        public void afterChannelInitialization(Channel channel) {
            channel.closeFuture().addListener(future -> {
                if (!closing) {
                    System.out.println("closed " + name + " " + channel);
                }
            });
        }

        void work() {
            for (int turn = 0; !stopping; turn++) {
                try {
                    RLock lock = client.getLock("lock:" + turn % 2);
                    RBucket<String> counter = client.getBucket("counter:" + turn % 2, StringCodec.INSTANCE);
                    lock.lock();
                    try {
                        String before = counter.get();
                        counter.set(String.valueOf(before == null ? 1 : Long.parseLong(before) + 1));
                    } finally {
                        lock.unlock();
                    }
                    System.out.println("done " + name);
                    if (lock.isHeldByCurrentThread()) {
                        throw new IllegalStateException("the lock is still held");
                    }
                    Thread.sleep((long) (pause * (0.5 + Math.random())));
                } catch (Exception error) {
                    System.out.println("error " + name + " " + error.toString().replace('\n', ' '));
                }
            }
        }

        void close() throws InterruptedException {
            stopping = true;
            thread.join();
            closing = true;
            client.shutdown(0, 5, TimeUnit.SECONDS);
        }
    }
}
