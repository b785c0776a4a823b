package libraries;

import static libraries.Steps.equal;

import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.args.SortingOrder;
import redis.clients.jedis.search.*;
import redis.clients.jedis.search.aggr.*;
import redis.clients.jedis.search.schemafields.*;

/** Uses the search commands of Jedis: Program URL RESP2|RESP3 */
public class Program {
    static byte[] vector(float x) {
        return ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN).putFloat(x).putFloat(0).array();
    }

    static List<String> ids(SearchResult found) {
        return found.getDocuments().stream().map(Document::getId).toList();
    }

    static List<String> sums(AggregationResult result) {
        return result.getRows().stream().map(row -> row.getString("shop") + " " + row.getLong("sum")).toList();
    }

    static AggregationBuilder byShop() {
        return new AggregationBuilder().groupBy("@shop", Reducers.sum("@price").as("sum")).sortByDesc("@sum");
    }

    public static void main(String[] arguments) {
        var url = URI.create(arguments[0]);
        var config = DefaultJedisClientConfig.builder().protocol(RedisProtocol.valueOf(arguments[1])).timeoutMillis(60_000);
        var client = RedisClient.builder().hostAndPort(url.getHost(), url.getPort()).clientConfig(config.build()).build();

        Map<String, Object> plane = Map.of("TYPE", "FLOAT32", "DIM", 2, "DISTANCE_METRIC", "L2");
        client.ftCreate("sales", FTCreateParams.createParams().prefix("sale:"),
            TextField.of("item"), TagField.of("shop"), NumericField.of("price").sortable(),
            new VectorField("place", VectorField.VectorAlgorithm.HNSW, plane));
        String[] items = {"apple pie with fresh cream", "apple apple", "pear", "plum", "apple juice", "fig"};
        for (int n = 0; n < items.length; n++) {
            client.hset("sale:" + n, Map.of("item", items[n], "shop", "abbccc".substring(n, n + 1), "price", "" + (n + 1)));
            client.hset(("sale:" + n).getBytes(), "place".getBytes(), vector(n));
        }

        var info = client.ftInfo("sales");
        equal(List.of(info.get("index_name"), "" + info.get("num_docs")), List.of("sales", "6"));
        equal(((List<?>) info.get("attributes")).size(), 4);
        equal(info.keySet().containsAll(List.of("num_terms", "cursor_stats", "gc_stats")), true);

        var apples = client.ftSearch("sales", "apples", FTSearchParams.searchParams().withScores().returnFields("item"));
        equal(ids(apples), List.of("sale:1", "sale:4", "sale:0"));
        equal(apples.getDocuments().get(1).getString("item"), "apple juice");
        var scores = apples.getDocuments().stream().map(Document::getScore).toList();
        equal(scores.get(0) > scores.get(1) && scores.get(1) > scores.get(2) && scores.get(2) > 0, true);

        var nearest = client.ftSearch("sales", new Query("@shop:{b|c}=>[KNN 2 @place $here AS distance]")
            .addParam("here", vector(-1)).setSortBy("distance", true).returnFields("distance").dialect(2));
        equal(ids(nearest), List.of("sale:1", "sale:2"));
        equal(nearest.getDocuments().stream().map(one -> one.getString("distance")).toList(), List.of("4", "9"));

        equal(sums(client.ftAggregate("sales", byShop())), List.of("c 15", "b 5", "a 1"));
        var first = client.ftAggregate("sales", byShop().cursor(2));
        var second = client.ftCursorRead("sales", first.getCursorId(), 2);
        equal(List.of(sums(first), sums(second), second.getCursorId()), List.of(List.of("c 15", "b 5"), List.of("a 1"), 0L));

        Steps.take(step -> {
            client.hset("sale:step" + step, Map.of("shop", "steps", "price", "" + step));
            var sorted = FTSearchParams.searchParams().noContent().sortBy("price", SortingOrder.ASC).limit(0, 1000);
            equal(ids(client.ftSearch("sales", "@shop:{steps}", sorted)), Steps.upTo(step, "sale:step"));
        });

        client.ftDropIndexDD("sales");
        equal(List.of(client.ftList().size(), client.dbSize()), List.of(0, 0L));
        new SearchBox(client).check();
        client.close();
    }
}
