"""Clients lose Kafka's races in virtual time, too. The trials of the profile `races` add faults."""

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka import sim

ORDERS = TopicPartition("orders", 0)


async def end_offset(consumer):
    return (await consumer.end_offsets([ORDERS]))[ORDERS]


@sim.test(seeds=3, topics={"orders": 1}, races=True)
async def test_first_end_offset_lacks_a_write_with_acks_1(s):
    async def application():
        servers = {"bootstrap_servers": s.bootstrap_servers}
        async with AIOKafkaProducer(**servers) as producer, AIOKafkaConsumer(**servers) as consumer:
            await producer.send_and_wait("orders", b"one coffee")
            await s.sleep(0.5)
            assert [await end_offset(consumer), await end_offset(consumer)] == [0, 1]

    await s.host("shop").spawn(application())
    assert [event.reason for event in s.cluster.events.filter(kind="race")] == ["replication"]
