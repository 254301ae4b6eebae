// Groups with their members, assignments and lag.

import * as api from "./api.js";
import { deleteGroup } from "./dialogs.js";
import { byId, count, formatCount, duration, fillTable, h, syncChildren, makeTable, pill, setAttribute, setText, showLine } from "./dom.js";
import { fillMissed, findMissed, makeMissed } from "./missed.js";
import { Refresher } from "./refresher.js";
import { errorText } from "./notices.js";
import { openReset } from "./reset.js";

const TONES = { Stable: "good", Empty: "plain", Dead: "bad" };
const ROWS_MAX = 500;
const SHARE_NOTE = "A share group commits no offsets. For its lag, run kafka-share-groups.sh --describe.";

export class Groups {
  #refresher = new Refresher(() => this.#load(), (error) => {
    showLine("groups-about", errorText(error), true);
    syncChildren(byId("groups"), [], makeGroup, fillGroup);
  });

  refresh() {
    this.#refresher.refresh();
  }

  async #load() {
    const paths = ["v1/groups", "v1/groups/lag", "v1/groups/missed-totals"];
    const [{ groups, problem }, lag, missed] = await Promise.all(paths.map((path) => api.get(path)));
    const about = countText(groups.length, "group", problem);
    // The brokers remember what a group has missed even if its coordinator is away, or has removed it.
    for (const name of new Set([...missed.totals, ...missed.uncertain].map((total) => total.group_id))) {
      if (groups.some((group) => group.group_id === name)) continue;
      groups.push({ group_id: name, isListed: false, members: [], offsets: [] });
    }
    const samples = new Map(lag.groups.map((group) => [group.group_id, group.samples]));
    for (const group of groups) {
      group.samples = samples.get(group.group_id) ?? [];
      group.missed = await findMissed(group.group_id, missed, byId("groups").byKey?.get(group.group_id)?.open);
    }
    showLine("groups-about", about);
    syncChildren(byId("groups"), groups.map((group) => [group.group_id, group]), makeGroup, fillGroup);
  }
}

/** Return the number of entries, and why some may be missing. */
export function countText(number, noun, problem) {
  if (problem === null) return number === 0 ? `No ${noun} yet` : formatCount(number, noun);
  return `${number === 0 ? `No ${noun} found` : formatCount(number, noun)}; ${noun}s may be missing: ${problem}`;
}

function makeGroup(group) {
  const parts = {
    state: pill(""),
    missed: makeMissed(),
    lag: h("span", { class: "lag" }),
    spark: makeChart("spark"),
    chart: makeChart("chart"),
    course: h("p", { class: "about grow" }),
    facts: h("span", { class: "about" }),
    reset: h("button", { type: "button", click: () => openReset({ group: group.group_id, topic: card.group.offsets[0]?.topic }) }, "Reset offsets…"),
    remove: h("button", { type: "button", click: () => deleteGroup(group.group_id) }, "Delete…"),
    inside: h("div", { class: "inside" }),
    unlisted: h("p", { class: "about inside" }),
  };
  const card = h("details", { class: "group", "data-group": group.group_id },
    h("summary", {}, h("strong", {}, group.group_id), parts.state, parts.missed.labels, parts.facts, parts.spark, parts.lag),
    h("div", { class: "inside" },
      parts.missed.details,
      h("div", { class: "bar end" }, parts.course, parts.reset, parts.remove),
      parts.chart),
    parts.inside, parts.unlisted);
  card.parts = parts;
  card.addEventListener("toggle", () => fillInside(card));
  return card;
}

function fillGroup(card, group) {
  const { parts } = card;
  const isShare = group.type === "share";
  card.group = group;
  setText(parts.state, group.state ?? "");
  setAttribute(parts.state, "data-tone", TONES[group.state] ?? "warn");
  fillMissed(parts.missed, group);
  const facts = [group.type, formatCount(group.members.length, "member"), `coordinator ${group.coordinator}`];
  parts.remove.hidden = parts.lag.hidden = parts.state.hidden = group.isListed === false;
  parts.reset.hidden = group.isListed === false || isShare;
  setText(parts.facts, group.isListed === false ? "no coordinator lists it" : facts.join(" · "));
  setText(parts.lag, isShare ? "lag unknown" : group.offsets.length === 0 ? "no committed offsets" : `lag ${group.lag === null ? "unknown" : count(group.lag)}`);
  const times = group.samples.map(([time]) => time);
  const most = Math.max(0, ...group.samples.map(([, value]) => value));
  const least = Math.min(0, ...group.samples.map(([, value]) => value));
  const span = times.at(-1) - times[0];
  const points = group.samples.map(([time, value]) => `${((time - times[0]) / span) * 100},${39 - ((value - least) / (most - least || 1)) * 38}`).join(" ");
  for (const chart of [parts.spark, parts.chart]) {
    setAttribute(chart, "hidden", !(span > 0));
    if (!(span > 0)) continue;
    setAttribute(chart.firstChild, "points", `0,40 ${points} 100,40`);
    setAttribute(chart.lastChild, "points", points);
  }
  setText(parts.course, span > 0 ? `Lag in the last ${duration(span)}; the highest was ${count(most)}` : isShare ? SHARE_NOTE : "");
  fillInside(card);
}

/** Make a drawing for the lag over time. */
function makeChart(name) {
  const [chart, ...lines] = ["svg", "polygon", "polyline"].map((tag) => document.createElementNS("http://www.w3.org/2000/svg", tag));
  const attributes = { class: name, viewBox: "0 0 100 40", preserveAspectRatio: "none", role: "img", "aria-label": "Lag over time" };
  for (const [key, value] of Object.entries(attributes)) setAttribute(chart, key, value);
  chart.append(...lines);
  return chart;
}

function fillInside(card) {
  if (!card.open) return;
  const { group } = card;
  const tables = [];
  if (group.members.length > 0) {
    tables.push(["members", [["Member", "Client", "Host", "Reads"], group.members.map(memberRow)]]);
  }
  if (group.offsets.length > 0) {
    const sorted = [...group.offsets].sort(
      (a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition,
    );
    const rows = sorted.slice(0, ROWS_MAX).map(offsetRow);
    tables.push(["offsets", [["Partition", "Committed", "High watermark", "Lag"], rows]]);
  }
  syncChildren(card.parts.inside, tables, makeTable, fillTable);
  card.parts.unlisted.hidden = group.offsets.length <= ROWS_MAX;
  setText(card.parts.unlisted, `Only the first ${ROWS_MAX} partitions are listed. For all, run: minikafka groups describe NAME`);
}

function memberRow(member) {
  const reads = member.assignment.map((assigned) => `${assigned.topic}: ${assigned.partitions.join(", ")}`);
  return [
    member.instance_id ?? member.member_id, member.client_id, member.client_host.replace("/", ""),
    reads.join("; ") || "nothing",
  ];
}

function offsetRow(offset) {
  return [
    `${offset.topic}-${offset.partition}`, count(offset.committed_offset), count(offset.high_watermark),
    count(offset.lag),
  ];
}
