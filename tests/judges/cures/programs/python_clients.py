"""The program for confluent-kafka, aiokafka and kafka-python. `settings` is a JSON object of source texts."""

import ast
import asyncio
import json
import logging
import sys
import threading
import time
from contextlib import suppress
from types import SimpleNamespace

lazy import aiokafka
lazy import confluent_kafka
lazy import kafka

job = SimpleNamespace()
input_ended = threading.Event()


def keywords():
    settings = json.loads(job.settings)
    return {"bootstrap_servers": job.servers} | {name: ast.literal_eval(text) for name, text in settings.items()}


def properties():
    return {"bootstrap.servers": job.servers, "log_level": 0} | json.loads(job.settings)


def records():
    pairs = (each.split(":") for each in job.records.split(","))
    return [(key.encode() or None, value.encode()) for key, value in pairs]


def begin(value):
    """Report a record, and return the seconds that it takes; None if the handler fails."""
    print("got", value.decode(), flush=True)
    return None if value.decode() == job.fails_on else int(job.slow_ms) / 1000 * (value == b"slow")


def finish(value, offset):
    """Report a processed record, and return the offset to commit, if any."""
    print("done", value.decode(), flush=True)
    return {"next": offset + 1, "own": offset, "stale": offset - 1 if value == b"last" else offset + 1}.get(job.commit)


def produce_with_confluent():
    producer = confluent_kafka.Producer(properties())
    if job.pipelines != "0":
        # Records would pile up while it waits for its producer id, and after a large batch it sends no further one.
        producer.list_topics(job.topic)
        time.sleep(2)
    errors = []
    for number, (key, value) in enumerate(records()):
        producer.produce(job.topic, value, key, on_delivery=lambda error, _: errors.append(error))
        if job.pipelines == "1" or (job.pipelines == "later" and number > 0):
            time.sleep(0.1)
        else:
            producer.flush()
            if errors[-1] and job.checks == "1":
                sys.exit(str(errors[-1]))
    producer.flush()


def consume_with_confluent():
    consumer = confluent_kafka.Consumer({"group.id": job.group, "enable.auto.commit": False} | properties())
    consumer.subscribe([job.topic])
    while not input_ended.is_set():
        if (record := consumer.poll(0.1)) is None or record.error():
            continue
        if (seconds := begin(record.value())) is None:
            break
        time.sleep(seconds)
        if (offset := finish(record.value(), record.offset())) is not None:
            with suppress(confluent_kafka.KafkaException):
                place = confluent_kafka.TopicPartition(record.topic(), record.partition(), offset)
                consumer.commit(offsets=[place], asynchronous=False)
    if job.commit == "at-close":
        with suppress(confluent_kafka.KafkaException):
            consumer.commit(asynchronous=False)
    consumer.close()


def produce_with_kafka_python():
    producer = kafka.KafkaProducer(**keywords())
    for key, value in records():
        result = producer.send(job.topic, value, key)
        if job.pipelines == "1":
            time.sleep(0.1)
        else:
            with suppress(*() if job.checks == "1" else [kafka.errors.KafkaError]):
                result.get()
    producer.close()


def consume_with_kafka_python():
    consumer = kafka.KafkaConsumer(job.topic, group_id=job.group, enable_auto_commit=False, **keywords())
    while not input_ended.is_set():
        for place, (record,) in consumer.poll(1_000, max_records=1).items():
            if (seconds := begin(record.value)) is None:
                input_ended.set()
                break
            time.sleep(seconds)
            if (offset := finish(record.value, record.offset)) is not None:
                with suppress(kafka.errors.KafkaError):
                    consumer.commit({place: kafka.OffsetAndMetadata(offset, "", -1)})
    consumer.close()


async def produce_with_aiokafka():
    async with aiokafka.AIOKafkaProducer(**keywords()) as producer:
        for key, value in records():
            await producer.send_and_wait(job.topic, value, key)


async def consume_with_aiokafka():
    working = asyncio.Lock()

    class FinishFirst(aiokafka.ConsumerRebalanceListener):
        async def on_partitions_revoked(self, revoked):
            async with working:
                return

        async def on_partitions_assigned(self, assigned):
            return

    consumer = aiokafka.AIOKafkaConsumer(group_id=job.group, enable_auto_commit=False, **keywords())
    consumer.subscribe([job.topic], listener=FinishFirst())
    async with consumer:
        while not input_ended.is_set():
            for place, (record,) in (await consumer.getmany(timeout_ms=100, max_records=1)).items():
                async with working:
                    if (seconds := begin(record.value)) is None:
                        return
                    if job.heartbeats == "1":
                        await asyncio.to_thread(time.sleep, seconds)
                    else:
                        time.sleep(seconds)  # noqa: ASYNC251 - the mistake
                    if (offset := finish(record.value, record.offset)) is not None:
                        with suppress(aiokafka.errors.KafkaError):
                            await consumer.commit({place: offset})


def watch_input():
    while sys.stdin.buffer.raw.read(1):
        pass
    input_ended.set()


if __name__ == "__main__":
    vars(job).update(word.split("=", 1) for word in sys.argv[1:])
    logging.disable(logging.CRITICAL)
    threading.Thread(target=watch_input, daemon=True).start()
    {
        ("confluent", "producer"): produce_with_confluent,
        ("confluent", "consumer"): consume_with_confluent,
        ("kafka-python", "producer"): produce_with_kafka_python,
        ("kafka-python", "consumer"): consume_with_kafka_python,
        ("aiokafka", "producer"): lambda: asyncio.run(produce_with_aiokafka()),
        ("aiokafka", "consumer"): lambda: asyncio.run(consume_with_aiokafka()),
    }[job.library, job.role]()
