// Turns the events of the cluster into steps for the picture, and keeps the newest ones.

const CHANGES_MAX = 20_000;
const MOVES_MAX = 4_000; // of one partition
const ALL_MOVES_MAX = 100_000;
const ROLES = ["elected", "isr"];
const DOWN = ["killed", "halted"];

/** Return "1, 2 and 3". */
function listed(ids) {
  return ids.length < 2 ? ids.join("") : `${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`;
}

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

  change(at, kind, text, details = {}) {
    this.#changes.push(step(at, kind, text, details));
    if (this.#changes.length > CHANGES_MAX) this.#forget();
  }

  /** Drop the older half, but for the last state of each partition and of each broker that is down. */
  #forget() {
    const old = this.#changes.splice(0, CHANGES_MAX / 2);
    const last = new Map();
    for (const each of old) {
      if (ROLES.includes(each.kind)) last.set(`p${each.partition}`, each);
      else if (DOWN.includes(each.kind)) last.set(each.broker, each);
      else if (each.kind === "restarted") last.delete(each.broker);
    }
    const { at } = this.#changes[0];
    this.#changes.unshift(...[...last.values()].map((each) => ({ ...each, at })));
  }

  place(data) {
    const name = `${data.topic}-${data.partition}`;
    if (!this.#indexes.has(name)) {
      this.#indexes.set(name, this.partitions.length);
      this.partitions.push(name);
    }
    const index = this.#indexes.get(name);
    if (!this.#states.has(index)) this.#states.set(index, { leader: -1, epoch: -1, isr: [], ends: {}, high: null });
    return { index, name, state: this.#states.get(index) };
  }

  forgetTopic(topic, at) {
    for (const [name, index] of this.#indexes) {
      if (name.slice(0, name.lastIndexOf("-")) !== topic) continue;
      this.#states.delete(index);
      this.change(at, "elected", `${name} was deleted`, { partition: index });
    }
  }

  lead(at, data, verb) {
    const { index, name, state } = this.place(data);
    Object.assign(state, { leader: data.leader ?? -1, epoch: data.leader_epoch, isr: data.isr ?? state.isr });
    const text = state.leader < 0 ? `${name} has no leader` : `broker ${state.leader} ${verb} ${name}`;
    this.change(at, "elected", text, { broker: state.leader, partition: index, epoch: state.epoch, isr: state.isr });
  }

  sync(at, data) {
    const { index, name, state } = this.place(data);
    state.isr = data.isr;
    const text = `the in-sync replicas of ${name} are ${listed(data.isr) || "none"}`;
    this.change(at, "isr", text, { broker: state.leader, partition: index, isr: data.isr });
  }

  broker(at, { id, state }) {
    const before = this.#brokers.get(id) ?? "up";
    this.#brokers.set(id, state);
    if (before === state) return;
    if (before !== "up") this.change(at, "restarted", `broker ${id} is up again`, { broker: id });
    if (state === "down") this.change(at, "killed", `broker ${id} is down`, { broker: id });
    if (state === "paused") this.change(at, "halted", `broker ${id} was paused`, { broker: id });
  }

  /** Compare the ends of a partition's logs with those before. */
  moved(at, topic, line) {
    const { index, name, state } = this.place({ topic, partition: line.partition });
    const { leader, epoch, ends } = state;
    const add = (kind, text, details) => this.#move(index, step(at, kind, text, { partition: index, epoch, ...details }));
    const brokers = Object.keys(line.log_end_offsets).map(Number).sort((a, b) => (b === leader) - (a === leader));
    for (const broker of brokers) {
      const [start, end] = [ends[broker], line.log_end_offsets[broker]];
      if (start === undefined || start === end) continue;
      if (end < start) add("truncated", `broker ${broker} removed it from its log`, { broker, start: end, end: start });
      else if (broker === leader) add("stored", `broker ${broker} stored it in ${name}`, { broker, start, end });
      else add("copied", `broker ${broker} copied it`, { broker, start, end, other: leader });
    }
    const high = line.high_watermark;
    if (state.high !== null && high > state.high) {
      add("committed", "it was replicated: consumers can read it", { broker: leader, start: state.high, end: high });
    }
    // A broker that is down comes back with the log that it had.
    Object.assign(state, { ends: { ...ends, ...line.log_end_offsets }, high: high ?? state.high });
  }

  #move(index, made) {
    if (!this.#moves.has(index)) this.#moves.set(index, []);
    const moves = this.#moves.get(index);
    moves.push(made);
    const most = Math.min(MOVES_MAX, ALL_MOVES_MAX / this.#moves.size);
    if (moves.length > most) moves.splice(0, moves.length - Math.floor(most / 2));
  }
}

function step(at, kind, text, details) {
  return { at, kind, broker: -1, partition: -1, start: -1, end: -1, other: -1, epoch: -1, isr: [], unclean: false, text, ...details };
}

const ACTS = {
  hello(live, data, at) {
    for (const each of data.brokers) live.broker(at, each);
    for (const each of data.partitions) {
      const { leader, epoch, isr } = live.place(each).state;
      const isKnown = leader === (each.leader ?? -1) && epoch === each.leader_epoch && isr.join() === each.isr.join();
      if (!isKnown) live.lead(at, each, "leads");
    }
  },
  leader: (live, data, at) => live.lead(at, data, "became the leader of"),
  isr: (live, data, at) => live.sync(at, data),
  broker: (live, data, at) => live.broker(at, data),
  controller(live, data, at) {
    const text = data.broker === null ? "the cluster has no controller" : `broker ${data.broker} became the controller`;
    live.change(at, "led", text, { broker: data.broker ?? -1 });
  },
  offsets(live, data, at) {
    for (const [topic, lines] of Object.entries(data.topics)) {
      for (const line of lines) live.moved(at, topic, line);
    }
  },
  topic_deleted: (live, data, at) => live.forgetTopic(data.topic, at),
  partition: described,
  heal: described,
  fault: described,
};

/** Show a fault in the words of the server. */
function described(live, data, at) {
  live.change(at, "fault", data.text);
}
