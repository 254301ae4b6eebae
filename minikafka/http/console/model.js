// The state of the cluster, as the server last sent it. Independent of the page, for tests.

const RATE_MS = 1_000;
const STILL_MS = 2_500;

class Partition {
  /** before: the same partition in the previous state, whose rate continues. */
  constructor(state, brokers, before) {
    this.topic = state.topic;
    this.number = state.partition;
    this.leader = state.leader;
    this.leaderEpoch = state.leader_epoch;
    this.replicas = state.replicas;
    this.isr = state.isr;
    // The metadata still names a leader that is down, until a controller replaces it.
    this.lacksRunningLeader = state.leader === null || brokers.get(state.leader)?.state === "down";
    this.underReplicated = state.isr.length < state.replicas.length;
    // Offsets follow in an event of their own. Until then, the previous ones are the newest.
    this.highWatermark = before?.highWatermark ?? null;
    this.logStart = before?.logStart ?? null;
    this.lacksLeaderLog = before?.lacksLeaderLog ?? false;
    this.ends = before?.ends ?? {};
    this.rate = before?.rate ?? 0;
    this.sample = before?.sample ?? null;
    this.movedAt = before?.movedAt ?? 0;
    this.version = 0;
  }

  /** A leader that has restarted runs, but opens no log before it has reached a controller. */
  get leaderless() {
    return this.lacksRunningLeader || this.lacksLeaderLog;
  }

  /** Return the lag of a replica, or null if its end or the leader's is unknown. */
  lag(broker) {
    const end = this.ends[broker];
    const leaders = this.leader === null ? undefined : this.ends[this.leader];
    return end === undefined || leaders === undefined ? null : Math.max(0, leaders - end);
  }

  updateOffsets(timeMs, line) {
    this.highWatermark = line.high_watermark;
    this.logStart = line.log_start_offset;
    this.lacksLeaderLog = line.high_watermark === null;
    this.ends = line.log_end_offsets;
    this.version += 1;
    this.movedAt = performance.now();
    if (this.highWatermark === null) {
      this.rate = 0;
      this.sample = null;
    } else if (this.sample === null || this.highWatermark < this.sample.offset) {
      this.sample = { timeMs, offset: this.highWatermark };
    } else if (timeMs - this.sample.timeMs >= RATE_MS) {
      const perMs = (this.highWatermark - this.sample.offset) / (timeMs - this.sample.timeMs);
      this.rate = perMs * 1_000;
      this.sample = { timeMs, offset: this.highWatermark };
    }
  }
}

/** The current brokers, topics and links. */
export class Model {
  connected = false;
  connection = 0; // counts the connections
  shape = 0; // counts the changes of anything but offsets
  clusterId = "";
  controller = null;
  quorumProblem = null;
  brokers = new Map();
  controllers = new Map(); // the dedicated ones
  voters = [];
  topics = new Map();
  whyTopicsAreUnknown = "The topics are unknown, because there is no connection to the cluster yet.";
  networkFaults = [];

  /** Apply an event. All others only tell the history of the state that these contain. */
  apply(kind, data) {
    if (kind === "hello") {
      this.connected = true;
      this.connection += 1;
    }
    if (kind === "hello" || kind === "state") this.#replaceState(data);
    else if (kind === "offsets") this.#applyOffsets(data);
  }

  /** Note that the connection has ended. The topics stay as they were last seen. */
  disconnect() {
    if (!this.connected) return;
    this.connected = false;
    this.shape += 1;
    for (const node of [...this.brokers.values(), ...this.controllers.values()]) Object.assign(node, { state: "unknown", frozen: false });
    for (const partition of this.partitions()) Object.assign(partition, { rate: 0, sample: null });
  }

  topicNames() {
    return [...this.topics.keys()].sort();
  }

  brokerIds() {
    return [...this.brokers.keys()].sort((a, b) => a - b);
  }

  /** Return the ids of the brokers, and then those of the dedicated controllers. */
  nodeIds() {
    return [...this.brokerIds(), ...this.controllers.keys()];
  }

  node(id) {
    return this.brokers.get(id) ?? this.controllers.get(id);
  }

  /** Return "broker 1" or "controller 4". */
  nodeName(id) {
    return `${this.controllers.has(id) ? "controller" : "broker"} ${id}`;
  }

  /** Return all partitions, or those of a topic. */
  partitions(topic) {
    if (topic !== undefined) return this.topics.get(topic)?.partitions ?? [];
    return [...this.topics.values()].flatMap((topic) => topic.partitions);
  }

  partition(topic, number) {
    return this.partitions(topic)[number];
  }

  /** Return counts of brokers and partitions. */
  summary({ onlyInternal = false } = {}) {
    const all = this.partitions().filter((partition) => !onlyInternal || this.topics.get(partition.topic).internal);
    const brokers = [...this.brokers.values()];
    return {
      brokers: brokers.length,
      up: brokers.filter((broker) => broker.state === "up").length,
      partitions: all.length,
      underReplicated: all.filter((partition) => partition.underReplicated).length,
      leaderless: all.filter((partition) => partition.leaderless).length,
    };
  }

  /** Return the records per second of all topics that are not internal. */
  rate() {
    let sum = 0;
    for (const topic of this.topics.values()) {
      if (topic.internal) continue;
      for (const partition of topic.partitions) sum += partition.rate;
    }
    return sum;
  }

  /** Set the rates of idle partitions to 0; return true if a rate changed. */
  resetIdleRates() {
    let any = false;
    const now = performance.now();
    for (const partition of this.partitions()) {
      if (partition.rate > 0 && now - partition.movedAt > STILL_MS) {
        partition.rate = 0;
        partition.version += 1;
        any = true;
      }
    }
    return any;
  }

  #replaceState(state) {
    const before = new Map([...this.topics.values()].map((topic) => [topic.id, topic.partitions]));
    this.shape += 1;
    this.clusterId = state.cluster_id;
    this.controller = state.controller;
    this.quorumProblem = state.quorum_problem;
    this.networkFaults = state.network_faults;
    this.brokers = new Map(state.brokers.map((broker) => [broker.id, { ...broker }]));
    this.controllers = new Map(state.controllers.map((node) => [node.id, { ...node, isController: true }]));
    this.voters = state.voters;
    this.whyTopicsAreUnknown = state.topics === null ? `The topics are unknown, because ${state.topics_problem}.` : null;
    this.topics = new Map((state.topics ?? []).map(({ name, topic_id: id, internal }) => [name, { name, id, internal, partitions: [] }]));
    for (const line of state.partitions) {
      const { id, partitions } = this.topics.get(line.topic);
      partitions.push(new Partition(line, this.brokers, before.get(id)?.[line.partition]));
    }
  }

  #applyOffsets(data) {
    for (const [name, lines] of Object.entries(data.topics)) {
      for (const line of lines) {
        const partition = this.partition(name, line.partition);
        if (partition === undefined) continue; // it is newer than the state, and the next state brings its offsets again
        const { leaderless } = partition;
        partition.updateOffsets(data.time_ms, line);
        if (partition.leaderless !== leaderless) this.shape += 1;
      }
    }
  }
}
