// Start of the console: events update the model, and the page shows the model.

import { ignoreRepeats } from "./actions.js";
import { adviseOnQuorum } from "./advice.js";
import * as api from "./api.js";
import { drawBrokers, loadBrokerFaults, startLinks } from "./brokers.js";
import { Causes } from "./causes.js";
import { Continuity } from "./continuity.js";
import { startDialogs } from "./dialogs.js";
import { byId, count, h, syncChildren, rate, setAttribute, setText } from "./dom.js";
import { Groups } from "./groups.js";
import { ClusterHistory } from "./history.js";
import { Losses } from "./losses.js";
import { Model } from "./model.js";
import { errorText, notice } from "./notices.js";
import { Partitions } from "./partitions.js";
import { Records } from "./records.js";
import { Replicas } from "./replicas.js";
import { Requests } from "./requests.js";
import { selection } from "./selection.js";
import { aclsView, configsView, schemasView } from "./settings.js";
import { LIVE_TABS_MAX, Tabs } from "./tabs.js";
import { Timeline } from "./timeline.js";
import { askForToken, startToken } from "./token.js";
import { Transactions } from "./transactions.js";

const NARROW = "(max-width: 68rem)";
const VIEWS = ["cluster", "replicas", "records", "groups", "transactions", "schemas", "configs", "acls", "requests", "history", "events"];
const RETRY_MS = [300, 1_000, 2_000, 4_000];
const SILENCE_MS = 7_000; // the server sends a ping every 2 s
const TICK_MS = 1_000;
const MEASURES_MAX = 500;
const SLICE_MS = 12;
const DISCONNECTED = "there is no connection to the cluster, so this page is out of date; is minikafka still running?";
const SILENT = `the cluster has not responded for ${SILENCE_MS / 1_000} s, so this page is out of date; is its process suspended or overloaded?`;
const PAUSED = `this page is out of date, because only ${LIVE_TABS_MAX} tabs of the console can be live at once. Click it to continue.`;

const model = new Model();
const timeline = new Timeline(model);
const continuity = new Continuity();
const losses = new Losses();
const causes = new Causes(paintSoon);
const partitions = new Partitions(model);
const records = new Records(model);
// No event announces the changes of these views, so they keep asking while they are shown.
const asking = {
  replicas: new Replicas(model),
  groups: new Groups(),
  transactions: new Transactions(),
  requests: new Requests(model),
  schemas: schemasView(model),
  configs: configsView(model),
  acls: aclsView(),
};
const clusterHistory = new ClusterHistory();
let view = "cluster";
let shape = -1;
let waiting = false;
let measured = 0;
let slice = 0;
let isSilent = false; // the last stream has ended because nothing arrived
let connection = new AbortController(); // aborting it ends the stream, or the wait for the next one
const reconnect = () => connection.abort();
const tabs = new Tabs(reconnect);

/** Paint at the next frame, and record the duration as a performance measure. */
function paintSoon() {
  if (waiting) return;
  waiting = true;
  requestAnimationFrame(() => {
    waiting = false;
    const start = performance.now();
    paint();
    measured += 1;
    if (measured % MEASURES_MAX === 0) performance.clearMeasures("paint");
    performance.measure("paint", { start, end: performance.now() });
  });
}

function paint() {
  // Rows first: they read their position, which is slow after other elements have changed.
  if (view === "cluster") partitions.draw();
  if (shape !== model.shape) {
    shape = model.shape;
    drawBrokers(model);
  }
  drawCounts();
  drawWarning();
  timeline.draw();
  if (view === "records" && model.connection > 0) records.draw();
  if (model.connected) asking[view]?.refresh();
  if (view === "history") clusterHistory.draw();
}

function drawCounts() {
  const now = model.summary();
  // The table hides internal topics by default, so each count names their part.
  const internal = model.summary({ onlyInternal: true });
  const partitions = (name) => (model.whyTopicsAreUnknown !== null ? "–"
    : count(now[name]) + (internal[name] > 0 ? ` (${count(internal[name])} internal)` : ""));
  const all = [
    ["Controller", model.controller ?? "none", model.controller === null ? "bad" : "plain", "medium"],
    ["Brokers", `${now.up}/${now.brokers} up`, now.up < now.brokers ? "warn" : "plain", ""],
    ["Partitions", partitions("partitions"), "plain", "wide"],
    ["Under-replicated", partitions("underReplicated"), now.underReplicated > 0 ? "warn" : "plain", "medium"],
    ["Leaderless", partitions("leaderless"), now.leaderless > 0 ? "bad" : "plain", "medium"],
    ["Records", rate(model.rate()) || "0/s", "plain", "wide"],
  ];
  syncChildren(byId("counts"), all.map((entry) => [entry[0], entry]), ([name, , , when]) =>
    h("div", { class: when }, h("dt", {}, name), h("dd")), (element, [, value, tone]) => {
    setText(element.lastElementChild, model.connected ? value : "–");
    setAttribute(element.lastElementChild, "data-tone", model.connected ? tone : "plain");
  });
}

function drawWarning() {
  const isOutOfDate = (model.connection > 0 || isSilent) && !model.connected;
  const whyOutOfDate = tabs.mayListen ? (isSilent ? SILENT : DISCONNECTED) : PAUSED;
  const warning = isOutOfDate ? whyOutOfDate : model.quorumProblem && `${model.quorumProblem}. ${adviseOnQuorum(model)}`.trim();
  setAttribute(document.body, "data-disconnected", isOutOfDate);
  byId("quorum").hidden = !warning;
  setText(byId("quorum"), warning ? `Warning: ${warning}` : "");
}

// --- the feed --------------------------------------------------------------------------------

function showStatus(text, tone) {
  setText(byId("live"), text);
  setAttribute(byId("live"), "data-tone", tone);
}

/** Apply events in slices, so that typing and scrolling stay responsive. */
async function applyEvents(piece) {
  continuity.add(piece);
  clusterHistory.add(piece);
  for (const [kind, data] of piece) {
    if (kind !== "hello") model.apply(kind, data);
    if (performance.now() - slice > SLICE_MS) await yieldToBrowser();
  }
  timeline.add(piece);
  losses.add(piece);
  records.add(piece);
  paintSoon();
}

async function yieldToBrowser() {
  paintSoon();
  await new Promise((resolve) => { setTimeout(resolve); });
  slice = performance.now();
}

function disconnect() {
  model.disconnect();
  clusterHistory.disconnect();
  paintSoon();
}

/** Apply the events of one stream until it ends; connected() runs when the server greets. */
async function readStream(signal, connected) {
  const silent = new AbortController();
  let silence = 0;
  const restartTimer = () => {
    clearTimeout(silence);
    silence = setTimeout(() => silent.abort(), SILENCE_MS);
  };
  try {
    restartTimer();
    const past = [];
    for await (const piece of api.events(AbortSignal.any([signal, silent.signal]))) {
      restartTimer();
      if (!model.connected) {
        const at = piece.findIndex(([kind]) => kind === "hello");
        for (const event of piece.splice(0, at < 0 ? piece.length : at)) past.push(event);
        if (at < 0) continue;
        const missed = continuity.resume(past, piece[0][1]);
        model.apply(...piece[0]); // the events name nodes by their role
        clusterHistory.connect(missed);
        timeline.add(missed);
        connected();
        showStatus("live", "good");
        loadBrokerFaults().then(() => drawBrokers(model), () => {});
      }
      await applyEvents(piece);
    }
  } finally {
    clearTimeout(silence);
    isSilent = silent.signal.aborted;
    disconnect();
  }
}

async function listen() {
  for (let tries = 0; ; tries += 1) {
    connection = new AbortController();
    const { signal } = connection;
    const interrupted = new Promise((resolve) => { signal.addEventListener("abort", resolve); });
    if (!tabs.mayListen) {
      showStatus("paused for other tabs", "wait");
      await interrupted;
      continue;
    }
    const error = await readStream(signal, () => { tries = 0; }).catch((thrown) => thrown);
    if (signal.aborted) continue;
    if (error?.status === 401) {
      showStatus("needs a token", "bad");
      askForToken();
      await interrupted;
      continue;
    }
    if (error?.status === 403) notice(errorText(error), "bad");
    showStatus(isSilent ? "not responding" : "disconnected; reconnecting", "bad");
    const wait = RETRY_MS[Math.min(tries, RETRY_MS.length - 1)];
    await Promise.race([interrupted, new Promise((resolve) => { setTimeout(resolve, wait); })]);
  }
}

// --- views, theme, keys ------------------------------------------------------------------------

function route() {
  const { view: named } = selection();
  view = VIEWS.includes(named) ? named : "cluster";
  // On a wide screen the events are beside every view.
  if (view === "events" && !matchMedia(NARROW).matches) view = "cluster";
  if (document.body.dataset.view !== view) scrollTo(0, 0);
  document.body.dataset.view = view;
  for (const section of document.querySelectorAll("main > [data-view]")) {
    section.hidden = section.dataset.view !== view;
  }
  for (const link of document.querySelectorAll(".views a")) {
    setAttribute(link, "aria-current", link.hash === `#${view}` ? "page" : null);
    if (link.hash === `#${named}`) link.lastVisit = location.hash;
  }
  if (view === "records") records.open();
  if (view === "history") clusterHistory.open();
  asking[view]?.open?.();
  paintSoon();
}

/** Let each link of the navigation return to the URL at which its view was left. */
function startNavigation() {
  for (const link of document.querySelectorAll(".views a")) {
    link.addEventListener("click", (event) => {
      if (link.lastVisit === undefined || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      location.hash = link.lastVisit;
    });
  }
}

const THEMES = ["auto", "light", "dark"];

function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  setText(byId("theme"), `◐ ${theme}`);
  setAttribute(byId("theme"), "aria-label", `Theme: ${theme}`);
  localStorage.setItem("minikafka.theme", theme);
}

function startTheme() {
  const kept = localStorage.getItem("minikafka.theme");
  setTheme(THEMES.includes(kept) ? kept : "auto");
  byId("theme").addEventListener("click", () => {
    const now = THEMES.indexOf(document.documentElement.dataset.theme);
    setTheme(THEMES[(now + 1) % THEMES.length]);
  });
}

function onKey(event) {
  const typing = event.target.closest("input, textarea, select, dialog") !== null;
  if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === "/") {
    const field = { records: "text", configs: "config-filter" }[view];
    if (field === undefined) {
      location.hash = "#cluster";
      route();
    }
    byId(field ?? "filter").focus();
    event.preventDefault();
  }
}

startToken(reconnect);
ignoreRepeats();
startTheme();
startNavigation();
startDialogs();
startLinks(model);
byId("skip").addEventListener("click", (event) => {
  event.preventDefault();
  byId("main").focus();
});
byId("causes").addEventListener("toggle", paintSoon);
addEventListener("hashchange", route);
matchMedia(NARROW).addEventListener("change", route);
addEventListener("keydown", onKey);
setInterval(() => {
  if (view === "cluster" && model.connected) causes.refresh();
  if (model.resetIdleRates() || ((view in asking || view === "history") && !document.hidden)) paintSoon();
}, TICK_MS);
route();
listen();
