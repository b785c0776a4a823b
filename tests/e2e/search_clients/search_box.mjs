// Uses Bloom filters, suggestions and the search commands that node_redis.mjs leaves out: node search_box.mjs URL PROTOCOL

import assert from "node:assert/strict";
import {createInterface} from "node:readline";
import {createClient, RESP_TYPES} from "redis-6";

const [url, protocol] = process.argv.slice(2);
const client = await createClient({url, socket: {reconnectStrategy: false}, RESP: Number(protocol)}).connect();
const {ft, bf} = client;
const equal = (found, expected) => assert.deepEqual(JSON.parse(JSON.stringify(found)), expected);
const vector = (number) => Buffer.from(new Float32Array([number]).buffer);
const names = async (query, options) => (await ft.search("products", query, {RETURN: "name", ...options})).documents.map(({value}) => value.name);

const PRODUCTS = [["red running shoes", "Sport"], ["couch by Philip", "home"], ["hidden shoes", "draft"]];
const SCHEMA = {
  name: {type: "TEXT", PHONETIC: "dm:en"},
  kind: "TAG",
  place: {type: "GEOSHAPE", COORD_SYSTEM: "FLAT"},
  vector: {type: "VECTOR", ALGORITHM: "FLAT", TYPE: "FLOAT32", DIM: 1, DISTANCE_METRIC: "L2"},
};
await ft.create("products", SCHEMA, {PREFIX: "product:", FILTER: "@kind != 'draft'", SCORE_FIELD: "rank"});
for (const [number, [name, kind]] of PRODUCTS.entries()) {
  await client.hSet(`product:${number}`, {name, kind, rank: 0.5, place: `POINT(${number} 0)`, vector: vector(number)});
}

equal((await ft.tagVals("products", "kind")).sort(), ["home", "sport"]);
equal(await names("run", {HIGHLIGHT: {FIELDS: "name", TAGS: {open: "[", close: "]"}}}), ["red [running] shoes"]);
equal(await names("run", {SUMMARIZE: {FIELDS: "name", SEPARATOR: "…"}}), ["red running shoes…"]);
equal(await names("filip"), ["couch by Philip"]);
equal(await names("@place:[DISJOINT $shape]", {PARAMS: {shape: "POINT(0 0)"}, DIALECT: 3}), ["couch by Philip"]);
for (const TIMEOUT of ["100000", "0"]) {
  await ft.configSet("TIMEOUT", TIMEOUT);
  equal(await ft.configGet("TIMEOUT"), {TIMEOUT});
}

await ft.synUpdate("products", "seats", ["sofa", "couch"]);
equal(await ft.synDump("products"), {sofa: ["seats"], couch: ["seats"]});
equal([await ft.dictAdd("words", ["shoot", "other"]), await ft.dictDel("words", "other"), await ft.dictDump("words")], [2, 1, ["shoot"]]);
equal(await ft.spellCheck("products", "shoos", {DISTANCE: 1, TERMS: {mode: "INCLUDE", dictionary: "words"}}), [
  {term: "shoos", suggestions: [{suggestion: "shoes", score: 0.5}, {suggestion: "shoot", score: 0}]},
]);

equal(await ft.explain("products", "@kind:{home}"), "TAG:@kind {\n  home\n}\n");
equal(await ft.explainCli("products", "@kind:{home}"), ["TAG:@kind {", "  home", "}", ""]);
const searched = await ft.profileSearch("products", "shoes", {RETURN: "kind"});
equal(searched.results.documents, [{id: "product:0", value: {kind: "Sport"}}]);
assert.match(JSON.stringify(searched.profile), /Iterators profile/);
const counted = await ft.profileAggregate("products", "*", {STEPS: [{type: "GROUPBY", REDUCE: {type: "COUNT", AS: "n"}}]});
equal(counted.results.results, [{n: "2"}]);
assert.match(JSON.stringify(counted.profile), /Result processors profile/);

async function hybrid(method) {
  const {results} = await ft.hybrid("products", {
    SEARCH: {query: "shoes", SCORER: "DOCSCORE"},
    VSIM: {field: "@vector", vector: "$to", method: {type: "KNN", K: 2}},
    COMBINE: {method},
    PARAMS: {to: vector(1)},
  });
  return results.map(({__key, __score}) => `${__key} ${__score}`);
}
equal(await hybrid({type: "RRF", CONSTANT: 3}), ["product:0 0.45", "product:1 0.25"]);
equal(await hybrid({type: "LINEAR", ALPHA: 0.25, BETA: 0.75}), ["product:1 0.75", "product:0 0.5"]);

equal([await ft.sugAdd("cities", "Berlin", 4, {PAYLOAD: "DE"}), await ft.sugAdd("cities", "Berlin", 6, {INCR: true})], [1, 1]);
equal(await ft.sugGet("cities", "bur", {FUZZY: true, MAX: 1}), ["Berlin"]);
equal(await ft.sugGetWithScores("cities", "ber"), [{suggestion: "Berlin", score: 5}]);
equal(await ft.sugGetWithPayloads("cities", "ber"), [{suggestion: "Berlin", payload: "DE"}]);
equal(await ft.sugGetWithScoresWithPayloads("cities", "ber"), [{suggestion: "Berlin", score: 5, payload: "DE"}]);
equal([await ft.sugLen("cities"), await ft.sugDel("cities", "Berlin"), await ft.sugGet("cities", "ber")], [1, 1, []]);

await bf.reserve("seen", 0.001, 1000, {EXPANSION: 4});
equal([await bf.add("seen", "a"), await bf.mAdd("seen", ["a", "b"]), await bf.exists("seen", "c")], [true, [false, true], false]);
const {Size, ...info} = await bf.info("seen");
assert.ok(Size > 0);
equal(info, {Capacity: 1000, "Number of filters": 1, "Number of items inserted": 2, "Expansion rate": 4});
equal(await bf.insert("small", "a", {CAPACITY: 1, ERROR: 0.001, NONSCALING: true}), [true]);
await assert.rejects(bf.add("small", "b"), /filter is full/);
const binary = client.withTypeMapping({[RESP_TYPES.BLOB_STRING]: Buffer}).bf;
for (let part = await binary.scanDump("seen", 0); part.iterator; part = await binary.scanDump("seen", part.iterator)) {
  await bf.loadChunk("copy", part.iterator, part.chunk);
}
equal(await bf.mExists("copy", ["a", "b", "c"]), [true, true, false]);

for await (const step of createInterface({input: process.stdin})) {
  const count = Number(step) + 1;
  equal([await bf.add("seen", step), await bf.exists("seen", step), await bf.card("seen")], [true, true, count + 2]);
  await ft.sugAdd("cities", "Berlin", 2, {INCR: true});
  equal(await ft.sugGetWithScores("cities", "ber"), [{suggestion: "Berlin", score: count}]);
  equal(await names("sofa"), ["couch by Philip"]);
  console.log(step);
}
await client.close();
