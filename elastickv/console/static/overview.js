// The first page: what needs attention, the members, and the load of the last ten minutes.

import {html, nothing} from "./vendor/lit-html.js";
import {call} from "./api.js";
import {command, confirm, table} from "./parts.js";
import {age, clock, plural, rate, size, span} from "./format.js";
import {cpu, series} from "./history.js";
import "./chart.js";

let pointed = null;     // the index of the time in the charts that the user points at

export function view(app) {
  const {state} = app;
  return html`
    ${attention(state)}
    ${tiles(state)}
    ${members(app)}
    ${longWork(state)}
    ${zones(state)}
    ${repairs(state)}
    ${state.user.may.info ? load(app) : nothing}`;
}

// ---- what needs attention -------------------------------------------------------------------------------------------

function attention({notices, summary}) {
  const problems = notices.filter(({level}) => level === "problem").length;
  const kind = problems ? "problem" : notices.length ? "warning" : "good";
  const warnings = notices.length - problems;
  const title = [problems && `${plural(problems, "problem")} to solve`, warnings && `${plural(warnings, "thing")} to look at`]
    .filter(Boolean).join(", ") || "Nothing needs attention";
  return html`<section class="attention ${kind}" aria-live="polite">
    <h1><i class="sign ${kind}" aria-hidden="true"></i>${title}</h1>
    <p class="soft">${summary.message}.</p>
    ${notices.length ? html`<ul>${notices.map((notice) => html`<li>
      <i class="sign ${notice.level}" role="img" aria-label=${notice.level}></i>
      <div><strong>${prose(sentence(notice.text, summary.nodes))}</strong>
        ${notice.remedy ? html`<p>${prose(notice.remedy)}</p>` : nothing}
        ${notice.command ? command(notice.command) : nothing}
        ${(notice.alternatives ?? []).map((other) => html`<p>${prose(other.remedy)}</p>
          ${other.command ? command(other.command) : nothing}`)}</div></li>`)}</ul>` : nothing}
  </section>`;
}

/** Begin with a capital letter, unless the text begins with the name of a node. */
const sentence = (text, nodes) =>
  (nodes.some(({id}) => text.startsWith(id)) ? text : text[0].toUpperCase() + text.slice(1));

/** Show `code`, flags and names of files as code. The documentation has no address that a link could lead to. */
const prose = (text) => text.split(/(`[^`]+`|(?<!\S)(?:--?[a-z]\w*|docs\/[\w-]+\.md))/).map((part, index) =>
  (index % 2 ? html`<code>${part.replaceAll("`", "")}</code>${part.startsWith("docs/") ? " in Elastickv's repository" : nothing}` : part));

const tile = (name, value, remark, level = "") => html`<div class="tile ${level}">
  <span>${level ? html`<i class="sign ${level}" role="img" aria-label=${level}></i>` : nothing}${name}</span>
  <b>${value}</b><span>${remark}</span></div>`;

function tiles(state) {
  const {summary, warning_seconds: limits} = state;
  const answering = summary.nodes.filter(({reachable}) => reachable);
  const now = state.now / 1000;
  const failed = answering.some((node) => Object.keys(node.backup_failures ?? {}).length);
  const backup = Math.max(...answering.map((node) => node.backup_verified ?? -1));
  const archives = answering.map((node) => node.archive_restorable ?? null).filter((value) => value !== null);
  const archive = Math.max(...archives);
  const certificates = answering.map((node) => node.certificate_expires).filter((value) => value !== null);
  const expires = Math.min(...certificates.filter(Boolean));
  const renewalDue = answering.some((node) =>
    node.certificate_renewal_due && now > node.certificate_renewal_due);
  const sizes = Object.values(state.figures).map(({data_bytes}) => data_bytes ?? 0);
  const saved = Math.min(...answering.map((node) => node.saved_bytes ?? 0));
  const agreed = Math.max(...answering.map((node) => node.data_agreed ?? 0));
  const leader = answering.find(({id}) => id === summary.leader);
  const doubtful = leader?.comparison_overdue || Object.keys(leader?.disputed_digests ?? {}).length;
  const unchecked = answering.some((node) => node.lacks_checksums);
  const warning = (condition) => (condition ? "warning" : "");
  const short = (seconds) => age(seconds).replace(/seconds?/, "s").replace(/minutes?/, "min");
  const ago = (time) => (time > 0 ? `${short(now - time)} ago` : "none yet");
  return html`<div class="tiles">
    ${tile("Leader", summary.leader || "none", `term ${summary.term}`, summary.leader ? "" : "problem")}
    ${tile("Nodes", `${answering.length} of ${summary.nodes.length}`,
      summary.can_lose ? `${summary.can_lose} more may fail` : "none may fail", summary.silent.length ? "problem" : "")}
    ${sizes.length ? tile("Data per node", size(Math.max(...sizes)), saved > 0 ? `compression saves ${size(saved)}` : "") : nothing}
    ${tile("Copies agreed", agreed > 0 ? ago(agreed) : "not yet", unchecked ? "records lack checksums" : "", warning(doubtful))}
    ${tile("Verified backup", ago(backup), failed ? "the last attempt failed" : "",
      warning(failed || (backup > 0 && now - backup >= limits.backup)))}
    ${archives.length ? tile("Archive", ago(archive), "newest restore point", warning(now - archive >= limits.archive)) : nothing}
    ${tile("Certificates", !Number.isFinite(expires) ? "no TLS" : expires > now ? `${short(expires - now)} left` : "expired", "",
      warning(renewalDue))}
  </div>`;
}

// ---- members --------------------------------------------------------------------------------------------------------

function members(app) {
  const {state} = app;
  const suffrages = Object.fromEntries(state.summary.members.map(({id, suffrage}) => [id, suffrage]));
  const rows = state.summary.nodes.map((node) => {
    const figures = state.figures[node.id] ?? {};
    const name = html`<span class="node">${figures.console && node.id !== state.node
      ? html`<a href=${figures.console} title="Open the console of this node">${node.id}</a>` : node.id}</span>
      <small class="soft">${[node.address, node.zone].filter(Boolean).join(" · ")}</small>`;
    if (!node.reachable) {
      const absence = state.absences[node.id] ? html`<small class="soft">${state.absences[node.id]}</small>` : nothing;
      return [name, html`<span class="role silent">no answer</span> ${absence}`, ...Array(7).fill("–"), nothing];
    }
    const behind = state.catching_up[node.id];
    const suffrage = node.other_cluster ? "of another cluster" : suffrages[node.id] ?? "not a member";
    const role = suffrage === "voter" ? node.state : suffrage;
    const used = cpu(node.id);
    return [
      name,
      html`<span class="role ${role}">${role}</span>
        ${behind ? html`<span class="role candidate" title=${behind}>catching up</span>`
          : node.not_ready?.length ? html`<span class="role silent" title=${node.not_ready.join("; ")}>not ready</span>` : nothing}`,
      (node.lag === null ? "–" : plural(node.lag, "entry", "entries"))
        + (role === "learner" && node.lag_seconds !== null ? `, ${node.lag_seconds.toFixed(1)} s` : ""),
      used === null ? "–" : `${Math.round(used * 100)} %`,
      figures.rss ? size(figures.rss) : "–",
      diskReads(figures),
      disk(node),
      node.certificate_expires ? age(node.certificate_expires - state.now / 1000) : "–",
      node.version,
      state.user.may.administer && role === "follower" && !behind ? html`<button @click=${() => transfer(app, node.id)}>Make leader</button>` : nothing,
    ];
  });
  return html`<section><h2>Members</h2>
    ${table(["Node", "Role", ["Lag", "number"], ["CPU", "number"], ["Memory", "number"], ["Disk reads", "number"],
      "Free disk", ["Certificate", "number"], ["Version", "number"], ["", "number"]], rows)}</section>`;
}

function longWork({long_work: works}) {
  const rows = works.map(({node, name, figures, done_bytes: done, total_bytes: total}) => [
    html`<span class="node">${node}</span>`, name,
    total ? html`<progress max=${total} value=${done} aria-label=${name}></progress>` : nothing, figures]);
  return rows.length ? html`<section><h2>Work in progress</h2>${table(["Node", "Work", "", "Progress"], rows)}</section>` : nothing;
}

function zones({summary}) {
  const rows = summary.zones.map(({name, voters, learners, survives_loss: survives, message}) => [
    html`<span class="node">${name}</span>`, voters.join(", ") || "–", learners.join(", ") || "–",
    html`<span class="role ${survives ? "passed" : "candidate"}">${survives ? "yes" : "no"}</span>
      ${survives ? nothing : html`<small class="soft">${message}</small>`}`]);
  return rows.length ? html`<section><h2>Zones</h2>${table(["Zone", "Voters", "Learners", "The cluster survives its loss"], rows)}
    ${summary.leader_preference ? html`<p class="soft">${sentence(summary.leader_preference, [])}.</p>` : nothing}</section>` : nothing;
}

function repairs({summary, now}) {
  const rows = summary.nodes.filter((node) => node.recent_repairs).flatMap((node) =>
    node.repairs.slice(-node.recent_repairs).map(({time, reason}) => [node.id, `${age(now / 1000 - time)} ago`, reason]));
  return rows.length ? html`<section><h2>Repairs in the last 30 days</h2>${table(["Node", "When", "Damage"], rows)}</section>` : nothing;
}

function diskReads({disk_reads_per_second: reads, disk_wait_share: share}) {
  if (reads === undefined) return "–";
  return html`<span title="Reads of data that are not in memory, and the share of the time in which requests wait for them"
    >${rate(reads)}/s${reads ? html` <small class="soft">waits ${Math.round(share * 100)} %</small>` : nothing}</span>`;
}

function disk({disk_bytes: all, disk_free_bytes: free}) {
  if (!all) return "–";
  const percent = 100 * free / all;
  return html`<span class="disk ${percent < 10 ? "full" : ""}" title="${Math.floor(percent)} % of ${size(all)} are free"><svg viewBox="0 0 100 6"
    preserveAspectRatio="none" aria-hidden="true"><rect width="100" height="6"/><rect class="free" width=${percent} height="6"/></svg>${size(free)}</span>`;
}

function transfer(app, id) {
  confirm(app, `Make ${id} the leader?`,
    html`<p>The present leader passes the leadership on when ${id} has all entries. Requests wait for a moment, and none is lost.</p>
      ${app.state.summary.leader_preference ? html`<p>After a minute, the leadership returns to a preferred zone.</p>` : nothing}`,
    "Make leader", () => call("transfer", {to: id}));
}

// ---- load -----------------------------------------------------------------------------------------------------------

function load(app) {
  const answering = Object.entries(app.state.figures).filter(([, {samples}]) => samples?.length).map(([id]) => id);
  const all = answering.length ? series(answering) : null;
  if (!all?.apis.length) {
    return html`<section><h2>Requests</h2><p class="soft">There were no requests in the last ten minutes.</p></section>`;
  }
  const marks = all.leaders.map(([time, id]) => [time, `${id} leads`]);
  const lines = (value) => all.apis.map(({api, name, points}) =>
    ({name, colour: api.replace(" ", "-"), values: points.map((point) => (point ? value(point) : null))}));
  const point = ({detail}) => { if (detail !== pointed) { pointed = detail; app.redraw(); } };
  const at = pointed !== null && pointed < all.times.length ? pointed : null;
  const rows = all.apis.map(({api, name, points, now}) => {
    const shown = at === null ? now : points[at];
    return [html`<i class="swatch ${api.replace(" ", "-")}"></i>${name}`,
      shown ? rate(shown.rate) : "–", span(shown?.median), span(shown?.p99), span(shown?.p999)];
  });
  return html`<section class="load"><h2>Requests <span class="soft">${at === null ? "now" : `at ${clock(all.times[at])}`}</span></h2>
    ${table([["API", "short"], ["/s", "number"], ["median", "number"], ["p99", "number"], ["p99.9", "number extra"]], rows, {cards: false})}
    <div class="charts">
      <figure><figcaption>Requests per second</figcaption>
        <time-chart @point=${point} .data=${{times: all.times, lines: lines((each) => each.rate), marks, format: rate}}></time-chart></figure>
      <figure><figcaption>Latency, 99th percentile</figcaption>
        <time-chart @point=${point} .data=${{times: all.times, lines: lines((each) => each.p99), marks, format: span, log: true}}></time-chart></figure>
    </div></section>`;
}
