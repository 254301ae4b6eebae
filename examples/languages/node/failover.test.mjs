import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import kafkajs from "kafkajs";

/** Start a cluster that stops at the end of the test. */
async function startCluster(t, ...options) {
  const up = spawn("minikafka", ["up", "--no-project-file", "--port", "0", "--http-port", "0", ...options], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => up.kill());
  // Once the brokers are ready, it prints bootstrap.servers=… and http=…
  const lines = createInterface({ input: up.stdout })[Symbol.asyncIterator]();
  const next = async () => (await lines.next()).value.split("=")[1];
  const brokers = (await next()).split(",");
  const url = await next();

  async function post(path, body = {}) {
    const headers = { "Content-Type": "application/json" };
    const response = await fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) });
    assert.ok(response.ok, await response.text());
  }

  return { brokers, post };
}

test("a record survives the crash of the leader", async (t) => {
  const { brokers, post } = await startCluster(t, "--topic", "orders");
  await post("/v1/cluster/move-leader", { topic: "orders", partition: 0, to: 2 });
  const kafka = new kafkajs.Kafka({ brokers, retry: { retries: 20 }, logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  t.after(() => producer.disconnect());

  await post("/v1/brokers/2/crash");
  await producer.send({ topic: "orders", messages: [{ value: "one coffee" }] });
  await post("/v1/brokers/2/restart");

  await post("/v1/waits/in-sync", { topic: "orders", timeout: 60 });
  await post("/v1/waits/for-records", { topic: "orders", count: 1 });
});
