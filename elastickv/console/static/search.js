// Search indexes: those of a database, the definition and the state of one, and its queries.

import {html, nothing} from "./vendor/lit-html.js";
import {ask, redis} from "./api.js";
import {failure, loader, table, waiting} from "./parts.js";
import {count, encoded, plural, readable, size} from "./format.js";

const PAGE = 20;            // results
const LONGEST = 300;        // bytes of a value in the results; the page of the key has all
const CONTEXT = 60;         // bytes before the first match, if the beginning of a value is cut off
const INFOS = 100;          // FT.INFO in one request
const FLAGS = new Set(["CASESENSITIVE", "SORTABLE", "UNF", "NOSTEM", "NOINDEX", "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING"]);
// It stands before and after each match. It is random, so no document has it, and JSON does not escape it.
const MARKER = `~${crypto.getRandomValues(new BigUint64Array(1))[0].toString(36)}`;

let indexes = null;
let results = null;
let query = null;           // {database, name, text, offset, run}; `run` changes when the same query is sent again

const pairs = (words) => words.flatMap((word, at) => (at % 2 ? [] : [[word, words[at + 1]]]));
const named = (words) => Object.fromEntries(pairs(words));
const text = (data) => html`<bdi>${readable(data)}</bdi>`;

export function view(app, [database = "0", ...path]) {
  indexes ??= loader(app, load);
  results ??= loader(app, search);
  const {data, error} = indexes.get(database);
  const name = path.length ? path.join("/") : null;
  const chosen = data?.find((index) => index.name === name);
  const change = (event) => {
    event.preventDefault();
    location.hash = `#/search/${new FormData(event.currentTarget).get("number") || 0}`;
  };
  return html`<div class="title"><h1>Search indexes <span class="soft">${data ? count(data.length) : ""}</span></h1>
      <form class="filters" autocomplete="off" @submit=${change} @change=${change}>
        <label title="Database">DB <input type="number" name="number" min="0" .value=${database}></label>
        <button type="button" @click=${() => { indexes.forget(); app.redraw(); }}>Read again</button></form></div>
    <section>${error ? failure(error) : data ? list(database, data, name) : waiting}</section>
    ${data && name !== null && !chosen ? html`<section><p class="soft">This index does not exist.</p></section>` : nothing}
    ${chosen?.error ? html`<section>${failure(new Error(readable(chosen.error)))}</section>` : nothing}
    ${chosen?.info ? html`${definition(chosen)}${queries(app, database, chosen)}` : nothing}`;
}

// ---- indexes --------------------------------------------------------------------------------------------------------

/** Each index has `info`, or an `error` if the user may not read its keys. */
async function load(database) {
  const names = (await ask(database, "ft._list")).sort();
  const replies = [];
  for (let at = 0; at < names.length; at += INFOS) {
    replies.push(...await redis(database, ...names.slice(at, at + INFOS).map((name) => ["ft.info", name])));
  }
  return names.map((name, at) => {
    if (replies[at].error) return {name, error: encoded(replies[at].error)};
    const info = named(replies[at]);
    const phonetic = new Map(pairs(info.phonetic ?? []));
    return {name, info, covered: named(info.index_definition), fields: info.attributes.map((attribute) => field(attribute, phonetic))};
  });
}

/** An attribute of FT.INFO consists of pairs, and then of flags. */
function field([, identifier, , name, , type, ...rest], phonetic) {
  const options = phonetic.has(name) ? [`PHONETIC ${phonetic.get(name)}`] : [];
  while (rest.length) {
    const option = rest.shift();
    const value = FLAGS.has(option) ? null : String(rest.shift());
    if (value === null) options.push(option);
    else if (value && `${option} ${value}` !== "WEIGHT 1") options.push(`${option.toUpperCase()} ${value}`);
  }
  return {identifier, name, type, options};
}

function state(info) {
  if (!info.indexing) return "ready";
  return html`<progress max="1" value=${info.percent_indexed}></progress> filled to ${Math.floor(100 * info.percent_indexed)} %`;
}

function list(database, data, selected) {
  if (!data.length) return html`<p class="soft">This database has no index. <code>FT.CREATE</code> creates one.</p>`;
  return table(["Index", "Keys", ["Documents", "number"], ["Size", "number"], ["Failures", "number"], "State"], data.map(({name, info, covered}) => {
    const link = html`<a href="#/search/${database}/${encodeURIComponent(name)}" aria-current=${name === selected ? "true" : nothing}>${text(name)}</a>`;
    if (!info) return [link, "", "", "", "", "cannot be read"];
    return [link, html`${covered.key_type} <code>${text(covered.prefixes.map((prefix) => `${prefix}*`).join(" "))}</code>`, count(info.num_docs),
      size(Math.round(info.total_index_memory_sz_mb * 2 ** 20)), count(info.hash_indexing_failures), state(info)];
  }));
}

function definition({name, info, covered, fields}) {
  const fact = (title, value) => html`<div><dt>${title}</dt><dd>${value}</dd></div>`;
  const errors = named(info["Index Errors"]);
  return html`<section><h2 class="key">${text(name)}</h2>
    <dl class="facts">${fact("Language", covered.default_language ?? "english")}${fact("Segments", count(info.segments))}
      ${fact("Rows that are not sealed", count(info.unsealed_rows))}
      ${[["Filter", covered.filter], ["Score field", covered.score_field], ["Language field", covered.language_field]]
        .map(([title, value]) => (value ? fact(title, html`<code>${text(value)}</code>`) : nothing))}
      ${info.temporary_seconds ? fact("Expires with its documents", `after ${plural(info.temporary_seconds, "second")} without use`) : nothing}
      ${info.aliases.length ? fact("Aliases", text(info.aliases.join(", "))) : nothing}</dl>
    ${info.hash_indexing_failures ? html`<p class="error">The last document that could not be indexed was
      <code>${text(errors["last indexing error key"])}</code>: ${text(errors["last indexing error"])}</p>` : nothing}
    ${table(["Field", "Type", covered.key_type === "JSON" ? "Path" : "Field of the hash", "Options"], fields.map((field) =>
      [html`<code>@${text(field.name)}</code>`, field.type, html`<code>${text(field.identifier)}</code>`, text(field.options.join(", "))]))}
  </section>`;
}

// ---- queries --------------------------------------------------------------------------------------------------------

/** Only the fields of the index are read, and no vectors. */
async function search(database, name, typed, offset, returned, highlights) {
  const send = (...options) => ask(database, "ft.search", name, encoded(typed), "withscores", "return", returned.length, ...returned,
    "limit", offset, PAGE, "timeout", 10000, "dialect", 2, ...options);
  const withoutHighlights = (error) => {      // the markers make a reply larger
    if (!/the value has more than/.test(error.message)) throw error;
    return send();
  };
  const [total, ...found] = await (highlights ? send("highlight", "tags", MARKER, MARKER).catch(withoutHighlights) : send());
  const documents = [];
  while (found.length) {
    documents.push({key: found.shift(), score: found.shift(), values: returned.length ? pairs(found.shift() ?? []) : []});
  }
  return {total, documents};
}

/** The offset at which the UTF-8 character with this byte begins. */
function characterStart(data, offset) {
  return [0, 1, 2, 3].map((less) => offset - less).find((at) => (data.charCodeAt(at) & 0xc0) !== 0x80) ?? offset;
}

/** The part of a value that has its first match. All of it becomes text nodes, and never HTML. */
function excerpt(value) {
  const pieces = value.split(MARKER);         // every second piece is a match
  const data = pieces.join("");
  const isLate = pieces.length > 1 && pieces[0].length + pieces[1].length > LONGEST;
  const start = isLate ? Math.max(0, characterStart(data, pieces[0].length - CONTEXT)) : 0;
  const end = characterStart(data, start + LONGEST);
  const shown = [];
  for (let at = 0, offset = 0; at < pieces.length && offset < end; offset += pieces[at++].length) {
    const piece = readable(pieces[at].slice(Math.max(0, start - offset), end - offset));
    shown.push(at % 2 ? html`<mark>${piece}</mark>` : piece);
  }
  return html`${start ? "… " : ""}<bdi>${shown}</bdi>${end < data.length ? " …" : ""}`;
}

function queries(app, database, {name, info, fields}) {
  if (query?.database !== database || query.name !== name) query = {database, name, text: "*", offset: 0, run: 0};
  const returned = fields.filter(({type}) => type !== "VECTOR").map((field) => field.name);
  const highlights = query.text !== "*" && fields.some(({type}) => type === "TEXT")
    && !info.index_options.some((option) => option === "NOHL" || option === "NOOFFSETS");
  const {data, error} = results.get(database, name, query.text, query.offset, returned, highlights, query.run);
  const change = (changes) => {
    Object.assign(query, changes, {run: query.run + 1});
    app.redraw();
  };
  const submit = (event) => {
    event.preventDefault();
    change({text: new FormData(event.target).get("text").trim() || "*", offset: 0});
  };
  return html`<section class="results"><form class="filters" autocomplete="off" @submit=${submit}>
      <input type="search" name="text" aria-label="Query" .value=${query.text} placeholder="red shoes @price:[10 50] @tags:{sale}"
        autocapitalize="off" spellcheck="false">
      <button class="primary">Search</button></form>
    ${error ? failure(error) : !data ? waiting : html`
      ${data.documents.length ? table(["Key", ["Score", "number"], ["Values", "long"]], data.documents.map(({key, score, values}) => [
        html`<a href="#/redis/${database}/${encodeURIComponent(key)}">${text(key)}</a>`, Number(score).toPrecision(3),
        values.map(([field, value]) => html`<div><span class="soft">${text(field)}</span> <span class="data">${excerpt(value ?? "")}</span></div>`)])) : nothing}
      <div class="actions left"><span class="soft">${data.total > data.documents.length && data.documents.length
        ? `${count(query.offset + 1)} to ${count(query.offset + data.documents.length)} of ` : ""}${plural(data.total, "document")}</span>
        ${query.offset ? html`<button @click=${() => change({offset: query.offset - PAGE})}>Previous</button>` : nothing}
        ${query.offset + PAGE < data.total ? html`<button @click=${() => change({offset: query.offset + PAGE})}>Next</button>` : nothing}</div>`}
  </section>`;
}
