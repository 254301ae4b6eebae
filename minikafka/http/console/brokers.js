// The brokers and dedicated controllers with their states and buttons, and the links between them.

import { act } from "./actions.js";
import * as api from "./api.js";
import { confirmAction, openDialog } from "./dialogs.js";
import { byId, capitalize, formatCount, flash, h, syncChildren, pill, setAttribute, setText, showLine } from "./dom.js";
import { makeMenu } from "./menu.js";
import { brokerTarget } from "./targets.js";

const COMMON_FAULTS = ["stop", "crash", "restart", "pause", "resume"];
const LINK_WORDS = { partition: "cut", set_link: "slow" };
const FOR_CLIENTS = ["freeze-metadata", "thaw-metadata"]; // a dedicated controller has no clients
const SIDES = ["a", "b"];
let faults = [];

/** Fetch the faults that a broker can have. */
export async function loadBrokerFaults() {
  ({ faults } = await api.get("v1/broker-faults"));
}

/** Return the state of a broker, and its colour. */
export function brokerStatus(broker) {
  if (broker === undefined || broker.state === "unknown") return ["unknown", "plain"];
  if (broker.state === "down") return ["down", "bad"];
  if (broker.state === "paused") return ["paused", "warn"];
  if (broker.fenced === true) return ["fenced", "warn"];
  if (broker.fenced === null) return ["unregistered", "warn"];
  return ["up", "good"];
}

/** Draw all nodes. */
export function drawBrokers(model) {
  const leads = new Map();
  for (const partition of model.partitions()) leads.set(partition.leader, (leads.get(partition.leader) ?? 0) + 1);
  const items = model.nodeIds().map((id) => [model.nodeName(id), id]);
  setText(byId("brokers-title"), model.controllers.size > 0 ? "Brokers and controllers" : "Brokers");
  syncChildren(byId("brokers"), items, makeBroker, (card, id) => {
    fillBroker(card, model, id, leads.get(id) ?? 0);
  });
  drawNetworkFaults(model);
}

function makeBroker(id, name) {
  const parts = {
    state: pill(""),
    controller: pill("controller", "accent"),
    frozen: pill("stale metadata", "warn"),
    address: h("span"),
    leads: h("span"),
    faults: makeFaults(id, name),
  };
  const title = h("h3", {}, capitalize(name));
  const card = h("li", { class: "broker", "data-broker": id },
    h("div", { class: "head" }, title, parts.controller, parts.state),
    h("div", { class: "facts" }, parts.leads, parts.address, parts.frozen),
    parts.faults);
  card.parts = parts;
  return card;
}

function fillBroker(card, model, id, leads) {
  const broker = model.node(id);
  const { parts } = card;
  const [word, tone] = brokerStatus(broker);
  setAttribute(card, "data-tone", tone);
  setAttribute(card, "data-state", broker.state);
  if (setText(parts.state, word) && card.isConnected) flash(card);
  setAttribute(parts.state, "data-tone", tone);
  setText(parts.controller, broker.isController ? "active" : "controller");
  parts.controller.hidden = !model.connected || model.controller !== id;
  parts.frozen.hidden = !broker.frozen;
  parts.leads.hidden = broker.isController || !model.connected || model.whyTopicsAreUnknown !== null;
  setText(parts.leads, `leads ${formatCount(leads, "partition")}`);
  setText(parts.address, broker.isController ? "keeps the metadata, and serves no clients" : broker.host === null ? "" : `${broker.host}:${broker.port}`);
  fillFaults(parts.faults, id, broker);
}

/** Make the element for the buttons of a broker's faults. */
export function makeFaults(id, name = `broker ${id}`) {
  const [more, menu] = makeMenu({ "aria-label": `More faults of ${name}` });
  const buttons = h("div", { class: "acts grow" });
  return Object.assign(h("div", { class: "head faults" }, buttons, more, menu), { parts: { buttons, menu, name } });
}

/** Show the faults that a broker in this state can have. */
export function fillFaults(element, id, { state, frozen, isController }) {
  const { buttons, menu, name } = element.parts;
  const hadFocus = element.contains(document.activeElement);
  const needless = isController ? FOR_CLIENTS : [frozen ? "freeze-metadata" : "thaw-metadata"];
  const applies = ({ route, states }) => states.includes(state) && !needless.includes(route);
  const all = faults.filter(applies).map((fault) => [fault.route, fault]);
  element.hidden = all.length === 0;
  const isCommon = ([route]) => COMMON_FAULTS.includes(route);
  syncChildren(buttons, all.filter(isCommon), (fault) => makeFaultButton(id, name, fault), () => {});
  syncChildren(menu, all.filter((item) => !isCommon(item)), (fault) => makeFaultButton(id, name, fault), () => {});
  // A fault replaces its own button, and the keyboard must not lose its place.
  if (hadFocus && !element.contains(document.activeElement)) buttons.firstElementChild?.focus();
}

function makeFaultButton(id, name, { label, route, summary, erases }) {
  const title = `${label} ${name}`;
  const save = () => api.post(`v1/brokers/${id}/${route}`);
  const click = () => (erases ? confirmAction({ title, about: summary, yes: label, target: brokerTarget(id, name), save }) : act(title, save));
  return h("button", { type: "button", title: summary, "data-act": route, "aria-label": title, click }, label);
}

// --- links -----------------------------------------------------------------------------------

function drawNetworkFaults(model) {
  const active = model.connected ? model.networkFaults : [];
  const chips = [
    ...Object.entries(LINK_WORDS).flatMap(([name, word]) =>
      formatLinks(active.filter((fault) => fault.name === name)).map((link) => `${link} ${word}`)),
    ...active.filter((fault) => !(fault.name in LINK_WORDS)).map((fault) => fault.text),
  ];
  const items = chips.map((text) => [text, text]);
  for (const list of document.querySelectorAll(".cuts")) syncChildren(list, items, () => pill("", "bad"), setText);
  for (const button of document.querySelectorAll(".heal")) button.disabled = active.length === 0;
}

/** Return each link of these faults once, as "1 ↔ 2" or "1 → 2". An end is a broker id or a client id. */
function formatLinks(linkFaults) {
  const links = new Map();
  const add = (from, to) => from !== to && links.set(JSON.stringify([from, to]), [from, to]);
  for (const { a, b, oneway } of linkFaults) {
    for (const [from, to] of a.flatMap((one) => b.map((other) => [one, other]))) {
      add(from, to);
      if (!oneway) add(to, from);
    }
  }
  const compare = (one, other) => String(one).localeCompare(String(other), "en", { numeric: true });
  return [...links.values()].flatMap(([from, to]) => {
    if (!links.has(JSON.stringify([to, from]))) return [`${from} → ${to}`];
    return compare(from, to) < 0 ? [`${from} ↔ ${to}`] : [];
  }).sort(compare);
}

/** Add the listeners for links. */
export function startLinks(model) {
  const onClick = (selector, work) => document.querySelectorAll(selector).forEach((button) => button.addEventListener("click", work));
  onClick(".heal", () => act("Heal links", () => api.post("v1/network/heal"), { done: "Links healed" }));
  onClick(".cut", () => openDialog("cut-dialog", {
    title: "Cut links between brokers",
    fill: (signal) => fillSides(model, signal),
    read: () => ({ a: checkedBrokers("a"), b: checkedBrokers("b"), oneway: byId("oneway").checked }),
    save: (body) => api.post("v1/network/partition", body),
    done: "Links cut",
  }));
}

function fillSides(model, signal) {
  const dialog = byId("cut-dialog");
  for (const side of SIDES) {
    byId(`side-${side}`).replaceChildren(...model.nodeIds().map((id) =>
      h("label", { class: "check" }, h("input", { type: "checkbox", value: id }), capitalize(model.nodeName(id)))));
  }
  const check = () => {
    const [a, b] = SIDES.map(checkedBrokers);
    const both = a.find((id) => b.includes(id));
    const problem = both !== undefined ? `${capitalize(model.nodeName(both))} is on both sides. Clear it on one of them.`
      : a.length === 0 || b.length === 0 ? "Select at least one on each side." : "";
    showLine("cut-problem", problem, both !== undefined);
    dialog.querySelector("[type=submit]").disabled = problem !== "";
  };
  dialog.addEventListener("change", check, { signal });
  check();
}

function checkedBrokers(side) {
  const boxes = byId(`side-${side}`).querySelectorAll("input:checked");
  return [...boxes].map((box) => Number(box.value));
}
