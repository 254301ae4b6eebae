// Faults for single requests, and the newest requests of clients.

import { act } from "./actions.js";
import * as api from "./api.js";
import { byId, clock, count, duration, formatCount, h, pill, showLine, showTable } from "./dom.js";
import { errorText } from "./notices.js";
import { Refresher } from "./refresher.js";

const FAULT_HEADS = ["Fault", "Requests", "What happens", "Hits", "State", ""];
const REQUEST_HEADS = ["Received", "API", "Client", "Broker", "Topics and offsets", "Result"];
const SHOWN = 50;
const PARTITIONS_SHOWN = 4;
const FILTERS = { topic: "for topic", partition: "partition", group: "of group", transactional_id: "of transaction", client_id: "from client", broker: "to broker" };

export class Requests {
  #refresher = new Refresher(() => this.#load(), (error) => this.#fail(error));

  constructor() {
    byId("fault-form").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#changeFaults("Add the fault", () => api.post("v1/faults", readFaultForm()), ({ id }) => `Fault ${id} added`);
    });
    byId("fault-kind").addEventListener("change", offerErrorField);
    offerErrorField(); // a browser restores the choice after a reload
    byId("clear-faults").addEventListener("click", () => this.#changeFaults("Remove all faults", () => api.remove("v1/faults"), "Faults removed"));
    byId("only-faulted").addEventListener("change", () => this.refresh());
  }

  refresh() {
    this.#refresher.refresh();
  }

  async #changeFaults(label, work, done) {
    await act(label, work, { done });
    this.refresh();
  }

  async #load() {
    const faulted = byId("only-faulted").checked;
    const { faults, spent } = await api.get("v1/faults");
    const { requests } = await api.get(`v1/requests?limit=${SHOWN}&faulted=${faulted}`);
    const noun = faulted ? "faulted request" : "request";
    showLine("requests-about", requests.length === 0 ? `No ${noun} yet` : `The last ${formatCount(requests.length, noun)}, newest first`);
    const all = [...faults, ...spent].sort((a, b) => a.id - b.id);
    byId("clear-faults").disabled = all.length === 0;
    showTable("faults", FAULT_HEADS, all.map((fault) => this.#faultRow(fault, spent.includes(fault))));
    showTable("requests", REQUEST_HEADS, requests.reverse().map(requestRow));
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
      count(fault.id), describeTargets(fault), describeEffect(fault),
      fault.times === null ? count(fault.fired) : `${count(fault.fired)} of ${count(fault.times)}`,
      isSpent ? pill("spent") : pill("active", "warn"),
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

function describeTargets(fault) {
  const filters = Object.entries(FILTERS).filter(([name]) => fault[name] !== null).map(([name, words]) => `${words} ${fault[name]}`);
  const parts = [[fault.api ?? "any request", ...filters].join(" ")];
  if (fault.nth !== null) parts.push(fault.times === null ? `only number ${count(fault.nth)}` : `from number ${count(fault.nth)} on`);
  if (fault.chance_percent !== null) parts.push(`with a chance of ${fault.chance_percent} %`);
  return parts.join(", ");
}

function describeEffect({ error, drop, hold, delay_ms: delayMs, throttle_ms: throttleMs, after }) {
  const message = after ? "the response" : "the request";
  if (error !== null) return after ? `takes effect, but gets ${error}` : `gets ${error}`;
  if (drop) return `${message} is lost`;
  if (hold) return `${message} waits until you remove the fault`;
  if (delayMs !== null) return `${message} is delayed by ${duration(delayMs)}`;
  return `the client is throttled for ${duration(throttleMs)}`;
}

function requestRow(request) {
  return [
    clock(request.time_ms), request.api === "" ? "–" : `${request.api} v${request.version}`, request.client_id || "–", count(request.broker),
    describeOffsets(request) || request.topics.join(", ") || "–", `${describeResult(request)}${describeCause(request)}`,
  ];
}

/** List the partitions in which a request has written, read or committed; "" if there are none. */
function describeOffsets({ partitions }) {
  const used = partitions.filter((each) => each.start_offset !== null);
  const parts = used.slice(0, PARTITIONS_SHOWN).map(({ topic, partition, start_offset: start, end_offset: end }) =>
    `${topic}-${partition} ${end - start > 1 ? `offsets ${start} to ${end - 1}` : `offset ${start}`}`);
  if (used.length > parts.length) parts.push(`and ${count(used.length - parts.length)} more`);
  return parts.join(", ");
}

function describeCause({ answered, errors, faults }) {
  if (faults.length === 0) return "";
  return answered && errors.length === 0 ? " (slowed by a fault)" : " (by a fault)";
}

function describeResult({ answered, errors, closed, acks, faults }) {
  if (answered) return errors.join(", ") || "ok";
  // A fault gives itself as the reason, in Python's notation.
  if (closed !== null) return faults.length > 0 ? "connection closed" : `connection closed: ${closed}`;
  return acks === 0 && faults.length === 0 ? "acks=0 expects no response" : "no response";
}
