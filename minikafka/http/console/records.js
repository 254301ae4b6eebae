// The records of a topic: read, search and follow.

import * as api from "./api.js";
import { byId, count, formatCount, h, syncChildren, setOptions, showLine, onSubmit } from "./dom.js";
import { errorText } from "./notices.js";
import { openProduce } from "./produce.js";
import { makeRecord } from "./record.js";
import { Refresher } from "./refresher.js";

const PAGE = 50;
const SHOWN_MAX = 1_000;
const HEADS = ["Partition", "Offset", "Time", "Key", "Value"];

export class Records {
  #model;
  #shape = -1;
  #wanted = null;
  #following = false;
  #search = null; // the latest one; responses to earlier searches are ignored
  #refresher = new Refresher(() => this.#loadNewRecords(), (error) => showLine("read-about", errorText(error), true));

  constructor(model) {
    this.#model = model;
    onSubmit("read", () => this.#read());
    for (const id of ["topic", "partition", "from", "committed"]) {
      byId(id).addEventListener("change", () => {
        if (id === "topic") byId("partition").value = "";
        this.#updateControls();
        if (byId("read").checkValidity()) this.#read();
      });
    }
    byId("more").addEventListener("click", () => {
      if (this.#search.busy) this.#search.control.abort();
      else this.#loadPage(this.#search, { ranges: this.#search.remaining });
    });
    byId("follow").addEventListener("click", () => {
      this.#following = !this.#following;
      if (!this.#following) return this.#updateControls();
      byId("from").value = "newest";
      this.#updateControls();
      return this.#read();
    });
    byId("write").addEventListener("click", () => {
      const topic = byId("topic").value;
      openProduce(topic, model.partitions(topic).length, byId("partition").value, () => this.#following || this.#read());
    });
  }

  /** Show the topic, the partition and the search of an address; "" is all partitions. */
  open(topic, partition, text) {
    this.#wanted = { topic, partition, text };
    this.#shape = -1;
  }

  /** Update the list of topics; read new records if following. */
  draw() {
    if (this.#shape !== this.#model.shape) {
      this.#shape = this.#model.shape;
      this.#updateTopics();
    }
    const search = this.#search;
    if (!this.#following || search === null || search.busy) return;
    const ends = this.#model.partitions(search.topic).map((partition) => partition.highWatermark).join();
    if (search.followed !== ends) this.#refresher.refresh();
    search.followed = ends;
  }

  #updateTopics() {
    const names = this.#model.topicNames().sort((a, b) => a.startsWith("_") - b.startsWith("_"));
    setOptions("topic", names.map((name) => [name, name]));
    const wanted = names.includes(this.#wanted?.topic) ? this.#wanted : null;
    if (wanted !== null) {
      this.#wanted = null;
      byId("topic").value = wanted.topic;
      byId("from").value = "newest";
      byId("text").value = wanted.text;
      this.#updateControls();
      byId("partition").value = this.#model.partition(wanted.topic, wanted.partition) ? wanted.partition : "";
    }
    this.#updateControls();
    byId("write").disabled = names.length === 0;
    if (names.length === 0) showLine("read-about", this.#model.whyTopicsAreUnknown ?? "There are no topics yet.");
    else if (this.#wanted !== null) showLine("read-about", `There is no topic ${this.#wanted.topic}.`, true);
    else if (wanted !== null || this.#search?.topic !== byId("topic").value) this.#read();
  }

  #updateControls() {
    const numbers = this.#model.partitions(byId("topic").value).map((partition) => [partition.number, partition.number]);
    setOptions("partition", [["", "all"], ...numbers]);
    const from = byId("from").value;
    for (const [id, shown] of [["offset", from === "offset"], ["time", ["time", "before"].includes(from)]]) {
      byId(id).closest("label").hidden = byId(id).disabled = !shown;
    }
    this.#following &&= from === "newest";
    byId("follow").setAttribute("aria-pressed", String(this.#following));
  }

  #read() {
    const [topic, partition, from, text] = ["topic", "partition", "from", "text"].map((id) => byId(id).value);
    if (topic === "") return;
    this.#wanted = null;
    if (document.body.dataset.view === "records") {
      history.replaceState(null, "", `#records/${[topic, partition, text].map(encodeURIComponent).join("/")}`);
    }
    this.#search?.control.abort();
    const body = {
      text: text.trim(),
      order: ["newest", "before"].includes(from) ? "newest" : "oldest",
      isolation: byId("committed").checked ? "read_committed" : "read_uncommitted",
      allow_open_transactions: true,
    };
    this.#search = { topic, body, shown: [], searched: 0, remaining: [], spans: null, missing: new Map() };
    byId("records").replaceChildren();
    byId("records").byKey?.clear();
    this.#loadPage(this.#search, {
      partition: partition === "" ? null : Number(partition),
      offset: from === "offset" ? Number(byId("offset").value) : null,
      timestamp_ms: byId("time").disabled ? null : new Date(byId("time").value).getTime(),
    });
  }

  async #fetchSlice(search, more) {
    const got = await api.post(api.topicPath(search.topic, "/search"), { ...search.body, ...more }, search.control.signal);
    search.searched += got.searched;
    for (const failure of got.unavailable) search.missing.set(failure.partition, failure.message);
    return got;
  }

  /** Ask for one slice after the other, until a page is full or the records end. */
  async #loadPage(search, start) {
    Object.assign(search, { busy: true, control: new AbortController() });
    this.#draw(search);
    try {
      for (let limit = PAGE, where = start; limit > 0; where = { ranges: search.remaining }) {
        const got = await this.#fetchSlice(search, { ...where, limit });
        search.spans ??= got.partitions;
        search.remaining = got.remaining;
        search.shown = [...search.shown, ...got.records].slice(-SHOWN_MAX);
        limit = got.remaining.length === 0 ? 0 : limit - got.records.length;
        this.#draw(search);
      }
    } catch (error) {
      search.error = error.name === "AbortError" ? null : error;
    }
    search.busy = false;
    this.#draw(search);
    search.error = null;
    this.draw();
  }

  /** Put the records that have come since the last look before the others. */
  async #loadNewRecords() {
    const search = this.#search;
    if (!this.#following || search.busy || search.spans === null) return;
    search.control = new AbortController();
    const spans = new Map(search.spans.map((range) => [range.partition, range]));
    const numbers = new Set([...spans.keys(), ...search.missing.keys()]);
    let ranges = [...numbers].map((partition) => ({ partition, start_offset: spans.get(partition)?.end_offset ?? 0 }));
    const fresh = [];
    search.missing.clear();
    try {
      for (let first = true; ranges.length > 0 && fresh.length < PAGE; first = false) {
        const got = await this.#fetchSlice(search, { ranges, limit: PAGE - fresh.length });
        if (first) for (const range of got.partitions) spans.set(range.partition, range);
        fresh.push(...got.records);
        ranges = got.remaining;
      }
    } catch (error) {
      if (error.name === "AbortError") return;
      throw error;
    }
    // A list with a gap would mislead, so a full page of new records replaces the list.
    if (ranges.length > 0 || search.shown.length + fresh.length > SHOWN_MAX) {
      const ends = new Map([...search.spans, ...ranges].map((range) => [range.partition, range.end_offset]));
      search.remaining = [...spans.values()].map((range) => ({ ...range, end_offset: ends.get(range.partition) ?? 0 }))
        .filter((range) => range.start_offset < range.end_offset);
      search.shown = [];
    }
    Object.assign(search, { spans: [...spans.values()], shown: [...fresh, ...search.shown] });
    this.#draw(search);
  }

  #draw(search) {
    if (search !== this.#search) return;
    const { shown, busy, body, error, missing, topic } = search;
    const left = search.remaining.reduce((sum, range) => sum + range.end_offset - range.start_offset, 0);
    const facts = [body.text === "" ? formatCount(shown.length, "record") : `${formatCount(shown.length, "match", "matches")} in ${formatCount(search.searched, "record")}`];
    if (left > 0) facts.push(`${formatCount(left, "offset")} to go`);
    if (search.spans?.length === 1) facts.push(formatRange(search.spans[0]));
    if (missing.size > 0) facts.push(`without partition ${[...missing.keys()].join(", ")} (${[...missing.values()][0]})`);
    showLine("read-about", error ? errorText(error) : `${busy ? "Reading… " : ""}${facts.join(" · ")}`, Boolean(error) || missing.size > 0);
    byId("more").hidden = !busy && left === 0;
    byId("more").textContent = busy ? "Stop" : "More";
    const lines = shown.map((record) => [`${record.partition}/${record.offset}`, record]);
    syncChildren(byId("records"), lines.length === 0 ? [] : [["head", null], ...lines], (record) => (record === null
      ? h("div", { class: "record head" }, ...HEADS.map((name) => h("span", { class: name.toLowerCase() }, name)))
      : makeRecord(topic, record, body.text)), () => {});
  }
}

function formatRange({ start_offset: first, end_offset: end }) {
  if (first === end) return `next offset ${count(end)}`;
  return first === end - 1 ? `offset ${count(first)}` : `offsets ${count(first)} to ${count(end - 1)}`;
}
