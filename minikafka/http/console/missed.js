// The records that a group has missed, as `minikafka lost --group` lists them.

import * as api from "./api.js";
import { capitalize, count, fillTable, formatCount, h, makeTable, pill, setAttribute, setText, syncChildren } from "./dom.js";
import { formatOffsets } from "./lanes.js";

const HEADS = ["Partition", "Missed", "Records", "Reason", "Sent to the group"];
const RANGES_MAX = 500;

/** Make the `labels` for a card's first line, and the `details` for its inside. */
export function makeMissed() {
  const [sentences, table] = [h("ul", { class: "missed" }), h("div", { class: "ranges" })];
  return { labels: h("span", { class: "chips" }), details: h("div", { class: "misses" }, sentences, table), sentences, table };
}

/** Return a group's part of the totals of all groups. For an open card, ask again, with the single ranges. */
export async function findMissed(group, all, isOpen) {
  const isOwn = (entry) => entry.group_id === group;
  const wantsRanges = isOpen && (all.totals.some(isOwn) || all.uncertain.some(isOwn));
  const { totals, uncertain, doubts } = wantsRanges ? await api.get(`v1/groups/missed-totals?${new URLSearchParams({ group })}`) : all;
  return { certain: totals.filter(isOwn), uncertain: uncertain.filter(isOwn), doubt: doubts.find(isOwn) };
}

function rangesOf(totals, isUncertain) {
  return totals.flatMap((total) => total.ranges ?? []).map((range) => ({ ...range, isUncertain }))
    .sort((a, b) => (a.topic > b.topic) - (a.topic < b.topic) || a.partition - b.partition || a.start_offset - b.start_offset);
}

export function fillMissed({ labels, details, sentences, table }, { missed }) {
  const { certain, uncertain, doubt } = missed;
  const ranges = [...rangesOf(certain, false), ...rangesOf(uncertain, true)];
  const offline = doubt?.offline ?? [];
  const isIncomplete = offline.length > 0 || (doubt !== undefined && uncertain.length === 0);
  const total = (verb, totals) => {
    const records = totals.reduce((sum, each) => sum + each.records, 0);
    return `${verb} ${formatCount(records, "record")}: ${[...new Set(totals.map((each) => each.reason))].join(", ")}`;
  };
  const pills = [
    certain.length > 0 && [total(isIncomplete ? "missed at least" : "missed", certain), "bad"],
    uncertain.length > 0 && [total("may have missed", uncertain), "warn"],
    isIncomplete && [offline.length > 0 ? `missed records unknown in ${formatCount(offline.length, "offline partition")}` : "missed records unknown", "warn"],
  ].filter(Boolean);
  labels.hidden = details.hidden = pills.length === 0;
  syncChildren(labels, [...pills.entries()], () => pill(""), (element, [text, tone]) => {
    setText(element, text);
    setAttribute(element, "data-tone", tone);
  });
  const texts = [
    ...[...certain, ...uncertain].map((each) => each.text),
    doubt?.uncertainty && `${capitalize(doubt.uncertainty)}.`,
    offline.length > 0 && `The list is not final, because there is no running leader for ${offline.join(", ")}. Replicas shows how to get one.`,
    ranges.length > RANGES_MAX && `Only ${RANGES_MAX} of ${count(ranges.length)} ranges are listed. For all, run: minikafka lost --group NAME`,
  ].filter(Boolean);
  syncChildren(sentences, [...texts.entries()], () => h("li"), setText);
  syncChildren(table, ranges.length === 0 ? [] : [["all", [HEADS, ranges.slice(0, RANGES_MAX).map(rangeRow)]]], makeTable, fillTable);
}

function rangeRow(range) {
  const { topic, partition, start_offset: start, end_offset: end, reason, was_sent: wasSent, isUncertain } = range;
  // A range is uncertain because the cluster cannot tell whose fetches were the group's.
  const sent = isUncertain ? "unknown" : wasSent ? "yes" : "no";
  return [`${topic}-${partition}`, `${formatOffsets(range)}${isUncertain ? " (uncertain)" : ""}`, count(end - start), reason, sent];
}
