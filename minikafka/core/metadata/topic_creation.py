"""Creates topics, and adds partitions to them.

Pure functions; placements and topic ids come from the generators that are passed in. Each topic
of a request succeeds or fails on its own. Error messages are Kafka's own. Counterpart:
org.apache.kafka.controller.ReplicationControlManager, kafka.server.ControllerApis; KIP-4,
KIP-195, KIP-516, KIP-525.
"""

import uuid
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_config_error, invalid_request_error
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, BrokerId, TopicId
from minikafka.core.base.seeds import Generator
from minikafka.core.metadata.assignments import check_manual_replica_assignment, invalid_assignment_error
from minikafka.core.metadata.configs import check_topic_configs
from minikafka.core.metadata.controller_commands import (
    Charge,
    CreatePartitions,
    CreateTopics,
    NewPartitions,
    NewPartitionsResult,
    NewTopic,
    NewTopicResult,
    skip_quota_charge,
)
from minikafka.core.metadata.describe import effective_topic_configs
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import TOPIC_RESOURCE
from minikafka.core.metadata.leadership import new_partition_record
from minikafka.core.metadata.metadata_records import ConfigChanged, MetadataRecord, PartitionCreated, TopicCreated
from minikafka.core.metadata.names import check_topic_name, collision_key
from minikafka.core.metadata.placement import place_replicas

PARTITIONS_PER_REQUEST_MAX = 10_000


def create_topics(
    image: MetadataImage,
    command: CreateTopics,
    placement: Generator,
    new_id: Callable[[], uuid.UUID],
    charge_quota: Charge = skip_quota_charge,
) -> Decision[tuple[NewTopicResult, ...]]:
    """Decide on new topics; the results have the order of the request.

    A name that appears twice has a single result at the end: INVALID_REQUEST.

    Args:
        charge_quota: called with the number of partitions of each valid topic.

    Raises:
        KafkaError: POLICY_VIOLATION, the request is for too many partitions.
    """
    counts = Counter(topic.name for topic in command.topics)
    default = image.static_config.num_partitions
    _check_partitions_per_request(
        (
            len(topic.assignments) or (default if topic.num_partitions == -1 else topic.num_partitions)
            for topic in command.topics
            if counts[topic.name] == 1
        ),
        "Excessively large number of partitions per request.",
    )
    taken_names = _existing_topics_by_collision_key(image, counts)
    records: list[MetadataRecord] = []
    results = []
    for topic in command.topics:
        if counts[topic.name] > 1:
            continue
        try:
            created, result = _create_topic(image, topic, taken_names, placement, new_id)
            charge_quota(result.num_partitions)
        except KafkaError as error:
            results.append(NewTopicResult(topic.name, error.code, error.message))
        else:
            records += created
            results.append(result)
    results += [
        NewTopicResult(name, ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
        for name, count in counts.items()
        if count > 1
    ]
    return Decision(() if command.validate_only else tuple(records), tuple(results))


def _create_topic(
    image: MetadataImage,
    topic: NewTopic,
    taken_names: Mapping[str, str],
    placement: Generator,
    new_id: Callable[[], uuid.UUID],
) -> tuple[list[MetadataRecord], NewTopicResult]:
    """Return the records of one topic and its result; raises KafkaError if the topic is invalid."""
    _check_new_name(image, topic.name, taken_names)
    overrides = _require_non_null_configs(topic)
    check_topic_configs(image.broker_config(), overrides)
    topic_id = new_id()
    if topic.assignments:
        partitions = _manually_assigned_partitions(image, topic, topic_id)
    else:
        partitions = _place_partitions(image, topic, topic_id, placement)
    records: list[MetadataRecord] = [TopicCreated(topic.name, topic_id)]
    records += [ConfigChanged(TOPIC_RESOURCE, topic.name, name, value) for name, value in overrides.items()]
    records += partitions
    configs = effective_topic_configs(image, overrides, as_written=True)
    result = NewTopicResult(
        name=topic.name,
        topic_id=topic_id,
        num_partitions=len(partitions),
        replication_factor=len(partitions[0].replicas),
        configs=tuple(sorted(configs, key=lambda entry: entry.name)),
    )
    return records, result


def _check_new_name(image: MetadataImage, name: str, taken_names: Mapping[str, str]) -> None:
    if name == CLUSTER_METADATA_TOPIC:
        raise invalid_request_error(f"Creation of internal topic {name} is prohibited.")
    if name in image.topics:
        raise KafkaError(ErrorCode.TOPIC_ALREADY_EXISTS, f"Topic '{name}' already exists.")
    check_topic_name(name)
    other = taken_names.get(collision_key(name) or "")
    if other is not None:
        raise KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, f"Topic '{name}' collides with existing topic: {other}")


def _existing_topics_by_collision_key(image: MetadataImage, new_topics: Iterable[str]) -> dict[str, str]:
    """Return the existing topics with which a new name could collide, by collision key."""
    keys = [key for name in new_topics if (key := collision_key(name))]
    # Look up each spelling of the new names, unless there are fewer topics than spellings.
    candidates: Iterable[str] = image.topics
    if sum(2 ** key.count("_") for key in keys) < len(image.topics):
        candidates = (name for key in keys for name in _spellings(key) if name in image.topics)
    return {key: name for name in sorted(candidates) if (key := collision_key(name))}


def _spellings(key: str) -> list[str]:
    """Return all names that have this collision key."""
    first, *parts = key.split("_")
    names = [first]
    for part in parts:
        names = [name + separator + part for name in names for separator in "._"]
    return names


def _require_non_null_configs(topic: NewTopic) -> dict[str, str]:
    nulls = [name for name, value in topic.configs if value is None]
    if nulls:
        raise invalid_config_error(f"Null value not supported for topic configs: {','.join(nulls)}")
    return {name: value for name, value in topic.configs if value is not None}


def _place_partitions(
    image: MetadataImage, topic: NewTopic, topic_id: TopicId, generator: Generator
) -> list[PartitionCreated]:
    """Return partitions with replicas that the controller chose."""
    if topic.replication_factor < -1 or topic.replication_factor == 0:
        raise KafkaError(
            ErrorCode.INVALID_REPLICATION_FACTOR,
            "Replication factor must be larger than 0, or -1 to use the default value.",
        )
    if topic.num_partitions < -1 or topic.num_partitions == 0:
        raise KafkaError(ErrorCode.INVALID_PARTITIONS, "Number of partitions was set to an invalid non-positive value.")
    config = image.static_config
    count = config.num_partitions if topic.num_partitions == -1 else topic.num_partitions
    factor = config.default_replication_factor if topic.replication_factor == -1 else topic.replication_factor
    try:
        placed = place_replicas(image.brokers.values(), count, factor, generator)
    except KafkaError as error:
        raise KafkaError(error.code, f"Unable to replicate the partition {factor} time(s): {error.message}") from error
    return _partition_records(image, topic_id, 0, placed)


def _manually_assigned_partitions(image: MetadataImage, topic: NewTopic, topic_id: TopicId) -> list[PartitionCreated]:
    """Return partitions with the replicas that the client chose."""
    for given, what in ((topic.replication_factor, "replication factor"), (topic.num_partitions, "numPartitions")):
        if given != -1:
            raise invalid_request_error(f"A manual partition assignment was specified, but {what} was not set to -1.")
    wanted: dict[int, tuple[BrokerId, ...]] = {}
    factor: int | None = None
    for number, replicas in topic.assignments:
        if number in wanted:
            raise invalid_assignment_error(f"Found multiple manual partition assignments for partition {number}")
        _check_assignment(image, number, replicas, factor)
        factor = len(replicas)
        wanted[number] = replicas
    if any(number not in wanted for number in range(len(wanted))):
        raise invalid_assignment_error("partitions should be a consecutive 0-based integer sequence")
    return _partition_records(image, topic_id, 0, [wanted[number] for number in range(len(wanted))])


def _check_assignment(
    image: MetadataImage, partition_index: int, replicas: Sequence[BrokerId], factor: int | None
) -> None:
    """Raise KafkaError INVALID_REPLICA_ASSIGNMENT if the replicas are invalid for the partition."""
    check_manual_replica_assignment(image, replicas)
    if factor is not None and len(replicas) != factor:
        raise invalid_assignment_error(
            f"The manual partition assignment includes a partition with {len(replicas)} "
            "replica(s), but this is not consistent with previous partitions, which have "
            f"{factor} replica(s)."
        )
    if not any(image.is_broker_active(broker_id) for broker_id in replicas):
        raise invalid_assignment_error(
            f"All brokers specified in the manual partition assignment for partition {partition_index} "
            "are fenced or in controlled shutdown."
        )


def _partition_records(
    image: MetadataImage, topic_id: TopicId, first_index: int, replica_lists: Sequence[tuple[BrokerId, ...]]
) -> list[PartitionCreated]:
    records = []
    for number, replicas in enumerate(replica_lists, first_index):
        record = new_partition_record(topic_id, number, replicas, image.is_broker_active)
        if record is None:
            raise KafkaError(
                ErrorCode.INVALID_REPLICATION_FACTOR,
                f"Unable to replicate the partition {len(replicas)} time(s): All brokers are "
                "currently fenced or in controlled shutdown.",
            )
        records.append(record)
    return records


def create_partitions(
    image: MetadataImage, command: CreatePartitions, placement: Generator, charge_quota: Charge = skip_quota_charge
) -> Decision[tuple[NewPartitionsResult, ...]]:
    """Decide on new partitions of existing topics.

    A name that appears twice has a single result at the beginning: INVALID_REQUEST.

    Args:
        charge_quota: called with the number of new partitions of each topic, if they are valid.

    Raises:
        KafkaError: POLICY_VIOLATION, the request is for too many partitions.
    """
    counts = Counter(topic.name for topic in command.topics)
    _check_partitions_per_request(
        (
            topic.count - len(image.topics[topic.name].partitions)
            for topic in command.topics
            if counts[topic.name] == 1 and topic.name in image.topics
        ),
        "Excessively large number of additional partitions per request.",
    )
    results = [
        NewPartitionsResult(name, ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
        for name, count in counts.items()
        if count > 1
    ]
    records: list[MetadataRecord] = []
    for topic in command.topics:
        if counts[topic.name] > 1:
            continue
        try:
            created = _add_partitions(image, topic, placement)
            charge_quota(len(created))
        except KafkaError as error:
            results.append(NewPartitionsResult(topic.name, error.code, error.message))
        else:
            records += created
            results.append(NewPartitionsResult(topic.name))
    return Decision(() if command.validate_only else tuple(records), tuple(results))


def _add_partitions(image: MetadataImage, request: NewPartitions, placement: Generator) -> list[PartitionCreated]:
    """Return the records of a topic's new partitions; raises KafkaError if the request is invalid."""
    topic = image.topics.get(request.name)
    if topic is None:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    present = len(topic.partitions)
    if request.count == present:
        raise KafkaError(ErrorCode.INVALID_PARTITIONS, f"Topic already has {present} partition(s).")
    if request.count < present:
        raise KafkaError(
            ErrorCode.INVALID_PARTITIONS,
            f"The topic {request.name} currently has {present} partition(s); {request.count} would not be an increase.",
        )
    additional = request.count - present
    factor = len(topic.partitions[0].replicas)
    if request.assignments is None:
        placed: Sequence[tuple[BrokerId, ...]] = place_replicas(image.brokers.values(), additional, factor, placement)
        return _partition_records(image, topic.topic_id, present, placed)
    if len(request.assignments) != additional:
        raise invalid_assignment_error(
            f"Attempted to add {additional} additional partition(s), but only "
            f"{len(request.assignments)} assignment(s) were specified."
        )
    for number, replicas in enumerate(request.assignments, present):
        _check_assignment(image, number, replicas, factor)
    return _partition_records(image, topic.topic_id, present, request.assignments)


def _check_partitions_per_request(partitions: Iterable[int], message: str) -> None:
    """Reject a request as a whole; a typing error could otherwise take all memory."""
    if sum(max(0, count) for count in partitions) > PARTITIONS_PER_REQUEST_MAX:
        raise KafkaError(ErrorCode.POLICY_VIOLATION, message)
