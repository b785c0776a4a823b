// ioredis with Sentinel and in cluster mode. test_sentinel_and_cluster.py explains what the clients do.
import { readFileSync } from "node:fs";
import Redis from "ioredis";

const { NODES, PASSWORD, AUTHORITY } = process.env;
const nodes = NODES.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});
const tls = AUTHORITY ? { ca: readFileSync(AUTHORITY) } : undefined;
const password = PASSWORD || undefined;

const withSentinel = (role) =>
  new Redis({
    sentinels: nodes,
    name: "mymaster",
    role,
    password,
    sentinelPassword: password,
    tls,
    sentinelTLS: tls,
    enableTLSForSentinelMode: Boolean(tls),
    failoverDetector: true,
  });
const inClusterMode = (scaleReads) => new Redis.Cluster(nodes, { scaleReads, redisOptions: { password, tls } });

async function run(name, writer, reader) {
  for (const client of [writer, reader]) client.on("error", (error) => console.error(name, String(error)));
  for (let number = 0; ; ) {
    try {
      await writer.sadd(name, number);
      if (!(await reader.sismember(name, number))) throw new Error(`${number} is missing`);
      console.log(name, number++);
    } catch (error) {
      console.error(name, String(error));
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

run("ioredis-sentinel", withSentinel("master"), withSentinel("slave"));
run("ioredis-cluster", inClusterMode("master"), inClusterMode("slave"));
