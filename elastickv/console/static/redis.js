// Redis keys: a list that SCAN reads in steps, and the value of one key.

import {html, nothing} from "./vendor/lit-html.js";
import {ask, call, redis} from "./api.js";
import {failure, loader, table, waiting} from "./parts.js";
import {age, count, encoded, plural, readable, size} from "./format.js";
import {typeName, value} from "./redis_value.js";

const SCANNED = 500;        // keys that one SCAN looks at
const LISTED = 100;         // keys that are added to the list at once
const MAX_SCANS = 40;      // so that a search that finds nothing ends, too; "Search further" continues it
const LARGEST = 50;
const ORDER = new Intl.Collator("en", {numeric: true});     // user:2 comes before user:10

let list = null;            // the current search
let large = null;           // the search for large keys
let hot = null;
let databases = null;

export function view(app, [database = "0", ...path]) {
  databases ??= loader(app, (number) => ask(number, "dbsize"));
  if (database === "hot") return hotKeys(app);
  if (database === "large") return largeKeys(app, path[0] ?? "0");
  if (list?.database !== database) search(app, database, "", "");
  const key = path.length ? path.join("/") : null;
  return html`
    ${tabs(app, "browse", database)}
    <div class="browser ${key === null ? "" : "selected"}">
      <section class="keys">${filters(app, database)}${keys(app, key)}</section>
      <section class="value">${key === null
        ? html`<p class="soft">Choose a key to see its value.</p>`
        : html`<a class="back" href="#/redis/${database}">All keys</a>${value(app, database, key)}`}</section>
    </div>`;
}

function tabs(app, current, database) {
  const tab = (name, path, text) => html`<a href="#/redis/${path}" aria-current=${name === current ? "true" : nothing}>${text}</a>`;
  const total = databases.get(database).data;
  return html`<div class="title"><h1>Redis keys <span class="soft">${total === undefined ? "" : count(total)}</span></h1>
    <nav class="tabs" aria-label="Views">${tab("browse", database, "Browse")}${tab("large", `large/${database}`, "Largest")}
      ${app.state.user.may.hot_keys ? tab("hot", "hot", "Most used") : nothing}</nav></div>`;
}

const address = (database, key) => `#/redis/${database}/${encodeURIComponent(key)}`;

// ---- search ---------------------------------------------------------------------------------------------------------

/** Type, remaining time and size of keys. Those that have expired meanwhile are left out. */
async function describe(database, names) {
  const replies = await redis(database, ...names.flatMap((name) => [["type", name], ["pttl", name], ["memory", "usage", name]]));
  return names.map((name, index) => {
    const [type, ttl, bytes] = replies.slice(3 * index, 3 * index + 3);
    return {name, type: type.error ? "no permission" : type, ttl, bytes: bytes?.error ? null : bytes};
  }).filter(({type}) => type !== "none");
}

async function scan(database, cursor, pattern, type) {
  const [next, names] = await ask(database, "scan", cursor, "count", SCANNED,
    ...(pattern ? ["match", pattern] : []), ...(type ? ["type", type] : []));
  return [next, names];
}

function search(app, database, text, type) {
  const typed = encoded(text);
  const pattern = !typed || /[*?[]/.test(typed) ? typed : `*${typed}*`;
  list = {database, text, type, pattern, cursor: "0", found: [], names: new Set(), done: false, busy: false, error: null};
  further(app);
}

async function further(app) {
  const own = list;
  own.busy = true;
  app.redraw();
  try {
    const names = [];
    for (let scans = 0; scans < MAX_SCANS && names.length < LISTED && !own.done && own === list; scans += 1) {
      const [next, some] = await scan(own.database, own.cursor, own.pattern, own.type);
      for (const name of some) {      // SCAN may return a key twice
        if (!own.names.has(name)) names.push(name);
        own.names.add(name);
      }
      own.cursor = next;
      own.done = next === "0";
    }
    for (let at = 0; at < names.length; at += LISTED) {
      own.found.push(...await describe(own.database, names.slice(at, at + LISTED)));
      own.found.sort((one, other) => ORDER.compare(one.name, other.name));
    }
  } catch (error) {
    own.error = error;
  }
  own.busy = false;
  app.redraw();
}

function filters(app, database) {
  const change = (event) => {
    event.preventDefault();
    const {text, type, number} = Object.fromEntries(new FormData(event.currentTarget));
    if (number !== database) location.hash = `#/redis/${number}`;
    search(app, number, text, type);
  };
  return html`<form class="filters" autocomplete="off" @submit=${change} @change=${change}>
    <input class="whole" type="search" name="text" aria-label="Search keys" placeholder="Part of a name, or user:*:cart" autocapitalize="off" spellcheck="false">
    <select name="type" aria-label="Type"><option value="">All types</option>${Object.keys(app.state.redis_types).map((type) => html`<option value=${type}>${typeName(app, type)}</option>`)}</select>
    <label title="Database">DB <input type="number" name="number" min="0" value=${database}></label>
  </form>`;
}

/** The arrow keys move between the keys of the list. */
function move(event) {
  const step = {ArrowDown: "nextElementSibling", ArrowUp: "previousElementSibling"}[event.key];
  const target = step && event.target.closest("li")?.[step]?.querySelector("a");
  if (target) {
    event.preventDefault();
    target.focus();
  }
}

function keys(app, selected) {
  const {database, found, done, busy, error} = list;
  return html`
    <ul class="list" @keydown=${move}>${found.map(({name, type, ttl, bytes}) => html`<li>
      <a href=${address(database, name)} aria-current=${name === selected ? "true" : nothing}>
        <span class="type">${typeName(app, type)}</span><bdi>${readable(name)}</bdi>
        <small>${ttl > 0 ? html`<span title="Expires in ${age(ttl / 1000)}">◷</span>` : nothing} ${bytes === null ? "" : size(bytes)}</small></a></li>`)}</ul>
    ${error ? failure(error) : nothing}
    ${busy ? html`<p class="soft">Searching …</p>`
      : done ? html`<p class="soft">${found.length ? plural(found.length, "key") : "No key was found."}</p>`
        : html`${found.length ? html`<p class="soft">${plural(found.length, "key")} so far. Further ones may come between them.</p>` : nothing}
          <button @click=${() => further(app)}>${found.length ? "More keys" : "Search further"}</button>`}`;
}

// ---- large and often used keys --------------------------------------------------------------------------------------

/** Look at all keys in small steps, and keep the largest ones. */
async function measure(app, database) {
  const own = large = {database, cursor: "0", seen: 0, found: [], running: true, error: null};
  try {
    do {
      const [next, names] = await scan(database, own.cursor, "", "");
      if (names.length) {
        for (let at = 0; at < names.length; at += LISTED) {
          own.found.push(...await describe(database, names.slice(at, at + LISTED)));
        }
        own.found = own.found.sort((one, other) => other.bytes - one.bytes).slice(0, LARGEST);
      }
      own.seen += names.length;
      own.cursor = next;
      app.redraw();
      await new Promise((resolve) => { setTimeout(resolve, 50); });
    } while (own.cursor !== "0" && own.running && own === large);
  } catch (error) {
    own.error = error;
  }
  own.running = false;
  app.redraw();
}

function largeKeys(app, database) {
  const own = large?.database === database ? large : null;
  const total = databases.get(database).data ?? 0;
  return html`${tabs(app, "large", database)}<section>
    <p>The console looks at all keys in small steps, which takes a while and does not disturb other clients.</p>
    <div class="actions left">${own?.running
      ? html`<button @click=${() => { own.running = false; }}>Stop</button><progress max=${total || 1} value=${own.seen}></progress>`
      : html`<button class="primary" @click=${() => measure(app, database)}>Find the largest keys</button>`}
      ${own ? html`<span class="soft">${plural(own.seen, "key")} measured</span>` : nothing}</div>
    ${own?.error ? failure(own.error) : nothing}
    ${own?.found.length ? table(["Key", "Type", ["Size", "number"]], own.found.map(({name, type, bytes}) =>
      [html`<a href=${address(database, name)}><bdi>${readable(name)}</bdi></a>`, typeName(app, type), size(bytes ?? 0)]), {cards: false}) : nothing}
  </section>`;
}

function hotKeys(app) {
  hot ??= loader(app, () => call("hot-keys"));
  const {data, error} = hot.get();
  let result = waiting;
  if (error) result = failure(error);
  if (data) {
    const keys = new Map();
    let commands = 0;
    for (const {hot_keys: sample} of Object.values(data.figures)) {
      commands += sample?.commands ?? 0;
      for (const [database, key, times] of sample?.keys ?? []) {
        const id = address(database, key);
        keys.set(id, {database, key, times: times + (keys.get(id)?.times ?? 0)});
      }
    }
    const rows = [...keys].sort(([, one], [, other]) => other.times - one.times).slice(0, LARGEST);
    result = rows.length
      ? table(["Key", ["Database", "number"], ["Part of the commands", "number"]], rows.map(([id, {database, key, times}]) =>
        [html`<a href=${id}><bdi>${readable(key)}</bdi></a>`, database, `${(100 * times / commands).toFixed(1)} %`]), {cards: false})
      : html`<p class="soft">No client used a key within this second.</p>`;
  }
  return html`${tabs(app, "hot", "0")}<section>
    <p>The keys in a sample of the commands that all nodes received within a second.</p>
    <div class="actions left"><button class="primary" ?disabled=${!data && !error}
      @click=${() => { hot.forget(); app.redraw(); }}>Take another sample</button></div>
    ${result}</section>`;
}
