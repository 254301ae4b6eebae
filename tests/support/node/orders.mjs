// A program that turns orders into invoices with kafkajs; its argument names a mistake.
import process from "node:process";
import { Kafka, logLevel } from "kafkajs";

const mistake = process.argv[2];
const kafka = new Kafka({
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(","),
  logLevel: logLevel.NOTHING,
});
const consumer = kafka.consumer({ groupId: "billing" });
const producer = kafka.producer({
  idempotent: mistake !== "no-idempotence",
  maxInFlightRequests: 1,
  // The default of five retries, at random intervals, can run out while the consumer disconnects.
  // The program would then end because of an error, which is another mistake.
  retry: mistake === "no-flush" ? { retries: 100 } : {},
});
const autoCommit = mistake === "auto-commit" || mistake === "no-flush";

await Promise.all([consumer.connect(), producer.connect()]);
await consumer.subscribe({ topic: "orders", fromBeginning: true });
// After an error that it does not retry, kafkajs ends the consumer and not the program.
consumer.on(consumer.events.CRASH, () => process.exit(1));
// kafkajs ignores commits once it disconnects, so the current record is finished first.
let isStopping = false;
let finishing = Promise.resolve();
process.on("SIGTERM", async () => {
  isStopping = true;
  await finishing.catch(() => {});
  await consumer.disconnect();
  process.exit(0);
});

const work = () => new Promise((resolve) => setTimeout(resolve, 20));

await consumer.run({
  autoCommit,
  eachMessage: async ({ topic, partition, message }) => {
    const offset = String(Number(message.offset) + 1);
    const commit = () => consumer.commitOffsets([{ topic, partition, offset }]);
    const send = () =>
      producer.send({ topic: "invoices", messages: [{ value: message.value }] });
    if (mistake === "commit-first") {
      await commit();
      await send();
    } else if (mistake === "auto-commit") {
      work().then(send).catch(() => process.exit(1));
    } else if (mistake === "no-flush") {
      send().catch(() => process.exit(1));
    } else if (!isStopping) {
      finishing = send().then(commit);
      await finishing;
    }
  },
});
