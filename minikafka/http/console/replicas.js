// The page of one partition: the logs of its replicas, and the controls that change them.

import { act } from "./actions.js";
import { adviseOnNodes, adviseOnQuorum } from "./advice.js";
import * as api from "./api.js";
import { openDialog, showQuestion } from "./dialogs.js";
import { byId, clock, count, moment, setText, showLine } from "./dom.js";
import { CONTENTS, detailLimit, drawLogs, formatOffsets } from "./lanes.js";
import { errorText } from "./notices.js";
import { makeDetails } from "./record.js";
import { Refresher } from "./refresher.js";
import { linkTo, select, selectedTopic, selectInPlace, selection } from "./selection.js";
import { topicTarget } from "./targets.js";

const POLL_MS = 250;
const WAITING_WRITES_MAX = 2; // each holds one of the browser's six connections

export class Replicas {
  #model;
  #drawn = "";
  #opened = "";
  #origin = ""; // the connection and the topic id to which the result of the last write belongs
  #refresher = new Refresher(() => this.#poll(), (error) => this.#showProblem(errorText(error), true), POLL_MS);

  constructor(model) {
    this.#model = model;
    byId("log-choice").addEventListener("submit", (event) => event.preventDefault());
    byId("log-topic").addEventListener("change", ({ target }) => select("replicas", target.value, 0));
    byId("log-partition").addEventListener("change", ({ target }) => {
      if (target.reportValidity()) select("replicas", selectedPartition().topic, target.valueAsNumber);
    });
    byId("log-offset").addEventListener("input", ({ target }) => {
      const { topic, number } = selectedPartition();
      if (target.validity.valid) selectInPlace("replicas", topic, number, ...(target.value === "" ? [] : [target.valueAsNumber]));
    });
    byId("elect-preferred").addEventListener("click", () => {
      const partition = selectedPartition();
      act(`Preferred election for ${partition.name}`, () => elect(partition, false));
    });
    byId("elect-unclean").addEventListener("click", () => electAfterWarning(selectedPartition()));
    byId("log-write").addEventListener("submit", (event) => {
      event.preventDefault();
      write(selectedPartition());
    });
    byId("lanes").addEventListener("click", ({ target }) => {
      if (target.matches("button.entry")) this.#openRecord(target.closest(".lane").dataset.replica, target.dataset.offset);
    });
  }

  /** Follow the URL, and forget the previous partition. */
  open() {
    const { name, number } = selectedPartition();
    const [, , offset = ""] = selection().parts;
    byId("log-partition").value = number;
    const isTyping = name === this.#opened && document.activeElement === byId("log-offset");
    if (!isTyping || byId("log-offset").value !== offset) byId("log-offset").value = offset;
    this.#opened = name;
    if (isTyping) return;
    showLine("log-written", "");
    this.#showProblem("");
  }

  /** Ask for the logs, and keep asking while the page is shown. */
  refresh() {
    const origin = `${this.#model.connection} ${this.#model.topics.get(selectedPartition().topic)?.id}`;
    if (origin !== this.#origin) showLine("log-written", "");
    this.#origin = origin;
    this.#refresher.refresh();
  }

  /** Show a message instead of the logs, because an old picture would pass for the present. */
  #showProblem(text, bad) {
    this.#drawn = "";
    byId("log-view").hidden = true;
    showLine("log-problem", text, bad);
  }

  async #poll() {
    if (selection().view !== "replicas") return;
    const { topic, problem, bad } = selectedTopic(this.#model, "log-topic");
    // While the topics are unknown, the server still reads the logs from the disks.
    const areTopicsKnown = this.#model.whyTopicsAreUnknown === null;
    if (problem !== null && (areTopicsKnown || topic === "")) return this.#showProblem(problem, bad);
    const { name, number, path } = selectedPartition();
    byId("log-partition").max = areTopicsKnown ? this.#model.partitions(topic).length - 1 : "";
    if (areTopicsKnown && this.#model.partition(topic, number) === undefined) return this.#showProblem(`There is no partition ${name}.`, true);
    const { hash } = location;
    const { valueAsNumber: from, validity } = byId("log-offset");
    const state = await api.get(`${path}?limit=${detailLimit()}${validity.valid && from >= 0 ? `&offset=${from}` : ""}`);
    this.#refresher.refresh();
    if (hash === location.hash) this.#draw(state);
  }

  #draw(state) {
    // The buttons of faults arrive in a request of their own.
    const drawn = JSON.stringify([state, byId("brokers").textContent, this.#model.shape]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    const start = performance.now();
    const { leader, isr, elr, replicas: [{ broker: preferred }], unclean_election: election } = state;
    showLine("log-problem", "");
    byId("log-view").hidden = false;
    const { topic, number, name } = selectedPartition();
    byId("log-records").href = linkTo("records", topic, number);
    setText(byId("log-title"), name);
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
    if (leader === null) setText(byId("log-offline"), describeOutage(state, this.#model));
    drawLogs(state, this.#model);
    performance.clearMeasures("logs");
    performance.measure("logs", { start, end: performance.now() });
  }

  async #openRecord(broker, offset) {
    const title = `Offset ${count(Number(offset))} on broker ${broker}`;
    const partition = selectedPartition();
    const path = `${partition.path}/${broker}/record?offset=${offset}`;
    const show = (record) => {
      if (byId("entry-title").textContent !== title) return;
      showLine("entry-about", `${CONTENTS[record.content][0]} · leader epoch ${record.leader_epoch} · ${moment(record.timestamp_ms)}`);
      if (record.content === "record") byId("entry").replaceChildren(makeDetails(partition.topic, { ...record, partition: partition.number }));
    };
    setText(byId("entry-title"), title);
    showLine("entry-about", "Reading…");
    byId("entry").replaceChildren();
    byId("entry-dialog").showModal();
    try {
      show(await api.get(path));
      // The schemas are in a topic too, which may be offline. The bytes then stay.
      api.get(`${path}&decode=true&dates_as_text=true`).then((record) => (record.decoded_key || record.decoded_value) && show(record), () => {});
    } catch (error) {
      showLine("entry-about", errorText(error), true);
    }
  }
}

/** Return the partition in the URL, with the path of its replicas. */
function selectedPartition() {
  const [topic = "", text] = selection().parts;
  const number = Number(text || 0);
  return { topic, number, name: `${topic}-${text || 0}`, path: api.topicPath(topic, `/partitions/${number}/replicas`) };
}

/** Write a record. One that waits for a follower does not hold up the next. */
function write({ topic, number }) {
  const body = { value: byId("log-value").value, partition: number, acks: Number(byId("log-acks").value) };
  act("Write", () => api.post(api.topicPath(topic, "/records"), body), {
    line: "log-written",
    most: WAITING_WRITES_MAX,
    done: ({ offset }) => (offset < 0 ? "Sent without acknowledgement." : `Acknowledged at offset ${count(offset)} (${clock(Date.now())}).`),
  });
}

function elect({ topic, number }, unclean) {
  return api.post("v1/cluster/elect-leader", { topic, partition: number, unclean });
}

/** Elect only if the user has confirmed the loss as it is now; it can change while the dialog is open. */
function electAfterWarning(partition) {
  let shown = null;
  const showWarning = async (signal) => {
    const { unclean_election: election } = await api.get(`${partition.path}?limit=1`, signal);
    if (election === null) throw new Error("the partition has a leader now, or no replica can be elected.");
    shown = describeElection(election);
    showQuestion(shown, `Elect broker ${election.leader}`);
  };
  openDialog("sure-dialog", {
    title: `Unclean election for ${partition.name}`,
    target: topicTarget(partition.topic),
    fill: showWarning,
    read: () => shown,
    save: async (confirmed, signal) => {
      await showWarning(signal);
      if (shown !== confirmed) throw new Error("its result has changed. Read the new warning, and confirm again.");
      await elect(partition, true);
    },
  });
}

/** Return why a partition has no leader, and the controls that can give it one. */
function describeOutage({ elr, replicas, unclean_election: election }, model) {
  const awaited = elr.length > 0 ? `; the controller waits for broker ${elr.join(" or ")}` : "";
  const actions = adviseOnNodes(model, elr.length > 0 ? elr : replicas.map(({ broker }) => broker));
  const advice = [actions && `Click ${actions}.`, adviseOnQuorum(model)].filter(Boolean).join(" ");
  const unclean = election === null ? "No replica can be elected now." : describeElection(election);
  return `There is no leader${awaited}. ${advice} ${unclean}`.replace("  ", " ");
}

function describeElection({ leader, lost }) {
  const start = `An unclean election makes broker ${leader} the leader`;
  if (lost === null) return `${start}. Its loss is unknown, because a log cannot be read.`;
  if (lost.length === 0) return `${start}. It has every committed record that another replica has.`;
  return `${start}, and loses the committed ${lost.map(formatOffsets).join(" and ")}.`;
}
