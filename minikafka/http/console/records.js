// The view of a topic's records. It keeps one search, and replaces it when its question or its topic changes.

import { byId, count, formatCount, h, showLine, syncChildren } from "./dom.js";
import { errorText } from "./notices.js";
import { openProduce } from "./produce.js";
import { makeRecord } from "./record.js";
import { OVERFLOW, PAGE, Search } from "./search.js";
import { select, selectedTopic, selectInPlace, selection, showChoice } from "./selection.js";

const HEADS = ["Partition", "Offset", "Time", "Key", "Value"];
const STARTS = ["oldest", "offset", "time", "before"];
const REST_MS = { least: 400, busy: 2_000, most: 5_000 };
// Following takes at most a fifth of the server's time, unless it is behind. Nobody reads the rows of a busy topic, so it gets less.
const REST_PER_WORK = { usual: 4, busy: 50 };

export class Records {
  #model;
  #filled = null; // the parts of the URL that the form last got; half-typed ones never count
  #following = false;
  #search = null;
  #basis = null; // the connection and the topic that the search began with
  #again = null; // why the search must begin again; "" needs no explanation
  #note = ""; // why it has begun again
  #resting = false;

  constructor(model) {
    this.#model = model;
    byId("read").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#ask(selectInPlace);
    });
    byId("topic").addEventListener("change", () => this.#ask(select, [byId("topic").value, ""]));
    byId("partition").addEventListener("change", () => this.#ask(select, [byId("topic").value, byId("partition").value]));
    for (const id of ["from", "committed"]) byId(id).addEventListener("change", () => this.#ask(selectInPlace));
    byId("more").addEventListener("click", () => this.#moreOrStop());
    byId("follow").addEventListener("click", () => this.#toggleFollowing());
    byId("write").addEventListener("click", () => {
      const [topic, partition = ""] = selection().parts;
      openProduce(topic, partition, () => {
        if (!this.#following) this.#again ??= "";
        this.draw();
      });
    });
  }

  /** Read again, because the topic may have changed while the view was hidden. */
  open() {
    const parts = selection().parts.slice(2);
    if (parts.join("/") !== this.#filled) fillForm(parts);
    this.#filled = parts.join("/");
    this.#following &&= byId("from").value === "newest";
    this.#again = "";
  }

  /** Note the events after which the same offsets can hold other records. */
  add(events) {
    const topic = this.#search?.question.topic;
    for (const [kind, data] of events) {
      if (data.topic !== topic || topic === undefined) continue;
      if (kind === "loss") this.#again ??= `partition ${data.partition} has lost records`;
      else if (data.reason === "unclean") this.#again ??= `partition ${data.partition} had an unclean election`;
      else if (data.reason === "restore") this.#again ??= "a snapshot was restored";
    }
  }

  /** Make the search fit the URL and the cluster, and look for new records if following. */
  draw() {
    if (selection().view !== "records") return this.#search?.stop();
    const { question, problem, bad } = this.#selectedQuestion();
    byId("follow").setAttribute("aria-pressed", String(this.#following));
    if (problem !== null) return this.#showProblem(problem, bad);
    const search = this.#search;
    const isSame = JSON.stringify(question) === JSON.stringify(search?.question);
    if (!isSame) return this.#begin(question, PAGE);
    const reason = this.#whyToBeginAgain();
    // The same number of rows keeps the reader's place.
    if (reason !== null) return this.#begin(question, search.outdated ? PAGE : Math.max(PAGE, search.rows.length), reason);
    const endOf = (number) => this.#model.partition(question.topic, number)?.highWatermark;
    const mayLook = this.#following && this.#model.connected && !document.hidden && !this.#resting && !search.isBusy;
    return mayLook && search.isBehind(endOf) ? this.#watch(search, search.follow(endOf)) : undefined;
  }

  /** Take the question from the form: all of it goes to the URL. */
  #ask(go, [topic = "", partition = ""] = selection().parts) {
    this.#following &&= byId("from").value === "newest";
    const parts = readForm();
    this.#filled = parts.join("/");
    go("records", topic, partition, ...parts);
    this.#dropSearch();
    this.draw();
  }

  #toggleFollowing() {
    this.#following = !this.#following;
    if (this.#following) {
      byId("from").value = "newest";
      this.#ask(selectInPlace);
    } else {
      if (this.#search?.hasTurned) this.#search.stop();
      this.draw();
      this.#drawSearch();
    }
  }

  /** A search pages or follows, so both buttons end Follow. */
  #moreOrStop() {
    const search = this.#search;
    this.#following = false;
    if (search.hasTurned) this.#begin(search.question, search.rows.length + PAGE, "");
    else if (search.isBusy) search.stop();
    else this.#watch(search, search.page(PAGE));
    this.draw();
  }

  /** Show the topic and the partition of the URL in their lists; return their question, or a problem. */
  #selectedQuestion() {
    const { topic, problem, bad } = selectedTopic(this.#model, "topic");
    const [, partition = "", text = "", ...options] = selection().parts;
    const numbers = this.#model.partitions(topic).map(({ number }) => String(number));
    showChoice("partition", [["", "all"], ...numbers.map((number) => [number, number])], partition);
    const lacksPartition = partition !== "" && !numbers.includes(partition);
    byId("write").disabled = problem !== null || lacksPartition;
    if (problem !== null) return { problem, bad };
    if (lacksPartition) return { problem: `Topic ${topic} has no partition ${partition}.`, bad: true };
    const { filter, start, missing } = optionsOf(options);
    if (missing !== null) return { problem: `Enter ${missing}, and click Read.`, bad: false };
    const question = {
      topic,
      filter: { ...filter, text: text.trim() },
      start: { ...start, partition: partition === "" ? null : Number(partition) },
    };
    return { question, problem: null };
  }

  #currentBasis(topic) {
    const { id, partitions } = this.#model.topics.get(topic);
    return { connection: this.#model.connection, cluster: this.#model.clusterId, id, partitions: partitions.length };
  }

  /** Return null if the search is still valid, and otherwise the reason, which is "" if it goes without saying. */
  #whyToBeginAgain() {
    const { question: { topic }, rows, outdated } = this.#search;
    const [was, now] = [this.#basis, this.#currentBasis(topic)];
    if (now.cluster !== was.cluster) return "this is another cluster";
    if (now.id !== was.id) return "the topic was deleted and created again";
    if (now.partitions !== was.partitions) return `the topic now has ${formatCount(now.partitions, "partition")}`;
    const isDeleted = ([, record]) => record.offset < this.#model.partition(topic, record.partition)?.logStart;
    if (this.#model.connected && rows.some(isDeleted)) return "listed records were deleted";
    return this.#again ?? outdated ?? (now.connection === was.connection ? null : "");
  }

  /** Begin a search. With a reason it repeats the last one, whose rows stay until its first response. */
  #begin(question, wanted, reason = null) {
    this.#search?.stop();
    if (reason === null) this.#dropSearch();
    const search = new Search(question, () => this.#drawSearch());
    this.#search = search;
    this.#basis = this.#currentBasis(question.topic);
    this.#again = null;
    this.#note = reason ? `read again, because ${reason}` : "";
    this.#watch(search, search.page(wanted), reason === OVERFLOW);
  }

  #dropSearch() {
    this.#search?.stop();
    this.#search = null;
    syncChildren(byId("records"), []);
    showLine("read-hidden", "");
  }

  #showProblem(problem, bad) {
    this.#dropSearch();
    byId("more").hidden = true;
    showLine("read-about", problem, bad);
  }

  /** Draw a search before and after its work, and let the server rest before Follow asks again. */
  async #watch(search, work, hasOverflowed = false) {
    const [start, searched] = [performance.now(), search.searched];
    this.#drawSearch();
    await work;
    if (search !== this.#search) return;
    this.#drawSearch();
    const isBusy = hasOverflowed || (search.hasTurned && search.searched - searched > PAGE);
    const restMs = (performance.now() - start) * REST_PER_WORK[isBusy ? "busy" : "usual"];
    clearTimeout(this.#resting);
    this.#resting = setTimeout(() => {
      this.#resting = false;
      this.draw();
    }, Math.min(Math.max(restMs, REST_MS[isBusy ? "busy" : "least"]), REST_MS.most));
    this.draw();
  }

  #drawSearch() {
    const search = this.#search;
    if (search === null) return;
    const { rows, question, error, unavailable } = search;
    const isPaging = search.isBusy && !search.hasTurned;
    const facts = [...describeCounts(search), this.#note, describeUnavailable(unavailable), error && errorText(error)];
    showLine("read-hidden", describeHidden(search));
    const text = facts.filter(Boolean).join(" · ") || (isPaging ? "" : "Stopped");
    showLine("read-about", `${isPaging ? "Reading… " : ""}${text}`, error !== null || unavailable.size > 0);
    byId("more").hidden = !isPaging && !search.hasMore;
    byId("more").textContent = isPaging ? "Stop" : error !== null && !search.hasTurned ? "Try again" : "More";
    if (!search.hasAnswer) return;
    syncChildren(byId("records"), rows.length === 0 ? [] : [["head", null], ...rows], (record) => (record === null
      ? h("div", { class: "record head" }, ...HEADS.map((name) => h("span", { class: name.toLowerCase() }, name)))
      : makeRecord(question.topic, record, question.filter.text)), () => {});
  }
}

/** Show the field that the start needs, and return it. */
function offerStartField() {
  const field = { offset: byId("offset"), time: byId("time"), before: byId("time") }[byId("from").value];
  for (const input of [byId("offset"), byId("time")]) input.closest("label").hidden = input.disabled = input !== field;
  return field;
}

/** Return the parts of the URL after the partition: TEXT/START/OFFSET_OR_MS/uncommitted, without final defaults. */
function readForm() {
  const [from, field] = [byId("from").value, offerStartField()];
  const number = !field?.validity.valid ? "" : from === "offset" ? field.valueAsNumber : Math.max(0, new Date(field.value).getTime());
  const parts = [byId("text").value, from === "newest" ? "" : from, number, byId("committed").checked ? "" : "uncommitted"];
  while (parts.length > 1 && parts.at(-1) === "") parts.pop();
  return parts;
}

function fillForm([text = "", from, number = "", isolation]) {
  byId("text").value = text;
  byId("from").value = STARTS.includes(from) ? from : "newest";
  byId("committed").checked = isolation !== "uncommitted";
  const field = offerStartField();
  if (field === undefined || !isCount(number)) return;
  field.valueAsNumber = from === "offset" ? Number(number) : number - new Date(Number(number)).getTimezoneOffset() * 60_000;
}

function isCount(text) {
  return /^\d{1,15}$/.test(text);
}

/** Return the question's part for these parts of the URL. `missing` names a value that the start still needs. */
function optionsOf([from, number = "", isolation]) {
  const needed = { offset: "an offset", time: "a time", before: "a time" }[STARTS.includes(from) && from] ?? null;
  return {
    missing: isCount(number) ? null : needed,
    filter: {
      order: ["oldest", "offset", "time"].includes(from) ? "oldest" : "newest",
      isolation: isolation === "uncommitted" ? "read_uncommitted" : "read_committed",
      allow_open_transactions: true,
      dates_as_text: true,
    },
    start: { offset: needed === "an offset" ? Number(number) : null, timestamp_ms: needed === "a time" ? Number(number) : null },
  };
}

/** Return what the box "Committed transactions only" has kept from a search. */
function describeHidden({ unstable, aborted }) {
  const offsets = [...unstable.values()].reduce((sum, each) => sum + each, 0);
  const hidden = [
    offsets > 0 && `${formatCount(offsets, "offset")} behind an open transaction in ${namePartitions([...unstable.keys()])}`,
    aborted > 0 && formatCount(aborted, "aborted record"),
  ].filter(Boolean);
  return hidden.length === 0 ? "" : `Left out: ${hidden.join(", and ")}. To see all records, clear “Committed transactions only”.`;
}

function namePartitions(numbers) {
  const named = numbers.length > 10 ? `${numbers.slice(0, 10).join(", ")} and ${count(numbers.length - 10)} more` : numbers.join(", ");
  return `${numbers.length === 1 ? "partition" : "partitions"} ${named}`;
}

function describeCounts({ question, rows, matches, searched, spans, left, older, hasTurned, unavailable }) {
  // Before the first response, "0 records" would be a claim.
  if (spans.size === 0) return [];
  const found = `${formatCount(matches, "match", "matches")} in ${formatCount(searched, "record")}`;
  return [
    question.filter.text === "" ? formatCount(matches, "record") : found,
    matches > rows.length && `only the ${hasTurned ? "newest" : "last"} ${count(rows.length)} are listed`,
    left > 0 && `${formatCount(left, "offset")} to go`,
    older > 0 && `${formatCount(older, "older offset")} not read`,
    spans.size === 1 && unavailable.size === 0 && formatRange(...spans.values()),
  ];
}

function describeUnavailable(unavailable) {
  if (unavailable.size === 0) return "";
  const numbers = [...unavailable.keys()];
  return `without ${namePartitions(numbers)} (${unavailable.get(numbers[0])})`;
}

function formatRange({ start_offset: first, end_offset: end }) {
  if (first === end) return `next offset ${count(end)}`;
  return first === end - 1 ? `offset ${count(first)}` : `offsets ${count(first)} to ${count(end - 1)}`;
}
