// Reports of drills, and of playbooks that have measured what clients noticed.

import {html, nothing} from "./vendor/lit-html.js";
import {call} from "./api.js";
import {command, confirm, failure, loader, table, waiting} from "./parts.js";
import {age, count, moment, span} from "./format.js";

let reports = null;

function start(app) {
  confirm(app, "Start a drill?", html`
    <p>For half a minute, a few clients read and write on all nodes, and the leader changes twice. Then the console shows
      what they have noticed, and whether each reply was right. Other clients may wait for some milliseconds.</p>
    <label>Your password, for these clients
      <input name="password" type="password" autocomplete="current-password" autofocus></label>`,
  "Start", ({password}) => call("drill", {password}));
}

export function view(app) {
  const {newest_report: newest, drill, drill_command: drillCommand, now, user} = app.state;
  reports ??= loader(app, () => call("reports"));
  const {data, error} = reports.get(newest);
  const began = (now - drill.began) / 1000;
  return html`<div class="title"><h1>Reports</h1>
      ${user.may.administer ? html`<button class="primary" ?disabled=${drill.running} @click=${() => start(app)}>Start a drill</button>` : nothing}</div>
    <section>
    ${drill.running ? html`<p role="status">${began < drill.seconds
      ? html`A drill is running. <progress max=${drill.seconds} value=${began}></progress>`
      : "The history of the drill is being checked."}</p>` : nothing}
    ${drill.error ? html`<p class="error" role="alert">The last drill has failed: ${drill.error}</p>` : nothing}
    ${error ? failure(error) : !data ? waiting : data.length ? table(
      ["Report", "Result", ["Duration", "number"], ["Failed requests", "number"], ["Longest interruption of writes", "number"]],
      data.map((report) => [
        html`<a href="reports/${report.began_ms}">${report.title}</a> <small class="soft">${moment(report.began_ms / 1000)}</small>`,
        html`<span class="role ${report.passed ? "passed" : "silent"}" title=${report.failures.join("\n")}>${report.passed ? "passed" : "failed"}</span>`,
        age(report.seconds), count(report.requests.failed + report.requests.unknown), span(report.write_interruption)]))
      : html`<p>There are no reports yet. <code>elastickv drill</code>, playbooks with <code>-e elastickv_proof=true</code>
        and this command add one when they have finished.</p>${command(drillCommand)}`}</section>`;
}
