// Writes a record with the settings in each file that it reads the name of, and prints the error or an empty line.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Kafka, logLevel } from "kafkajs";

const topic = process.argv[2];
for await (const file of createInterface({ input: process.stdin })) {
  const { token, ...settings } = JSON.parse(readFileSync(file, "utf8"));
  if (token) {
    settings.sasl = { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: token }) };
  }
  const kafka = new Kafka({ ...settings, logLevel: logLevel.NOTHING, retry: { retries: 1 } });
  const producer = kafka.producer();
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value: "one coffee" }] });
    console.log("");
  } catch (error) {
    console.log(`${error.name}: ${error.message}`.replaceAll("\n", " "));
  } finally {
    await producer.disconnect();
  }
}
