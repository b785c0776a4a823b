// Uses the search commands of node-redis, and takes the steps of tests/kit/clusters/lost_leader.py: node node_redis.mjs URL PROTOCOL

import assert from "node:assert/strict";
import {createInterface} from "node:readline";
import {createClient} from "redis-6";

const [url, protocol] = process.argv.slice(2);
const client = await createClient({url, socket: {reconnectStrategy: false}, RESP: Number(protocol)}).connect();
const ids = async (query, options, index = "books") => (await client.ft.search(index, query, options)).documents.map(({id}) => id);
const plain = (value) => JSON.parse(JSON.stringify(value));
const vector = (...numbers) => Buffer.from(new Float32Array(numbers).buffer);

const BOOKS = {
  "book:1": {title: "The Time Machine", genres: ["fiction"], year: 1895, vector: [0, 0]},
  "book:2": {title: "Machines and Mechanisms", genres: ["science"], year: 1999, vector: [3, 4]},
  "book:3": {title: "Running in Circles", genres: ["fiction", "humor"], year: 2011, vector: [1, 0]},
};
const SCHEMA = {
  "$.title": {type: "TEXT", AS: "title"},
  "$.year": {type: "NUMERIC", AS: "year", SORTABLE: true},
  "$.vector": {type: "VECTOR", AS: "vector", ALGORITHM: "HNSW", TYPE: "FLOAT32", DIM: 2, DISTANCE_METRIC: "L2"},
};
await client.ft.create("books", SCHEMA, {ON: "JSON", PREFIX: "book:"});
await Promise.all(Object.entries(BOOKS).map(([key, book]) => client.json.set(key, "$", book)));
await client.ft.alter("books", {"$.genres[*]": {type: "TAG", AS: "genre"}});

assert.deepEqual(plain((await client.ft.search("books", "@genre:{humor}")).documents), [{id: "book:3", value: BOOKS["book:3"]}]);
assert.deepEqual(await ids("machine", {SORTBY: {BY: "year", DIRECTION: "DESC"}}), ["book:2", "book:1"]);
assert.deepEqual(await ids("machine", {VERBATIM: true}), ["book:1"]);
const withoutContent = await client.ft.searchNoContent("books", "*", {SORTBY: "year", LIMIT: {from: 1, size: 1}});
assert.deepEqual([withoutContent.total, withoutContent.documents], [3, ["book:2"]]);
const nearest = {PARAMS: {to: vector(3, 3)}, SORTBY: "distance", RETURN: ["distance"]};
assert.deepEqual(plain((await client.ft.search("books", "*=>[KNN 2 @vector $to AS distance]", nearest)).documents), [
  {id: "book:2", value: {distance: "1"}},
  {id: "book:3", value: {distance: "13"}},
]);

const sum = {type: "GROUPBY", REDUCE: {type: "SUM", property: "@year", AS: "years"}};
assert.deepEqual(plain((await client.ft.aggregate("books", "@genre:{fiction}", {STEPS: [sum]})).results), [{years: "3906"}]);
const first = await client.ft.aggregateWithCursor("books", "*", {STEPS: [{type: "SORTBY", BY: "@year"}], COUNT: 2});
const second = await client.ft.cursorRead("books", first.cursor, {COUNT: 2});
assert.deepEqual(plain([first.results, second.results, second.cursor]), [[{year: "1895"}, {year: "1999"}], [{year: "2011"}], 0]);

const info = await client.ft.info("books");
assert.deepEqual([info.index_name, Number(info.num_docs)], ["books", 3]);
assert.deepEqual(info.attributes.map(({attribute}) => attribute), ["title", "year", "vector", "genre"]);
await client.ft.aliasAdd("library", "books");
assert.deepEqual(await ids("circle", {}, "library"), ["book:3"]);

for await (const step of createInterface({input: process.stdin})) {
  await client.json.set("book:1", "$.year", Number(step));
  assert.deepEqual(await ids(`@year:[${step} ${step}]`), ["book:1"]);
  assert.deepEqual(await ids(`@year:[-inf (${step}]`), []);
  console.log(step);
}

assert.deepEqual([...(await client.ft._list())], ["books"]);
await client.ft.dropIndex("books", {DD: true});
assert.equal(await client.dbSize(), 0);
await client.close();
