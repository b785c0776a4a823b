import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.Cursor;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.ScanOptions;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** The steps of test_older_clients.py with Spring Data Redis. The argument is the driver: lettuce or jedis. */
public class WithSpring {
    static StringRedisTemplate connect(String driver) throws Exception {
        var server = new RedisStandaloneConfiguration(System.getenv("HOST"), Integer.parseInt(System.getenv("PORT")));
        var patient = JedisClientConfiguration.builder().readTimeout(Duration.ofMinutes(1)).build();
        RedisConnectionFactory factory =
            driver.equals("jedis") ? new JedisConnectionFactory(server, patient) : new LettuceConnectionFactory(server);
        ((InitializingBean) factory).afterPropertiesSet();
        return new StringRedisTemplate(factory);
    }

    static int count(Cursor<?> cursor) {
        Set<Object> seen = new HashSet<>();
        try (cursor) {
            cursor.forEachRemaining(seen::add);
        }
        return seen.size();
    }

    static List<Object> transaction(StringRedisTemplate redis, Runnable afterWatch) {
        return redis.execute(new SessionCallback<List<Object>>() {
            @Override
            public <K, V> List<Object> execute(RedisOperations<K, V> session) {
                redis.watch("counter");
                afterWatch.run();
                redis.multi();
                redis.opsForValue().increment("counter");
                redis.opsForValue().get("counter");
                return redis.exec();
            }
        });
    }

    static void run(String driver) throws Exception {
        StringRedisTemplate redis = connect(driver), other = connect(driver);

        System.out.println("scan " + count(redis.scan(ScanOptions.scanOptions().match("key:*").build())));
        System.out.println("hscan " + count(redis.opsForHash().scan("hash", ScanOptions.NONE)));
        System.out.println("sscan " + count(redis.opsForSet().scan("set", ScanOptions.NONE)));
        System.out.println("zscan " + count(redis.opsForZSet().scan("zset", ScanOptions.NONE)));

        List<Object> replies = redis.executePipelined((RedisCallback<Object>) connection -> {
            for (int i = 0; i < 100; i++) {
                connection.stringCommands().incr("counter".getBytes());
            }
            return null;
        });
        System.out.println("pipeline " + replies.stream().mapToLong(one -> (Long) one).sum());

        replies = transaction(redis, () -> {});
        System.out.println("transaction " + replies.get(0) + " " + replies.get(1));
        replies = transaction(redis, () -> other.opsForValue().increment("counter"));
        System.out.println("conflict " + (replies == null || replies.isEmpty() ? "aborted" : "executed"));

        System.out.println("eval " + redis.execute(RedisScript.of(System.getenv("SCRIPT"), Long.class), List.of()));
        var script = RedisScript.of("return redis.call('INCR', KEYS[1])", Long.class);
        System.out.println("evalsha " + redis.execute(script, List.of("counter")));

        System.out.println("blpop " + redis.opsForList().leftPop("jobs", Duration.ZERO));
        String late = redis.opsForList().leftPop("jobs", Duration.ofSeconds(1));
        System.out.println("timeout " + (late == null ? "nothing" : "element"));

        RedisCallback<Long> publish = connection -> connection.publish("answers".getBytes(), "hello".getBytes());
        System.out.println("publish " + redis.execute(publish));
        var received = new CompletableFuture<String>();
        var container = new RedisMessageListenerContainer();
        container.setConnectionFactory(redis.getConnectionFactory());
        container.setMaxSubscriptionRegistrationWaitingTime(60_000);
        container.addMessageListener((message, pattern) -> received.complete(message.toString()), new ChannelTopic("news"));
        container.afterPropertiesSet();
        container.start();
        System.out.println("message " + received.get());
    }

    /** The threads of the drivers would keep the program alive. */
    public static void main(String[] arguments) {
        try {
            run(arguments[0]);
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }
}
