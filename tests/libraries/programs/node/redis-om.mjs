// Uses Redis OM for Node.js: redis-om.mjs URL HASH|JSON
import { deepStrictEqual as equal } from "node:assert";
import { createClient } from "redis";
import { EntityId, Repository, Schema } from "redis-om";
import { takeSteps, upTo } from "./steps.mjs";

const [url, dataStructure] = process.argv.slice(2);
const client = await createClient({ url }).connect();
const FIELDS = {
  name: { type: "string" },
  about: { type: "text" },
  age: { type: "number", sortable: true },
  active: { type: "boolean" },
  joined: { type: "date" },
  home: { type: "point" },
  skills: { type: "string[]" },
};
const open = (fields) => new Repository(new Schema("person", fields, { dataStructure }), client);
const people = open(FIELDS);
const where = (field) => people.search().where(field);
const names = async (search) => (await search.sortAscending("age").return.all({ pageSize: 2 })).map((one) => one.name);

// The first call drops an index that is missing, and recognizes the error by its text.
await people.createIndex();
await people.createIndex();
const home = { longitude: 13.4, latitude: 52.5 };
const anna = await people.save({ name: "Anna-Lena", about: "She runs marathons", age: 38, active: true, home, skills: ["first aid", "chess"] });
await people.save({ name: "Bob", about: "Running and cooking", age: 25, active: false, joined: new Date("2020-05-01") });
await people.save({ name: "Carla, Jr.", about: "Cooks well", age: 61, active: true, joined: new Date("2024-01-01"), skills: ["chess"] });

for (const [search, expected] of [
  [people.search(), ["Bob", "Anna-Lena", "Carla, Jr."]],
  [where("name").equals("Carla, Jr."), ["Carla, Jr."]],
  [where("name").not.equals("Bob"), ["Anna-Lena", "Carla, Jr."]],
  [where("about").matches("run"), ["Bob", "Anna-Lena"]],
  [where("about").matchesExactly("runs marathons"), ["Anna-Lena"]],
  [where("joined").before(new Date("2021-01-01")), ["Bob"]],
  [where("home").inRadius((circle) => circle.origin(13.41, 52.5).radius(2).kilometers), ["Anna-Lena"]],
  [where("skills").containsOneOf("first aid", "golf"), ["Anna-Lena"]],
  [where("active").true().and("skills").contains("chess").and("age").between(40, 70), ["Carla, Jr."]],
  [where("about").matches("cook").and((either) => either.where("age").lt(30).or("name").equals("Anna-Lena")), ["Bob"]],
]) {
  equal(await names(search), expected);
}
equal((await people.search().sortDescending("age").return.page(1, 2)).map((one) => one.age), [38, 25]);
equal(await people.search().return.minId("age"), (await where("name").equals("Bob").return.first())[EntityId]);
equal(await where("age").equals(38).return.first(), anna);

const steps = await takeSteps(async (step) => {
  await people.save({ name: `number ${step}`, age: 100 + step });
  equal(await names(where("age").gte(100)), upTo(step).map((each) => `number ${each}`));
});

await people.remove(anna[EntityId]);
await open({ ...FIELDS, city: { type: "string" } }).createIndex(); // another schema replaces the index
equal(await people.search().return.count(), steps + 2);
await people.dropIndex();
await people.dropIndex();
await client.quit();
