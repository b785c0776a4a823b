// The argument is the name of the library in package.json.
const { default: Redis } = await import(process.argv[2]);

const connect = () => new Redis(Number(process.env.PORT), process.env.HOST);
const [client, other] = [connect(), connect()];

// The pages of hashes and sorted sets have two words for each element.
async function count(stream, words = 1) {
  const seen = new Set();
  for await (const page of stream) {
    for (let at = 0; at < page.length; at += words) seen.add(page[at]);
  }
  return seen.size;
}

const values = (replies) => replies.map(([error, value]) => error ?? value);

console.log("scan", await count(client.scanStream({ match: "key:*" })));
console.log("hscan", await count(client.hscanStream("hash"), 2));
console.log("sscan", await count(client.sscanStream("set")));
console.log("zscan", await count(client.zscanStream("zset"), 2));

const pipeline = client.pipeline();
for (let i = 0; i < 100; i++) pipeline.incr("counter");
console.log("pipeline", values(await pipeline.exec()).reduce((sum, one) => sum + one));

await client.watch("counter");
console.log("transaction", ...values(await client.multi().incr("counter").get("counter").exec()));
await client.watch("counter");
await other.incr("counter");
console.log("conflict", (await client.multi().incr("counter").exec()) ? "executed" : "aborted");

console.log("eval", await client.eval(process.env.SCRIPT, 0));
const sha = await client.script("load", "return redis.call('INCR', KEYS[1])");
console.log("evalsha", await other.evalsha(sha, 1, "counter"));

console.log("blpop", (await client.blpop("jobs", 0))[1]);
console.log("timeout", (await client.blpop("jobs", 1)) ? "element" : "nothing");

console.log("publish", await client.publish("answers", "hello"));
const received = new Promise((resolve) => client.on("message", (_, message) => resolve(message)));
await client.subscribe("news");
console.log("message", await received);
await Promise.all([client.quit(), other.quit()]);
