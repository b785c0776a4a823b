// The argument is the name of the library in package.json.
const { createClient, WatchError } = await import(process.argv[2]);

// With `readonly`, the library sends READONLY when it connects.
const connect = () => createClient({ url: `redis://${process.env.HOST}:${process.env.PORT}`, readonly: true }).connect();
const [client, other] = [await connect(), await connect()];

// Version 4 yields elements, and version 5 pages.
async function count(iterator) {
  const seen = new Set();
  for await (const found of iterator) {
    for (const one of [found].flat()) seen.add(JSON.stringify(one));
  }
  return seen.size;
}

console.log("scan", await count(client.scanIterator({ MATCH: "key:*" })));
console.log("hscan", await count(client.hScanIterator("hash")));
console.log("sscan", await count(client.sScanIterator("set")));
console.log("zscan", await count(client.zScanIterator("zset")));

const pipeline = client.multi();
for (let i = 0; i < 100; i++) pipeline.incr("counter");
console.log("pipeline", (await pipeline.execAsPipeline()).reduce((sum, one) => sum + one));

await client.watch("counter");
console.log("transaction", ...(await client.multi().incr("counter").get("counter").exec()));
await client.watch("counter");
await other.incr("counter");
const aborted = (error) => (error instanceof WatchError ? "aborted" : error);
console.log("conflict", await client.multi().incr("counter").exec().then(() => "executed", aborted));

console.log("eval", await client.eval(process.env.SCRIPT));
const sha = await client.scriptLoad("return redis.call('INCR', KEYS[1])");
console.log("evalsha", await other.evalSha(sha, { keys: ["counter"] }));

console.log("blpop", (await client.blPop("jobs", 0)).element);
console.log("timeout", (await client.blPop("jobs", 1)) ? "element" : "nothing");

console.log("publish", await client.publish("answers", "hello"));
console.log("message", await new Promise((resolve) => client.subscribe("news", resolve)));
await Promise.all([client.quit(), other.quit()]);
