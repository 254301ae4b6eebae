// The page of one partition: the logs of its replicas, and the controls that change them.

import * as api from "./api.js";
import { askToConfirm } from "./dialogs.js";
import { byId, count, moment, setOptions, setText, showLine } from "./dom.js";
import { CONTENTS, detailLimit, drawLogs, formatOffsets } from "./lanes.js";
import { attempt, errorText } from "./notices.js";
import { makeDetails } from "./record.js";
import { Refresher } from "./refresher.js";

const POLL_MS = 250;

export class Replicas {
  #model;
  #shape = -1;
  #topic = null;
  #number = 0;
  #drawn = "";
  #writes = 0;
  #refresher = new Refresher(() => this.#poll(), (error) => this.#showProblem(errorText(error), true), POLL_MS);

  constructor(model) {
    this.#model = model;
    byId("log-choice").addEventListener("submit", (event) => event.preventDefault());
    byId("log-topic").addEventListener("change", () => this.#choose(0));
    byId("log-partition").addEventListener("change", ({ target }) => target.reportValidity() && this.#choose(target.value));
    byId("elect-preferred").addEventListener("click", ({ target }) => attempt(target, "Preferred election", () => this.#elect(false)));
    byId("elect-unclean").addEventListener("click", ({ target }) => attempt(target, "Unclean election", () => this.#electAfterWarning()));
    byId("log-write").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#write();
    });
    byId("lanes").addEventListener("click", ({ target }) => {
      if (target.matches("button.entry")) this.#openRecord(target.closest(".lane").dataset.replica, target.dataset.offset);
    });
  }

  /** Show a partition. */
  open(topic, number) {
    this.#topic = topic;
    this.#number = Number(number) || 0;
    this.#shape = -1;
    byId("log-partition").value = this.#number;
    byId("log-offset").value = "";
    showLine("log-written", "");
    this.#showProblem("");
  }

  /** Ask for the logs, and keep asking while the page is shown. */
  refresh() {
    if (this.#shape !== this.#model.shape) {
      this.#shape = this.#model.shape;
      const names = this.#model.topicNames().sort((a, b) => a.startsWith("_") - b.startsWith("_"));
      setOptions("log-topic", names.map((name) => [name, name]));
      this.#topic ??= names[0] ?? null;
      byId("log-topic").value = this.#topic;
      byId("log-partition").max = Math.max(0, this.#model.partitions(this.#topic).length - 1);
    }
    this.#refresher.refresh();
  }

  get #name() {
    return `${this.#topic}-${this.#number}`;
  }

  #path(rest) {
    return api.topicPath(this.#topic, `/partitions/${this.#number}/replicas${rest}`);
  }

  #choose(number) {
    location.hash = `#replicas/${encodeURIComponent(byId("log-topic").value)}/${number}`;
  }

  /** Show a message instead of the logs, because an old picture would pass for the present. */
  #showProblem(text, bad) {
    this.#drawn = "";
    byId("log-view").hidden = true;
    showLine("log-problem", text, bad);
  }

  async #poll() {
    if (document.body.dataset.view !== "replicas") return;
    if (this.#topic === null) return this.#showProblem(this.#model.whyTopicsAreUnknown ?? "There are no topics yet.");
    // While the topics are unknown, the server still reads the logs from the disks.
    const isMissing = this.#model.whyTopicsAreUnknown === null && this.#model.partition(this.#topic, this.#number) === undefined;
    if (isMissing) return this.#showProblem(`There is no partition ${this.#name}.`, true);
    const name = this.#name;
    const { valueAsNumber: from, validity } = byId("log-offset");
    const state = await api.get(this.#path(`?limit=${detailLimit()}${validity.valid && from >= 0 ? `&offset=${from}` : ""}`));
    this.#refresher.refresh();
    if (name === this.#name) this.#draw(state);
  }

  #draw(state) {
    // The buttons of faults arrive in a request of their own.
    const drawn = JSON.stringify([state, byId("brokers").textContent]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    const start = performance.now();
    const { leader, isr, elr, replicas: [{ broker: preferred }], unclean_election: election } = state;
    showLine("log-problem", "");
    byId("log-view").hidden = false;
    byId("log-records").href = `#records/${encodeURIComponent(this.#topic)}/${this.#number}`;
    setText(byId("log-title"), this.#name);
    setText(byId("log-about"), [
      `leader epoch ${state.leader_epoch}`,
      `ISR ${isr.join(", ") || "empty"}`,
      ...(elr.length > 0 ? [`eligible ${elr.join(", ")}`] : []),
      `min.insync.replicas ${state.min_insync_replicas}`,
    ].join(" · "));
    byId("elect-preferred").disabled = leader === preferred || !isr.includes(preferred);
    byId("elect-preferred").title = `Elects broker ${preferred} if it is a follower in the ISR`;
    byId("elect-unclean").disabled = election === null;
    byId("elect-unclean").title = "Elects a running replica if the partition has no leader";
    byId("log-offline").hidden = leader !== null;
    const awaited = elr.length > 0 ? `; the controller waits for broker ${elr.join(" or ")}` : "";
    setText(byId("log-offline"), `There is no leader${awaited}. ${election === null ? "No replica can be elected; restart one." : describeElection(election)}`);
    drawLogs(state, this.#model);
    performance.clearMeasures("logs");
    performance.measure("logs", { start, end: performance.now() });
  }

  #elect(unclean) {
    return api.post("v1/cluster/elect-leader", { topic: this.#topic, partition: this.#number, unclean });
  }

  /** Elect only if the user has confirmed the loss as it is now; it can change while the dialog is open. */
  async #electAfterWarning() {
    for (let confirmed = null; ;) {
      const { unclean_election: election } = await api.get(this.#path("?limit=1"));
      if (election === null) throw new api.Refused(0, "NOT HELD", "the partition has a leader now, or no replica can be elected");
      const about = describeElection(election);
      if (about === confirmed) return this.#elect(true);
      if (!(await askToConfirm(`Unclean election for ${this.#name}?`, about, `Elect broker ${election.leader}`))) return null;
      confirmed = about;
    }
  }

  /** Write a record. One that waits for a follower does not hold up the next. */
  async #write() {
    this.#writes += 1;
    const write = this.#writes;
    const show = (text, bad) => write === this.#writes && showLine("log-written", text, bad);
    const body = { value: byId("log-value").value, partition: this.#number, acks: Number(byId("log-acks").value) };
    show("Waiting for the acknowledgement…");
    try {
      const { offset } = await api.post(api.topicPath(this.#topic, "/records"), body);
      show(offset < 0 ? "Sent without acknowledgement." : `Acknowledged at offset ${count(offset)}.`);
    } catch (error) {
      show(errorText(error), true);
    }
  }

  async #openRecord(broker, offset) {
    const title = `Offset ${count(Number(offset))} on broker ${broker}`;
    const path = this.#path(`/${broker}/record?offset=${offset}`);
    const show = (record) => {
      if (byId("entry-title").textContent !== title) return;
      showLine("entry-about", `${CONTENTS[record.content][0]} · leader epoch ${record.leader_epoch} · ${moment(record.timestamp_ms)}`);
      if (record.content === "record") byId("entry").replaceChildren(makeDetails(this.#topic, { ...record, partition: this.#number }));
    };
    setText(byId("entry-title"), title);
    showLine("entry-about", "Reading…");
    byId("entry").replaceChildren();
    byId("entry-dialog").showModal();
    try {
      show(await api.get(path));
      // The schemas are in a topic too, which may be offline. The bytes then stay.
      api.get(`${path}&decode=true`).then((record) => (record.decoded_key || record.decoded_value) && show(record), () => {});
    } catch (error) {
      showLine("entry-about", errorText(error), true);
    }
  }
}

function describeElection({ leader, lost }) {
  const start = `An unclean election makes broker ${leader} the leader`;
  if (lost === null) return `${start}. Its loss is unknown, because a log cannot be read.`;
  if (lost.length === 0) return `${start}. It has every committed record that another replica has.`;
  return `${start}, and loses the committed ${lost.map(formatOffsets).join(" and ")}.`;
}
