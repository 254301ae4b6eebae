// The program for kafkajs. The first argument is the folder of that library; __init__.py describes the rest.
const { setTimeout: sleep } = require("node:timers/promises");

const [folder, ...words] = process.argv.slice(2);
const { Kafka, logLevel } = require(folder);

const job = Object.fromEntries(words.map((word) => word.split(/=(.*)/s, 2)));
// Each call takes the options that it knows, so a misspelled one has no effect.
const settings = new Function(`return { ${job.settings} }`)();
const kafka = new Kafka({ brokers: job.servers.split(","), logLevel: logLevel.NOTHING });

async function produce() {
  const producer = kafka.producer(settings);
  await producer.connect();
  const results = [];
  for (const [key, value] of job.records.split(",").map((each) => each.split(":"))) {
    const result = producer.send({ ...settings, topic: job.topic, messages: [{ key: key || null, value }] });
    results.push(job.checks === "1" ? result : result.catch(() => {}));
    await (job.pipelines === "1" ? sleep(100) : results.at(-1));
  }
  await Promise.all(results);
  process.exit(0);
}

async function consume() {
  const consumer = kafka.consumer({ groupId: job.group, maxWaitTimeInMs: 200, ...settings });
  const close = () => consumer.disconnect().then(() => process.exit(0));
  process.stdin.on("end", close).resume();
  await consumer.connect();
  await consumer.subscribe({ topic: job.topic, ...settings });
  let hasFailed = false;
  await consumer.run({
    autoCommit: false,
    async eachMessage({ topic, partition, message, heartbeat }) {
      const value = message.value.toString();
      if (hasFailed) return;
      console.log("got", value);
      if ((hasFailed = value === job.fails_on)) return void close();
      for (const end = Date.now() + (value === "slow" ? Number(job.slow_ms) : 0); Date.now() < end; await sleep(100)) {
        if (job.heartbeats === "1") await heartbeat().catch(() => {});
      }
      console.log("done", value);
      const step = job.commit === "stale" && value === "last" ? -1 : job.commit === "own" ? 0 : 1;
      const offset = String(Number(message.offset) + step);
      if (job.commit !== "none") await consumer.commitOffsets([{ topic, partition, offset }]);
    },
  });
}

(job.role === "producer" ? produce : consume)();
