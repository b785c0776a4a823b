package libraries;

import static libraries.Steps.equal;
import static redis.clients.jedis.search.FTSearchParams.searchParams;

import java.util.List;
import java.util.Map;
import java.util.Set;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.bloom.*;
import redis.clients.jedis.resps.Tuple;
import redis.clients.jedis.search.*;
import redis.clients.jedis.search.aggr.*;
import redis.clients.jedis.search.hybrid.*;
import redis.clients.jedis.search.schemafields.*;

/** Uses Bloom filters, suggestions and the search commands that Program leaves out. */
record SearchBox(RedisClient client) {
    void check() {
        createProducts();
        options();
        synonymsAndSpelling();
        explanationsAndProfiles();
        equal(hybrid(Combiners.rrf().constant(3)), List.of("product:0 0.45", "product:1 0.25"));
        equal(hybrid(Combiners.linear().alpha(0.25).beta(0.75)), List.of("product:1 0.75", "product:0 0.5"));
        suggestions();
        bloomFilters();
    }

    void createProducts() {
        Map<String, Object> plane = Map.of("TYPE", "FLOAT32", "DIM", 2, "DISTANCE_METRIC", "L2");
        client.ftCreate("products", FTCreateParams.createParams().prefix("product:").filter("@kind != 'draft'").scoreField("rank"),
            TextField.of("name").phonetic("dm:en"), TagField.of("kind"), GeoShapeField.of("place", GeoShapeField.CoordinateSystem.FLAT),
            new VectorField("vector", VectorField.VectorAlgorithm.FLAT, plane));
        String[][] products = {{"red running shoes", "Sport"}, {"couch by Philip", "home"}, {"hidden shoes", "draft"}};
        for (int n = 0; n < products.length; n++) {
            client.hset("product:" + n, Map.of("name", products[n][0], "kind", products[n][1], "rank", "0.5", "place", "POINT(" + n + " 0)"));
            client.hset(("product:" + n).getBytes(), "vector".getBytes(), Program.vector(n));
        }
    }

    List<String> names(String query, FTSearchParams options) {
        return client.ftSearch("products", query, options).getDocuments().stream().map(one -> one.getString("name")).toList();
    }

    void options() {
        equal(client.ftTagVals("products", "kind"), Set.of("home", "sport"));
        equal(names("run", searchParams().highlight()), List.of("red <b>running</b> shoes"));
        equal(names("run", searchParams().summarize()), List.of("red running shoes... "));
        equal(names("filip", searchParams()), List.of("couch by Philip"));
        equal(names("@place:[DISJOINT $shape]", searchParams().addParam("shape", "POINT(0 0)").dialect(3)), List.of("couch by Philip"));
        for (var timeout : List.of("100000", "0")) {
            client.ftConfigSet("TIMEOUT", timeout);
            equal(client.ftConfigGet("TIMEOUT"), Map.of("TIMEOUT", timeout));
        }
    }

    void synonymsAndSpelling() {
        client.ftSynUpdate("products", "seats", "sofa", "couch");
        equal(client.ftSynDump("products"), Map.of("sofa", List.of("seats"), "couch", List.of("seats")));
        equal(names("sofa", searchParams()), List.of("couch by Philip"));
        equal(List.of(client.ftDictAdd("words", "shoot", "other"), client.ftDictDel("words", "other")), List.of(2L, 1L));
        equal(client.ftDictDump("words"), Set.of("shoot"));
        var withWords = FTSpellCheckParams.spellCheckParams().distance(1).includeTerm("words");
        equal(client.ftSpellCheck("products", "shoos", withWords), Map.of("shoos", Map.of("shoes", 0.5, "shoot", 0.0)));
    }

    void explanationsAndProfiles() {
        equal(client.ftExplain("products", new Query("@kind:{home}")), "TAG:@kind {\n  home\n}\n");
        equal(client.ftExplainCLI("products", new Query("@kind:{home}")), List.of("TAG:@kind {", "  home", "}", ""));
        var searched = client.ftProfileSearch("products", FTProfileParams.profileParams(), new Query("shoes"));
        equal(Program.ids(searched.getKey()), List.of("product:0"));
        equal(searched.getValue().toString().contains("Iterators profile"), true);
        var count = new AggregationBuilder().groupBy(List.of(), List.of(Reducers.count().as("n")));
        var counted = client.ftProfileAggregate("products", FTProfileParams.profileParams().limited(), count);
        equal(counted.getKey().getResults(), List.of(Map.of("n", "2")));
        equal(counted.getValue().toString().contains("Result processors profile"), true);
    }

    List<String> hybrid(Combiner method) {
        var text = FTHybridSearchParams.builder().query("shoes").scorer(Scorers.docscore());
        var nearest = FTHybridVectorParams.builder().field("@vector").vector("$to").method(FTHybridVectorParams.Knn.of(2));
        var query = FTHybridParams.builder().search(text.build()).vectorSearch(nearest.build()).combine(method);
        var found = client.ftHybrid("products", query.param("to", Program.vector(1)).build());
        equal(List.of(found.getTotalResults(), found.getWarnings()), List.of(2L, List.of()));
        return found.getDocuments().stream().map(one -> one.getId() + " " + one.getScore()).toList();
    }

    void suggestions() {
        equal(List.of(client.ftSugAdd("cities", "Berlin", 4), client.ftSugAddIncr("cities", "Berlin", 6)), List.of(1L, 1L));
        equal(client.ftSugGet("cities", "bur", true, 1), List.of("Berlin"));
        equal(client.ftSugGetWithScores("cities", "ber"), List.of(new Tuple("Berlin", 5.0)));
        equal(List.of(client.ftSugLen("cities"), client.ftSugDel("cities", "Berlin")), List.of(1L, true));
        equal(client.ftSugGet("cities", "ber"), List.of());
    }

    void bloomFilters() {
        client.bfReserve("seen", 0.001, 1000, BFReserveParams.reserveParams().expansion(4));
        equal(List.of(client.bfAdd("seen", "a"), client.bfMAdd("seen", "a", "b")), List.of(true, List.of(false, true)));
        equal(List.of(client.bfExists("seen", "a"), client.bfExists("seen", "c"), client.bfCard("seen")), List.of(true, false, 2L));
        var info = client.bfInfo("seen");
        equal(List.of(info.get("Capacity"), info.get("Number of items inserted"), info.get("Expansion rate")), List.of(1000L, 2L, 4L));
        var forOne = BFInsertParams.insertParams().capacity(1).error(0.001).nonScaling();
        equal(client.bfInsert("small", forOne, "a", "b").toString(), "[true, null]");
        for (var part = client.bfScanDump("seen", 0); part.getKey() != 0; part = client.bfScanDump("seen", part.getKey())) {
            client.bfLoadChunk("copy", part.getKey(), part.getValue());
        }
        equal(client.bfMExists("copy", "a", "b", "c"), List.of(true, true, false));
    }
}
