// Faults for single requests, and the newest requests of clients.

import { act } from "./actions.js";
import * as api from "./api.js";
import { byId, clock, count, formatCount, h, pill, setOptions, showLine, showTable } from "./dom.js";
import { errorText } from "./notices.js";
import { Refresher } from "./refresher.js";

const FAULT_HEADS = ["Fault", "Requests", "What happens", "Hits", "State", ""];
const REQUEST_HEADS = ["Received", "API", "Client", "Broker", "Topics and offsets", "Result"];
const SHOWN = 50;
const PARTITIONS_SHOWN = 4;

export class Requests {
  #model;
  #refresher = new Refresher(() => this.#load(), (error) => this.#fail(error));

  constructor(model) {
    this.#model = model;
    byId("fault-form").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#changeFaults("Add the fault", () => api.post("v1/faults", readFaultForm()), ({ id }) => `Fault ${id} added`);
    });
    byId("fault-topic").addEventListener("input", () => this.#offerTopics());
    byId("fault-kind").addEventListener("change", offerErrorField);
    offerErrorField(); // a browser restores the choice after a reload
    byId("clear-faults").addEventListener("click", () => this.#changeFaults("Remove all faults", () => api.remove("v1/faults"), "Faults removed"));
    byId("only-faulted").addEventListener("change", () => this.refresh());
  }

  refresh() {
    this.#offerTopics();
    this.#refresher.refresh();
  }

  #lacksTopic(name) {
    return Boolean(name) && this.#model.whyTopicsAreUnknown === null && !this.#model.topics.has(name);
  }

  /** A fault may wait for a topic that a client will create, so an unknown name is not refused. */
  #offerTopics() {
    const name = byId("fault-topic").value.trim();
    setOptions("fault-topics", this.#model.topicNames().map((each) => [each, ""]));
    showLine("fault-hint", this.#lacksTopic(name) ? `There is no topic ${name}. Check the name, or add the fault for a topic that you will create.` : "", true);
  }

  async #changeFaults(label, work, done) {
    await act(label, work, { done });
    this.refresh();
  }

  async #load() {
    const faulted = byId("only-faulted").checked;
    const { faults, spent } = await api.get("v1/faults");
    const { requests, waiting } = await api.get(`v1/requests?limit=${SHOWN}&faulted=${faulted}`);
    const noun = faulted ? "faulted request" : "request";
    const ended = requests.length === 0 ? `No ${noun} ${waiting.length > 0 ? "has ended " : ""}yet` : `The last ${formatCount(requests.length, noun)}, newest first`;
    const held = `${waiting.length === SHOWN ? "At least " : ""}${formatCount(waiting.length, "request is", "requests are")} waiting`;
    showLine("requests-about", [waiting.length > 0 && held, ended, requests.length === SHOWN && "GET /v1/requests has older ones"].filter(Boolean).join(" · "));
    const all = [...faults, ...spent].sort((a, b) => a.id - b.id);
    byId("clear-faults").disabled = all.length === 0;
    showTable("faults", FAULT_HEADS, all.map((fault) => this.#faultRow(fault, spent.includes(fault))));
    showTable("requests", REQUEST_HEADS, [...waiting.reverse().map((request) => requestRow(request, pill("waiting, by a fault", "warn"))), ...requests.reverse().map((request) => requestRow(request))]);
  }

  /** Show an error instead of the tables, because old rows would pass for the present. */
  #fail(error) {
    for (const id of ["faults", "requests"]) showTable(id, [], []);
    showLine("requests-about", errorText(error), true);
  }

  #faultRow(fault, isSpent) {
    const label = `Remove fault ${fault.id}`;
    const click = () => this.#changeFaults(label, () => api.remove(`v1/faults/${fault.id}`), `Fault ${fault.id} removed`);
    return [
      count(fault.id), fault.selection, fault.effect,
      fault.times === null ? count(fault.fired) : `${count(fault.fired)} of ${count(fault.times)}`,
      isSpent ? pill("spent") : this.#lacksTopic(fault.topic) ? pill("no such topic", "bad") : pill("active", "warn"),
      h("button", { type: "button", class: "link", "aria-label": label, click }, "Remove"),
    ];
  }
}

/** Only one kind of fault has an error. */
function offerErrorField() {
  byId("fault-error").disabled = byId("fault-kind").value !== "error";
}

/** Return the fault in the form. */
function readFaultForm() {
  const text = (id) => (byId(id).value.trim() === "" ? null : byId(id).value.trim());
  const kind = byId("fault-kind").value;
  if (kind === "error" && text("fault-error") === null) throw new Error("enter the name of an error, such as NOT_LEADER_OR_FOLLOWER");
  return {
    api: text("fault-api"),
    topic: text("fault-topic"),
    error: kind === "error" ? text("fault-error") : null,
    drop: kind !== "error",
    after: kind === "lose",
    times: byId("fault-times").value === "" ? null : Number(byId("fault-times").value),
  };
}

function requestRow(request, result = `${describeResult(request)}${request.slowed ? " (slowed by a fault)" : ""}`) {
  return [
    clock(request.time_ms), request.api === "" ? "–" : `${request.api} v${request.version}`, request.client_id || "–", count(request.broker),
    describeOffsets(request) || request.topics.join(", ") || "–", result,
  ];
}

/** List the partitions in which a request has written, read or committed; "" if there are none. */
function describeOffsets({ partitions }) {
  const used = partitions.filter((each) => each.start_offset !== null);
  const parts = used.map(({ topic, partition, start_offset: start, end_offset: end }) =>
    `${topic}-${partition} ${end - start > 1 ? `offsets ${start} to ${end - 1}` : `offset ${start}`}`);
  if (parts.length <= PARTITIONS_SHOWN) return parts.join(", ");
  const rest = parts.splice(PARTITIONS_SHOWN);
  return h("details", {}, h("summary", {}, `${parts.join(", ")} and ${count(rest.length)} more`), rest.join(", "));
}

/** Blame a fault only for what it gave, because a request that it has only slowed can fail for a real reason. */
function describeResult({ api: name, answered, unreceived, errors, fault_errors: faultErrors, closed, acks, dropped }) {
  const failure = errors.map((error) => (faultErrors.includes(error) ? `${error} (by a fault)` : error)).join(", ");
  if (answered) return failure || "ok";
  if (unreceived) return `${failure || (name === "Produce" ? "stored" : "handled")}, but the client was no longer connected`;
  // A fault gives itself as the reason, in Python's notation.
  if (dropped) return `${closed === null ? "no response" : "connection closed"} (by a fault)`;
  if (closed !== null) return `connection closed: ${closed}`;
  return acks === 0 ? "acks=0 expects no response" : "no response";
}
