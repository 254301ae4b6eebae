// The state of the cluster, built from events. Independent of the page, for tests.

const INTERNAL = new Set(["__consumer_offsets", "__transaction_state", "__share_group_state"]);
const RATE_MS = 1_000;
const STILL_MS = 2_500;

class Partition {
  constructor(topic, number) {
    this.topic = topic;
    this.number = number;
    this.leader = null;
    this.leaderEpoch = -1;
    this.replicas = [];
    this.isr = [];
    this.highWatermark = null;
    this.logStart = null;
    this.ends = {};
    this.rate = 0;
    this.sample = null;
    this.movedAt = 0;
    this.version = 0;
  }

  get underReplicated() {
    return this.isr.length < this.replicas.length;
  }

  /** Return the lag of a replica, or null if the leader or the replica is down. */
  lag(broker) {
    const end = this.ends[broker];
    const leaders = this.leader === null ? undefined : this.ends[this.leader];
    return end === undefined || leaders === undefined ? null : Math.max(0, leaders - end);
  }

  updateOffsets(timeMs, line) {
    this.highWatermark = line.high_watermark;
    this.logStart = line.log_start_offset;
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
  constructor() {
    this.clusterId = "";
    this.controller = null;
    this.quorumProblem = null;
    this.brokers = new Map();
    this.topics = new Map();
    this.cuts = new Set();
    this.shape = 0;
    this.timeMs = 0;
  }

  /** Apply an event; `shape` counts the events that change more than offsets. */
  apply(kind, data) {
    this.timeMs = data.time_ms;
    if (kind === "offsets") return this.#applyOffsets(data);
    this.shape += 1;
    const act = ACTS[kind];
    if (act !== undefined) act(this, data);
  }

  topicNames() {
    return [...this.topics.keys()].sort();
  }

  /** Return why there are no topics to show, if it is that no broker can report them; else null. */
  get whyTopicsAreUnknown() {
    const isKnown = this.topics.size > 0 || [...this.brokers.values()].some((broker) => broker.state !== "down");
    return isKnown ? null : "The topics are unknown, because no broker is running. Restart one under “Cluster”.";
  }

  brokerIds() {
    return [...this.brokers.keys()].sort((a, b) => a - b);
  }

  /** Return all partitions, or those of a topic. */
  partitions(topic) {
    if (topic !== undefined) return this.topics.get(topic)?.partitions ?? [];
    return [...this.topics.values()].flatMap((topic) => topic.partitions);
  }

  partition(topic, number) {
    return this.partitions(topic)[number];
  }

  isInternal(topic) {
    return INTERNAL.has(topic);
  }

  /** Return counts of brokers and partitions. */
  summary({ onlyInternal = false } = {}) {
    const all = this.partitions().filter((partition) => !onlyInternal || this.isInternal(partition.topic));
    const brokers = [...this.brokers.values()];
    return {
      brokers: brokers.length,
      up: brokers.filter((broker) => broker.state === "up").length,
      partitions: all.length,
      underReplicated: all.filter((partition) => partition.underReplicated).length,
      leaderless: all.filter((partition) => this.isLeaderless(partition)).length,
    };
  }

  /** Without a controller, the metadata still names a leader that is down. */
  isLeaderless(partition) {
    return partition.leader === null || this.brokers.get(partition.leader)?.state === "down";
  }

  /** Return true if a coordinator that keeps its state in this internal topic is down. */
  lacksCoordinator(topic) {
    return this.whyTopicsAreUnknown !== null || this.partitions(topic).some((partition) => this.isLeaderless(partition));
  }

  leads(broker) {
    return this.partitions().filter((partition) => partition.leader === broker).length;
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

  touchPartition(data) {
    const topic = this.topic(data.topic);
    for (let number = topic.partitions.length; number <= data.partition; number += 1) {
      topic.partitions.push(new Partition(data.topic, number));
    }
    const partition = topic.partitions[data.partition];
    partition.version += 1;
    return partition;
  }

  topic(name) {
    let topic = this.topics.get(name);
    if (topic === undefined) {
      topic = { name, internal: this.isInternal(name), partitions: [] };
      this.topics.set(name, topic);
    }
    return topic;
  }

  #applyOffsets(data) {
    for (const [name, lines] of Object.entries(data.topics)) {
      for (const line of lines) {
        this.touchPartition({ topic: name, partition: line.partition }).updateOffsets(data.time_ms, line);
      }
    }
  }
}

const ACTS = {
  hello(model, data) {
    model.clusterId = data.cluster_id;
    model.controller = data.controller;
    model.quorumProblem = data.quorum_problem;
    model.brokers = new Map(data.brokers.map((broker) => [broker.id, broker]));
    model.topics = new Map();
    model.cuts = new Set(data.cuts.map(([from, to]) => `${from}>${to}`));
    for (const state of data.partitions) {
      const partition = model.touchPartition(state);
      partition.leader = state.leader;
      partition.leaderEpoch = state.leader_epoch;
      partition.replicas = state.replicas;
      partition.isr = state.isr;
    }
  },
  leader(model, data) {
    const partition = model.touchPartition(data);
    partition.leader = data.leader;
    partition.leaderEpoch = data.leader_epoch;
  },
  isr(model, data) {
    model.touchPartition(data).isr = data.isr;
  },
  replicas(model, data) {
    model.touchPartition(data).replicas = data.replicas;
  },
  broker(model, data) {
    model.brokers.set(data.id, { id: data.id, state: data.state, fenced: data.fenced });
    if (data.state !== "down") return;
    // The offsets of its replicas are unknown from now on.
    for (const partition of model.partitions()) {
      if (partition.ends[data.id] === undefined) continue;
      partition.ends = { ...partition.ends };
      delete partition.ends[data.id];
      partition.version += 1;
    }
  },
  controller(model, data) {
    model.controller = data.broker;
  },
  quorum(model, data) {
    model.quorumProblem = data.problem;
  },
  topic_created(model, data) {
    model.topics.delete(data.topic);
    model.topic(data.topic);
  },
  topic_deleted(model, data) {
    model.topics.delete(data.topic);
  },
  partition(model, data) {
    for (const a of data.a) {
      for (const b of data.b) {
        model.cuts.add(`${a}>${b}`);
        if (!data.oneway) model.cuts.add(`${b}>${a}`);
      }
    }
  },
  heal(model) {
    model.cuts.clear();
  },
};
