"""Deletes topics, by name or by id.

Counterpart: kafka.server.ControllerApis.deleteTopics; KIP-516.
"""

from collections import Counter

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message, invalid_request_error
from minikafka.core.base.ids import ZERO_ID, TopicId
from minikafka.core.metadata.controller_commands import Charge, DeletedTopic, DeleteTopics, TopicRef, skip_quota_charge
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import TopicImage
from minikafka.core.metadata.metadata_records import TopicRemoved


def delete_topics(
    image: MetadataImage, command: DeleteTopics, charge_quota: Charge = skip_quota_charge
) -> Decision[tuple[DeletedTopic, ...]]:
    """Decide which topics to delete; results have the order of the request.

    A topic that is named twice, by name or by id, is not deleted: INVALID_REQUEST.

    Args:
        charge_quota: called with the number of partitions of each topic.

    Raises:
        KafkaError: TOPIC_DELETION_DISABLED if delete.topic.enable is false.
    """
    if not image.static_config.delete_topic_enable:
        raise KafkaError(ErrorCode.TOPIC_DELETION_DISABLED, "Topic deletion is disabled.")
    counts = Counter(command.topics)
    by_id: dict[TopicId, TopicRef] = {}
    results: dict[TopicRef, DeletedTopic] = {}
    # Ids first: if a name refers to the same topic, the name gets the error.
    for ref in sorted(counts, key=lambda ref: ref.name is not None):
        try:
            topic = _find_topic(image, ref, counts[ref])
        except KafkaError as error:
            results[ref] = DeletedTopic(ref.name, ref.topic_id, error.code, error.message)
            continue
        if topic.topic_id in by_id:
            del results[by_id.pop(topic.topic_id)]
            message = "The provided topic name maps to an ID that was already supplied."
            results[ref] = DeletedTopic(ref.name, topic.topic_id, ErrorCode.INVALID_REQUEST, message)
        else:
            by_id[topic.topic_id] = ref
            results[ref] = DeletedTopic(topic.name, topic.topic_id)
    records = []
    for topic_id, ref in by_id.items():
        try:
            charge_quota(len(image.topics[image.topic_names[topic_id]].partitions))
        except KafkaError as error:
            results[ref] = DeletedTopic(results[ref].name, topic_id, error.code, error.message)
        else:
            records.append(TopicRemoved(topic_id))
    return Decision(tuple(records), tuple(results[ref] for ref in counts if ref in results))


def _find_topic(image: MetadataImage, ref: TopicRef, count: int) -> TopicImage:
    """Return the topic to which `ref` refers, or raise KafkaError."""
    has_id = ref.topic_id != ZERO_ID
    if ref.name is not None and has_id:
        raise invalid_request_error("You may not specify both topic name and topic id.")
    if ref.name is None and not has_id:
        raise invalid_request_error("Neither topic name nor id were specified.")
    if count > 1:
        raise invalid_request_error("Duplicate topic id." if has_id else "Duplicate topic name.")
    topic = image.topic_by_id(ref.topic_id) if ref.name is None else image.topics.get(ref.name)
    if topic is None:
        raise error_with_default_message(ErrorCode.UNKNOWN_TOPIC_ID if has_id else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return topic
