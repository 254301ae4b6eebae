// The services that use kafkajs. The only argument is a `Service` as JSON.
const { Kafka, logLevel } = require("kafkajs");

const service = JSON.parse(process.argv[2]);
const kafka = new Kafka({ brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: logLevel.ERROR });
const consumer = kafka.consumer({ groupId: "billing" });

async function post(body) {
  try {
    const response = await fetch(process.env.URL, { method: "POST", body });
    if (!response.ok) throw new Error(`status ${response.status}`);
  } catch (error) {
    if (service.checks) throw error;
  }
}

async function eachMessage({ topic, partition, message }) {
  const offsets = [{ topic, partition, offset: String(Number(message.offset) + service.offset_step) }];
  if (service.commit === "before") await consumer.commitOffsets(offsets);
  const written = post(message.value);
  if (service.waits) await written;
  if (service.commit === "after") await consumer.commitOffsets(offsets);
}

async function main() {
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || process.exit(1));
  await consumer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: service.start === "earliest" });
  await consumer.run({ autoCommit: service.auto_commit, eachMessage });
}

main();
