"""Reads the quorum, the topic configs and the log sizes of any Kafka cluster, for its overview."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.overview import BrokerState, Overview
from minikafka.cluster.remote.remote_reader import RemoteReader
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.metadata.describe import TOPIC_SOURCE
from minikafka.core.metadata.image_parts import TOPIC_RESOURCE
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey


class QuorumState(NamedTuple):
    """The metadata quorum. A cluster with ZooKeeper has no voters, and the offset -1."""

    controller: int | None
    voters: tuple[int, ...]
    metadata_offset: int


def read_quorum(reader: RemoteReader) -> QuorumState:
    """Ask the quorum for its state, because Metadata names a random broker as the controller."""
    try:
        quorum = reader.describe_quorum()
    except KafkaError as error:
        if error.code != ErrorCode.UNSUPPORTED_VERSION:
            raise
        return QuorumState(reader.overview([]).controller, (), -1)
    voters = sorted(int(voter.replica_id) for voter in quorum.current_voters)
    return QuorumState(int(quorum.leader_id), tuple(voters), int(quorum.high_watermark))


def read_overview(reader: RemoteReader, *, with_topics: bool) -> Overview:
    """Return the state of the whole cluster. A stopped broker appears only if it has replicas."""
    state = reader.overview(None if with_topics else [], offsets=True)
    brokers = {broker.id: broker for broker in state.brokers}
    topics = dict(state.topics)
    if topics:
        configs = _read_topic_configs(reader, topics)
        sizes = _read_log_sizes(reader, brokers)
        for name, topic in state.topics.items():
            log_bytes = tuple(sizes[name, number] for number in range(len(topic.partitions)))
            topics[name] = replace(topic, config=configs[name], log_bytes=log_bytes)
    for partition in reader.replica_sets(None):
        for replica in partition.replicas:
            brokers.setdefault(replica, BrokerState(replica, "down", True, None, None, None))
    quorum = read_quorum(reader)
    return replace(
        state,
        controller=quorum.controller,
        metadata_offset=quorum.metadata_offset,
        brokers=tuple(brokers[broker] for broker in sorted(brokers)),
        topics=topics,
    )


def _read_topic_configs(reader: RemoteReader, names: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return the configs that were set for each topic."""
    resources = [{"resource_type": TOPIC_RESOURCE, "resource_name": name, "configuration_keys": None} for name in names]
    response = reader.send_to_any_broker(ApiKey.DESCRIBE_CONFIGS, {"resources": resources})
    configs = {}
    for result in response.results:
        raise_for_error_code(result.error_code, f"topic {result.resource_name!r}")
        entries = [entry for entry in result.configs if entry.config_source == TOPIC_SOURCE]
        configs[result.resource_name] = dict(sorted((entry.name, entry.value) for entry in entries))
    return configs


def _read_log_sizes(reader: RemoteReader, brokers: Iterable[int]) -> defaultdict[tuple[str, int], dict[int, int]]:
    """Return the size of each running replica, by partition and broker."""
    sizes: defaultdict[tuple[str, int], dict[int, int]] = defaultdict(dict)
    shape: Shape = {"topics": None}
    for broker in brokers:
        try:
            response = reader.send_request(broker, ApiKey.DESCRIBE_LOG_DIRS, shape)
        except ConnectionLost:
            continue  # it has stopped, and is not fenced yet
        raise_for_error_code(field_or_default(response, "error_code", ErrorCode.NONE))
        for topic in (topic for directory in response.results for topic in directory.topics):
            for log in topic.partitions:
                if not log.is_future_key:
                    sizes[topic.name, log.partition_index][broker] = int(log.partition_size)
    return sizes
