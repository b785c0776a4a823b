// Uses every JSON command of node-redis: node node_redis.mjs HOST PORT PROTOCOL

import assert from "node:assert/strict";
import {createClient} from "redis";

const [host, port, protocol] = process.argv.slice(2);
const client = await createClient({socket: {host, port: Number(port), reconnectStrategy: false}, RESP: Number(protocol)}).connect();
const [key, other, missing] = ["key", "other", "missing"].map((name) => `node-redis:${protocol}:${name}`);
const value = {n: 1, on: true, text: "Zoë", list: [1, 2], inner: {n: 2.5, nothing: null}};

/** The method, its arguments, and what it returns. */
const CALLS = [
  ["set", [key, "$", value], "OK"],
  ["set", [key, "$", 1, {condition: "NX"}], null],
  ["set", [other, "$", [1, 2.5], {fpha: "FP32"}], "OK"],
  ["get", [key], value],
  ["get", [key, {path: ["$..n", "$.on"]}], {"$..n": [1, 2.5], "$.on": [true]}],
  ["get", [missing], null],
  ["mSet", [[{key: other, path: "$", value: {n: 7}}, {key, path: "$.new", value: 0}]], "OK"],
  ["mGet", [[key, other, missing], "$.n"], [[1], [7], null]],
  ["merge", [key, "$", {new: null, inner: {more: 1}}], "OK"],
  ["type", [key], "object"],
  ["type", [key, {path: "$..n"}], ["integer", "number"]],
  ["type", [missing], null],
  ["objKeys", [key], Object.keys(value)],
  ["objKeys", [key, {path: "$.inner"}], [["n", "nothing", "more"]]],
  ["objLen", [key, {path: "$.inner"}], [3]],
  ["numIncrBy", [key, "$..n", 2], [3, 4.5]],
  ["numMultBy", [key, "$.n", 2], [6]],
  ["toggle", [key, "$.on"], [0]],
  ["strAppend", [key, "!", {path: "$.text"}], [5]],
  ["strLen", [key, {path: ".text"}], 5],
  ["arrAppend", [key, "$.list", "a", {b: 1}], [4]],
  ["arrInsert", [key, "$.list", 0, 0], [5]],
  ["arrIndex", [key, "$.list", "a", {range: {start: 1, stop: 4}}], [3]],
  ["arrPop", [key, {path: "$.list"}], [{b: 1}]],
  ["arrPop", [key, {path: ".list", index: 0}], 0],
  ["arrTrim", [key, "$.list", 1, -1], [2]],
  ["arrLen", [key, {path: "$.list"}], [2]],
  ["debugMemory", [key, {path: "$.list"}], [7]],
  ["clear", [key, {path: "$.inner"}], 1],
  ["del", [key, {path: "$.on"}], 1],
  ["get", [key], {n: 6, text: "Zoë!", list: [2, "a"], inner: {}}],
  ["forget", [key], 1],
];

for (const [method, parameters, expected] of CALLS) {
  assert.deepEqual([method, await client.json[method](...parameters)], [method, expected]);
}
assert.deepEqual(await client.multi().json.set(key, "$", [1]).json.arrAppend(key, "$", 2).json.get(key).exec(), ["OK", [2], [1, 2]]);

// Each command also has a name in capitals.
const offered = Object.keys(Object.getPrototypeOf(client.json)).filter((name) => /^[a-z]/.test(name));
assert.deepEqual(new Set(CALLS.map(([method]) => method)), new Set(offered));
await client.close();
