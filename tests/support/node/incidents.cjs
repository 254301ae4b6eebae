// The kafkajs programs of tests/realtime/cluster/reports/test_public_incidents.py.
// The arguments are the folder of kafkajs, the name of a program, and its options as JSON.
const [library, name, options] = process.argv.slice(2)
const { Kafka, Partitioners, logLevel } = require(library)
const { setTimeout: sleep } = require("node:timers/promises")

const kafka = new Kafka({
  clientId: name,
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(","),
  connectionTimeout: 30000, // for a busy machine
  logLevel: logLevel.NOTHING,
  retry: { initialRetryTime: 100, maxRetryTime: 1000, retries: 300 },
})

const programs = {
  // Writes numbered readings of one key, at a steady rate.
  async meter({ count, awaitsEachSend }) {
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
    await producer.connect()
    for (let number = 0; number < count; number++) {
      const sending = producer.send({ topic: "readings", messages: [{ key: "meter-1", value: `${number}` }] })
      if (awaitsEachSend || number === 0) await sending
      await sleep(50)
    }
  },

  // Needs `workMs` for each record, and sends no heartbeat in that time.
  async encoder({ workMs, sessionTimeout }) {
    const consumer = kafka.consumer({ groupId: "encoders", sessionTimeout, heartbeatInterval: 200, maxWaitTimeInMs: 100 })
    await consumer.subscribe({ topic: "uploads", fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => {
        console.log(`began ${message.offset}`)
        await sleep(workMs)
      },
    })
  },
}

programs[name](JSON.parse(options))
