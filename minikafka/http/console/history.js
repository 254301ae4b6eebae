// The view of the cluster over time. It has the same picture as the page of a simulated run.

import { byId, clock, moment } from "./dom.js";
import { LiveSteps } from "./live_steps.js";
import { Picture } from "./picture.js";

const PAUSE_MS = 250;

export class ClusterHistory {
  #live = new LiveSteps();
  #picture = null;
  #skewMs = 0; // of the server's clock
  #nextMs = 0;
  #chosen = false;
  #clusterId = null;
  #latestMs = 0; // the time of the newest event
  #gaps = []; // the times without a connection, {from, to} in seconds; the current one has no end

  /** Begin a connection, with the events that the server has kept and the data of its hello. */
  connect(past, hello) {
    if (hello.cluster_id !== this.#clusterId) {
      this.#clear(hello.cluster_id);
      return this.add(past);
    }
    // The server keeps `retention` apart, so an old one does not show that nothing is missing.
    const isComplete = past.some(([kind, data]) => kind !== "retention" && data.time_ms <= this.#latestMs);
    const { from } = this.#gaps.pop();
    if (isComplete) this.add(past.filter(([, data]) => data.time_ms > this.#latestMs));
    else this.#gaps.push({ from, to: hello.time_ms / 1_000 });
  }

  /** End the bars, because the cluster's state is unknown from now on. */
  disconnect() {
    if (this.#gaps.at(-1)?.to !== Infinity) this.#gaps.push({ from: this.#now, to: Infinity });
  }

  /** Add events, [kind, data] each. */
  add(events) {
    for (const [kind, data] of events) this.#live.add(kind, data);
    if (events.length === 0) return;
    this.#latestMs = events.at(-1)[1].time_ms;
    this.#skewMs = this.#latestMs - Date.now();
  }

  /** Draw, at most a few times a second. */
  draw() {
    if (performance.now() < this.#nextMs) return;
    this.#picture ??= new Picture(byId("history"), {
      prefix: "history-",
      top: "cluster",
      live: true,
      time: (at, digits) => (digits === undefined ? clock(at * 1_000).replace(/\.000$/, "") : clock(at * 1_000)),
      period: (from, to) => `from ${moment(from * 1_000)} to ${moment(to * 1_000)}`,
    });
    const { partitions, brokers } = this.#live;
    const steps = this.#live.steps(this.#picture.partition);
    this.#picture.show({ steps, partitions, brokers, gaps: this.#gaps, now: this.#now, title: "History of a minikafka cluster" });
    this.#selectUserPartition(partitions);
    this.#nextMs = performance.now() + PAUSE_MS;
  }

  /** The time on the server's clock, in seconds. */
  get #now() {
    return (Date.now() + this.#skewMs) / 1_000;
  }

  #clear(clusterId) {
    this.#clusterId = clusterId;
    this.#live = new LiveSteps();
    this.#gaps = [];
    this.#chosen = false;
    this.#picture = null;
    byId("history").replaceChildren();
  }

  /** Begin with a partition of a user's topic. */
  #selectUserPartition(partitions) {
    const own = partitions.findIndex((name) => !name.startsWith("__"));
    if (this.#chosen || own < 0) return;
    this.#chosen = true;
    this.#picture.partition = own;
  }
}
