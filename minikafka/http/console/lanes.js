// Draws the logs of a partition's replicas on one axis of offsets, with a lane for each.
//
// The offsets in `detail` get a box each. Those before and after them are compressed, and show only
// their leader epochs.

import { brokerStatus, fillFaults, makeFaults } from "./brokers.js";
import { byId, clock, count, h, pill, setAttribute, setText, syncChildren } from "./dom.js";

const ENTRY_PX = 48;
const BEFORE_PERCENT = 24;
const AFTER_PERCENT = 12;
const NARROW_PERCENT = 0.7;
const LETTER_PERCENT = 1.8; // a stretch without room for its label has only a tooltip
const HUES = 4;
const GROUPS_MAX = 20;

/** The name and the sign of what an offset contains. */
export const CONTENTS = { record: ["record", ""], commit: ["commit marker", "✓"], abort: ["abort marker", "⊘"], control: ["control record", "·"] };

const TRANSACTIONS = {
  committed: "of a committed transaction",
  aborted: "of an aborted transaction",
  open: "of an open transaction",
  unknown: "of a transaction whose end is too far away to look up",
};

/** Return the number of offsets that fit into the picture one by one. */
export function detailLimit() {
  const width = byId("log-axis").clientWidth || byId("main").clientWidth / 2;
  return Math.min(40, Math.max(4, Math.floor((width * (1 - BEFORE_PERCENT / 100)) / ENTRY_PX)));
}

/** Return "offset 3" or "offsets 3 to 5". */
export function formatOffsets({ start_offset: start, end_offset: end }) {
  return end - start === 1 ? `offset ${count(start)}` : `offsets ${count(start)} to ${count(end - 1)}`;
}

/** Draw a response of the route `replicas`. */
export function drawLogs(state, model) {
  const axis = new Axis(state);
  drawShapes(byId("log-axis"), axis.labels(), axis);
  const replicas = state.replicas.toSorted((a, b) => a.broker - b.broker);
  syncChildren(byId("lanes"), replicas.map((replica) => [replica.broker, replica]), makeLane, (lane, replica) => {
    fillHead(lane, replica, state, model.brokers.get(replica.broker));
    fillLog(lane, replica, state, axis);
  });
  drawReaders(state, axis);
}

class Axis {
  constructor({ detail, replicas, groups }) {
    const logs = replicas.map(({ log }) => log).filter(Boolean);
    const losses = replicas.map(({ truncation }) => truncation).filter(Boolean);
    this.start = detail.start_offset;
    this.end = detail.end_offset;
    this.first = Math.min(this.start, ...logs.map((log) => log.log_start_offset));
    this.last = Math.max(this.end, ...logs.map((log) => log.log_end_offset), ...losses.map((loss) => loss.end_offset),
      ...groups.slice(0, GROUPS_MAX).map((group) => group.committed_offset));
    this.left = this.first < this.start ? BEFORE_PERCENT : 0;
    this.right = this.last > this.end ? 100 - AFTER_PERCENT : 100;
  }

  /** Return the position of the boundary before an offset, in percent. */
  x(offset) {
    const between = (from, to, left, right) => left + ((offset - from) / (to - from)) * (right - left);
    if (offset <= this.first) return 0;
    if (offset < this.start) return between(this.first, this.start, 0, this.left);
    if (offset <= this.end) return between(this.start, this.end, this.left, this.right);
    return between(this.end, this.last, this.right, 100);
  }

  labels() {
    const label = (from, to, text, name) => ({ key: `${name}${from}`, from, to, text, attributes: { class: name } });
    const every = Math.ceil(count(this.end).length / 4);
    const labels = [];
    for (let offset = this.start; offset < this.end; offset += 1) {
      if (offset % every === 0) labels.push(label(offset, offset + 1, count(offset), "tick"));
    }
    if (this.left > 0) labels.push(label(this.first, this.start, `${count(this.first)} …`, "before"));
    if (this.right < 100) labels.push(label(this.end, this.last, "…", "after"));
    return labels;
  }
}

/** Make the children of a track match shapes, each of which covers the offsets `from` to `to`. */
function drawShapes(track, shapes, axis) {
  syncChildren(track, shapes.map((shape) => [shape.key, shape]), ({ tag = "span" }) => h(tag), (element, { from, to, text = "", attributes }) => {
    for (const [name, value] of Object.entries(attributes)) setAttribute(element, name, value);
    setText(element, text);
    element.style.setProperty("left", `${axis.x(from)}%`);
    if (to !== undefined) element.style.setProperty("width", `${axis.x(to) - axis.x(from)}%`);
  });
}

function makeLane({ broker }) {
  const parts = {
    role: pill(""),
    status: pill(""),
    faults: makeFaults(broker),
    track: h("div", { class: "track", role: "group", "aria-label": `Log of broker ${broker}`, keydown: moveFocus }),
    facts: h("p", { class: "about facts" }),
    losses: h("div", { class: "track losses" }),
    loss: h("p", { class: "about lost" }),
  };
  const lane = h("li", { class: "lane", "data-replica": broker },
    h("div", { class: "who" }, h("div", { class: "chips" }, h("h3", {}, `Broker ${broker}`), parts.role, parts.status), parts.faults),
    h("div", {}, parts.track, parts.losses, parts.facts, parts.loss));
  return Object.assign(lane, { parts });
}

function moveFocus(event) {
  const next = { ArrowLeft: event.target.previousElementSibling, ArrowRight: event.target.nextElementSibling }[event.key];
  if (!next?.matches("button")) return;
  event.preventDefault();
  next.focus();
}

function fillHead(lane, replica, { leader, isr, elr }, known) {
  const { role, status, faults } = lane.parts;
  const [word, tone] = replica.broker === leader ? ["leader", "accent"]
    : isr.includes(replica.broker) ? ["in ISR", "good"]
      : elr.includes(replica.broker) ? ["eligible", "plain"] : ["out of ISR", "warn"];
  const [condition, conditionTone] = brokerStatus({ ...known, state: replica.state });
  setText(role, word);
  setAttribute(role, "data-tone", tone);
  setText(status, condition);
  setAttribute(status, "data-tone", conditionTone);
  status.hidden = condition === "up";
  setAttribute(lane, "data-state", replica.state);
  fillFaults(faults, replica.broker, { ...known, state: replica.state });
}

function fillLog(lane, { log, problem, truncation }, state, axis) {
  const { track, facts, losses, loss } = lane.parts;
  drawShapes(track, log === null ? [] : [...stretches(log, axis), ...entries(log), watermark(log)], axis);
  setText(facts, [...(log === null ? ["unknown"] : describeLog(log, state)), ...(problem === null ? [] : [problem])].join(" · "));
  losses.hidden = loss.hidden = truncation === null;
  drawShapes(losses, truncation === null ? [] : lostShapes(truncation), axis);
  if (truncation === null) return;
  setText(loss, `${clock(truncation.time_ms)} · ${truncation.text}`);
  setAttribute(loss, "data-committed", truncation.committed_count > 0);
}

function describeLog(log, { leader, unclean_election: election }) {
  const isStored = log.source === "disk";
  const facts = [
    `${isStored ? "on its disk: " : ""}start ${count(log.log_start_offset)}`,
    `${isStored ? "saved " : ""}high watermark ${count(log.high_watermark)}`,
    `end ${count(log.log_end_offset)}`,
  ];
  if (log.diverging_offset !== null) facts.push(`diverges from broker ${election?.leader ?? leader} at ${count(log.diverging_offset)}`);
  return facts;
}

/** Return the look of the records from an offset on, and the words for it. */
function look(log, offset, epoch, lastEpoch = epoch, committed = "committed") {
  const isUncommitted = offset >= log.committed_end_offset;
  const diverges = offset >= (log.diverging_offset ?? Infinity);
  const epochs = epoch === lastEpoch ? `epoch ${epoch}` : `epochs ${epoch} to ${lastEpoch}`;
  const words = `leader ${epochs}, ${isUncommitted ? "not " : ""}${committed}${diverges ? ", diverges" : ""}`;
  const hue = epoch === lastEpoch ? epoch % HUES : "mixed";
  return [{ "data-hue": hue, "data-uncommitted": isUncommitted, "data-diverges": diverges }, words];
}

/** Return the compressed parts of a log, cut wherever their look changes. Epochs too narrow to see are joined. */
function compressedParts(log, axis) {
  const cuts = [axis.start, axis.end, log.committed_end_offset, log.diverging_offset ?? 0].sort((a, b) => a - b);
  const parts = [];
  for (const { leader_epoch: epoch, start_offset: start, end_offset: end } of log.epochs) {
    let from = start;
    for (const to of new Set([...cuts.filter((cut) => cut > start && cut < end), end])) {
      const isNarrow = axis.x(to) - axis.x(from) < NARROW_PERCENT;
      const last = parts.at(-1);
      if (isNarrow && last?.isNarrow && !cuts.includes(from)) Object.assign(last, { to, lastEpoch: epoch });
      else parts.push({ from, to, epoch, lastEpoch: epoch, isNarrow });
      from = to;
    }
  }
  return parts.filter(({ from, to }) => log.entries === null || from < axis.start || to > axis.end);
}

function stretches(log, axis) {
  return compressedParts(log, axis).map(({ from, to, epoch, lastEpoch }) => {
    const [attributes, words] = look(log, from, epoch, lastEpoch);
    const title = `${formatOffsets({ start_offset: from, end_offset: to })}: ${words}`;
    const label = epoch === lastEpoch ? `e${epoch}` : `e${epoch}–${lastEpoch}`;
    const text = axis.x(to) - axis.x(from) >= label.length * LETTER_PERCENT ? label : "";
    return { key: `stretch${from}`, from, to, text, attributes: { ...attributes, class: "stretch", title } };
  });
}

function entries(log) {
  return (log.entries ?? []).map(({ offset, leader_epoch: epoch, content, transaction }, index, all) => {
    // Beside the state of a transaction, "committed" would have two meanings.
    const [attributes, words] = look(log, offset, epoch, epoch, transaction ? "replicated" : "committed");
    const [name, sign] = CONTENTS[content];
    const title = `${name}${transaction ? ` ${TRANSACTIONS[transaction]}` : ""} at offset ${count(offset)}: ${words}`;
    // Tab stops once in each log, and the arrow keys move within it.
    const tabindex = index === all.length - 1 ? 0 : -1;
    return {
      key: offset, tag: "button", from: offset, to: offset + 1, text: `${sign}e${epoch}`,
      attributes: { ...attributes, class: "entry", type: "button", "data-offset": offset, "data-transaction": transaction, title, "aria-label": title, tabindex },
    };
  });
}

function watermark({ high_watermark: offset }) {
  return { key: "watermark", from: offset, attributes: { class: "watermark", title: `high watermark ${count(offset)}` } };
}

function lostShapes({ start_offset: start, end_offset: end, committed_count: committed }) {
  const parts = [[start, start + committed, true], [start + committed, end, false]];
  return parts.filter(([from, to]) => from < to).map(([from, to, wasCommitted]) => ({
    key: wasCommitted, from, to, text: "✕",
    attributes: { class: "loss", "data-committed": wasCommitted, title: `lost ${formatOffsets({ start_offset: from, end_offset: to })}` },
  }));
}

function drawReaders({ last_stable_offset: stable, groups, has_all_groups: hasAll }, axis) {
  const rows = [["stable", [stable, stable === null ? "last stable offset unknown: no leader is running" : `last stable offset ${count(stable)}`]]];
  for (const { group_id: group, committed_offset: offset } of groups.slice(0, GROUPS_MAX)) {
    rows.push([`group ${group}`, [offset, group, ` committed ${count(offset)}`]]);
  }
  if (groups.length > GROUPS_MAX) rows.push(["more", [null, `and ${count(groups.length - GROUPS_MAX)} more groups; see Groups`]]);
  if (!hasAll) rows.push(["missing", [null, "groups may be missing: a coordinator is not available"]]);
  // A long text is cut before its end, which has the group's offset.
  syncChildren(byId("readers"), rows, () => h("li", {}, h("span"), h("span")), (row, [offset, text, end = ""]) => {
    const x = offset === null ? 0 : axis.x(offset);
    setText(row.firstChild, text);
    setText(row.lastChild, end);
    setAttribute(row, "title", row.textContent);
    setAttribute(row, "data-side", offset === null ? null : x > 50 ? "left" : "right");
    row.style.setProperty("--x", `${x}%`);
  });
}
