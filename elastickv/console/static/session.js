// Makes a tab forget all that it has shown when its session ends or changes.
//
// Each reply of the node has the stamp of the session, which is empty without one. When the stamp changes, the page is
// loaded anew, so no cache of any script can survive.

const HOME = new URL(".", import.meta.url);
const TIMEOUT = 15000;      // milliseconds
const PAUSE = 30000;        // between the checks of a tab that sends no other requests
const IDLE = 3600000;       // after this time without a request, the node has ended the session
const LEAVING = "elastickv-logout";     // in localStorage until the node has confirmed a logout

const tabs = new BroadcastChannel("elastickv-session");
const never = new Promise(() => {});
let own = null;             // the stamp of all that this page has received
let answered = Date.now();
let storage = null;
try {
  storage = localStorage;
} catch {
  // A browser that forbids storage also forbids cookies, so it has no login to end.
}

/** Whether the page is being replaced. Nothing may be drawn any more. */
export let forgotten = false;

/** Empty the page and its address at once, because the node may be slow or gone, and load the console again. */
export function forget() {
  if (forgotten) return;
  forgotten = true;
  document.body.replaceChildren();
  document.title = "Elastickv";
  if (own) clearAddress();    // a link that was opened before the login still leads to its target
  location.reload();
}

/** Keep the name of the page, and remove the names of keys, indexes and tables. */
const clearAddress = () => history.replaceState(null, "", HOME + location.hash.split("/", 2).join("/"));

/** Mark this entry of the history as the session's, or clear it if Back or a reload has led to that of another one. */
export function claimAddress() {
  if (own === null || forgotten) return;
  if (history.state && history.state !== own) clearAddress();
  history.replaceState(own, "");
}

/** Note the stamp that the session has now. */
export function notice(stamp) {
  if (own === null) {
    own = stamp;
    claimAddress();
    tabs.postMessage(stamp);
  } else if (stamp !== own) {
    forget();
  }
}

/** Send a request to the node. The promise never settles if the reply is for another session than this page's. */
export async function post(name, parameters = {}) {
  if (storage?.getItem(LEAVING)) {
    await send("logout", {});
    storage.removeItem(LEAVING);
  }
  const response = await send(name, parameters);
  const stamp = response.headers.get("elastickv-session");
  if (stamp !== null) {
    answered = Date.now();
    notice(stamp);
  }
  return forgotten ? never : response;
}

const send = (name, parameters) => fetch(new URL(`api/${name}`, HOME), {
  method: "POST",
  headers: {"content-type": "application/json"},
  body: JSON.stringify(parameters),
  keepalive: name === "logout",
  signal: AbortSignal.timeout(TIMEOUT),
});

/** If the node does not answer, the next request of any tab ends the session first. */
export function logOut() {
  storage?.setItem(LEAVING, "yes");
  send("logout", {}).catch(() => {});
  tabs.postMessage("");
  forget();
}

async function check() {
  try {
    if (own) await post("session");
  } catch {
    if (Date.now() - answered > IDLE) forget();
  }
}

/** A tab in the background may learn late that its session has ended, so it shows nothing until it has asked. */
async function conceal() {
  document.body.style.opacity = own ? "0" : "";
  if (document.hidden) return;
  await check();
  if (!document.hidden) document.body.style.opacity = "";
}

tabs.addEventListener("message", ({data}) => { if (own !== null) notice(data); });
addEventListener("visibilitychange", conceal);
setInterval(check, PAUSE);

// The browser may keep a page that was left, for its button Back.
addEventListener("pagehide", () => { forgotten = true; document.body.replaceChildren(); });
addEventListener("pageshow", ({persisted}) => { if (persisted) location.reload(); });
