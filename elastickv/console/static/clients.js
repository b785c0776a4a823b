// The Redis clients of all nodes in one list.

import {html, nothing} from "./vendor/lit-html.js";
import {call} from "./api.js";
import {failure, loader, table, waiting} from "./parts.js";
import {age, count, plural, readable, size} from "./format.js";

const HEADS = [["Address", "short"], "Node", "Name", "User", ["Age", "number"], ["Idle", "number"], "Last command", ["Memory", "number"]];

let clients = null;
let wanted = "";

export function view(app) {
  clients ??= loader(app, (matching) => call("clients", {matching}));
  const {data, error} = clients.get(wanted);
  function search(event) {
    event.preventDefault();
    wanted = event.target.elements.matching.value.trim();
    clients.forget();
    app.redraw();
  }
  return html`<div class="title"><h1>Clients</h1></div>
    <section><form class="filters" autocomplete="off" @submit=${search}>
      <input type="search" name="matching" aria-label="Search clients" placeholder="Part of an address, a name or a user"
        .value=${wanted} maxlength="200" autocapitalize="off" spellcheck="false">
      <button>Read again</button></form>
    ${error ? failure(error) : data ? list(data) : waiting}</section>`;
}

function list({nodes, figures}) {
  const answers = Object.entries(figures).filter(([, own]) => own.clients);
  const missing = nodes.map(({id}) => id).filter((id) => !figures[id]?.clients);
  const total = answers.reduce((sum, [, own]) => sum + own.clients.count, 0);
  const text = (data) => (data ? html`<bdi>${readable(data)}</bdi>` : "–");
  const rows = answers.flatMap(([node, own]) => own.clients.largest.map((client) => ({node, ...client})))
    .sort((one, other) => other.memory - one.memory || one.idle - other.idle)
    .map((client) => [
      text(client.address), client.node, text(client.name), text(client.user), age(client.age), age(client.idle),
      text(client.command), size(client.memory),
    ]);
  return html`<p class="soft">${plural(total, "Redis client")}${wanted ? " found" : nothing}, those with the most memory first.
      ${rows.length < total ? `Only ${count(rows.length)} are shown; search for others.` : nothing}
      ${missing.length ? `Those of ${missing.join(", ")} are unknown.` : nothing}</p>
    ${rows.length ? table(HEADS, rows) : nothing}`;
}
