import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.time.Duration;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.pool2.impl.GenericObjectPoolConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.JedisSentinelPool;

/** Jedis and Lettuce with Sentinel and in cluster mode. test_sentinel_and_cluster.py explains what the clients do. */
public class Clients {
    static final Set<HostAndPort> NODES =
            Stream.of(System.getenv("NODES").split(",")).map(HostAndPort::from).collect(Collectors.toSet());
    static final String PASSWORD = System.getenv("PASSWORD").isEmpty() ? null : System.getenv("PASSWORD");
    static final boolean TLS = !System.getenv("AUTHORITY").isEmpty();

    /** A client that adds a number to the set with this name, and then returns whether the set contains it. */
    interface Client extends BiFunction<String, String, Boolean> {}

    interface Connector {
        Client connect() throws Exception;
    }

    static void run(String name, Connector connector) {
        new Thread(() -> {
            Client client = null;
            for (int number = 0; ; ) {
                try {
                    if (client == null) client = connector.connect();
                    if (!client.apply(name, "" + number)) throw new IllegalStateException(number + " is missing");
                    System.out.println(name + " " + number++);
                } catch (Exception error) {
                    System.err.println(name + " " + error);
                }
                try {
                    Thread.sleep(200);
                } catch (InterruptedException error) {
                    return;
                }
            }
        }).start();
    }

    static JedisClientConfig jedisConfig() {
        return DefaultJedisClientConfig.builder().password(PASSWORD).ssl(TLS).timeoutMillis(5000).build();
    }

    static RedisURI uri(HostAndPort node) {
        RedisURI.Builder uri = RedisURI.builder().withHost(node.getHost()).withPort(node.getPort()).withSsl(TLS);
        if (PASSWORD != null) uri.withPassword(PASSWORD.toCharArray());
        return uri.withTimeout(Duration.ofSeconds(5)).build();
    }

    static Client jedisWithSentinel() {
        var config = jedisConfig();
        var pool = new JedisSentinelPool("mymaster", NODES, config, config);
        return (key, number) -> {
            try (var jedis = pool.getResource()) {
                jedis.sadd(key, number);
                return jedis.sismember(key, number);
            }
        };
    }

    static Client jedisInClusterMode() {
        var config = jedisConfig();
        var jedis = new JedisCluster(NODES, config, 5, new GenericObjectPoolConfig<>());
        return (key, number) -> {
            jedis.sadd(key, number);
            return jedis.sismember(key, number);
        };
    }

    static Client lettuceWithSentinel() {
        RedisURI.Builder uri = RedisURI.builder().withSentinelMasterId("mymaster").withSsl(TLS);
        NODES.forEach(node -> uri.withSentinel(uri(node)));
        if (PASSWORD != null) uri.withPassword(PASSWORD.toCharArray());
        uri.withTimeout(Duration.ofSeconds(5));
        var connection = MasterReplica.connect(RedisClient.create(), StringCodec.UTF8, uri.build());
        connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);
        return (key, number) -> {
            connection.sync().sadd(key, number);
            return connection.sync().sismember(key, number);
        };
    }

    static Client lettuceInClusterMode() {
        var client = RedisClusterClient.create(NODES.stream().map(Clients::uri).collect(Collectors.toList()));
        var refresh = ClusterTopologyRefreshOptions.builder().enableAllAdaptiveRefreshTriggers().build();
        client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh).build());
        var connection = client.connect();
        connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);
        return (key, number) -> {
            connection.sync().sadd(key, number);
            return connection.sync().sismember(key, number);
        };
    }

    public static void main(String[] arguments) {
        run("jedis-sentinel", Clients::jedisWithSentinel);
        run("jedis-cluster", Clients::jedisInClusterMode);
        run("lettuce-sentinel", Clients::lettuceWithSentinel);
        run("lettuce-cluster", Clients::lettuceInClusterMode);
    }
}
