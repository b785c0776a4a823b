// Uses Redis OM, and takes the steps of tests/kit/clusters/lost_leader.py: node redis_om.mjs URL HASH|JSON

import assert from "node:assert/strict";
import {createInterface} from "node:readline";
import {createClient} from "redis";
import {EntityId, Repository, Schema} from "redis-om";

const [url, dataStructure] = process.argv.slice(2);
const client = await createClient({url, socket: {reconnectStrategy: false}}).connect();

const FIELDS = {
  artist: {type: "string"},
  title: {type: "text", sortable: true, weight: 2},
  label: {type: "text", stemming: false, sortable: true, normalized: false},
  year: {type: "number", sortable: true},
  genres: {type: "string[]"},
  live: {type: "boolean"},
  released: {type: "date"},
  studio: {type: "point"},
};
const ALBUMS = {
  a: {artist: "AC/DC", title: "The Running Man", year: 1980, genres: ["hard rock"], live: true, released: new Date("1980-07-25")},
  b: {artist: "Mushroomhead", title: "Beautiful Stories", year: 2003, genres: ["metal", "hard rock"], live: false},
  c: {artist: "Mushroomhead", title: "A Butterfly Runs", year: 2014, label: "Records", studio: {longitude: 13.4, latitude: 52.5}},
};

// A changed schema replaces the index, which then finds the albums that exist.
const before = new Repository(new Schema("album", {artist: FIELDS.artist}, {dataStructure}), client);
await before.createIndex();
const albums = new Repository(new Schema("album", FIELDS, {dataStructure, useStopWords: "CUSTOM", stopWords: ["a"]}), client);
for (const [id, album] of Object.entries(ALBUMS)) await albums.save(id, album);
await albums.createIndex();

const where = (field) => albums.search().where(field);
for (const [search, expected] of [
  [where("artist").equals("AC/DC"), "a"],
  [where("artist").does.not.equal("AC/DC"), "bc"],
  [where("title").matches("run"), "ac"],
  [where("title").matches("the"), "a"],
  [where("title").matches("beaut*"), "b"],
  [where("title").matches("*erfl*"), "c"],
  [where("title").matches("man running"), "a"],
  [where("title").matches("butterfly records"), ""],
  [where("title").does.not.match("run"), "b"],
  [where("title").matchesExactly("beautiful stories"), "b"],
  [where("title").matches("buterfly", {fuzzyMatching: true, levenshteinDistance: 1}), "c"],
  [where("label").matches("records"), "c"],
  [where("label").matches("record"), ""],
  [where("year").is.between(1980, 2003), "ab"],
  [where("year").is.greaterThan(2003), "c"],
  [where("genres").contains("hard rock"), "ab"],
  [where("genres").containsOneOf("metal", "jazz"), "b"],
  [where("live").is.true(), "a"],
  [where("live").is.false(), "b"],
  [where("released").is.before(new Date("1990-01-01")), "a"],
  [where("studio").inRadius((circle) => circle.origin(13.41, 52.5).radius(2).kilometers), "c"],
  [where("artist").equals("Mushroomhead").and("year").is.lessThan(2010).or("live").is.true(), "ab"],
]) {
  const found = await search.sortAscending("year").return.all();
  assert.equal(found.map((album) => album[EntityId]).join(""), expected, search.query);
}
assert.deepEqual(await albums.search().sortDescending("title").return.allIds({pageSize: 2}), ["a", "b", "c"]);
assert.deepEqual(Object.fromEntries(Object.entries(await albums.search().return.min("year"))), ALBUMS.a);

for await (const line of createInterface({input: process.stdin})) {
  const step = Number(line);
  await albums.save(`new-${step}`, {artist: "New", year: step});
  assert.equal(await where("artist").equals("New").return.count(), step + 1);
  assert.equal(await where("artist").equals("New").return.maxId("year"), `new-${step}`);
  console.log(line);
}

await albums.remove("a");
assert.deepEqual(await where("title").matches("run").return.allIds(), ["c"]);
await albums.dropIndex();
await albums.dropIndex(); // Redis OM expects one certain error
assert.deepEqual(await client.ft._list(), []);
await client.quit();
