"""Code with each of Kafka's four races, and its corrected twin, for three client libraries.

Each function gets a client and a new name, and returns True if it has found what it expected.
All clients have their default settings and client ids.
"""

import asyncio
import time
from contextlib import ExitStack, suppress

import aiokafka
import aiokafka.admin
import aiokafka.errors
import confluent_kafka
import confluent_kafka.admin
import kafka
import kafka.admin
import kafka.errors

TIMEOUT_S = 120
STALL_S = 3


class ConfluentKafka:
    def __init__(self, servers, stack: ExitStack):
        self.settings = {"bootstrap.servers": servers, "log_level": 0}
        self.admin = confluent_kafka.admin.AdminClient(self.settings)
        self.stack = stack

    def create_topic(self, topic):
        brokers = len(self.admin.list_topics(timeout=TIMEOUT_S).brokers)
        self.admin.create_topics([confluent_kafka.admin.NewTopic(topic, 1, brokers)])[topic].result(TIMEOUT_S)

    def topics(self):
        return self.admin.list_topics(timeout=TIMEOUT_S).topics

    def write(self, topic, acks):
        self.producer = confluent_kafka.Producer({**self.settings, "acks": acks})
        self.producer.produce(topic, b"one coffee")
        assert self.producer.flush(TIMEOUT_S) == 0

    def write_in_transaction(self, topic):
        self.producer = confluent_kafka.Producer({**self.settings, "transactional.id": topic})
        self.producer.init_transactions(TIMEOUT_S)
        self.producer.begin_transaction()
        self.producer.produce(topic, b"one coffee")
        self.producer.commit_transaction(TIMEOUT_S)

    def stable_offset(self, topic):
        partition = confluent_kafka.TopicPartition(topic, 0)
        options = {"isolation_level": confluent_kafka.IsolationLevel.READ_COMMITTED, "request_timeout": TIMEOUT_S}
        latest = {partition: confluent_kafka.admin.OffsetSpec.latest()}
        try:
            return self.admin.list_offsets(latest, **options)[partition].result().offset
        except confluent_kafka.KafkaException:
            return None

    def uses_new_group(self, name, check):
        """librdkafka does not ask again for the offset of an assigned partition (its issue 5586)."""
        self.create_topic(name)
        self.write(name, acks="all")
        partition = confluent_kafka.TopicPartition(name, 0)
        consumer = confluent_kafka.Consumer({**self.settings, "group.id": name, "auto.offset.reset": "earliest"})
        self.stack.callback(consumer.close)

        def gets_offsets():
            with suppress(confluent_kafka.KafkaException):
                return consumer.committed([partition], TIMEOUT_S)
            return None

        if check is polling:
            assert polling(gets_offsets)
        consumer.assign([partition])
        for _ in range(TIMEOUT_S if check is polling else STALL_S):
            message = consumer.poll(1)
            if message is not None and message.error() is None:
                return True
        return False


class KafkaPython:
    def __init__(self, servers, stack: ExitStack):
        self.servers = servers
        self.stack = stack
        self.admin = kafka.KafkaAdminClient(bootstrap_servers=servers)
        self.consumer = kafka.KafkaConsumer(bootstrap_servers=servers, isolation_level="read_committed")
        stack.callback(self.admin.close)
        stack.callback(self.consumer.close)

    def create_topic(self, topic):
        self.admin.create_topics([kafka.admin.NewTopic(topic, 1, len(self.admin.describe_cluster()["brokers"]))])

    def topics(self):
        return self.admin.list_topics()

    def write(self, topic, acks):
        producer = kafka.KafkaProducer(bootstrap_servers=self.servers, acks=acks)
        self.stack.callback(producer.close)
        producer.send(topic, b"one coffee").get(TIMEOUT_S)

    def write_in_transaction(self, topic):
        producer = kafka.KafkaProducer(bootstrap_servers=self.servers, transactional_id=topic)
        self.stack.callback(producer.close)
        producer.init_transactions()
        producer.begin_transaction()
        producer.send(topic, b"one coffee")
        producer.commit_transaction()

    def stable_offset(self, topic):
        partition = kafka.TopicPartition(topic, 0)
        return self.consumer.end_offsets([partition])[partition]

    def uses_new_group(self, name, check):
        def gets_offsets():
            with suppress(kafka.errors.BrokerResponseError):
                return self.admin.list_group_offsets(name) is not None
            return False

        return check(gets_offsets)


class Aiokafka:
    def __init__(self, servers, stack: ExitStack):
        self.servers = servers
        self.stack = stack
        self.run = stack.enter_context(asyncio.Runner()).run
        self.admin = self.start(aiokafka.admin.AIOKafkaAdminClient)
        self.consumer = self.start(aiokafka.AIOKafkaConsumer, isolation_level="read_committed")

    def start(self, client_class, **settings):
        async def create():
            client = client_class(bootstrap_servers=self.servers, **settings)
            await client.start()
            return client

        client = self.run(create())
        stop = client.stop if hasattr(client, "stop") else client.close
        self.stack.callback(lambda: self.run(stop()))
        return client

    def create_topic(self, topic):
        self.run(self.admin.create_topics([aiokafka.admin.NewTopic(topic, 1, self.broker_count())]))

    def broker_count(self):
        return len(self.run(self.admin.describe_cluster())["brokers"])

    def topics(self):
        return self.run(self.admin.list_topics())

    def write(self, topic, acks):
        self.run(self.start(aiokafka.AIOKafkaProducer, acks=acks).send_and_wait(topic, b"one coffee"))

    def write_in_transaction(self, topic):
        async def write(producer):
            async with producer.transaction():
                await producer.send(topic, b"one coffee")

        self.run(write(self.start(aiokafka.AIOKafkaProducer, transactional_id=topic)))

    def stable_offset(self, topic):
        partition = aiokafka.TopicPartition(topic, 0)
        return self.run(self.consumer.end_offsets([partition]))[partition]

    def uses_new_group(self, name, check):
        """aiokafka ignores the error of the whole response, and returns no partitions."""
        partition = aiokafka.TopicPartition(name, 0)

        def gets_offsets():
            with suppress(aiokafka.errors.KafkaError):
                return partition in self.run(self.admin.list_consumer_group_offsets(name, partitions=[partition]))
            return False

        return check(gets_offsets)


LIBRARIES = {"confluent-kafka": ConfluentKafka, "kafka-python": KafkaPython, "aiokafka": Aiokafka}


def at_once(look):
    return look()


def polling(look):
    deadline = time.monotonic() + TIMEOUT_S
    while not look():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


def _create_ready_topic(client, topic):
    client.create_topic(topic)
    assert polling(lambda: topic in client.topics())
    assert polling(lambda: client.stable_offset(topic) == 0)


def lists_new_topic(client, name, check):
    client.topics()
    client.create_topic(name)
    return check(lambda: name in client.topics())


def finds_record_of_acks_1(client, name, check):
    _create_ready_topic(client, name)
    client.write(name, acks=1)
    return check(lambda: client.stable_offset(name) == 1)


def finds_committed_record(client, name, check):
    _create_ready_topic(client, name)
    client.write_in_transaction(name)
    return check(lambda: bool(client.stable_offset(name)))


def reaches_first_coordinator(client, name, check):
    return client.uses_new_group(name, check)


RACES = {
    "metadata": lists_new_topic,
    "replication": finds_record_of_acks_1,
    "transaction": finds_committed_record,
    "coordinator": reaches_first_coordinator,
}


def succeeds(race, library, check, servers, name="orders"):
    """Run the code of a race, which checks its result `at_once` or by `polling`."""
    with ExitStack() as stack:
        return RACES[race](LIBRARIES[library](servers, stack), name, check)
