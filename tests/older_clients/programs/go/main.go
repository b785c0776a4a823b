// The steps of test_older_clients.py with go-redis.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/go-redis/redis/v8"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect() *redis.Client {
	address := net.JoinHostPort(os.Getenv("HOST"), os.Getenv("PORT"))
	return redis.NewClient(&redis.Options{Addr: address, ReadTimeout: time.Minute, MaxRetries: -1})
}

// Hashes and sorted sets have two words for each element.
func count(scan *redis.ScanCmd, words int) int {
	seen := map[string]bool{}
	iterator := scan.Iterator()
	for at := 0; iterator.Next(ctx); at++ {
		if at%words == 0 {
			seen[iterator.Val()] = true
		}
	}
	return must(len(seen), iterator.Err())
}

func transaction(client *redis.Client, afterWatch func()) (replies []redis.Cmder, err error) {
	err = client.Watch(ctx, func(tx *redis.Tx) error {
		afterWatch()
		replies, err = tx.TxPipelined(ctx, func(queue redis.Pipeliner) error {
			queue.Incr(ctx, "counter")
			queue.Get(ctx, "counter")
			return nil
		})
		return err
	}, "counter")
	return replies, err
}

func main() {
	client, other := connect(), connect()

	fmt.Println("scan", count(client.Scan(ctx, 0, "key:*", 0), 1))
	fmt.Println("hscan", count(client.HScan(ctx, "hash", 0, "", 0), 2))
	fmt.Println("sscan", count(client.SScan(ctx, "set", 0, "", 0), 1))
	fmt.Println("zscan", count(client.ZScan(ctx, "zset", 0, "", 0), 2))

	pipeline, sum := client.Pipeline(), int64(0)
	for i := 0; i < 100; i++ {
		pipeline.Incr(ctx, "counter")
	}
	for _, reply := range must(pipeline.Exec(ctx)) {
		sum += reply.(*redis.IntCmd).Val()
	}
	fmt.Println("pipeline", sum)

	replies := must(transaction(client, func() {}))
	fmt.Println("transaction", replies[0].(*redis.IntCmd).Val(), replies[1].(*redis.StringCmd).Val())
	if _, err := transaction(client, func() { must(other.Incr(ctx, "counter").Result()) }); err == redis.TxFailedErr {
		fmt.Println("conflict aborted")
	} else {
		fmt.Println("conflict", must("executed", err))
	}

	fmt.Println("eval", must(client.Eval(ctx, os.Getenv("SCRIPT"), nil).Result()))
	script := redis.NewScript("return redis.call('INCR', KEYS[1])")
	fmt.Println("evalsha", must(script.Run(ctx, client, []string{"counter"}).Result()))

	fmt.Println("blpop", must(client.BLPop(ctx, 0, "jobs").Result())[1])
	if err := client.BLPop(ctx, time.Second, "jobs").Err(); err == redis.Nil {
		fmt.Println("timeout nothing")
	} else {
		fmt.Println("timeout", must("element", err))
	}

	fmt.Println("publish", must(client.Publish(ctx, "answers", "hello").Result()))
	fmt.Println("message", must(client.Subscribe(ctx, "news").ReceiveMessage(ctx)).Payload)
}
