// The list of events, newest first. Equal changes of many partitions are one line.

import { byId, capitalize, clock, formatCount, h, setText, syncChildren } from "./dom.js";

const KEPT = 400;
const SHOWN = 150;
const OMISSIONS = ["dropped", "gap"]; // they concern every type
const TOGETHER = 3;
const LONG_NAME = /(\S{30})\S{8,}(\S{22})/gu;
const PIECES_MS = 1_000;
// These faults and repairs arrive as changes of a broker's state.
const PROCESS_FAULTS = ["crash", "pause", "resume", "restart"];

const SENTENCES = {
  leader: (e) => {
    const more = joinDetails(`epoch ${e.leader_epoch}`, e.cause);
    if (e.leader === null) return [`${partitionName(e)} has no leader`, more, "bad"];
    const from = e.previous === null || e.previous === e.leader ? "" : ` instead of broker ${e.previous}`;
    return [`${partitionName(e)} is led by broker ${e.leader}${from}`, more, e.reason === "unclean" ? "bad" : "accent"];
  },
  isr: (e) => {
    const [left, joined] = isrChange(e);
    const changes = [];
    if (left !== "") changes.push(`broker ${left} left the ISR`);
    if (joined !== "") changes.push(`broker ${joined} joined the ISR`);
    const tone = left === "" ? "good" : "warn";
    return [`${partitionName(e)}: ${changes.join("; ")}`, joinDetails(`in sync: ${e.isr.join(", ") || "none"}`, e.cause), tone];
  },
  replicas: (e) => [`${partitionName(e)} has replicas on ${e.replicas.join(", ")}`, "", "plain"],
  broker: (e, model) => {
    const isController = model.controllers.has(e.id); // it never registers
    const fenced = isController ? "" : e.fenced === true ? ", fenced" : e.fenced === null ? ", unregistered" : "";
    const tone = e.state === "down" ? "bad" : e.state === "paused" || fenced !== "" ? "warn" : "good";
    return [`${capitalize(model.nodeName(e.id))} is ${e.state}${fenced}`, e.text, tone];
  },
  controller: (e, model) => {
    const role = model.controllers.has(e.broker) ? "active" : "the controller";
    const now = e.broker === null ? "The cluster has no controller" : `${capitalize(model.nodeName(e.broker))} is ${role}`;
    return [now, e.previous === null ? "" : `before: ${model.nodeName(e.previous)}`, e.broker === null ? "bad" : "accent"];
  },
  topic_created: (e) => [`Topic ${e.topic} ${e.existed ? "exists" : "was created"}`, formatCount(e.partitions, "partition"), "plain"],
  topic_deleted: (e) => [`Topic ${e.topic} was deleted`, "", "plain"],
  partition: (e, model) => {
    const arrow = e.oneway ? "→" : "↔";
    return [`Links cut: ${e.a.join(", ")} ${arrow} ${e.b.join(", ")}`, describeRoles(e, model), "bad"];
  },
  fault: (e, model) => [capitalize(e.text), describeRoles(e, model), "warn"],
  injection: (e, model) => SENTENCES.fault(e, model),
  rule: (e) => [capitalize(e.text), "", e.reason === "added" ? "warn" : "good"],
  dropped: (e) => [capitalize(e.text), "a page that stays open keeps more", "plain"],
  gap: (e) => [capitalize(e.text), "", "accent"],
  heal: () => ["All links healed", "", "good"],
  truncation: (e) => [e.text, "", e.committed_count > 0 ? "bad" : "warn"],
  loss: (e) => [e.text, "", e.reason === "returned" ? "good" : "bad"],
  retention: (e) => [e.text, "", "plain"],
  producer: (e) => [e.text, "", "warn"],
  order: (e) => (e.reason === "partitions" ? [capitalize(e.text), "", "plain"] : [e.text, "", "warn"]),
  commit: (e) => [capitalize(e.text), "", "warn"],
  rebalance: (e) => [capitalize(e.text), "", e.reason.endsWith("timeout") ? "warn" : "plain"],
  transaction: (e) => [capitalize(e.text), "", "warn"],
  expiry: (e) => [capitalize(e.text), "", "warn"],
  race: (e) => [capitalize(e.text), "", "warn"],
};

const MANY = {
  leader: (list) => {
    const partitions = formatCount(list.length, "partition");
    if (list.some((e) => e.leader === null)) return `${partitions} lost their leader`;
    const from = common(list.map((e) => e.previous)) ?? null;
    return `${partitions} have a new leader${from === null ? "" : ` instead of broker ${from}`}`;
  },
  isr: (list) => {
    const [left, joined] = [0, 1].map((side) => common(list.map((e) => isrChange(e)[side])));
    const isrs = formatCount(list.length, "ISR");
    if (left && joined === "") return `Broker ${left} left ${isrs}`;
    if (joined && left === "") return `Broker ${joined} joined ${isrs}`;
    return `${isrs} changed`;
  },
  replicas: (list) => `${formatCount(list.length, "partition")} have new replicas`,
  retention: (list) => `Retention deleted records of ${formatCount(list.length, "partition")}`,
  truncation: (list) => `${formatCount(list.length, "replica")} lost ${list[0].committed_count > 0 ? "committed records" : "the end of their logs"}`,
};

function joinDetails(...details) {
  return details.filter(Boolean).join(" · ");
}

function describeRoles({ roles, victim }, model) {
  if (!roles) return "";
  return `${model.nodeName(victim)} was ${model.controllers.has(victim) ? "active" : roles}`;
}

/** Return the brokers that left the ISR, and those that joined it. */
function isrChange(event) {
  const without = (some, others) => some.filter((id) => !others.includes(id)).join(", ");
  return [without(event.previous, event.isr), without(event.isr, event.previous)];
}

/** Return the value if all are equal, otherwise undefined. */
function common(values) {
  return values.every((value) => value === values[0]) ? values[0] : undefined;
}

function isProcessFault({ kind, list }) {
  return kind === "broker" && PROCESS_FAULTS.includes(list[0].reason);
}

function partitionName(event) {
  return `${event.topic}-${event.partition}`;
}

export class Timeline {
  #model;
  #lines = [];
  #dropped = 0; // the number of lines that did not fit
  #number = 0;
  #held = null;
  #drawn = null;

  constructor(model) {
    this.#model = model;
    byId("kinds").addEventListener("change", () => this.draw(true));
    byId("hold").addEventListener("click", (event) => {
      this.#held = this.#held === null ? [...this.#lines] : null;
      event.currentTarget.setAttribute("aria-pressed", String(this.#held !== null));
      this.draw(true);
    });
  }

  /** Add events, [kind, data] each; a new topic gives one line, without its partitions. */
  add(events) {
    const byKind = new Map();
    for (const [kind, data] of events) {
      if (SENTENCES[kind] === undefined || ["created", "hits"].includes(data.reason)) continue;
      if (data.reason === "overlap") [this.#lines, this.#dropped] = [[], 0];
      const key = `${kind} ${data.time_ms} ${data.cause} ${data.committed_count > 0}`;
      if (!byKind.has(key)) byKind.set(key, []);
      byKind.get(key).push(data);
    }
    for (const [key, list] of byKind) this.#addLines(key, list);
    this.#dropped += this.#lines.splice(KEPT).length;
    // A line can stand for a thousand events, and needs all of them only while more of its time can arrive.
    const completeMs = this.#lines[0]?.timeMs - PIECES_MS;
    for (const line of this.#lines) {
      if (line.key !== null && line.timeMs < completeMs) Object.assign(line, { key: null, list: line.list.slice(0, 1) });
    }
  }

  draw(force = false) {
    const lines = this.#held ?? this.#lines;
    if (!force && this.#drawn === lines[0]) return;
    this.#drawn = lines[0];
    const kinds = byId("kinds").value.split(" ");
    const wanted = kinds[0] === "" ? lines : lines.filter((line) => [...kinds, ...OMISSIONS].includes(line.kind) || (kinds.includes("fault") && isProcessFault(line)));
    const items = wanted.slice(0, SHOWN).map((line) => [line.number, line]);
    syncChildren(byId("timeline"), items, makeLine, () => {});
    setText(byId("no-events"), kinds[0] === "" ? "No events yet." : "No recent events of this type.");
    byId("no-events").hidden = items.length > 0;
    const unlisted = wanted.length - items.length + this.#dropped;
    byId("older-events").hidden = unlisted === 0;
    const amount = `${kinds[0] === "" ? "" : "Up to "}${formatCount(unlisted, "older event is", "older events are")}`;
    setText(byId("older-events"), `${amount} not listed. The search under History finds older faults, leaders and ISRs.`);
  }

  #addLines(key, some) {
    const kind = key.split(" ")[0];
    // Events of the same time may arrive in several pieces.
    const before = kind in MANY ? this.#lines.filter((line) => line.key === key) : [];
    const list = [...before.flatMap((line) => line.list), ...some];
    this.#lines = this.#lines.filter((line) => !before.includes(line));
    if (kind in MANY && list.length > TOGETHER) {
      const [, , tone] = SENTENCES[kind](list[0], this.#model);
      const shown = [...list].sort((a, b) => a.topic.startsWith("__") - b.topic.startsWith("__"));
      const names = shown.slice(0, TOGETHER).map(partitionName).join(", ");
      this.#push({ kind, key, list, timeMs: list[0].time_ms, what: MANY[kind](list), more: joinDetails(`${names} and ${formatCount(list.length - TOGETHER, "other")}`, list[0].cause), tone });
      return;
    }
    for (const event of list) {
      const [what, more, tone] = SENTENCES[kind](event, this.#model);
      this.#push({ kind, key, list: [event], timeMs: event.time_ms, what, more, tone });
    }
  }

  #push(line) {
    this.#number += 1;
    this.#lines.unshift({ ...line, number: this.#number });
  }
}

/** Leave out the middle of very long names, a few of which would fill the list. */
function shortenNames(text) {
  return text.replace(LONG_NAME, "$1…$2");
}

function makeLine(line) {
  const time = new Date(line.timeMs);
  const whole = joinDetails(line.what, line.more);
  return h("li", { "data-tone": line.tone, "data-kind": line.kind, "data-time": line.timeMs, title: shortenNames(whole) === whole ? null : whole },
    h("div", {},
      h("div", { class: "what" }, shortenNames(line.what)),
      h("div", { class: "more" },
        h("time", { class: "when", datetime: time.toISOString() }, clock(time)),
        line.more === "" ? null : ` · ${shortenNames(line.more)}`)));
}
