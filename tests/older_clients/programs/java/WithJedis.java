import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.params.ScanParams;
import redis.clients.jedis.resps.ScanResult;

/** The steps of test_older_clients.py with Jedis. */
public class WithJedis {
    static Jedis connect() {
        return new Jedis(System.getenv("HOST"), Integer.parseInt(System.getenv("PORT")), 60_000);
    }

    static <T> int count(Function<String, ScanResult<T>> nextPage) {
        Set<T> seen = new HashSet<>();
        ScanResult<T> page = null;
        do {
            page = nextPage.apply(page == null ? ScanParams.SCAN_POINTER_START : page.getCursor());
            seen.addAll(page.getResult());
        } while (!page.isCompleteIteration());
        return seen.size();
    }

    static List<Object> transaction(Jedis jedis, Runnable afterWatch) {
        jedis.watch("counter");
        afterWatch.run();
        Transaction transaction = jedis.multi();
        transaction.incr("counter");
        transaction.get("counter");
        return transaction.exec();
    }

    public static void main(String[] arguments) {
        Jedis jedis = connect(), other = connect();

        System.out.println("scan " + count(cursor -> jedis.scan(cursor, new ScanParams().match("key:*"))));
        System.out.println("hscan " + count(cursor -> jedis.hscan("hash", cursor)));
        System.out.println("sscan " + count(cursor -> jedis.sscan("set", cursor)));
        System.out.println("zscan " + count(cursor -> jedis.zscan("zset", cursor)));

        Pipeline pipeline = jedis.pipelined();
        for (int i = 0; i < 100; i++) {
            pipeline.incr("counter");
        }
        System.out.println("pipeline " + pipeline.syncAndReturnAll().stream().mapToLong(one -> (Long) one).sum());

        List<Object> replies = transaction(jedis, () -> {});
        System.out.println("transaction " + replies.get(0) + " " + replies.get(1));
        replies = transaction(jedis, () -> other.incr("counter"));
        System.out.println("conflict " + (replies == null ? "aborted" : "executed"));

        System.out.println("eval " + jedis.eval(System.getenv("SCRIPT")));
        String sha = jedis.scriptLoad("return redis.call('INCR', KEYS[1])");
        System.out.println("evalsha " + other.evalsha(sha, 1, "counter"));

        System.out.println("blpop " + jedis.blpop(0, "jobs").get(1));
        System.out.println("timeout " + (jedis.blpop(1, "jobs") == null ? "nothing" : "element"));

        System.out.println("publish " + jedis.publish("answers", "hello"));
        jedis.subscribe(new JedisPubSub() {
            @Override
            public void onMessage(String channel, String message) {
                System.out.println("message " + message);
                unsubscribe();
            }
        }, "news");
    }
}
