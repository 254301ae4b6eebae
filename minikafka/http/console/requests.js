// Faults for single requests, and the newest requests of clients.

import * as api from "./api.js";
import { byId, count, formatCount, setText, showTable } from "./dom.js";
import { attempt, errorText } from "./notices.js";
import { Refresher } from "./refresher.js";

const FAULT_HEADS = ["Fault", "API", "What happens", "Requests changed"];
const REQUEST_HEADS = ["", "API", "Client", "Broker", "Topics", "Result"];
const SHOWN = 50;
// Members of a fault that have columns of their own.
const APART = ["id", "api", "fired"];

export class Requests {
  #refresher = new Refresher(
    () => this.#load(),
    (error) => setText(byId("requests-about"), errorText(error)),
  );

  constructor() {
    byId("fault-form").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#changeFaults(event.submitter, "Fault added", () => api.post("v1/faults", readFaultForm()));
    });
    byId("clear-faults").addEventListener("click", (event) => {
      this.#changeFaults(event.currentTarget, "Faults removed", () => api.remove("v1/faults"));
    });
  }

  refresh() {
    this.#refresher.refresh();
  }

  async #changeFaults(button, what, work) {
    await attempt(button, what, work, true);
    this.refresh();
  }

  async #load() {
    const { faults } = await api.get("v1/faults");
    const { requests } = await api.get(`v1/requests?limit=${SHOWN}`);
    setText(byId("requests-about"), requests.length === 0 ? "No request yet" : `The last ${formatCount(requests.length, "request")}`);
    byId("clear-faults").disabled = faults.length === 0;
    showTable("faults", FAULT_HEADS, faults.map(faultRow));
    showTable("requests", REQUEST_HEADS, requests.reverse().map(requestRow));
  }
}

/** Return the fault in the form. */
function readFaultForm() {
  const text = (id) => (byId(id).value.trim() === "" ? null : byId(id).value.trim());
  const kind = byId("fault-kind").value;
  return {
    api: text("fault-api"),
    topic: text("fault-topic"),
    error: kind === "error" ? text("fault-error") : null,
    drop: kind !== "error",
    after: kind === "lose",
    times: byId("fault-times").value === "" ? null : Number(byId("fault-times").value),
  };
}

function faultRow(fault) {
  const rule = Object.entries(fault)
    .filter(([name, value]) => !APART.includes(name) && value !== null && value !== false)
    .map(([name, value]) => (value === true ? name : `${name} ${value}`));
  return [count(fault.id), fault.api ?? "any", rule.join(", "), count(fault.fired)];
}

/** `index` counts from the newest request. */
function requestRow(request, index) {
  const result = request.answered ? request.errors.join(", ") || "ok" : "no response";
  const broken = request.faults.length > 0 ? " (by a fault)" : "";
  return [
    index + 1, `${request.api} v${request.version}`, request.client_id || "–", `broker ${request.broker}`,
    request.topics.join(", ") || "–", `${result}${broken}`,
  ];
}
