import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.stream.Stream;

/** Lettuce in cluster mode without any option. Unlike in Clients.java, the first error ends the program. */
public class DefaultLettuce {
    public static void main(String[] arguments) throws InterruptedException {
        var nodes = Stream.of(System.getenv("NODES").split(",")).map(node -> RedisURI.create("redis://" + node));
        var commands = RedisClusterClient.create(nodes.toList()).connect().sync();
        for (int number = 0; number < 10_000; number++) {
            commands.sadd("lettuce", "" + number);
            System.out.println("lettuce " + number);
            Thread.sleep(50);
        }
    }
}
