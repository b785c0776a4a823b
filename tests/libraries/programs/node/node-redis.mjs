// Uses the search commands of node-redis 4, which reads their replies by position: node-redis.mjs URL
import { deepStrictEqual as equal, rejects } from "node:assert";
import { AggregateGroupByReducers, AggregateSteps, createClient, SchemaFieldTypes } from "redis";
import { takeSteps, upTo } from "./steps.mjs";

const client = await createClient({ url: process.argv[2] }).connect();
const plain = (value) => JSON.parse(JSON.stringify(value)); // the library's objects have no prototype
const ids = (found) => found.documents.map((document) => document.id);

await rejects(client.ft.info("sales"), { message: "Unknown index name" });
await rejects(client.ft.search("sales", "*"), { message: "sales: no such index" });
const schema = {
  "$.item": { type: SchemaFieldTypes.TEXT, AS: "item" },
  "$.shop": { type: SchemaFieldTypes.TAG, AS: "shop" },
  "$.price": { type: SchemaFieldTypes.NUMERIC, AS: "price", SORTABLE: true },
};
await client.ft.create("sales", schema, { ON: "JSON", PREFIX: "sale:" });
const SALES = [["red apples", "a"], ["green apple", "b"], ["pear", "b"], ["plum", "c"], ["apple pie", "c"], ["fig", "c"]];
for (const [number, [item, shop]] of SALES.entries()) {
  await client.json.set(`sale:${number}`, "$", { item, shop, price: number + 1 });
}

const info = plain(await client.ft.info("sales"));
equal([info.indexName, info.indexDefinition.key_type, info.indexDefinition.prefixes], ["sales", "JSON", ["sale:"]]);
equal(info.attributes.map((one) => `${one.attribute} ${one.type}`), ["item TEXT", "shop TAG", "price NUMERIC"]);
equal(Number(info.numDocs), 6);

const apples = await client.ft.search("sales", "apple @price:[2 +inf]", { SORTBY: { BY: "price", DIRECTION: "DESC" }, LIMIT: { from: 0, size: 1 } });
equal(plain(apples), { total: 2, documents: [{ id: "sale:4", value: { item: "apple pie", shop: "c", price: 5 } }] });
const pear = await client.ft.search("sales", "@shop:{$shop} -apple", { PARAMS: { shop: "b" }, RETURN: ["item"], DIALECT: 2 });
equal(plain(pear.documents), [{ id: "sale:2", value: { item: "pear" } }]);

const STEPS = [
  { type: AggregateSteps.GROUPBY, properties: "@shop", REDUCE: { type: AggregateGroupByReducers.SUM, property: "@price", AS: "sum" } },
  { type: AggregateSteps.SORTBY, BY: { BY: "@sum", DIRECTION: "DESC" } },
];
const SUMS = [{ shop: "c", sum: "15" }, { shop: "b", sum: "5" }, { shop: "a", sum: "1" }];
equal(plain(await client.ft.aggregate("sales", "*", { STEPS })), { total: 3, results: SUMS });
const first = await client.ft.aggregateWithCursor("sales", "*", { STEPS, COUNT: 2 });
const second = await client.ft.cursorRead("sales", first.cursor);
equal(plain([first.results, second.results, second.cursor]), [SUMS.slice(0, 2), SUMS.slice(2), 0]);
const { cursor } = await client.ft.aggregateWithCursor("sales", "*", { STEPS, COUNT: 1 });
await client.ft.cursorDel("sales", cursor);
await rejects(client.ft.cursorRead("sales", cursor), /Cursor not found/);

await takeSteps(async (step) => {
  await client.json.set(`sale:step${step}`, "$", { shop: "steps", price: step });
  const found = await client.ft.search("sales", "@shop:{steps}", { SORTBY: "price", LIMIT: { from: 0, size: 1000 } });
  equal(ids(found), upTo(step).map((each) => `sale:step${each}`));
});

await client.ft.dropIndex("sales", { DD: true });
equal([await client.ft._list(), await client.dbSize()], [[], 0]);
await client.quit();
