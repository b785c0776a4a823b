// Uses the vector store of LangChain.js: langchain.mjs URL
import { deepStrictEqual as equal } from "node:assert";
import { Embeddings } from "@langchain/core/embeddings";
import { RedisVectorStore } from "@langchain/redis";
import { createClient, SchemaFieldTypes } from "redis";
import { takeSteps, upTo } from "./steps.mjs";

/** Places a text on a line, at the number that it contains. */
class Positions extends Embeddings {
  embedQuery = async (text) => [Number(text.match(/\d+/)[0]), 1];
  embedDocuments = (texts) => Promise.all(texts.map(this.embedQuery));
}

const redisClient = await createClient({ url: process.argv[2] }).connect();
const indexOptions = { ALGORITHM: "HNSW", DISTANCE_METRIC: "L2" };
const open = (indexName, more) => new RedisVectorStore(new Positions({}), { redisClient, indexName, indexOptions, ...more });
const note = (pageContent, topic, year) => ({ pageContent, metadata: { topic, year } });
const texts = (documents) => documents.map((document) => document.pageContent);
const NOTES = [note("cats 1", "pets", 2020), note("rain 2", "weather", 2021), note("dogs 5", "pets", 2022), note("tea 9", "food", 2023)];

// The second call finds the index, and numbers its keys from the count in FT.INFO.
const store = open("notes");
await store.addDocuments(NOTES.slice(0, 2));
await open("notes").addDocuments(NOTES.slice(2));
equal((await redisClient.keys("*")).sort(), upTo(3).map((number) => `doc:notes:${number}`));
equal(texts(await store.similaritySearch("6", 3)), ["dogs 5", "tea 9", "rain 2"]);
const [[nearest, distance]] = await store.similaritySearchWithScore("12", 1);
equal([nearest.metadata, distance], [{ topic: "food", year: 2023 }, 9]);

// The metadata is a TEXT field with escaped JSON, in which each member is one word.
equal(texts(await store.similaritySearch("6", 9, ['"topic":"pets"'])), ["dogs 5", "cats 1"]);
equal(texts(await store.similaritySearch("6", 9, ['"topic":"food"', '"year":2021'])), ["tea 9", "rain 2"]);

// Filters on these fields are left out: the library does not escape the dot in `@metadata.topic`.
const customSchema = { topic: { type: SchemaFieldTypes.TAG }, year: { type: SchemaFieldTypes.NUMERIC } };
const typed = open("typed", { customSchema });
await typed.addDocuments(NOTES);
const [[dogs]] = await typed.similaritySearchVectorWithScoreAndMetadata([6, 1], 1);
equal(dogs.metadata, { topic: "pets", year: "2022" });

await takeSteps(async (step) => {
  await store.addDocuments([note(`step ${100 + step}`, "steps", 2025)]);
  equal(texts(await store.similaritySearch("100", step + 1)), upTo(step).map((each) => `step ${100 + each}`));
});

await store.delete({ deleteAll: true });
equal([await store.checkIndexExists(), await redisClient.keys("doc:notes:*")], [false, []]);
await redisClient.quit();
