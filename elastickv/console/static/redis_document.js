// A JSON document as a tree. The members of an array or object are read when it is opened, a page at a time.
// Names, paths and strings have one character for each byte, like all replies.

import {html, nothing} from "./vendor/lit-html.js";
import {ask, redis} from "./api.js";
import {decoded, encoded, plural, readable, size} from "./format.js";

const MEMBERS = 100;        // are added at once
const MAX_NAMES = 20000;   // JSON.OBJKEYS returns all names of an object
const SHORT_BYTES = 1000;   // a longer string is only read on request
const TEXT_BYTES = 65536;   // of a string are shown
const LENGTHS = {object: "json.objlen", array: "json.arrlen", string: "json.strlen"};

/** One value of a document. `source` has the app, the database and the key. */
class Value {
  type = null;              // stays null if the value does not exist
  length = 0;
  text = null;              // of a value without members
  members = [];
  names = null;
  expanded = false;
  busy = false;
  error = null;

  constructor(source, path, name) {
    Object.assign(this, {source, path, name});
  }

  member(name) {
    return new Value(this.source, `${this.path}[${JSON.stringify(name)}]`, name);
  }

  get hasTooManyNames() {
    return this.type === "object" && this.length > MAX_NAMES;
  }

  /** Show the progress and the error of a request at this value. */
  async load(work) {
    if (this.busy) return;
    Object.assign(this, {busy: true, error: null});
    this.source.app.redraw();
    try {
      await work();
    } catch (error) {
      this.error = error.message;
    }
    this.busy = false;
    this.source.app.redraw();
  }

  async toggle() {
    this.expanded = !this.expanded;
    this.source.app.redraw();
    if (this.expanded && !this.members.length && !this.hasTooManyNames) await this.load(() => this.more());
  }

  async more() {
    const {database, key} = this.source;
    if (this.type === "object") {
      this.names ??= (await ask(database, "json.objkeys", key, this.path))[0] ?? [];
      this.length = this.names.length;
    }
    const first = this.members.length;
    const page = Array.from({length: Math.min(MEMBERS, this.length - first)}, (_, at) => this.member(this.names?.[first + at] ?? first + at));
    this.members.push(...await describe(this.source, page));
  }

  async find(name) {
    this.members = await describe(this.source, [this.member(name)]);
  }
}

/** Send one command for each value, and pass on the replies that are no errors. */
async function askEach({database, key}, values, commandOf, take) {
  if (!values.length) return;
  const replies = await redis(database, ...values.map((value) => [commandOf(value), key, value.path]));
  values.forEach((value, at) => {
    if (replies[at]?.error) value.error = replies[at].error;
    else if (replies[at]?.length) take(value, replies[at]);
  });
}

/** The reply is a JSON array with the value. Numbers stay text, because JavaScript would round them. */
const readTexts = (source, values) => askEach(source, values, () => "json.get", (value, reply) => {
  const text = reply.slice(1, -1);
  value.text = text.startsWith('"') ? JSON.parse(text) : text;
});

async function describe(source, values) {
  await askEach(source, values, () => "json.type", (value, [type]) => { value.type = type; });
  await askEach(source, values.filter(({type}) => type in LENGTHS), ({type}) => LENGTHS[type], (value, [length]) => { value.length = length ?? 0; });
  await readTexts(source, values.filter((value) => value.type && !hasMembers(value) && value.length <= SHORT_BYTES));
  return values;
}

const hasMembers = ({type}) => type === "object" || type === "array";

/** Return the root with its first members, for `tree`. */
export async function openDocument(app, database, key) {
  const source = {app, database, key};
  const [root] = await describe(source, [new Value(source, "$", null)]);
  if (hasMembers(root)) await root.toggle();
  return root;
}

export const tree = (root) => html`<ul class="tree data">${item(root)}</ul>`;

function item(value) {
  const name = value.name === null ? nothing : html`<bdi class="name">${readable(String(value.name))}</bdi>: `;
  const error = value.error ? html`<span class="row error" role="alert">${readable(value.error)}</span>` : nothing;
  if (!hasMembers(value) || !value.length) return html`<li><span class="row">${name}${leaf(value)}</span>${error}</li>`;
  const summary = `${value.type}, ${plural(value.length, value.type === "object" ? "member" : "element")}`;
  return html`<li><button class="row" aria-expanded=${value.expanded} @click=${() => value.toggle()}>${name}<span class="soft">${summary}</span></button>
    ${value.expanded ? html`<ul>${value.members.map(item)}${rest(value)}</ul>` : nothing}${error}</li>`;
}

function leaf(value) {
  const {source, type, length, text, busy, error} = value;
  if (type === null) return error ? nothing : html`<span class="soft">does not exist</span>`;
  if (hasMembers(value)) return type === "object" ? "{}" : "[]";
  if (type !== "string") return text;
  if (text === null) {
    return html`<span class="soft">string, ${size(length)}</span>
      <button class="plain" ?disabled=${busy} @click=${() => value.load(() => readTexts(source, [value]))}>Show</button>`;
  }
  let end = TEXT_BYTES;
  while (end < text.length && decoded(text.slice(0, end)) === null) end += 1;     // within a character
  return html`<bdi class="string">${readable(text.slice(0, end), true)}</bdi>${
    end < text.length ? html` <span class="soft">and ${size(text.length - end)} more</span>` : nothing}`;
}

/** What follows the members that were read. */
function rest(value) {
  if (value.hasTooManyNames) {
    const find = (event) => {
      event.preventDefault();
      const name = encoded(new FormData(event.currentTarget).get("name"));
      value.load(() => value.find(name));
    };
    return html`<li><form class="row" autocomplete="off" @submit=${find}><span class="soft">Too many to list.</span>
      <input name="name" aria-label="Name of a member" placeholder="Name of a member" autocapitalize="off" spellcheck="false"></form></li>`;
  }
  if (value.members.length >= value.length) return nothing;
  return html`<li class="row"><button class="plain" ?disabled=${value.busy} @click=${() => value.load(() => value.more())}>More</button></li>`;
}
