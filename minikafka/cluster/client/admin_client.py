"""AdminClient: manages the topics and groups of any Kafka cluster.

It builds the requests and reads the responses. The caller supplies the function that sends them,
so the same code works over TCP, within this process and in a simulation. Counterpart:
org.apache.kafka.clients.admin.Admin.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any
from uuid import UUID

from minikafka.cluster.client.errors import RETRY_S, is_retriable_error, raise_for_error_code
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import METADATA_PARTITION, TopicPartition
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.wire.shapes import Shape, create_topics_entry, field_or_default, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
from minikafka.unpatched import asyncio
lazy from minikafka.core.config.keys import ConfigInput
lazy from minikafka.core.config.values import format_config_value

type SendRequest = Callable[[int | None, ApiKey, Shape, int | None], Awaitable[Any]]
"""Takes a broker (None for one that reaches the controller), an API, a request, and the newest
version to use with that broker (None for any). Returns the response."""

EARLIEST = -2
LATEST = -1

_TOPIC_RESOURCE = 2
_BROKER_RESOURCE = 4
_SET = 0
_DELETE = 1
_PREFERRED_ELECTION = 0
_UNCLEAN_ELECTION = 1
_SET_FOR_TOPIC = 1
"""The source of a config that a topic overrides."""
_COMMIT_BY_NAME = 8
"""A version of OffsetCommit that has the names of topics."""
_POLICY = "cleanup.policy"


def default_replication_factor(brokers: Collection[object]) -> int:
    """Return the replicas of a topic for which the user gives no number. Kafka's own default is 1."""
    return min(3, len(brokers))


def metadata_request(topics: Iterable[str] | None, *, create: bool = False) -> Shape:
    """Return the request for the metadata of some topics, or with None of all."""
    wanted = None if topics is None else [{"name": name, "topic_id": None} for name in topics]
    return {"topics": wanted, "allow_auto_topic_creation": create}


def refuse_protected_topic(topic: str, consequence: str) -> None:
    """Raise INVALID_TOPIC_EXCEPTION for Kafka's internal topics and for that of the schema registry.

    A broker accepts some of these changes, but they would erase all offsets, transactions or schemas.
    """
    if is_internal_topic(topic) or topic == "_schemas":
        message = f"{topic} holds the state of the cluster or its registry, and {consequence}"
        raise KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, message)


class AdminClient:
    """The admin requests. Each method raises `KafkaError` if a broker rejects its request.

    Args:
        timeout_ms: the time that a broker has for a request.
        retry_s: how long to retry a request to a leader or a coordinator, as during a failover.
    """

    def __init__(self, send: SendRequest, *, timeout_ms: int = 30_000, retry_s: float = 0.0) -> None:
        self._send = send
        self._timeout_ms = timeout_ms
        self._retry_s = retry_s

    async def call_with_retries[T](self, step: Callable[[], Awaitable[T]], also_retry_on: ErrorCode | None = None) -> T:
        """Return the result of a step; repeat it after a temporary error, or after `also_retry_on`."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._retry_s
        while True:
            try:
                return await step()
            except (KafkaError, ConnectionLost) as error:
                code = error.code if isinstance(error, KafkaError) else ErrorCode.NETWORK_EXCEPTION
                is_retriable = is_retriable_error(error) and code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
                if not (is_retriable or code == also_retry_on) or loop.time() >= deadline:
                    raise
            await asyncio.sleep(RETRY_S)

    # --- topics ------------------------------------------------------------------------------

    async def create_topic(
        self,
        name: str,
        partitions: int = -1,
        replication_factor: int = -1,
        config: Mapping[str, ConfigInput] | None = None,
        replicas: Sequence[Sequence[int]] = (),
    ) -> UUID | None:
        """Create a topic, and return its id if the broker reports it.

        Args:
            partitions: -1 takes the broker's default, as for `replication_factor`.
            replicas: the brokers of each partition, in place of the two numbers.
        """
        configs = [(key, format_config_value(value)) for key, value in (config or {}).items()]
        topic = create_topics_entry(name, partitions, replication_factor, configs)
        if replicas:
            assignments = [
                {"partition_index": number, "broker_ids": list(brokers)} for number, brokers in enumerate(replicas)
            ]
            topic = {**topic, "num_partitions": -1, "replication_factor": -1, "assignments": assignments}
        shape: Shape = {"topics": [topic], "timeout": self._timeout_ms}
        response = await self._send(None, ApiKey.CREATE_TOPICS, shape, None)
        _raise_first_error(response.topics)
        topic_id: UUID | None = field_or_default(response.topics[0], "topic_id", None)
        return topic_id

    async def delete_topic(self, name: str) -> None:
        """Delete a topic."""
        shape: Shape = {
            "topics": [{"name": name, "topic_id": None}],
            "topic_names": [name],
            "timeout": self._timeout_ms,
        }
        _raise_first_error((await self._send(None, ApiKey.DELETE_TOPICS, shape, None)).responses)

    async def add_partitions(self, topic: str, total: int, *, validate_only: bool = False) -> None:
        """Raise the number of a topic's partitions to `total`."""
        # The number of partitions decides where a coordinator finds a group or a transaction.
        refuse_protected_topic(topic, "takes no new partitions")
        shape: Shape = {
            "topics": [{"name": topic, "count": total, "assignments": None}],
            "timeout": self._timeout_ms,
            "validate_only": validate_only,
        }
        _raise_first_error((await self._send(None, ApiKey.CREATE_PARTITIONS, shape, None)).results)

    async def leaders_by_partition(self, topic: str) -> dict[int, int]:
        """Return the leader of each partition; -1 if a partition has none."""
        partitions = (await self._topic_metadata(topic)).partitions
        return dict(sorted((entry.partition_index, entry.leader_id) for entry in partitions))

    async def _topic_metadata(self, topic: str) -> Any:
        (metadata,) = (await self._send(None, ApiKey.METADATA, metadata_request([topic]), None)).topics
        raise_for_error_code(metadata.error_code, f"topic {topic!r}")
        return metadata

    async def _partitions_by_leader(
        self, topic: str, partitions: Collection[int] | None = None
    ) -> dict[int, list[int]]:
        led: dict[int, list[int]] = {}
        for number, leader in (await self.leaders_by_partition(topic)).items():
            if partitions is None or number in partitions:
                if leader < 0:
                    raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{topic}-{number} has no leader")
                led.setdefault(leader, []).append(number)
        return led

    async def list_offsets(self, topic: str, partitions: Collection[int], timestamp_ms: int) -> dict[int, int]:
        """Return each partition's offset at a time, `EARLIEST` or `LATEST`; -1 after its end."""

        async def ask_leaders() -> dict[int, int]:
            offsets: dict[int, int] = {}
            for leader, numbers in (await self._partitions_by_leader(topic, partitions)).items():
                offsets |= await self.list_offsets_at(leader, topic, numbers, timestamp_ms)
            return offsets

        return await self.call_with_retries(ask_leaders)

    async def list_offsets_at(
        self, leader: int, topic: str, partitions: Sequence[int], timestamp_ms: int, isolation: int | None = 0
    ) -> dict[int, int]:
        """Work like `list_offsets`, but ask one leader once.

        Args:
            isolation: None also counts the records above the high watermark, as Kafka's tools do.
        """
        wanted = [
            {"partition_index": each, "current_leader_epoch": -1, "timestamp": timestamp_ms} for each in partitions
        ]
        topics = [{"name": topic, "partitions": wanted}]
        shape: Shape = {
            "replica_id": -2 if isolation is None else -1,
            "isolation_level": isolation or 0,
            "topics": topics,
        }
        (result,) = (await self._send(leader, ApiKey.LIST_OFFSETS, shape, None)).topics
        _raise_first_error(result.partitions)
        return {int(entry.partition_index): int(entry.offset) for entry in result.partitions}

    async def delete_all_records(self, topic: str) -> None:
        """Delete all records of a topic. Its offsets continue from where they are.

        Kafka deletes records only if `cleanup.policy` includes `delete`, so a compacted topic has
        that policy for the duration of this call.
        """
        refuse_protected_topic(topic, "cannot be emptied")
        await self._topic_metadata(topic)  # unlike the errors below, its error names a missing topic
        (policy,) = (entry for entry in await self.describe_configs(topic) if entry.name == _POLICY)
        # A leader applies a new policy a moment after the controller has accepted it.
        delete = partial(self.call_with_retries, partial(self._delete_records, topic), ErrorCode.POLICY_VIOLATION)
        if "delete" in policy.value or not policy.value:
            await delete()
            return
        former = policy.value if policy.config_source == _SET_FOR_TOPIC else None
        try:
            await self.alter_configs(topic, {_POLICY: "compact,delete"})
            await delete()
        finally:
            await self._restore_cleanup_policy(topic, former)

    async def _restore_cleanup_policy(self, topic: str, policy: str | None) -> None:
        try:
            await self.alter_configs(topic, {_POLICY: policy})
        except (KafkaError, ConnectionLost) as error:
            if not is_retriable_error(error):
                raise
            message = f"{topic} may still have {_POLICY}=compact,delete ({error}); set it back to compact"
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, message) from error

    async def _delete_records(self, topic: str) -> None:
        for leader, numbers in (await self._partitions_by_leader(topic)).items():
            partitions = [{"partition_index": number, "offset": LATEST} for number in numbers]
            shape: Shape = {"topics": [{"name": topic, "partitions": partitions}], "timeout": self._timeout_ms}
            (result,) = (await self._send(leader, ApiKey.DELETE_RECORDS, shape, None)).topics
            _raise_first_error(result.partitions)

    # --- replicas and leaders ----------------------------------------------------------------

    async def reassign(self, partition: TopicPartition, replicas: Sequence[int] | None) -> None:
        """Begin to move a partition to other brokers; None cancels its move."""
        target = {"partition_index": partition.partition, "replicas": replicas}
        shape: Shape = {
            "timeout": self._timeout_ms,
            "allow_replication_factor_change": True,
            "topics": [{"name": partition.topic, "partitions": [target]}],
        }
        response = await self._send(None, ApiKey.ALTER_PARTITION_REASSIGNMENTS, shape, None)
        _raise_first_error([response, *(result for topic in response.responses for result in topic.partitions)])

    async def elect_leaders(self, partitions: Iterable[TopicPartition], *, unclean: bool = False) -> None:
        """Request preferred or unclean elections. A partition that needs none is not an error."""
        kind = _UNCLEAN_ELECTION if unclean else _PREFERRED_ELECTION
        wanted = [{"topic": topic, "partitions": [number]} for topic, number in partitions]
        shape: Shape = {"timeout": self._timeout_ms, "election_type": kind, "topic_partitions": wanted}
        response = await self._send(None, ApiKey.ELECT_LEADERS, shape, None)
        raise_for_error_code(response.error_code)
        for topic in response.replica_election_results:
            _raise_first_error(
                result for result in topic.partition_result if result.error_code != ErrorCode.ELECTION_NOT_NEEDED
            )

    async def describe_quorum(self, broker: int | None = None) -> Any:
        """Return the state of the metadata quorum. Unlike Metadata, it names the real controller."""
        topic = {"topic_name": METADATA_PARTITION.topic, "partitions": [{"partition_index": 0}]}
        response = await self._send(broker, ApiKey.DESCRIBE_QUORUM, {"topics": [topic]}, None)
        raise_for_error_code(response.error_code)
        (quorum,) = response.topics[0].partitions
        raise_for_error_code(quorum.error_code)
        return quorum

    # --- configs -----------------------------------------------------------------------------

    async def describe_configs(self, topic_or_broker: str | int) -> list[Any]:
        """Return the config entries of a topic, or of the broker with an id, ordered by name."""
        broker, resource = _broker_and_config_resource(topic_or_broker)
        shape: Shape = {"resources": [{**resource, "configuration_keys": None}]}
        response = await self._send(broker, ApiKey.DESCRIBE_CONFIGS, shape, None)
        _raise_first_error(response.results)
        return sorted(response.results[0].configs, key=lambda entry: str(entry.name))

    async def alter_configs(self, topic_or_broker: str | int | None, changes: Mapping[str, ConfigInput | None]) -> None:
        """Set configs of a topic, of a broker, or with None of all brokers. The value None restores the default."""
        broker, resource = _broker_and_config_resource(topic_or_broker)
        configs = [
            {"name": name, "config_operation": _DELETE, "value": None}
            if value is None
            else {"name": name, "config_operation": _SET, "value": format_config_value(value)}
            for name, value in changes.items()
        ]
        shape: Shape = {"resources": [{**resource, "configs": configs}]}

        async def alter() -> None:
            response = await self._send(broker, ApiKey.INCREMENTAL_ALTER_CONFIGS, shape, None)
            _raise_first_error(response.responses)

        await self.call_with_retries(alter)

    # --- groups and transactions -------------------------------------------------------------

    async def coordinator(self, key: str, *, is_transactional: bool = False) -> int:
        """Return the broker that coordinates a group or a transactional id."""
        # Before version 4 (Kafka 3.0), the request and the response are about a single key.
        shape: Shape = {"key_type": int(is_transactional), "key": key, "coordinator_keys": [key]}
        response = await self._send(None, ApiKey.FIND_COORDINATOR, shape, None)
        results = field_or_default(response, "coordinators", [response])
        _raise_first_error(results)
        return int(results[0].node_id)

    async def describe_open_transaction(self, partition: TopicPartition, first_offset: int) -> str:
        """Name the transaction that begins at an offset, as far as the brokers reveal it."""
        owner = ""
        # The caller reports a failure anyway, and the client may lack the rights for these requests.
        with suppress(KafkaError, ConnectionLost):
            leader = (await self.leaders_by_partition(partition.topic))[partition.partition]
            shape: Shape = {"topics": [{"name": partition.topic, "partition_indexes": [partition.partition]}]}
            (topic,) = (await self._send(leader, ApiKey.DESCRIBE_PRODUCERS, shape, None)).topics
            for producer in topic.partitions[0].active_producers:
                if producer.current_txn_start_offset == first_offset:
                    owner = f" of producer {producer.producer_id}"
                    owner += await self._describe_transactional_id(producer.producer_id)
        return f"the open transaction{owner} at offset {first_offset} of {partition}"

    async def _describe_transactional_id(self, producer_id: int) -> str:
        cluster = await self._send(None, ApiKey.METADATA, {"topics": []}, None)
        shape: Shape = {"state_filters": [], "producer_id_filters": [producer_id]}
        for broker in cluster.brokers:
            for state in (await self._send(broker.node_id, ApiKey.LIST_TRANSACTIONS, shape, None)).transaction_states:
                return f" (transactional.id {state.transactional_id!a})"
        return ""

    async def list_groups(self, broker: int) -> Sequence[Any]:
        """Return an entry for each of the groups that a broker coordinates."""
        response = await self._send(broker, ApiKey.LIST_GROUPS, {}, None)
        raise_for_error_code(response.error_code)
        return list(response.groups)

    async def commit_offsets(self, group: str, offsets: Mapping[TopicPartition, int]) -> None:
        """Commit offsets for a group without members."""
        shape: Shape = {
            "group_id": group,
            "generation_id_or_member_epoch": -1,
            "member_id": "",
            "topics": group_entries_by_topic(
                (
                    topic,
                    {
                        "partition_index": number,
                        "committed_offset": offset,
                        "committed_leader_epoch": -1,
                        "committed_metadata": "",
                    },
                )
                for (topic, number), offset in offsets.items()
            ),
        }

        async def commit() -> None:
            broker = await self.coordinator(group)
            response = await self._send(broker, ApiKey.OFFSET_COMMIT, shape, _COMMIT_BY_NAME)
            for topic in response.topics:
                _raise_first_error(topic.partitions)

        await self.call_with_retries(commit)

    async def delete_group(self, group: str) -> None:
        """Delete a group without members, and its offsets."""
        messages = {
            ErrorCode.NON_EMPTY_GROUP: f"the group {group!a} has members; stop its consumers first",
            ErrorCode.GROUP_ID_NOT_FOUND: f"there is no group {group!a}",
        }

        async def delete() -> None:
            broker = await self.coordinator(group)
            shape: Shape = {"groups_names": [group]}
            (result,) = (await self._send(broker, ApiKey.DELETE_GROUPS, shape, None)).results
            raise_for_error_code(result.error_code, messages.get(ErrorCode(result.error_code)))

        await self.call_with_retries(delete)


def replicas_led_by(new_leader: int, replicas: Sequence[int], current_leader: int) -> tuple[int, ...]:
    """Return the replicas with `new_leader` first. If it has no replica, it replaces the last follower.

    >>> replicas_led_by(4, (1, 2, 3), current_leader=3)
    (4, 3, 1)
    """
    others = sorted((replica for replica in replicas if replica != new_leader), key=current_leader.__ne__)
    return (new_leader, *others)[: len(replicas)]


def _broker_and_config_resource(topic_or_broker: str | int | None) -> tuple[int | None, Shape]:
    """Return the broker to ask about the configs of a topic or a broker, and the resource."""
    if isinstance(topic_or_broker, str):
        return None, {"resource_type": _TOPIC_RESOURCE, "resource_name": topic_or_broker}
    name = "" if topic_or_broker is None else str(topic_or_broker)
    return topic_or_broker, {"resource_type": _BROKER_RESOURCE, "resource_name": name}


def _raise_first_error(results: Iterable[Any]) -> None:
    for result in results:
        raise_for_error_code(result.error_code, field_or_default(result, "error_message", None))
