import java.util.List;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.RBloomFilter;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Uses an RBloomFilter for 55 million elements at the given address. tests/bench/bench_large_strings.py runs it. */
public class Bloom {
    static List<String> names(String prefix) {
        return IntStream.range(0, 1000).mapToObj(number -> prefix + number).toList();
    }

    public static void main(String[] arguments) {
        Config config = new Config();
        config.setNettyThreads(2).useSingleServer().setAddress("redis://" + arguments[0]).setTimeout(60_000)
                .setConnectionMinimumIdleSize(1);
        RedissonClient client = Redisson.create(config);
        try {
            RBloomFilter<String> filter = client.getBloomFilter("filter", StringCodec.INSTANCE);
            filter.tryInit(55_000_000, 0.03);
            names("one ").forEach(filter::add);
            filter.add(names("many "));
            System.out.println(filter.contains(names("one ")) + " " + filter.contains(names("many ")) + " "
                    + filter.contains(names("other ")) + " " + filter.count() + " " + filter.getSize() / 8);
        } finally {
            client.shutdown();
        }
    }
}
