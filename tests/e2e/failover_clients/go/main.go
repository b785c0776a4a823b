// go-redis with Sentinel and in cluster mode. test_sentinel_and_cluster.py explains what the clients do.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func run(name string, writer, reader redis.UniversalClient) {
	ctx := context.Background()
	for number := 0; ; time.Sleep(200 * time.Millisecond) {
		err := writer.SAdd(ctx, name, number).Err()
		if err == nil {
			var found bool
			found, err = reader.SIsMember(ctx, name, number).Result()
			if err == nil && !found {
				err = fmt.Errorf("%d is missing", number)
			}
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, name, err)
			continue
		}
		fmt.Println(name, number)
		number++
	}
}

func main() {
	nodes, password := strings.Split(os.Getenv("NODES"), ","), os.Getenv("PASSWORD")
	var config *tls.Config
	if file := os.Getenv("AUTHORITY"); file != "" {
		authority, err := os.ReadFile(file)
		if err != nil {
			panic(err)
		}
		config = &tls.Config{RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(authority)
	}
	withSentinel := func(replica bool) redis.UniversalClient {
		return redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "mymaster", SentinelAddrs: nodes, SentinelPassword: password, Password: password,
			TLSConfig: config, ReplicaOnly: replica,
		})
	}
	inClusterMode := func(replica bool) redis.UniversalClient {
		return redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: nodes, Password: password, TLSConfig: config, ReadOnly: replica,
		})
	}
	go run("go-redis-sentinel", withSentinel(false), withSentinel(true))
	run("go-redis-cluster", inClusterMode(false), inClusterMode(true))
}
