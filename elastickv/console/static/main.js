// The frame of the console: login, navigation, and the state of the cluster, which is read every two seconds.

import {html, nothing, render} from "./vendor/lit-html.js";
import {call, Refused} from "./api.js";
import {add, missing} from "./history.js";
import * as overview from "./overview.js";
import * as redis from "./redis.js";
import * as search from "./search.js";
import * as dynamodb from "./dynamodb.js";
import * as slowLog from "./slow_log.js";
import * as clients from "./clients.js";
import * as reports from "./reports.js";
import {command, dialog} from "./parts.js";
import {claimAddress, forget, forgotten, logOut} from "./session.js";

const PAUSE = 2000;     // milliseconds
const PAGES = {"": overview, redis, search, dynamodb, "slow-log": slowLog, clients, reports};

/** What all pages share. */
const app = {
  state: null,          // the answer to the request "state"
  lost: null,           // why the node does not answer
  login: null,          // what the login needs
  message: "",
  redraw,
  refresh,
};

let scheduled = false;
function redraw() {
  if (scheduled) return;
  scheduled = true;
  queueMicrotask(() => {
    scheduled = false;
    if (forgotten) return;
    render(app.login ? loginPage() : app.state ? frame() : html`<main class="empty">${app.lost ?? "Connecting …"}</main>`, document.body);
  });
}

// ---- state ----------------------------------------------------------------------------------------------------------

const hasProblem = ({notices}) => notices.some(({level}) => level === "problem");

let timer = 0;
async function refresh() {
  clearTimeout(timer);
  try {
    const state = await call("state", {seconds: missing()});
    add(state.figures);
    Object.assign(app, {state, lost: null, login: null});
    document.title = `${hasProblem(state) ? "⚠ " : ""}Elastickv ${state.node}`;
  } catch (error) {
    if (error instanceof Refused && error.login) {
      Object.assign(app, {login: error.login, node: error.node, state: null});
    } else {
      app.lost = error instanceof Refused ? error.message : "This node does not answer.";
    }
  }
  redraw();
  clearTimeout(timer);
  if (!app.login && !document.hidden) timer = setTimeout(refresh, PAUSE);
}

document.addEventListener("visibilitychange", () => { if (!document.hidden && !app.login) refresh(); });

// ---- login ----------------------------------------------------------------------------------------------------------

async function logIn(event) {
  event.preventDefault();
  const {user, password} = Object.fromEntries(new FormData(event.target));
  try {
    await call("login", {user, password});
    forget();
  } catch (error) {
    app.message = error.message;
    redraw();
    event.target.elements.password.select();
  }
}

function loginPage() {
  if (app.login === "address") {
    return html`<main class="login"><img src="logo.svg" alt="" width="44" height="44">
      <h1>Use an address of this machine</h1>
      <p>This node needs no password, so its console only answers at <code>localhost</code> or <code>127.0.0.1</code>.</p></main>`;
  }
  return html`<main class="login"><form @submit=${logIn}>
    <img src="logo.svg" alt="" width="44" height="44">
    <h1>Elastickv <span class="soft">${app.node}</span></h1>
    <label>Redis user <input name="user" autocomplete="username" placeholder=${app.login === "token" ? "empty for the token" : "default"}
      autocapitalize="off" spellcheck="false"></label>
    <label>${app.login === "token" ? "Password, or the metrics token" : "Password"}
      <input name="password" type="password" autocomplete="current-password" required autofocus></label>
    <p class="error" role="alert">${app.message}</p>
    <button class="primary">Log in</button>
    ${app.login === "token" ? html`<p class="soft">The token shows the state of the cluster, and no data.</p>` : nothing}
  </form></main>`;
}

function onlyToken() {
  const {protocol, hostname} = location;
  const port = location.port || (protocol === "https:" ? 443 : 80);
  return html`<section class="token"><p><strong>The metrics token opens only this page.</strong> To see data, log in as a Redis user
    that has a password, or open <code>${protocol}//localhost:${port}</code> through this tunnel:</p>
    ${command(`ssh -L ${port}:${hostname}:${port} ${hostname.replace(/[[\]]/g, "")}`)}</section>`;
}

// ---- frame ----------------------------------------------------------------------------------------------------------

/** The page and its parameters from the address, such as #/redis/0/name. */
function route() {
  if (!app.state.user.may.data) return [overview, []];
  const [name, ...parameters] = location.hash.replace(/^#\/?/, "").split("/").map(decodeURIComponent);
  const page = PAGES[name] ?? overview;
  return [page === reports && !app.state.user.may.info ? overview : page, parameters];
}

function frame() {
  const {state} = app;
  const [page, parameters] = route();
  const badge = state.notices.length ? html` <b class="badge ${hasProblem(state) ? "problem" : ""}">${state.notices.length}</b>` : nothing;
  const link = (path, target, text) => html`<a href="#/${path}" aria-current=${page === target ? "page" : nothing}>${text}</a>`;
  return html`
    <header>
      <a class="brand" href="#/"><img src="logo.svg" alt="" width="28" height="28"> Elastickv</a>
      <nav aria-label="Pages">
        ${link("", overview, html`Cluster${badge}`)}
        ${state.user.may.data ? link("redis", redis, html`Redis<span class="extra"> keys</span>`) : nothing}
        ${state.user.may.search ? link("search", search, "Search") : nothing}
        ${state.user.may.data ? link("dynamodb", dynamodb, "DynamoDB") : nothing}
        ${state.user.may.slow_log ? link("slow-log", slowLog, html`Slow<span class="extra"> log</span>`) : nothing}
        ${state.user.may.clients ? link("clients", clients, "Clients") : nothing}
        ${state.user.may.info && !state.user.token ? link("reports", reports, "Reports") : nothing}
      </nav>
      <div class="who">
        <span>Node <b>${state.node}</b>${state.user.can_log_out && !state.user.token ? html`<span class="extra">, user <b>${state.user.name}</b></span>` : nothing}</span>
        ${state.user.can_log_out ? html`<button class="plain" @click=${logOut}>Log out</button>` : nothing}
      </div>
    </header>
    ${app.lost ? lost(page) : nothing}
    <main ?hidden=${app.lost && page !== overview}>${state.user.token ? onlyToken() : nothing}${page.view(app, parameters)}</main>
    ${dialog(app)}`;
}

/** Shown when this node has ended, and perhaps the session with it. The other nodes have a console, too. */
function lost(page) {
  const others = Object.entries(app.state.figures).filter(([id, {console}]) => id !== app.state.node && console);
  return html`<div class="lost" role="alert"><strong>${app.lost}</strong>
    ${page === overview ? "The figures below are old." : "This page is hidden until it answers again."}
    ${others.length ? html`Other consoles: ${others.map(([id, {console}]) => html` <a href=${console}>${id}</a>`)}` : nothing}</div>`;
}

addEventListener("hashchange", () => { claimAddress(); redraw(); scrollTo(0, 0); });
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.matches("input, textarea, select")) return;
  const field = document.querySelector("input[type=search]");
  if (field) {
    event.preventDefault();
    field.select();
  }
});

refresh();
