// Copies orders to invoices with kafkajs, and prints each order. Arguments: servers, reset.
import process from "node:process";
import { Kafka, logLevel } from "kafkajs";

const [servers, reset] = process.argv.slice(2);
const kafka = new Kafka({ brokers: servers.split(","), logLevel: logLevel.NOTHING });
const consumer = kafka.consumer({ groupId: "billing" });
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });

await Promise.all([consumer.connect(), producer.connect()]);
await consumer.subscribe({ topic: "orders", fromBeginning: reset === "earliest" });
process.stdin.resume().on("end", async () => {
  await consumer.disconnect();
  process.exit(0);
});
await consumer.run({
  eachMessage: async ({ message }) => {
    await producer.send({ topic: "invoices", messages: [{ value: message.value }] });
    console.log(message.value.toString());
  },
});
