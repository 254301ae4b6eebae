"""Real clients behind one interface. Each method returns as soon as the client has the response."""

import aiokafka
import aiokafka.admin
import confluent_kafka
import confluent_kafka.admin

from tests.support.patience import PATIENCE_S

TOPIC = "orders"
GROUP = "billing"
TRANSACTIONAL_ID = "shop"


class ConfluentClients:
    """confluent-kafka. Its calls block, so the cluster needs a thread of its own."""

    async def start(self, servers):
        quick = {"reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 100, "retry.backoff.ms": 10, "log_level": 0}
        settings = {"bootstrap.servers": servers, **quick}
        self._plain = confluent_kafka.Producer({**settings, "acks": "all", "enable.idempotence": True})
        self._transactional = confluent_kafka.Producer({**settings, "transactional.id": TRANSACTIONAL_ID})
        self._consumer = confluent_kafka.Consumer({**settings, "group.id": GROUP, "enable.auto.commit": False})
        self._admin = confluent_kafka.admin.AdminClient(settings)
        self._transactional.init_transactions(PATIENCE_S)

    async def close(self):
        self._consumer.close()
        del self._plain, self._transactional, self._admin

    async def write(self, value):
        return _deliver(self._plain, value)

    async def transact(self, value, *, commit):
        """Write a record and its offset in one transaction, and return that offset."""
        producer = self._transactional
        producer.begin_transaction()
        offset = _deliver(producer, value)
        position = confluent_kafka.TopicPartition(TOPIC, 0, offset)
        producer.send_offsets_to_transaction([position], self._consumer.consumer_group_metadata(), PATIENCE_S)
        (producer.commit_transaction if commit else producer.abort_transaction)(PATIENCE_S)
        return offset

    async def commit(self, offset):
        position = confluent_kafka.TopicPartition(TOPIC, 0, offset)
        while True:
            try:
                self._consumer.commit(offsets=[position], asynchronous=False)
            except confluent_kafka.KafkaException as error:
                # librdkafka gives up after two retries while the coordinator moves.
                if "COORD" not in error.args[0].name() and error.args[0].name() != "_TRANSPORT":
                    raise
            else:
                return

    async def create_topic(self, name):
        self._admin.create_topics([confluent_kafka.admin.NewTopic(name, 1, 3)])[name].result()

    async def delete_topic(self, name):
        self._admin.delete_topics([name])[name].result()

    async def set_retention(self, ms):
        admin = confluent_kafka.admin
        entry = admin.ConfigEntry("retention.ms", str(ms), incremental_operation=admin.AlterConfigOpType.SET)
        resource = admin.ConfigResource("topic", TOPIC, incremental_configs=[entry])
        self._admin.incremental_alter_configs([resource])[resource].result()


def _deliver(producer, value):
    reports = []
    producer.produce(TOPIC, value, partition=0, on_delivery=lambda *report: reports.append(report))
    producer.flush(PATIENCE_S)
    ((error, message),) = reports
    assert error is None
    return message.offset()


class AiokafkaClients:
    """aiokafka, in the event loop of the cluster."""

    async def start(self, servers):
        self._settings = settings = {"bootstrap_servers": servers, "retry_backoff_ms": 10}
        self._plain = aiokafka.AIOKafkaProducer(**settings, acks="all", enable_idempotence=True)
        self._transactional = aiokafka.AIOKafkaProducer(**settings, transactional_id=TRANSACTIONAL_ID)
        self._consumer = aiokafka.AIOKafkaConsumer(**settings, group_id=GROUP, enable_auto_commit=False)
        self._admin = aiokafka.admin.AIOKafkaAdminClient(**settings)
        for client in (self._plain, self._transactional, self._consumer, self._admin):
            await client.start()
        self._consumer.assign([_PARTITION])
        self._consumer.pause(_PARTITION)

    async def close(self):
        for client in (self._plain, self._transactional, self._consumer):
            await client.stop()
        await self._admin.close()

    async def write(self, value):
        return (await self._plain.send_and_wait(TOPIC, value, partition=0)).offset

    async def transact(self, value, *, commit):
        """Write a record and its offset in one transaction, and return that offset."""
        producer = self._transactional
        await producer.begin_transaction()
        offset = (await producer.send_and_wait(TOPIC, value, partition=0)).offset
        await producer.send_offsets_to_transaction({_PARTITION: offset}, GROUP)
        await (producer.commit_transaction if commit else producer.abort_transaction)()
        return offset

    async def commit(self, offset):
        await self._consumer.commit({_PARTITION: offset})

    async def create_topic(self, name):
        response = await self._admin.create_topics([aiokafka.admin.NewTopic(name, 1, 3)])
        assert [error for _, error, _ in response.topic_errors] == [0]

    async def delete_topic(self, name):
        response = await self._admin.delete_topics([name])
        assert [error for _, error in response.topic_error_codes] == [0]

    async def set_retention(self, ms):
        from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType

        resource = ConfigResource(ConfigResourceType.TOPIC, TOPIC, {"retention.ms": str(ms)})
        (response,) = await self._admin.alter_configs([resource])
        assert [result[0] for result in response.resources] == [0]


_PARTITION = aiokafka.TopicPartition(TOPIC, 0)
