// The view of the cluster over time. It has the same picture as the page of a simulated run.

import { byId, clock } from "./dom.js";
import { LiveSteps } from "./live_steps.js";
import { Picture } from "./picture.js";

const PAUSE_MS = 250;

export class ClusterHistory {
  #live = new LiveSteps();
  #picture = null;
  #skewMs = 0; // of the server's clock
  #nextMs = 0;
  #chosen = false;

  /** Add events, [kind, data] each. */
  add(events) {
    for (const [kind, data] of events) this.#live.add(kind, data);
    if (events.length) this.#skewMs = events.at(-1)[1].time_ms - Date.now();
  }

  /** Draw, at most a few times a second. */
  draw() {
    if (performance.now() < this.#nextMs) return;
    this.#picture ??= new Picture(byId("history"), {
      prefix: "history-",
      top: "links",
      live: true,
      time: (at, digits) => (digits === undefined ? clock(at * 1_000).replace(/\.000$/, "") : clock(at * 1_000)),
    });
    const { partitions, brokers } = this.#live;
    const now = (Date.now() + this.#skewMs) / 1_000;
    this.#picture.show({ steps: this.#live.steps(this.#picture.partition), partitions, brokers, now, title: "minikafka" });
    this.#selectUserPartition(partitions);
    this.#nextMs = performance.now() + PAUSE_MS;
  }

  /** Begin with a partition of a user's topic. */
  #selectUserPartition(partitions) {
    const own = partitions.findIndex((name) => !name.startsWith("__"));
    if (this.#chosen || own < 0) return;
    this.#chosen = true;
    this.#picture.partition = own;
  }
}
