"""Writes records that a share group will not process to its dead-letter topic (KIP-1191).

These are records that a member rejected, and records that were delivered too often. Counterpart:
ShareGroupDLQStateManager, ShareGroupDLQRecordFetcher.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from minikafka.broker.forwarding import forward_to_controller
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import wait_for
from minikafka.broker.services import BrokerServices
from minikafka.broker.shares.persister import back_off
from minikafka.broker.shares.share_group_config import share_group_config
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.metadata.image import TOPIC_RESOURCE
from minikafka.core.metadata.image_parts import TopicImage
from minikafka.core.records.batch import HEADER_BYTES, Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.shares.share_partition import DeadRecords
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.shapes import build_request, create_topics_entry
from minikafka.core.wire.versions import ApiKey

_ATTEMPTS = 5
_PRODUCE_TIMEOUT_MS = 30_000
_COPY_BYTES_MAX = 1 << 20
_CHANNEL = "dead-letters"
_ENABLE = "errors.deadletterqueue.group.enable"
# An offset delta or a timestamp delta may need some bytes more than in a batch of one record.
_DELTA_BYTES = 4


class DeadLetters:
    """The dead-letter topics of all share groups, for one broker."""

    def __init__(self, services: BrokerServices) -> None:
        self._services = services

    async def write(self, key: ShareKey, partition: Partition, dead_records: DeadRecords) -> bool:
        """Write records to the dead-letter topic; return False if that is impossible.

        Args:
            partition: the partition from which the group reads; this broker leads it.
        """
        try:
            records = list(self._build_records(key, partition, dead_records))
            topic = await self._find_or_create_topic(key.group_id)
            limit = self._services.metadata.image.topic_config(topic).max_message_bytes
            for batch in _split_into_batches(records, limit):
                await self._produce(key, batch)
        except KafkaError, ChannelClosed:
            return False
        return True

    # --- the records -----------------------------------------------------------------------

    def _build_records(self, key: ShareKey, partition: Partition, dead_records: DeadRecords) -> Iterator[DecodedRecord]:
        """Yield one record for each offset, with key and value only if the group copies them."""
        image = self._services.metadata.image
        config = share_group_config(image, key.group_id)
        copied: dict[int, DecodedRecord] = {}
        if config["errors.deadletterqueue.copy.record.enable"]:
            copied = _read_source_records(partition, dead_records)
        topic = image.topic_names.get(key.topic_id, str(key.topic_id))
        now_ms = self._services.clock.wall_ms()
        for offset in range(dead_records.first, dead_records.last + 1):
            source = copied.get(offset)
            headers = {
                "topic": topic,
                "partition": key.partition,
                "offset": offset,
                "group": key.group_id,
                "delivery.count": dead_records.delivery_count,
                "message": dead_records.reason,
            }
            yield DecodedRecord(
                0,
                now_ms,
                None if source is None else source.key,
                None if source is None else source.value,
                [(f"__dlq.errors.{name}", str(value).encode()) for name, value in headers.items()],
            )

    # --- the topic -------------------------------------------------------------------------

    def _look_up_and_validate_topic(self, group_id: str) -> tuple[str, TopicImage | None]:
        """Return the name and the state of the dead-letter topic.

        Raises:
            KafkaError: INVALID_CONFIG if the group may not write to the topic.
        """
        image = self._services.metadata.image
        name = str(share_group_config(image, group_id)["errors.deadletterqueue.topic.name"])
        topic = image.topics.get(name)
        broker = image.broker_config()
        prefix = broker.get_text("errors.deadletterqueue.topic.name.prefix") or ""
        enabled = image.configs.get((TOPIC_RESOURCE, name), {}).get(_ENABLE) == "true"
        if topic is None:
            enabled = bool(broker.get_parsed("errors.deadletterqueue.auto.create.topics.enable"))
        if not name or name.startswith("__") or not name.startswith(prefix) or not enabled:
            raise KafkaError(ErrorCode.INVALID_CONFIG)
        return name, topic

    async def _find_or_create_topic(self, group_id: str) -> str:
        """Return the name of the dead-letter topic; create the topic if it does not exist."""
        name, topic = self._look_up_and_validate_topic(group_id)
        if topic is None:
            await self._create_topic(name)
            services = self._services
            deadline_ms = services.clock.monotonic_ms() + services.config.request_timeout_ms
            await services.metadata.wait_until(lambda image: name in image.topics, deadline_ms)
        return name

    async def _create_topic(self, name: str) -> None:
        configs = {_ENABLE: "true", "message.timestamp.type": "CreateTime"}
        shape = {
            "topics": [create_topics_entry(name, -1, -1, configs.items())],
            "timeout": self._services.config.request_timeout_ms,
            "validate_only": False,
        }
        version = ApiKey.CREATE_TOPICS.max
        request = build_request(ApiKey.CREATE_TOPICS, version, shape)
        answer = await forward_to_controller(self._services, ApiKey.CREATE_TOPICS, version, request)
        code = ErrorCode(int(answer.topics[0].error_code))
        if code not in (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS):
            raise KafkaError(code)

    # --- producing -------------------------------------------------------------------------

    async def _produce(self, key: ShareKey, batch: Batch) -> None:
        """Write a batch; try again only after errors that Kafka retries."""
        error: Exception = KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        for attempt in range(_ATTEMPTS):
            if attempt:
                await back_off(self._services, attempt)
            name, topic = self._look_up_and_validate_topic(key.group_id)
            if topic is None:
                raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            index = key.partition % len(topic.partitions)
            state = self._services.metadata.image.partition(TopicPartition(name, index))
            if state is None or state.leader == NO_LEADER:
                continue
            part = ProduceTopic(name, topic.topic_id, [ProducePartition(index, memoryview(batch.view))])
            request = ProduceRequest(None, -1, _PRODUCE_TIMEOUT_MS, [part])
            channel = self._services.channels.to_broker(state.leader, _CHANNEL)
            try:
                version = ApiKey.PRODUCE.max
                answer: Any = await wait_for(channel.request(ApiKey.PRODUCE, version, request))
            except ChannelClosed as lost:
                error = lost
                continue
            code = ErrorCode(answer.topics[0].partitions[0].error_code)
            if code is ErrorCode.NONE:
                return
            error = KafkaError(code)
            if code is not ErrorCode.NOT_LEADER_OR_FOLLOWER:
                break
        raise error


def _read_source_records(partition: Partition, dead_records: DeadRecords) -> dict[int, DecodedRecord]:
    """Return the committed records by offset, as far as the log still has them."""
    records: dict[int, DecodedRecord] = {}
    log = partition.log
    offset = max(dead_records.first, log.log_start_offset)
    while offset <= dead_records.last:
        batches = log.read(offset, _COPY_BYTES_MAX, log.high_watermark, at_least_one=True).batches
        if not batches:
            break
        for batch in batches:
            if not batch.is_control:
                records.update((record.offset, record) for record in decode_records(batch))
        offset = batches[-1].next_offset
    return records


def _split_into_batches(records: Iterable[DecodedRecord], bytes_max: int) -> Iterator[Batch]:
    """Yield batches of at most `bytes_max` bytes, except for larger single records."""
    waiting: list[DecodedRecord] = []
    size = HEADER_BYTES
    for record in records:
        more = build_batch([record]).size - HEADER_BYTES + _DELTA_BYTES
        if waiting and size + more > bytes_max:
            yield build_batch(waiting)
            waiting = []
            size = HEADER_BYTES
        waiting.append(record)
        size += more
    if waiting:
        yield build_batch(waiting)
