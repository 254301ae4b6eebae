// Turns the events of the cluster into steps for the picture, and keeps the newest ones.

const CHANGES_MAX = 20_000;
const FAULTS_MAX = 1_000; // among the changes that are dropped
const PERIODS_MAX = 1_000;
const MOVES_MAX = 4_000; // of one partition
const ALL_MOVES_MAX = 100_000;
const ROLES = ["elected", "isr"];
const KIND_BY_STATE = { up: "restarted", paused: "paused", down: "killed" };
const DOWN = ["killed", "paused"];
const FAULTS = [...DOWN, "restarted", "ended", "fault"];

const formatLinks = ({ a, b, oneway }) => `${a.join(", ")} ${oneway ? "→" : "↔"} ${b.join(", ")}`;
/**
 * The faults that last, besides request faults and halted brokers, by their name in the events.
 *
 * label(fault): the text on the bar; false if the fault does not last with these arguments.
 * endsWith: the faults that repair or replace it, if they name the same broker or none. "down" and "up" are
 *   the exit and the start of its broker.
 * isInState: `hello` and `state` show whether it is active.
 */
const LASTING = {
  partition: { label: (fault) => `cut: ${formatLinks(fault)}`, endsWith: ["heal"], isInState: true },
  set_link: { label: (fault) => `slow: ${formatLinks(fault)}`, endsWith: ["heal"], isInState: true },
  drop_idle: { label: () => "idle connections dropped", endsWith: ["heal"], isInState: true },
  drop_connects: { label: ({ broker }) => `broker ${broker}: connects ignored`, endsWith: ["heal", "up"], isInState: true },
  freeze_metadata: { label: ({ broker }) => `broker ${broker}: stale metadata`, endsWith: ["thaw_metadata", "down"], isInState: true },
  rotate_certificate: { label: ({ broker, expired, trusted }) => (expired || !trusted) && `broker ${broker}: invalid certificate`, endsWith: ["rotate_certificate"] },
  stop_schema_registry: { label: () => "registry stopped", endsWith: ["start_schema_registry"] },
  fail_schema_registry: { label: ({ times }) => times === null && "registry fault", endsWith: ["heal_schema_registry", "fail_schema_registry"] },
};

export class LiveSteps {
  partitions = []; // names, in the order of their indexes
  controllers = new Set(); // the ids of the dedicated ones
  gaps = []; // the unknown times, as the picture takes them
  missingSince = -Infinity; // the end of the previous connection
  #rules = new Map(); // the request faults, by their id and their beginning
  #lasting = []; // the periods of the faults in LASTING
  #indexes = new Map();
  #states = new Map(); // by partition: leader, epoch, isr, ends, high watermark
  #brokers = new Map(); // up, paused or down
  #changes = [];
  #moves = new Map(); // by partition: what happened to its records

  get brokers() {
    return [...this.#brokers.keys()].sort((a, b) => a - b);
  }

  /** The times in which request faults and other lasting faults were active, oldest first. */
  get periods() {
    const rules = [...this.#rules.values()].map(({ id, since_ms: sinceMs, fired, rule, to }) => {
      const hits = `${fired.toLocaleString("en")} ${fired === 1 ? "hit" : "hits"}${to === Infinity ? " so far" : ""}`;
      return { from: sinceMs / 1_000, to, label: `fault ${id}: ${hits}`, text: `request fault ${id} (${rule}): ${hits}` };
    });
    return [...rules, ...this.#lasting].sort((a, b) => a.from - b.from);
  }

  /** Return what happened to all brokers and partitions, and to the records of one partition. */
  steps(partition) {
    return [...this.#changes, ...(this.#moves.get(partition) ?? [])].sort((a, b) => a.at - b.at);
  }

  add(kind, data) {
    ACTS[kind]?.(this, data, data.time_ms / 1_000);
  }

  addChange(at, kind, text, details = {}) {
    this.#changes.push(step(at, kind, text, details));
    if (this.#changes.length > CHANGES_MAX) this.#dropOldChanges();
  }

  /** Drop the older half, but for its latest faults, and the last state of each partition and of each broker that is down. */
  #dropOldChanges() {
    const old = this.#changes.splice(0, CHANGES_MAX / 2);
    const faults = old.filter((change) => FAULTS.includes(change.kind));
    const dropped = faults.splice(0, Math.max(0, faults.length - FAULTS_MAX));
    const down = new Map();
    for (const change of dropped) {
      if (DOWN.includes(change.kind)) down.set(change.broker, change);
      else if (change.kind !== "fault") down.delete(change.broker);
    }
    const roles = new Map(old.filter((change) => ROLES.includes(change.kind)).map((change) => [change.partition, change]));
    const { at } = this.#changes[0];
    const moved = (states, to) => [...states.values()].map((change) => ({ ...change, at: to }));
    this.#changes = [...moved(down, faults[0]?.at), ...faults, ...moved(roles, at), ...this.#changes];
    const why = `because the page keeps only ${CHANGES_MAX.toLocaleString("en")} events. To keep a period, save its picture.`;
    this.gaps = this.gaps.filter((gap) => !gap.isOwn || (gap.dropped === "faults" && dropped.length === 0));
    this.gaps.push({ from: -Infinity, to: at, dropped: "roles", isOwn: true, text: `Earlier leaders and ISRs are unknown, ${why}` });
    if (dropped.length > 0) this.gaps.push({ from: -Infinity, to: faults[0].at, dropped: "faults", isOwn: true, text: `Earlier faults are unknown, ${why}` });
  }

  /** Continue from the state that the events which the server has dropped have left. */
  skipDropped(at, { reason, text, brokers, partitions }) {
    const [dropped, subject] = { partitions: ["roles", "leaders and ISRs"], faults: ["faults", "faults"] }[reason] ?? [];
    if (dropped === undefined) return;
    const advice = "A page that stays open keeps more.";
    this.gaps.push({ from: this.missingSince, to: at, dropped, text: `Some earlier ${subject} are unknown: ${text}. ${advice}` });
    for (const broker of brokers) this.broker(at, broker);
    for (const partition of partitions) this.setLeader(at, partition);
  }

  /** Add a time without a server, which has ended all request faults. `isReplaced`: another cluster follows. */
  interrupt(from, to, isReplaced) {
    this.gaps.push({ from, to });
    this.endRules(from, []);
    this.#endLasting(from, (period) => isReplaced || LASTING[period.name].isInState);
    if (!isReplaced) return;
    this.forgetTopics(() => true, from, "ended with its cluster");
    for (const id of this.#brokers.keys()) {
      this.#brokers.set(id, "up");
      this.addChange(from, "ended", "", { broker: id });
    }
  }

  setRule(data, to = Infinity) {
    this.#rules.set(`${data.id} ${data.since_ms}`, { ...data, to });
    if (this.#rules.size > PERIODS_MAX) this.#rules.delete(this.#rules.keys().next().value);
  }

  /** End the request faults that are not among the active ones. */
  endRules(at, active) {
    for (const rule of this.#rules.values()) rule.to = rule.to === Infinity ? at : rule.to;
    for (const rule of active) this.setRule(rule);
  }

  /** End the lasting faults that a fault repairs, and begin its own period if it lasts. */
  applyFault(at, fault) {
    this.#endLasting(at, ({ name, broker }) => LASTING[name].endsWith.includes(fault.name) && (fault.broker ?? broker) === broker);
    this.#beginLasting(at, fault, false);
  }

  /** Follow a state, which also has the faults whose events are missing. */
  matchFaults(at, { network_faults: network, brokers }) {
    const frozen = brokers.filter((each) => each.frozen).map(({ id }) => ({ name: "freeze_metadata", broker: id, text: `broker ${id} began to send stale metadata` }));
    const active = [...network, ...frozen];
    this.#endLasting(at, ({ name, text }) => LASTING[name].isInState && !active.some((fault) => fault.text === text));
    for (const fault of active) this.#beginLasting(at, fault, true);
  }

  #beginLasting(at, fault, beganEarlier) {
    const { name, broker, text } = fault;
    const label = LASTING[name]?.label(fault);
    if (!label || this.#lasting.some((period) => period.to === Infinity && period.text === text)) return;
    this.#lasting.push({ name, broker, from: at, to: Infinity, label, text, beganEarlier });
    if (this.#lasting.length > PERIODS_MAX) this.#lasting.splice(Math.max(0, this.#lasting.findIndex(({ to }) => to < Infinity)), 1);
  }

  #endLasting(at, hasEnded) {
    for (const period of this.#lasting) {
      if (period.to === Infinity && hasEnded(period)) period.to = at;
    }
  }

  ensurePartition(data) {
    const name = `${data.topic}-${data.partition}`;
    if (!this.#indexes.has(name)) {
      this.#indexes.set(name, this.partitions.length);
      this.partitions.push(name);
    }
    const index = this.#indexes.get(name);
    if (!this.#states.has(index)) this.#states.set(index, { leader: -1, epoch: -1, isr: [], ends: {}, high: null });
    return { index, name, state: this.#states.get(index) };
  }

  forgetTopics(isDeleted, at, words = "was deleted") {
    for (const [name, index] of this.#indexes) {
      if (!isDeleted(name.slice(0, name.lastIndexOf("-"))) || !this.#states.delete(index)) continue;
      this.addChange(at, "elected", `${name} ${words}`, { partition: index });
      this.#moves.delete(index); // a new topic of this name has other records at the same offsets
    }
  }

  setLeader(at, data) {
    const { index, name, state } = this.ensurePartition(data);
    Object.assign(state, { leader: data.leader ?? -1, epoch: data.leader_epoch, isr: data.isr ?? state.isr });
    const text = data.text ?? (state.leader < 0 ? `${name} has no leader` : `broker ${state.leader} leads ${name}`);
    this.addChange(at, "elected", text, { broker: state.leader, partition: index, epoch: state.epoch, isr: state.isr, unclean: data.reason === "unclean" });
  }

  setIsr(at, data) {
    const { index, state } = this.ensurePartition(data);
    state.isr = data.isr;
    this.addChange(at, "isr", data.text, { broker: state.leader, partition: index, isr: data.isr });
  }

  /** Add a change of a broker's state. An event has the server's sentence; a state that is found has none. */
  broker(at, { id, state, text = `${this.controllers.has(id) ? "controller" : "broker"} ${id} is ${state}` }) {
    const before = this.#brokers.get(id) ?? "up";
    this.#brokers.set(id, state);
    if (before !== state) this.addChange(at, KIND_BY_STATE[state], text, { broker: id });
    if ((before === "down") !== (state === "down")) this.applyFault(at, { name: state === "down" ? "down" : "up", broker: id });
  }

  /** Add a loss. The offsets that the replica fills again are new records, whatever the samples show. */
  truncate(at, { broker, start_offset: start, end_offset: end, text, ...data }) {
    const { index, state } = this.ensurePartition(data);
    if (state.ends[broker] > start) state.ends[broker] = start;
    this.addChange(at, "truncated", text, { broker, partition: index, start, end });
  }

  /** Compare the ends of a partition's logs with those before. */
  updateOffsets(at, topic, line) {
    const { index, name, state } = this.ensurePartition({ topic, partition: line.partition });
    const { leader, epoch, ends } = state;
    const add = (kind, words, details) =>
      this.#addOffsetStep(index, step(at, kind, words("it"), { partition: index, epoch, textOfAnother: words("another record"), ...details }));
    const brokers = Object.keys(line.log_end_offsets).map(Number).sort((a, b) => (b === leader) - (a === leader));
    for (const broker of brokers) {
      const [start, end] = [ends[broker], line.log_end_offsets[broker]];
      if (start === undefined || end <= start) continue;
      if (broker === leader) add("stored", (record) => `broker ${broker} stored ${record} in ${name}`, { broker, start, end });
      else add("copied", (record) => `broker ${broker} copied ${record}`, { broker, start, end, other: leader });
    }
    const high = line.high_watermark;
    if (state.high !== null && high > state.high) {
      add("committed", (record) => `${record} was replicated: consumers can read it`, { broker: leader, start: state.high, end: high });
    }
    // A broker that is down comes back with the log that it had.
    Object.assign(state, { ends: { ...ends, ...line.log_end_offsets }, high: high ?? state.high });
  }

  #addOffsetStep(index, made) {
    if (!this.#moves.has(index)) this.#moves.set(index, []);
    const moves = this.#moves.get(index);
    moves.push(made);
    const most = Math.min(MOVES_MAX, ALL_MOVES_MAX / this.#moves.size);
    while (moves.length > most) moves.shift();
  }
}

function step(at, kind, text, details) {
  return { at, kind, broker: -1, partition: -1, start: -1, end: -1, other: -1, epoch: -1, isr: [], unclean: false, text, textOfAnother: text, ...details };
}

const ACTS = {
  hello(live, data, at) {
    live.controllers = new Set(data.controllers.map(({ id }) => id));
    for (const node of [...data.brokers, ...data.controllers]) live.broker(at, node);
    live.endRules(at, data.request_faults);
    live.matchFaults(at, data);
    const names = new Set(data.topics?.map(({ name }) => name));
    if (data.topics !== null) live.forgetTopics((topic) => !names.has(topic), at);
    for (const partition of data.partitions) {
      const { leader, epoch, isr } = live.ensurePartition(partition).state;
      const isKnown = leader === (partition.leader ?? -1) && epoch === partition.leader_epoch && isr.join() === partition.isr.join();
      if (!isKnown) live.setLeader(at, partition);
    }
  },
  state: (live, data, at) => live.matchFaults(at, data),
  leader: (live, data, at) => live.setLeader(at, data),
  isr: (live, data, at) => live.setIsr(at, data),
  broker: (live, data, at) => live.broker(at, data),
  controller: (live, data, at) => live.addChange(at, "led", data.text, { broker: data.broker ?? -1 }),
  offsets(live, data, at) {
    for (const [topic, lines] of Object.entries(data.topics)) {
      for (const line of lines) live.updateOffsets(at, topic, line);
    }
  },
  truncation: (live, data, at) => live.truncate(at, data),
  topic_deleted: (live, data, at) => live.forgetTopics((topic) => topic === data.topic, at),
  partition: addFault,
  heal: addFault,
  fault: addFault,
  injection: addFault,
  gap: addFault,
  dropped: (live, data, at) => live.skipDropped(at, data),
  rule(live, data, at) {
    live.setRule(data, ["spent", "removed"].includes(data.reason) ? at : Infinity);
    if (data.reason !== "hits") addFault(live, data, at);
  },
};

/** Show a fault in the words of the server, in the lane of the broker that it singles out. */
function addFault(live, data, at) {
  live.addChange(at, "fault", data.text, { broker: data.victim ?? data.broker ?? -1 });
  live.applyFault(at, data);
}
