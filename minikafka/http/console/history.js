// The view of the cluster over time. It has the same picture as the page of a simulated run.

import { byId, clock, moment } from "./dom.js";
import { LiveSteps } from "./live_steps.js";
import { Picture } from "./picture.js";
import { linkTo, selectInPlace, selection } from "./selection.js";

const PAUSE_MS = 250;
// The title and the URL round a period alike, so that a reload shows the same title.
const inMs = (seconds) => Math.round(seconds * 1_000);

export class ClusterHistory {
  #live = new LiveSteps();
  #picture = null;
  #skewMs = 0; // of the server's clock
  #nextMs = 0;
  #lostAt = null; // when the connection ended, in seconds
  #wasConnected = false;
  #isChosen = false; // the picture shows what the URL names
  #written = "";
  #writing = 0;

  /** Begin a connection, with the events that the page has missed. */
  connect(missed) {
    const [kind, gap] = missed[0] ?? [];
    if (kind === "gap" && gap.reason === "overlap") this.#clear();
    else if (kind === "gap") this.#live.interrupt(this.#lostAt, gap.time_ms / 1_000, gap.reason === "replaced");
    this.#live.missingSince = this.#wasConnected ? this.#lostAt : -Infinity;
    [this.#lostAt, this.#wasConnected] = [null, true];
    this.add(missed);
  }

  /** End the bars, because the cluster's state is unknown from now on. */
  disconnect() {
    this.#lostAt ??= this.#now;
  }

  /** Add events, [kind, data] each. */
  add(events) {
    for (const [kind, data] of events) this.#live.add(kind, data);
    if (events.length > 0) this.#skewMs = events.at(-1)[1].time_ms - Date.now();
  }

  /** Follow the URL, which is #history/PARTITION/OFFSET/FROM/TO. Without TO, FROM is the number of seconds to follow. */
  open() {
    if (location.hash !== this.#written) [this.#isChosen, this.#nextMs] = [false, 0];
    this.#written = "";
  }

  /** Draw, at most a few times a second. */
  draw() {
    if (performance.now() < this.#nextMs) return;
    this.#picture ??= new Picture(byId("history"), {
      prefix: "history-",
      top: "cluster",
      live: true,
      time: (at, digits) => (digits === undefined ? clock(at * 1_000).replace(/\.000$/, "") : clock(at * 1_000)),
      period: (from, to) => `from ${moment(inMs(from))} to ${moment(inMs(to))}`,
      changed: () => this.#writeUrlSoon(),
    });
    const { partitions, brokers, controllers, periods } = this.#live;
    const gaps = [...this.#live.gaps, ...(this.#lostAt === null ? [] : [{ from: this.#lostAt, to: Infinity }])];
    const choice = this.#isChosen ? null : this.#choiceInUrl(partitions);
    const steps = this.#live.steps(choice?.partition ?? this.#picture.partition);
    this.#picture.show({ steps, partitions, brokers, controllers, periods, gaps, choice, now: this.#now, title: "History of a minikafka cluster" });
    this.#nextMs = performance.now() + PAUSE_MS;
  }

  /** The time on the server's clock, in seconds. */
  get #now() {
    return (Date.now() + this.#skewMs) / 1_000;
  }

  #clear() {
    this.#live = new LiveSteps();
    this.#isChosen = this.#wasConnected = false;
    this.#picture = null;
    byId("history").replaceChildren();
  }

  /** Return what the URL names. The default is a partition of a user's topic. */
  #choiceInUrl(partitions) {
    const [name = "", offset = "", ...times] = selection().parts;
    const partition = partitions.findIndex((each) => (name === "" ? !each.startsWith("__") : each === name));
    const period = times.map(Number).filter((each) => each > 0);
    this.#isChosen = partition >= 0;
    byId("history-missing").hidden = this.#isChosen || name === "" || partitions.length === 0;
    return { partition: Math.max(0, partition), offset, period };
  }

  /** A browser allows only a few changes of the URL in a second, and a drag causes many. */
  #writeUrlSoon() {
    this.#isChosen = byId("history-missing").hidden = true;
    clearTimeout(this.#writing);
    this.#writing = setTimeout(() => {
      if (selection().view !== "history" || !this.#isChosen) return;
      const { partition, offset, period } = this.#picture.choice;
      const parts = [this.#live.partitions[partition] ?? "", offset, ...period.map((at) => inMs(at) / 1_000)];
      if (parts.at(-1) === "") parts.pop();
      this.#written = linkTo("history", ...parts);
      selectInPlace("history", ...parts);
    }, PAUSE_MS);
  }
}
