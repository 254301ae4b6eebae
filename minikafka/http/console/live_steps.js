// Turns the events of the cluster into steps for the picture, and keeps the newest ones.

const CHANGES_MAX = 20_000;
const MOVES_MAX = 4_000; // of one partition
const ALL_MOVES_MAX = 100_000;
const ROLES = ["elected", "isr"];
const KIND_BY_STATE = { up: "restarted", paused: "paused", down: "killed" };
const DOWN = ["killed", "paused"];

export class LiveSteps {
  partitions = []; // names, in the order of their indexes
  #indexes = new Map();
  #states = new Map(); // by partition: leader, epoch, isr, ends, high watermark
  #brokers = new Map(); // up, paused or down
  #changes = [];
  #moves = new Map(); // by partition: what happened to its records

  get brokers() {
    return [...this.#brokers.keys()].sort((a, b) => a - b);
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

  /** Drop the older half, but for the last state of each partition and of each broker that is down. */
  #dropOldChanges() {
    const old = this.#changes.splice(0, CHANGES_MAX / 2);
    const last = new Map();
    for (const change of old) {
      if (ROLES.includes(change.kind)) last.set(`p${change.partition}`, change);
      else if (DOWN.includes(change.kind)) last.set(change.broker, change);
      else if (change.kind === "restarted") last.delete(change.broker);
    }
    const { at } = this.#changes[0];
    this.#changes.unshift(...[...last.values()].map((change) => ({ ...change, at })));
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

  forgetTopics(isDeleted, at) {
    for (const [name, index] of this.#indexes) {
      if (!isDeleted(name.slice(0, name.lastIndexOf("-"))) || !this.#states.delete(index)) continue;
      this.addChange(at, "elected", `${name} was deleted`, { partition: index });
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
  broker(at, { id, state, text = `broker ${id} is ${state}` }) {
    const before = this.#brokers.get(id) ?? "up";
    this.#brokers.set(id, state);
    if (before !== state) this.addChange(at, KIND_BY_STATE[state], text, { broker: id });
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
    const add = (kind, text, details) => this.#addOffsetStep(index, step(at, kind, text, { partition: index, epoch, ...details }));
    const brokers = Object.keys(line.log_end_offsets).map(Number).sort((a, b) => (b === leader) - (a === leader));
    for (const broker of brokers) {
      const [start, end] = [ends[broker], line.log_end_offsets[broker]];
      if (start === undefined || end <= start) continue;
      if (broker === leader) add("stored", `broker ${broker} stored it in ${name}`, { broker, start, end });
      else add("copied", `broker ${broker} copied it`, { broker, start, end, other: leader });
    }
    const high = line.high_watermark;
    if (state.high !== null && high > state.high) {
      add("committed", "it was replicated: consumers can read it", { broker: leader, start: state.high, end: high });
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
  return { at, kind, broker: -1, partition: -1, start: -1, end: -1, other: -1, epoch: -1, isr: [], unclean: false, text, ...details };
}

const ACTS = {
  hello(live, data, at) {
    for (const broker of data.brokers) live.broker(at, broker);
    const names = new Set(data.topics?.map(({ name }) => name));
    if (data.topics !== null) live.forgetTopics((topic) => !names.has(topic), at);
    for (const partition of data.partitions) {
      const { leader, epoch, isr } = live.ensurePartition(partition).state;
      const isKnown = leader === (partition.leader ?? -1) && epoch === partition.leader_epoch && isr.join() === partition.isr.join();
      if (!isKnown) live.setLeader(at, partition);
    }
  },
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
};

/** Show a fault in the words of the server, in the lane of the broker that it singles out. */
function addFault(live, data, at) {
  live.addChange(at, "fault", data.text, { broker: data.victim ?? data.broker ?? -1 });
}
