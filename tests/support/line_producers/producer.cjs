// A producer with kafkajs. The first argument is the folder of that library; __init__.py describes the rest.
const { createInterface } = require("node:readline");

const [folder, ...words] = process.argv.slice(2);
const { Kafka, Partitioners, logLevel } = require(folder);

const settings = Object.fromEntries(words.map((word) => word.split(/=(.*)/, 2)));
const producer = new Kafka({
  brokers: settings.servers.split(","),
  logLevel: logLevel.NOTHING,
  requestTimeout: Number(settings.timeout_ms),
  ...(settings.client_id && { clientId: settings.client_id }),
}).producer({
  createPartitioner: Partitioners.DefaultPartitioner,
  idempotent: settings.idempotent === "1",
  maxInFlightRequests: Number(settings.in_flight),
  metadataMaxAge: 1000,
  retry: { initialRetryTime: 200, maxRetryTime: 500, retries: Number(settings.retries) },
});

async function obey(line) {
  const [order, number, key, value, partition] = line.split(" ");
  if (order === "begin") {
    await producer.connect();
    return console.log(`client ${settings.client_id || "kafkajs"}`);
  }
  const message = {
    key: key === "-" ? null : key,
    value,
    headers: { number },
    ...(settings.partitioner === "manual" && { partition: Number(partition) }),
  };
  const request = { topic: settings.topic, acks: Number(settings.acks), timeout: Number(settings.timeout_ms) };
  try {
    const [result] = await producer.send({ ...request, messages: [message] });
    console.log(`acked ${number} ${result?.partition ?? -1} ${result?.baseOffset ?? -1}`);
  } catch (error) {
    console.log(`failed ${number} ${error.name}`);
  }
}

createInterface({ input: process.stdin })
  .on("line", obey)
  .on("close", () => process.exit());
console.log("ready");
