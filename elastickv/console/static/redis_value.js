// The value of a Redis key, in parts of limited size.

import {html, nothing} from "./vendor/lit-html.js";
import {ask, redis} from "./api.js";
import {failure, table, waiting} from "./parts.js";
import {age, count, decoded, hex, moment, plural, readable, size} from "./format.js";
import {openDocument, tree} from "./redis_document.js";

const TEXT_BYTES = 65536;
const ELEMENTS = 100;

let shown = null;           // the key, and what was read of it
let form = "text";          // how strings are shown

const pairs = (flat) => Array.from({length: flat.length / 2}, (_, index) => [flat[2 * index], flat[2 * index + 1]]);

const byCursor = (name, rowsOf) => async (database, key, at) => {
  const [next, found] = await ask(database, name, key, at, "count", ELEMENTS);
  return [rowsOf(found), next === "0" ? null : next];
};

const byIndex = (name, rowsOf, ...options) => async (database, key, at) => {
  const rows = rowsOf(await ask(database, name, key, at, at + ELEMENTS - 1, ...options), at);
  return [rows, rows.length === ELEMENTS ? at + ELEMENTS : null];
};

/** The heads of a type's table, and a function that returns the next rows, and where the following ones begin; null at the end. */
const READERS = {
  string: {
    read: async (database, key, at) => {
      const part = await ask(database, "getrange", key, at, at + TEXT_BYTES - 1);
      return [[part], part.length === TEXT_BYTES ? at + TEXT_BYTES : null];
    },
  },
  hash: {heads: ["Field", "Value"], read: byCursor("hscan", pairs)},
  set: {heads: ["Member"], read: byCursor("sscan", (found) => found.map((member) => [member]))},
  list: {heads: [["Index", "number"], "Element"], read: byIndex("lrange", (found, at) => found.map((element, index) => [at + index, element]))},
  zset: {heads: [["Score", "number"], "Member"], read: byIndex("zrange", (found) => pairs(found).map((pair) => pair.reverse()), "withscores")},
  stream: {
    heads: ["ID", "Fields"],
    read: async (database, key, at) => {
      const found = await ask(database, "xrevrange", key, at || "+", "-", "count", ELEMENTS);
      return [found.map(([id, fields]) => [id, pairs(fields).map(([name, value]) => `${name}=${value}`).join("  ")]),
        found.length === ELEMENTS ? `(${found.at(-1)[0]}` : null];
    },
  },
};

/** The short name for a reply to TYPE: json for ReJSON-RL. */
export const typeName = (app, type) => app.state.redis_types[type]?.name ?? type;

/** Any other type shows the reply to the command that the node names for it. */
function readerOf(app, type) {
  const [name, ...rest] = app.state.redis_types[type].read;
  return READERS[type] ?? {
    heads: [`${name} ${rest.join(" ")}`],
    read: async (database, key) => [[await ask(database, name, key, ...rest)].flat(Infinity).map((value) => [String(value)]), null],
  };
}

async function open(app, database, key) {
  const own = shown = {database, key, parts: [], next: 0, busy: true, error: null};
  try {
    const [type, ttl, bytes, encoding] = await redis(database,
      ["type", key], ["pttl", key], ["memory", "usage", key], ["object", "encoding", key]);
    if (type.error) throw new Error(type.error);
    Object.assign(own, {type, ttl, bytes, encoding, readAt: Date.now()});
    if (typeName(app, type) === "json") {
      own.next = null;
      own.root = await openDocument(app, database, key);
    } else if (type !== "none") {
      const counting = app.state.redis_types[type].length;
      if (counting) own.length = await ask(database, counting, key);
      await more(app, own);
    }
  } catch (error) {
    own.error = error;
  }
  own.busy = false;
  app.redraw();
}

async function more(app, own) {
  own.busy = true;
  app.redraw();
  try {
    const [found, next] = await readerOf(app, own.type).read(own.database, own.key, own.next);
    own.parts.push(...found);
    own.next = next;
  } catch (error) {
    own.error = error;
  }
  own.busy = false;
  app.redraw();
}

export function value(app, database, key) {
  if (shown?.database !== database || shown.key !== key) open(app, database, key);
  const {type, ttl, bytes, encoding, length, parts, next, busy, error, readAt, root} = shown;
  const again = () => { open(app, database, key); };
  const fact = (name, text) => html`<div><dt>${name}</dt><dd>${text}</dd></div>`;
  const elements = {string: "byte", hash: "field", stream: "entry"}[type] ?? "element";
  const content = () => {
    if (typeName(app, type) === "json") return root ? tree(root) : nothing;
    if (type === "string") return text(app, parts.join(""));
    return table(readerOf(app, type).heads, parts.map((row) =>
      row.map((cell) => (typeof cell === "string" ? html`<bdi class="data">${readable(cell, true)}</bdi>` : count(cell)))), {cards: false});
  };
  return html`<h2 class="key"><bdi>${readable(key)}</bdi></h2>
    ${error ? failure(error) : nothing}
    ${type === "none" ? html`<p>This key does not exist, or has expired.</p>` : type ? html`
      <dl class="facts">
        ${fact("Type", html`<span class="type ${type}">${typeName(app, type)}</span>`)}
        ${length === undefined ? nothing : fact("Length", plural(length, elements, elements === "entry" ? "entries" : undefined))}
        ${bytes > 0 ? fact("Size", size(bytes)) : nothing}
        ${fact("Expires", ttl > 0 ? html`<span title=${moment((readAt + ttl) / 1000)}>in ${age(ttl / 1000)}</span>` : "never")}
        ${encoding?.error ? nothing : fact("Encoding", encoding)}
        <button @click=${again}>Read again</button>
      </dl>
      ${content()}
      ${!busy && next !== null && !error ? html`<button @click=${() => more(app, shown)}>More</button>` : nothing}` : nothing}
    ${busy ? waiting : nothing}`;
}

function text(app, data) {
  const plain = decoded(data);
  let json = null;
  if (plain !== null && /^\s*[[{]/.test(plain)) {
    try {
      json = JSON.stringify(JSON.parse(plain), null, 2);
    } catch { /* It is not JSON, or not all of it was read. */ }
  }
  const forms = {text: () => readable(data, true), ...(json && {JSON: () => json}), hex: () => hex(data)};
  const current = form in forms ? form : "text";
  return html`<div class="tabs">${Object.keys(forms).map((name) => html`
      <button aria-pressed=${name === current} @click=${() => { form = name; app.redraw(); }}>${name}</button>`)}</div>
    <pre tabindex="0">${forms[current]()}</pre>`;
}
