// A consumer with kafkajs. The first argument is the folder of that library; __init__.py describes the rest.
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");

const [folder, ...words] = process.argv.slice(2);
const { Kafka, logLevel } = require(folder);
const Broker = require(`${folder}/src/broker`);

const settings = Object.fromEntries(words.map((word) => word.split(/=(.*)/, 2)));
const topics = settings.topic.split(",");
const consumer = new Kafka({
  brokers: settings.servers.split(","),
  logLevel: logLevel.NOTHING,
  retry: { initialRetryTime: 100, maxRetryTime: 500 },
  ...(settings.client_id && { clientId: settings.client_id }),
}).consumer({
  groupId: settings.group,
  sessionTimeout: Number(settings.session_ms),
  heartbeatInterval: 400,
  metadataMaxAge: 1000,
  maxWaitTimeInMs: 200,
  maxBytesPerPartition: Number(settings.fetch_bytes),
  readUncommitted: settings.isolation === "read_uncommitted",
  retry: { initialRetryTime: 100, maxRetryTime: 500, restartOnFailure: async () => true },
});

let count = Number(settings.count);
let skipTo = Number(settings.skip_to);
let positions = new Map();
let obeyed = 0;
let lastStatus = "";
let isClosing = false;

function reportStatus() {
  const places = [...positions].sort(([a], [b]) => a - b).map((place) => place.join(":"));
  const status = ["at", obeyed, count, ...places].join(" ");
  if (status !== lastStatus) console.log((lastStatus = status));
}

function move(partition, offset) {
  if (positions.has(partition)) positions.set(partition, Number(offset));
  reportStatus();
}

// kafkajs fetches a partition only when the handler has finished its previous batch.
const fetch = Broker.prototype.fetch;
Broker.prototype.fetch = function (request) {
  for (const { partition, fetchOffset } of request.topics[0].partitions) move(partition, fetchOffset);
  return fetch.call(this, request);
};

function revoke() {
  positions = new Map();
  console.log("revoked");
  reportStatus();
}

consumer.on(consumer.events.REBALANCING, revoke);
consumer.on(consumer.events.CRASH, revoke);
consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  positions = new Map((payload.memberAssignment[topics[0]] ?? []).map((partition) => [partition, -1]));
  if (skipTo >= 0 && positions.has(0)) {
    consumer.seek({ topic: topics[0], partition: 0, offset: String(skipTo) });
    skipTo = -1;
  }
  console.log("assigned");
  reportStatus();
});

async function eachBatch({ batch, resolveOffset, heartbeat, isStale }) {
  const { topic, partition } = batch;
  for (const { offset, value } of batch.messages) {
    while (count === 0 && !isClosing) await Promise.all([sleep(20), settings.poll_ms || heartbeat()]);
    if (isClosing || isStale()) return;
    if (count > 0) count--;
    console.log(`from ${topic} ${partition} ${offset}\ngot ${value}`);
    for (const before = obeyed; settings.handles === "order" && obeyed === before; ) await sleep(5);
    resolveOffset(offset);
    const next = String(Number(offset) + 1);
    // After a refused commit, the next owner of the partition starts at the former one.
    if (settings.commit === "each") await consumer.commitOffsets([{ topic, partition, offset: next }]).catch(() => {});
    move(partition, next);
  }
}

async function begin() {
  await consumer.connect();
  await consumer.subscribe({ topics, fromBeginning: settings.reset === "earliest" });
  await consumer.run({ autoCommit: settings.commit === "auto", eachBatchAutoResolve: false, eachBatch });
}

function obey(line) {
  const [order, first, second] = line.split(" ");
  if (order === "begin") return begin();
  if (order === "take") count = Number(first);
  if (order === "seek") consumer.seek({ topic: topics[0], partition: Number(first), offset: second });
  if (order === "commit") {
    consumer.commitOffsets([{ topic: topics[0], partition: Number(first), offset: second }]).catch(() => {});
  }
  if (order === "pause" || order === "resume") consumer[order]([{ topic: topics[0] }]);
  if (order === "close") {
    isClosing = true;
    consumer.disconnect().finally(() => process.exit());
  }
  obeyed++;
  reportStatus();
}

createInterface({ input: process.stdin })
  .on("line", obey)
  .on("close", () => process.exit());
console.log("ready");
