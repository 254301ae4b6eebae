// The table of topics. A topic expands to its partitions, with a column per broker.
//
// The page has elements only for the visible rows, however many partitions there are. It updates
// a row only if its partition has changed.

import { brokerStatus } from "./brokers.js";
import { addPartitions, deleteTopic, emptyTopic } from "./dialogs.js";
import { byId, count, formatCount, flash, h, syncChildren, rate, setAttribute, setText } from "./dom.js";
import { makeMenu } from "./menu.js";
import { linkTo, select } from "./selection.js";

const HALTED = ["down", "paused"];
const EXPANDED = "minikafka.expanded"; // the tab keeps the names of the expanded topics across a reload
const OVERSCAN = 8;
const MANY_BROKERS = 7;
const ROOMY_PX = 70;
const FLASHES_MAX = 60; // if everything changes at once, highlighting does not help

export class Partitions {
  #model;
  #lines = [];
  #tops = [];
  #height = 0;
  #shape = -1;
  #expanded = new Set(JSON.parse(sessionStorage.getItem(EXPANDED)));
  #heights = { topic: 0, partition: 0 };
  #roomy = true;
  #flashes = 0;

  constructor(model) {
    this.#model = model;
    this.rows = byId("rows");
    this.table = byId("partitions");
    const again = () => this.draw(true);
    byId("filter").addEventListener("input", again);
    byId("problems").addEventListener("change", again);
    byId("internal").addEventListener("change", again);
    let waiting = false;
    addEventListener("scroll", () => {
      if (waiting) return;
      waiting = true;
      requestAnimationFrame(() => {
        waiting = false;
        this.#drawVisibleRows();
      });
    }, { passive: true });
    addEventListener("resize", () => {
      this.#measure();
      this.draw(true);
    });
  }

  /** Draw the visible rows; lay all rows out again if topics or partitions have changed. */
  draw(force = false) {
    if (force || this.#shape !== this.#model.shape) {
      if (this.#heights.topic === 0) this.#measure();
      this.#shape = this.#model.shape;
      const { width } = this.rows.getBoundingClientRect();
      this.#roomy = width / (this.#model.brokers.size + 3) > ROOMY_PX;
      this.#layOut();
      this.#drawColumns();
    }
    this.#drawVisibleRows();
  }

  #measure() {
    const style = getComputedStyle(this.table);
    const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
    this.#heights = {
      partition: parseFloat(style.getPropertyValue("--row")) * rem,
      topic: parseFloat(style.getPropertyValue("--topic-row")) * rem,
    };
  }

  #layOut() {
    const filter = byId("filter").value.trim().toLowerCase();
    const troubled = byId("problems").checked;
    const internal = byId("internal").checked;
    this.#lines = [];
    for (const name of this.#model.topicNames()) {
      const topic = this.#model.topics.get(name);
      if ((topic.internal && !internal) || !name.toLowerCase().includes(filter)) continue;
      const shown = topic.partitions.filter(
        (partition) => !troubled || partition.underReplicated || partition.leaderless,
      );
      if (troubled && shown.length === 0) continue;
      this.#lines.push({ kind: "topic", key: `t:${name}`, topic });
      if (!this.#expanded.has(name)) continue;
      for (const partition of shown) {
        this.#lines.push({ kind: "partition", key: `p:${name}:${partition.number}`, partition });
      }
    }
    let top = 0;
    this.#tops = this.#lines.map((line) => {
      const at = top;
      top += this.#heights[line.kind];
      return at;
    });
    this.#height = top;
    this.rows.style.setProperty("height", `${top}px`);
    setAttribute(this.table, "aria-rowcount", this.#lines.length + 1);
    setAttribute(this.table, "data-expanded", this.#lines.some((line) => line.kind === "partition"));
    const nothing = byId("no-rows");
    nothing.hidden = this.#lines.length > 0;
    setText(nothing, this.#emptyMessage(filter, troubled));
  }

  #emptyMessage(filter, troubled) {
    if (this.#model.whyTopicsAreUnknown) return this.#model.whyTopicsAreUnknown;
    if (filter !== "") return "No topic matches the filter.";
    if (troubled) return "No problems: every partition has a leader, and all replicas are in sync.";
    return "There are no topics yet. Use “New topic”, or produce to a topic to create it.";
  }

  #drawColumns() {
    const ids = this.#model.brokerIds();
    this.table.style.setProperty("--brokers", String(ids.length));
    setAttribute(this.table, "data-many", ids.length > MANY_BROKERS);
    const columns = [
      ["#", this.#roomy ? "partition" : "#", "number", ""],
      ...ids.map((id) => {
        const [word, tone] = brokerStatus(this.#model.brokers.get(id));
        const name = this.#roomy ? `broker ${id}` : String(id);
        return [`b${id}`, word === "up" ? name : `${name}: ${word}`, "broker-name", tone];
      }),
      ["hw", this.#roomy ? "watermark" : "offset", "right", ""],
      ["rate", "rate", "right rate", ""],
    ];
    syncChildren(
      byId("columns"),
      columns.map((column) => [column[0], column]),
      () => h("div", { role: "columnheader" }),
      (cell, [, text, name, tone]) => {
        setText(cell, text);
        setAttribute(cell, "class", name);
        setAttribute(cell, "data-tone", tone);
      },
    );
  }

  #drawVisibleRows() {
    const box = this.rows.getBoundingClientRect();
    if (box.width === 0) return; // another view is shown
    this.#flashes = 0;
    const margin = OVERSCAN * this.#heights.partition;
    const first = this.#lineAt(-box.top - margin);
    const last = this.#lineAt(innerHeight - box.top + margin);
    const items = this.#lines.slice(first, last + 1).map((line, n) => [line.key, [line, first + n]]);
    syncChildren(this.rows, items, ([line]) => this.#makeRow(line), (row, [line, index]) => {
      setAttribute(row, "aria-rowindex", index + 2);
      const top = this.#tops[index];
      if (row.top !== top) {
        row.top = top;
        row.style.setProperty("transform", `translateY(${top}px)`);
      }
      if (line.kind === "topic") this.#fillTopic(row, line.topic);
      else this.#fillPartition(row, line.partition);
    });
  }

  /** Return the index of the line at a height. */
  #lineAt(height) {
    let low = 0;
    let high = this.#tops.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#tops[middle] <= height) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }

  #makeRow(line) {
    return line.kind === "topic" ? this.#makeTopic(line.topic) : this.#makePartition(line.partition);
  }

  #makeTopic(topic) {
    const { name } = topic;
    const about = h("span", { class: "about", role: "cell" });
    const toggle = h("button", {
      type: "button", class: "toggle", title: name,
      click: () => {
        if (!this.#expanded.delete(name)) this.#expanded.add(name);
        sessionStorage.setItem(EXPANDED, JSON.stringify([...this.#expanded]));
        this.draw(true);
      },
    }, h("span", {}, name));
    const action = (word, click, style) => h("button", { type: "button", class: style, "aria-label": `${word} of ${name}`, click }, word);
    const changes = topic.internal ? [] : [
      action("Add partitions…", () => addPartitions(name, this.#model.partitions(name).length)),
      action("Empty…", () => emptyTopic(name)),
      action("Delete…", () => deleteTopic(name)),
    ];
    const menu = makeMenu({ class: "quiet", "aria-label": `More actions for ${name}` }, action("Configs", () => select("configs", name)), ...changes);
    const problem = h("span", { class: "pill" });
    const row = h("div", { class: "topic-row", role: "row", "data-topic": name },
      toggle, about, problem, action("Records", () => select("records", name), "quiet"), ...menu);
    row.parts = { about, problem, toggle };
    return row;
  }

  #fillTopic(row, topic) {
    const { about, problem, toggle } = row.parts;
    setAttribute(toggle, "aria-expanded", String(this.#expanded.has(topic.name)));
    let records = 0;
    let perSecond = 0;
    let short = 0;
    let offline = 0;
    let unknown = 0;
    for (const partition of topic.partitions) {
      if (partition.highWatermark === null) unknown += 1;
      else records += partition.highWatermark - partition.logStart;
      perSecond += partition.rate;
      if (partition.underReplicated) short += 1;
      if (partition.leaderless) offline += 1;
    }
    const said = [
      formatCount(topic.partitions.length, "partition"),
      formatCount(topic.partitions[0]?.replicas.length ?? 0, "replica"),
      unknown > 0 && records === 0 ? "records unknown" : `${unknown > 0 ? "at least " : ""}${formatCount(records, "record")}`,
    ];
    problem.hidden = short + offline === 0;
    setText(problem, offline > 0 ? `${count(offline)} offline` : `${count(short)} under-replicated`);
    setAttribute(problem, "data-tone", offline > 0 ? "bad" : "warn");
    if (perSecond > 0) said.push(rate(perSecond));
    setText(about, said.join(" · "));
  }

  #makePartition(partition) {
    const { topic, number } = partition;
    const parts = {
      epoch: h("span", { class: "dim", title: "leader epoch" }),
      offset: h("div", { class: "offset", role: "cell" }),
      rate: h("div", { class: "rate", role: "cell" }),
      cell: new Map(),
    };
    const link = h("a", { href: linkTo("replicas", topic, number), "aria-label": `Replicas of ${topic}-${number}` }, String(number));
    const row = h("div", { class: "row", role: "row", "data-partition": `${topic}-${number}` },
      h("div", { class: "number", role: "cell" }, link, parts.epoch));
    row.parts = parts;
    return row;
  }

  #fillPartition(row, partition) {
    // A topic that was deleted and created again has new partitions.
    const state = `${partition.version} ${this.#shape} ${this.#roomy}`;
    if (row.partition === partition && row.state === state) return;
    row.partition = partition;
    row.state = state;
    const { parts } = row;
    setText(parts.epoch, `e${partition.leaderEpoch}`);
    setAttribute(row, "class", partition.leaderless ? "row leaderless" : "row");
    const ids = this.#model.brokerIds();
    if ([...parts.cell.keys()].join() !== ids.join()) {
      for (const cell of parts.cell.values()) cell.remove();
      parts.cell = new Map(ids.map((id) => [id, h("div", { class: "cell", role: "cell", "data-broker": id })]));
      row.append(...parts.cell.values(), parts.offset, parts.rate);
    }
    for (const id of ids) this.#fillCell(parts.cell.get(id), partition, id);
    setText(parts.offset, count(partition.highWatermark));
    setText(parts.rate, rate(partition.rate));
  }

  #fillCell(cell, partition, id) {
    const { state } = this.#model.brokers.get(id);
    const [role, text, short, about] = roleOf(partition, id, state);
    // A broker that has halted stays leader or in sync until its session expires.
    const halted = ["leader", "in-sync"].includes(role) && HALTED.includes(state);
    setText(cell, this.#roomy ? `${text}${halted ? `, ${state}` : ""}` : short);
    setAttribute(cell, "data-dead", halted);
    setAttribute(cell, "title", about);
    if (cell.dataset.role !== undefined && cell.dataset.role !== role) {
      this.#flashes += 1;
      if (this.#flashes <= FLASHES_MAX) flash(cell);
    }
    setAttribute(cell, "data-role", role);
  }
}

/** Return the role of a broker for a partition, with a word, a symbol and a sentence for it. */
function roleOf(partition, id, state) {
  if (partition.leader === id) return ["leader", "leader", "L", `broker ${id} leads`];
  if (!partition.replicas.includes(id)) return ["none", "", "", null];
  const lag = partition.lag(id);
  const behind = lag > 0 ? `−${count(lag)}` : null;
  const sentence = `broker ${id} follows${lag === null ? "" : `, ${formatCount(lag, "record")} behind`}`;
  if (partition.isr.includes(id)) return ["in-sync", behind ?? "in sync", behind ?? "=", `${sentence}, in sync`];
  if (state === "down") return ["down", "down", "✕", `broker ${id} is down, out of sync`];
  return ["behind", behind ? `out of sync, ${behind}` : "out of sync", behind ? `≠ ${behind}` : "≠", `${sentence}, out of sync`];
}
