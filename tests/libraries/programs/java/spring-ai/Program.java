package libraries;

import static libraries.Steps.equal;

import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.springframework.ai.document.Document;
import org.springframework.ai.embedding.*;
import org.springframework.ai.vectorstore.SearchRequest;
import org.springframework.ai.vectorstore.redis.RedisVectorStore;
import org.springframework.ai.vectorstore.redis.RedisVectorStore.MetadataField;
import redis.clients.jedis.JedisPooled;

/** Uses the vector store of Spring AI: Program URL */
public class Program {
    /** Places a text on a circle, at the number of degrees that it contains. */
    static class Angles implements EmbeddingModel {
        static float[] place(String text) {
            double angle = Math.toRadians(Integer.parseInt("0" + text.replaceAll("\\D", "")));
            return new float[] {(float) Math.cos(angle), (float) Math.sin(angle)};
        }

        public float[] embed(Document document) {
            return place(document.getText());
        }

        public EmbeddingResponse call(EmbeddingRequest request) {
            var texts = request.getInstructions();
            return new EmbeddingResponse(IntStream.range(0, texts.size()).mapToObj(n -> new Embedding(place(texts.get(n)), n)).toList());
        }
    }

    static RedisVectorStore open(JedisPooled client) {
        var store = RedisVectorStore.builder(client, new Angles()).initializeSchema(true)
            .metadataFields(MetadataField.tag("topic"), MetadataField.numeric("year")).build();
        store.afterPropertiesSet();
        return store;
    }

    static Document note(String id, int degrees, String topic, int year) {
        return new Document(id, "at " + degrees, Map.of("topic", topic, "year", year));
    }

    static List<String> ids(RedisVectorStore store, SearchRequest.Builder request) {
        return store.similaritySearch(request.build()).stream().map(Document::getId).toList();
    }

    static SearchRequest.Builder near(int degrees) {
        return SearchRequest.builder().query("" + degrees).topK(1000);
    }

    public static void main(String[] arguments) {
        var client = new JedisPooled(URI.create(arguments[0]), 60_000);
        open(client).add(List.of(note("cats", 10, "pets", 2020), note("rain", 20, "weather", 2021)));
        var store = open(client); // finds the index
        store.add(List.of(note("dogs", 50, "pets", 2022), note("tea", 90, "food", 2023)));

        equal(ids(store, near(60).topK(3)), List.of("dogs", "tea", "rain"));
        equal(ids(store, near(12).similarityThreshold(0.95)), List.of("cats", "rain"));
        var tea = store.similaritySearch(near(150).topK(1).build()).get(0);
        equal(List.of(tea.getText(), tea.getMetadata().get("topic"), Math.round(tea.getScore() * 100)), List.of("at 90", "food", 75L));
        Map.of(
            "topic == 'pets'", List.of("cats", "dogs"),
            "topic != 'pets'", List.of("rain", "tea"),
            "topic in ['food', 'weather'] && year > 2021", List.of("tea"),
            "topic nin ['food', 'weather'] && year <= 2021", List.of("cats"),
            "(topic == 'food' || year < 2021) && year >= 2020", List.of("cats", "tea")
        ).forEach((filter, expected) -> equal(ids(store, near(0).filterExpression(filter)), expected));

        Steps.take(step -> {
            store.add(List.of(note("step" + step, step, "steps", 2025)));
            equal(ids(store, near(0).filterExpression("topic == 'steps'")), Steps.upTo(step, "step"));
        });

        store.delete(List.of("rain"));
        store.delete("topic == 'pets'");
        equal(ids(store, near(0).filterExpression("year < 2025")), List.of("tea"));
        client.close();
    }
}
