package libraries;

import static libraries.Steps.equal;

import com.redis.om.spring.annotations.*;
import com.redis.om.spring.autocomplete.Suggestion;
import com.redis.om.spring.metamodel.MetamodelField;
import com.redis.om.spring.ops.RedisModulesOperations;
import com.redis.om.spring.repository.RedisDocumentRepository;
import com.redis.om.spring.repository.query.autocomplete.AutoCompleteOptions;
import com.redis.om.spring.search.stream.EntityStream;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.data.annotation.Id;
import org.springframework.data.domain.*;
import org.springframework.data.domain.Sort.Direction;

/** Uses repositories of Redis OM Spring: Program URL */
@SpringBootApplication
@EnableRedisDocumentRepositories(basePackages = "libraries", considerNestedRepositories = true)
public class Program {
    @Document
    public static class Sale {
        @Id String id;
        @Searchable String item;
        @Indexed String shop;
        @Indexed(sortable = true) Integer price;

        static Sale of(String item, String shop, int price) {
            var sale = new Sale();
            sale.item = item;
            sale.shop = shop;
            sale.price = price;
            return sale;
        }

        public String getId() { return id; }
        public void setId(String id) { this.id = id; }
    }

    public interface Sales extends RedisDocumentRepository<Sale, String> {
        List<Sale> findByShopAndPriceBetweenOrderByPriceAsc(String shop, int lowest, int highest);

        Page<Sale> findByItem(String words, Pageable page);

        /** The library sends the LIMIT of the page before this SORTBY. */
        @Aggregation(
            groupBy = @GroupBy(properties = "@shop", reduce = @Reducer(func = ReducerFunction.COUNT, alias = "n")),
            sortBy = @SortBy(field = "@n", direction = Direction.DESC))
        Page<Map<String, String>> busiestShops(Pageable page);
    }

    @Document
    public static class Customer {
        @Id String id;
        @Searchable @AutoComplete String name;
        @Bloom(name = "emails", capacity = 1000, errorRate = 0.001) String email;
        @Indexed @AutoCompletePayload("name") String city;
        @DocumentScore double score;

        static Customer of(String name, String email, double score) {
            var customer = new Customer();
            customer.name = name;
            customer.email = email;
            customer.city = "bern";
            customer.score = score;
            return customer;
        }

        public String getId() { return id; }
        public void setId(String id) { this.id = id; }
        public String getName() { return name; }
        public void setName(String name) { this.name = name; }
        public String getEmail() { return email; }
        public void setEmail(String email) { this.email = email; }
        public String getCity() { return city; }
        public void setCity(String city) { this.city = city; }
    }

    public interface Customers extends RedisDocumentRepository<Customer, String> {
        boolean existsByEmail(String email);

        List<Suggestion> autoCompleteName(String prefix, AutoCompleteOptions options);

        List<Customer> findByName(String words);

        Iterable<String> getAllCity();
    }

    /** Each customer has a higher score than the one before. With equal scores, the oldest would come first. */
    static void addCustomer(Customers customers, int step) {
        String name = "Anna " + step, email = "anna" + step + "@example.com";
        equal(customers.existsByEmail(email), false);
        customers.save(Customer.of(name, email, (step + 1) / 1000.0));
        equal(List.of(customers.existsByEmail(email), customers.existsByEmail("anna0@example.com")), List.of(true, true));
        equal(customers.findByName("anna").get(0).name, name);
        var suggestions = customers.autoCompleteName("an", AutoCompleteOptions.get().withPayload().limit(1000));
        equal(suggestions.stream().map(Suggestion::getValue).toList(), Steps.upTo(step, "Anna "));
        equal(suggestions.get(step).getPayload(), Map.of("city", "bern"));
    }

    static List<String> items(List<Sale> sales) {
        return sales.stream().map(sale -> sale.item).toList();
    }

    static List<String> shops(Page<Map<String, String>> page) {
        return page.map(row -> row.get("shop") + " " + row.get("n")).toList();
    }

    public static void main(String[] arguments) {
        var url = URI.create(arguments[0]);
        try (var context = SpringApplication.run(Program.class, "--spring.data.redis.host=" + url.getHost(),
                "--spring.data.redis.port=" + url.getPort(), "--spring.data.redis.timeout=60s")) {
            var sales = context.getBean(Sales.class);
            // Neither the first two shops nor the last two are the busiest, by name or by their first sale.
            String[] items = {"red apples", "pear", "apple pie", "plum", "fig", "lime", "green apple", "kiwi", "date", "nut"};
            for (int n = 0; n < items.length; n++) {
                sales.save(Sale.of(items[n], "abbbbccddd".substring(n, n + 1), n + 1));
            }

            equal(shops(sales.busiestShops(PageRequest.of(0, 2))), List.of("b 4", "d 3"));
            equal(shops(sales.busiestShops(PageRequest.of(1, 2))), List.of("c 2", "a 1"));
            equal(items(sales.findByShopAndPriceBetweenOrderByPriceAsc("b", 3, 9)), List.of("apple pie", "plum", "fig"));
            var apples = sales.findByItem("apple", PageRequest.of(0, 2, Direction.DESC, "price"));
            equal(List.of(items(apples.getContent()), apples.getTotalElements()), List.of(List.of("green apple", "apple pie"), 3L));

            // This is `Sale$._KEY` in a generated metamodel. The library sends RETURN __key.
            var key = new MetamodelField<Sale, String>("__key", String.class, true);
            var keys = context.getBean(EntityStream.class).of(Sale.class).filter("@item:pie").map(key);
            equal(keys.collect(Collectors.toList()), List.of(Sale.class.getName() + ":" + apples.getContent().get(1).id));

            var customers = context.getBean(Customers.class);
            int steps = Steps.take(step -> {
                addCustomer(customers, step);
                sales.save(Sale.of("step " + step, "steps", step));
                equal(items(sales.findByShopAndPriceBetweenOrderByPriceAsc("steps", 0, 1000)), Steps.upTo(step, "step "));
            });

            equal(String.join(",", customers.getAllCity()), "bern");
            RedisModulesOperations<String> modules = context.getBean(RedisModulesOperations.class);
            var filter = modules.opsForBloom().info("emails");
            equal(List.of(filter.get("Capacity"), filter.get("Number of items inserted")), List.of(1000L, (long) steps));

            sales.deleteAll(apples.getContent());
            equal(sales.count(), items.length + steps - 2L);
        }
    }
}
