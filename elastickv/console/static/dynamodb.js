// DynamoDB tables: their description, and items that Scan or Query read page by page.

import {html, nothing} from "./vendor/lit-html.js";
import {call} from "./api.js";
import {failure, loader, table, waiting} from "./parts.js";
import {forget} from "./session.js";
import {count, plural, size} from "./format.js";

const ITEMS = 25;
const COLUMNS = 6;

let tables = null, description = null;
let items = null;           // the items of the current table or index
let changing = null;        // while the user changes the access key: what the form shows as its error

const ask = (operation, request) => call("dynamodb", {operation, request});

async function allTables() {
  const names = [];
  let last;
  do {
    const answer = await ask("ListTables", last ? {ExclusiveStartTableName: last} : {});
    names.push(...answer.TableNames);
    last = answer.LastEvaluatedTableName;
  } while (last && names.length < 2000);
  return names;
}

export function view(app, [name]) {
  tables ??= loader(app, allTables);
  description ??= loader(app, async (table) => (await ask("DescribeTable", {TableName: table})).Table);
  const {data, error} = tables.get();
  if (changing || error?.access_key) return accessKey(app, changing ?? error);
  return html`<div class="title"><h1>DynamoDB tables <span class="soft">${data ? count(data.length) : ""}</span></h1>
      <button class="plain" @click=${() => { changing = {}; app.redraw(); }}>Change the access key</button></div>
    <div class="browser ${name ? "selected" : ""}">
      <section class="keys">
        ${error?.message.includes("dynamodb:ListTables") ? tableName() : error ? failure(error) : !data ? waiting : data.length ? html`<ul class="list">${data.map((table) => html`<li>
          <a href="#/dynamodb/${encodeURIComponent(table)}" aria-current=${table === name ? "true" : nothing}><bdi>${table}</bdi></a></li>`)}</ul>`
          : html`<p class="soft">There are no tables.</p>`}</section>
      <section class="value">${name ? html`<a class="back" href="#/dynamodb">All tables</a>${details(app, name)}`
        : html`<p class="soft">Choose a table to see its items.</p>`}</section>
    </div>`;
}

/** As at AWS, only an access key for all tables may list them. */
function tableName() {
  function open(event) {
    event.preventDefault();
    location.hash = `#/dynamodb/${encodeURIComponent(new FormData(event.target).get("table").trim())}`;
  }
  return html`<p class="soft">Your access key may not list the tables. Enter the name of one that it may read.</p>
    <form class="filters" autocomplete="off" @submit=${open}>
      <input type="search" name="table" required aria-label="Table name" placeholder="Table name" spellcheck="false">
      <button>Show</button></form>`;
}

function accessKey(app, error) {
  async function use(event) {
    event.preventDefault();
    try {
      await call("access-key", Object.fromEntries(new FormData(event.target)));
      forget();
    } catch (refused) {
      error.message = refused.message;
    }
    app.redraw();
  }
  return html`<section class="narrow"><h1>DynamoDB tables</h1>
    <p>Enter an access key for the DynamoDB API of this cluster. The console keeps it until you log out.</p>
    <form autocomplete="off" @submit=${use}>
      <label>Access key ID <input name="id" required autocomplete="off" spellcheck="false"></label>
      <label>Secret access key <input name="secret" type="password" required autocomplete="off"></label>
      <p class="error" role="alert">${error.message}</p>
      <button class="primary">Show tables</button>
      ${changing ? html`<button type="button" @click=${() => { changing = null; app.redraw(); }}>Cancel</button>` : nothing}</form></section>`;
}

// ---- one table ------------------------------------------------------------------------------------------------------

const keyNames = (schema) => ["HASH", "RANGE"].map((kind) => schema.find(({KeyType}) => KeyType === kind)?.AttributeName);

function details(app, name) {
  const {data, error} = description.get(name);
  if (error) return failure(error);
  if (!data) return waiting;
  const indexes = [...data.GlobalSecondaryIndexes ?? [], ...data.LocalSecondaryIndexes ?? []];
  if (items?.table !== name) read(app, {table: name, index: "", partition: "", sort: ""});
  const [partition, sort] = keyNames((indexes.find(({IndexName}) => IndexName === items.index) ?? data).KeySchema);
  const fact = (title, text) => html`<div><dt>${title}</dt><dd>${text}</dd></div>`;
  const change = (event) => {
    event.preventDefault();
    const {index, ...keys} = Object.fromEntries(new FormData(event.currentTarget));
    read(app, {table: name, index, ...keys});
  };
  return html`<h2 class="key"><bdi>${name}</bdi></h2>
    <dl class="facts">${fact("Status", data.TableStatus.toLowerCase())}${fact("Items", count(data.ItemCount))}
      ${fact("Size", size(data.TableSizeBytes))}${fact("Key", [partition, sort].filter(Boolean).join(", "))}</dl>
    <form class="filters" autocomplete="off" @submit=${change} @change=${change}>
      ${indexes.length ? html`<select name="index" aria-label="Index"><option value="">Table</option>
        ${indexes.map(({IndexName}) => html`<option>${IndexName}</option>`)}</select>` : html`<input type="hidden" name="index" value="">`}
      <input type="search" name="partition" aria-label=${partition} placeholder="${partition} =" spellcheck="false">
      ${sort ? html`<input type="search" name="sort" aria-label=${sort} placeholder="${sort} =" spellcheck="false">` : nothing}
    </form>
    ${found(app, [partition, sort])}`;
}

/** Read items from the beginning: those with the given keys, or all. */
function read(app, request) {
  items = {...request, rows: [], last: undefined, busy: false, error: null};
  further(app);
}

function parameters({table, index, partition, sort, last}, schema, types) {
  const request = {TableName: table, Limit: ITEMS, ...(index && {IndexName: index}), ...(last && {ExclusiveStartKey: last})};
  if (!partition) return ["Scan", request];
  const typed = (name, text) => ({[types[name]]: types[name] === "B" ? btoa(text) : text});
  const [partitionName, sortName] = keyNames(schema);
  const given = [["p", partitionName, partition], ...(sort ? [["s", sortName, sort]] : [])];
  return ["Query", {
    ...request,
    KeyConditionExpression: given.map(([letter]) => `#${letter} = :${letter}`).join(" AND "),
    ExpressionAttributeNames: Object.fromEntries(given.map(([letter, name]) => [`#${letter}`, name])),
    ExpressionAttributeValues: Object.fromEntries(given.map(([letter, name, text]) => [`:${letter}`, typed(name, text)])),
  }];
}

async function further(app) {
  const own = items;
  own.busy = true;
  app.redraw();
  try {
    const {data} = description.get(own.table);
    const indexes = [...data.GlobalSecondaryIndexes ?? [], ...data.LocalSecondaryIndexes ?? []];
    const {KeySchema} = indexes.find(({IndexName}) => IndexName === own.index) ?? data;
    const types = Object.fromEntries(data.AttributeDefinitions.map(({AttributeName, AttributeType}) => [AttributeName, AttributeType]));
    const answer = await ask(...parameters(own, KeySchema, types));
    own.rows.push(...answer.Items);
    own.last = answer.LastEvaluatedKey;
  } catch (error) {
    own.error = error;
  }
  own.busy = false;
  app.redraw();
}

/** An attribute value as text: {"S": "a"} is a, and lists and maps are JSON. */
function plain(value) {
  const [[type, content]] = Object.entries(value);
  if (type === "L") return content.map(plain);
  if (type === "M") return Object.fromEntries(Object.entries(content).map(([name, each]) => [name, plain(each)]));
  return type === "NULL" ? null : content;
}

const cell = (value) => {
  if (value === undefined) return "";
  const content = plain(value);
  const text = typeof content === "string" ? content : JSON.stringify(content);
  return html`<bdi class="data">${text.length > 200 ? `${text.slice(0, 200)} …` : text}</bdi>`;
};

function found(app, keys) {
  const {rows, last, busy, error} = items;
  const names = new Set(keys.filter(Boolean));
  for (const item of rows) for (const name of Object.keys(item)) if (names.size < COLUMNS) names.add(name);
  return html`
    ${rows.length ? table([...names, ""], rows.map((item) => [...[...names].map((name) => cell(item[name])),
      html`<details><summary>JSON</summary><pre>${JSON.stringify(item, null, 2)}</pre></details>`]), {cards: false}) : nothing}
    ${error ? failure(error) : nothing}
    ${busy ? waiting : last ? html`<button @click=${() => further(app)}>More items</button>`
      : html`<p class="soft">${rows.length ? plural(rows.length, "item") : "No item was found."}</p>`}`;
}
