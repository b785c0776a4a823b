import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import java.net.SocketException;
import java.util.stream.Stream;

/**
 * Lettuce in cluster mode without any option. Unlike in Clients.java, an error ends the program. The exception is one
 * connection reset, which the kernel sends if the killed leader has not yet read a command.
 */
public class DefaultLettuce {
    public static void main(String[] arguments) throws InterruptedException {
        var nodes = Stream.of(System.getenv("NODES").split(",")).map(node -> RedisURI.create("redis://" + node));
        var commands = RedisClusterClient.create(nodes.toList()).connect().sync();
        boolean wasReset = false;
        for (int number = 0; number < 10_000; number++) {
            try {
                commands.sadd("lettuce", "" + number);
            } catch (RedisException error) {
                if (wasReset || !(error.getCause() instanceof SocketException)) {
                    throw error;
                }
                wasReset = true;
                commands.sadd("lettuce", "" + number);
            }
            System.out.println("lettuce " + number);
            Thread.sleep(50);
        }
    }
}
