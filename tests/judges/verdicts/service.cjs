// The kafkajs service whose argument is a `Design` as JSON. design.py lists the values that it has.

const http = require("node:http");
const net = require("node:net");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka, logLevel } = require("kafkajs");

const BACKOFF_MS = 300;
const ATTEMPTS = 3;
const WORK_MS = 10;

const design = JSON.parse(process.argv[2]);
const kafka = new Kafka({ brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: logLevel.ERROR });
const consumer = kafka.consumer({ groupId: "billing" });
const producer = kafka.producer({ maxInFlightRequests: 1 });

function end(error) {
  console.error(`ERROR: the service ends: ${error}`);
  process.exit(1);
}

function send(topic, value) {
  return producer.send({ topic, messages: [{ value }], acks: design.acks === "1" ? 1 : -1 });
}

function post(body) {
  return new Promise((resolve, reject) => {
    const request = http.request(`${process.env.URL}/payments`, { method: "POST" }, (response) => {
      response.resume();
      response.statusCode === 200 ? resolve() : reject(new Error(`status ${response.statusCode}`));
    });
    request.on("error", reject).end(body);
  });
}

function redis(command) {
  return new Promise((resolve, reject) => {
    const socket = net.connect(process.env.REDIS_PORT, "127.0.0.1");
    socket.on("error", reject).on("close", () => reject(new Error("Redis closed the connection")));
    socket.on("data", (data) => {
      String(data).startsWith(":") ? resolve() : reject(new Error(String(data)));
      socket.end();
    });
    socket.write(`${command}\r\n`);
  });
}

function write(order) {
  if (design.sink === "topic") return send("payments", JSON.stringify(order));
  if (design.sink === "http") return post(JSON.stringify(order));
  const verb = design.write === "upsert" ? "SADD" : "RPUSH";
  return redis(`${verb} results${process.env.RUN} ${order.id}|${order.cents}`);
}

async function handle({ value }) {
  let order;
  try {
    order = JSON.parse(value);
  } catch {
    return;
  }
  if (design.concurrency !== "none") await sleep((order.cents % 4) * WORK_MS);
  for (let attempt = 1; ; attempt++) {
    try {
      return await write(order);
    } catch (error) {
      if (design.errors === "crash") throw error;
      console.error(`ERROR: a write failed: ${error.name}`);
      if (["dead-letter", "park"].includes(design.errors)) return send("parked", value);
      if (design.errors === "ignore" || (design.errors === "give-up" && attempt === ATTEMPTS)) return;
      await sleep(BACKOFF_MS);
    }
  }
}

async function handleAll(topic, partition, messages) {
  if (!messages.length) return;
  const offset = String(Number(messages.at(-1).offset) + 1);
  const commit = () => consumer.commitOffsets([{ topic, partition, offset }]);
  if (design.commit === "before") await commit();
  if (design.concurrency === "none") {
    for (const message of messages) await handle(message).catch(end);
  } else {
    const works = messages.map((message) => handle(message).catch(end));
    if (design.concurrency === "joined") await Promise.all(works);
  }
  if (design.commit === "after") await commit();
}

async function main() {
  if (design.shutdown === "drains") {
    process.on("SIGTERM", () => consumer.disconnect().then(() => process.exit(0), end));
  }
  consumer.on(consumer.events.CRASH, ({ payload }) => end(payload.error));
  await producer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: design.start === "earliest" });
  const handler =
    design.batching === "single"
      ? { eachMessage: ({ topic, partition, message }) => handleAll(topic, partition, [message]) }
      : { eachBatch: ({ batch }) => handleAll(batch.topic, batch.partition, batch.messages) };
  await consumer.run({ autoCommit: design.commit === "auto", ...handler });
}

main().catch(end);
