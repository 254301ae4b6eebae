"""One service with aiokafka's default acks=1, written with each of the library's ways to read, write and commit.

The variable WAYS chooses one of each. The result names its order only in a header.
"""

import os

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition


async def iterate(consumer):
    return await anext(consumer)


async def getone(consumer):
    return await consumer.getone()


async def getmany(consumer):
    while not (found := await consumer.getmany(timeout_ms=1000, max_records=1)):
        pass
    [[record]] = found.values()
    return record


async def send(producer, headers):
    await (await producer.send("invoices", b"paid", partition=0, headers=headers))


async def send_and_wait(producer, headers):
    await producer.send_and_wait("invoices", b"paid", partition=0, headers=headers)


async def send_batch(producer, headers):
    batch = producer.create_batch()
    batch.append(key=None, value=b"paid", timestamp=None, headers=headers)
    await (await producer.send_batch(batch, "invoices", partition=0))


async def commit_position(consumer, order):
    await consumer.commit()


async def commit_offset(consumer, order):
    await consumer.commit(offsets={TopicPartition(order.topic, order.partition): order.offset + 1})


async def main(bootstrap):
    read, write, commit = (globals()[name] for name in os.environ["WAYS"].split())
    options = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    orders = AIOKafkaConsumer("orders", bootstrap_servers=bootstrap, **options)
    invoices = AIOKafkaProducer(bootstrap_servers=bootstrap)
    async with orders, invoices:
        while True:
            order = await read(orders)
            await write(invoices, [("order", order.value)])
            await commit(orders, order)
