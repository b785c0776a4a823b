package libraries;

import static libraries.Steps.equal;

import com.redis.om.spring.annotations.*;
import com.redis.om.spring.metamodel.MetamodelField;
import com.redis.om.spring.repository.RedisDocumentRepository;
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

/** Uses a repository of Redis OM Spring: Program URL */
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

            int steps = Steps.take(step -> {
                sales.save(Sale.of("step " + step, "steps", step));
                equal(items(sales.findByShopAndPriceBetweenOrderByPriceAsc("steps", 0, 1000)), Steps.upTo(step, "step "));
            });

            sales.deleteAll(apples.getContent());
            equal(sales.count(), items.length + steps - 2L);
        }
    }
}
