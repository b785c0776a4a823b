// Uses the search commands of go-redis: program URL 2|3
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

// prints checks how the values are printed.
func prints(expected string, values ...any) {
	if found := fmt.Sprintln(values...); found != expected+"\n" {
		log.Panicf("expected %s, found %s", expected, found)
	}
}

func vector(x int) []byte {
	return must(binary.Append(nil, binary.LittleEndian, []float32{float32(x), 0}))
}

func main() {
	ctx := context.Background()
	options := must(redis.ParseURL(os.Args[1] + "?protocol=" + os.Args[2]))
	options.ReadTimeout = time.Minute
	client := redis.NewClient(options)
	search := func(query string, options redis.FTSearchOptions) redis.FTSearchResult {
		return must(client.FTSearchWithArgs(ctx, "sales", query, &options).Result())
	}

	plane := &redis.FTVectorArgs{HNSWOptions: &redis.FTHNSWOptions{Type: "FLOAT32", Dim: 2, DistanceMetric: "L2"}}
	must(client.FTCreate(ctx, "sales", &redis.FTCreateOptions{OnHash: true, Prefix: []any{"sale:"}},
		&redis.FieldSchema{FieldName: "item", FieldType: redis.SearchFieldTypeText},
		&redis.FieldSchema{FieldName: "shop", FieldType: redis.SearchFieldTypeTag},
		&redis.FieldSchema{FieldName: "price", FieldType: redis.SearchFieldTypeNumeric, Sortable: true},
		&redis.FieldSchema{FieldName: "place", FieldType: redis.SearchFieldTypeVector, VectorArgs: plane},
	).Result())
	for n, item := range []string{"apple pie with fresh cream", "apple apple", "pear", "plum", "apple juice", "fig"} {
		must(client.HSet(ctx, fmt.Sprint("sale:", n), "item", item, "shop", "abbccc"[n:n+1], "price", n+1, "place", vector(n)).Result())
	}

	info := must(client.FTInfo(ctx, "sales").Result())
	prints("sales HASH [sale:] 6 1", info.IndexName, info.IndexDefinition.KeyType, info.IndexDefinition.Prefixes, info.NumDocs, info.PercentIndexed)
	price, place := info.Attributes[2], info.Attributes[3]
	prints("price NUMERIC true", price.Attribute, price.Type, price.Sortable)
	prints("HNSW FLOAT32 2 L2", place.Algorithm, place.DataType, place.Dim, place.DistanceMetric)

	apples := search("apples", redis.FTSearchOptions{WithScores: true})
	a, b, c := apples.Docs[0], apples.Docs[1], apples.Docs[2]
	prints("3 sale:1 sale:4 sale:0 apple juice", apples.Total, a.ID, b.ID, c.ID, b.Fields["item"])
	prints("true true true", *a.Score > *b.Score, *b.Score > *c.Score, *c.Score > 0)

	nearest := search("@shop:{b|c}=>[KNN 2 @place $here AS distance]", redis.FTSearchOptions{
		Params: map[string]any{"here": vector(-1)},
		SortBy: []redis.FTSearchSortBy{{FieldName: "distance", Asc: true}},
		Return: []redis.FTSearchReturn{{FieldName: "distance"}},
	})
	a, b = nearest.Docs[0], nearest.Docs[1]
	prints("2 sale:1 map[distance:4] sale:2 map[distance:9]", nearest.Total, a.ID, a.Fields, b.ID, b.Fields)

	sum := redis.FTAggregateReducer{Reducer: redis.SearchSum, Args: []any{"@price"}, As: "sum"}
	sums := must(client.FTAggregateWithArgs(ctx, "sales", "*", &redis.FTAggregateOptions{
		GroupBy: []redis.FTAggregateGroupBy{{Fields: []any{"@shop"}, Reduce: []redis.FTAggregateReducer{sum}}},
		SortBy:  []redis.FTAggregateSortBy{{FieldName: "@sum", Desc: true}},
	}).Result())
	prints("3 [{map[shop:c sum:15]} {map[shop:b sum:5]} {map[shop:a sum:1]}]", sums.Total, sums.Rows)

	for step, input := 0, bufio.NewScanner(os.Stdin); input.Scan(); step++ {
		must(client.HSet(ctx, fmt.Sprint("sale:step", step), "shop", "steps", "price", step).Result())
		found := search("@shop:{steps}", redis.FTSearchOptions{SortBy: []redis.FTSearchSortBy{{FieldName: "price", Desc: true}}})
		prints(fmt.Sprint(step+1, " sale:step", step), found.Total, found.Docs[0].ID)
		fmt.Println(input.Text())
	}

	must(client.FTDropIndexWithArgs(ctx, "sales", &redis.FTDropIndexOptions{DeleteDocs: true}).Result())
	prints("[] 0", must(client.FT_List(ctx).Result()), must(client.DBSize(ctx).Result()))
}
