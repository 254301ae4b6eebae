"""The share state of groups: which partitions need it, have it, or lose it.

Counterpart: the parts of GroupMetadataManager that deal with ShareGroup. KIP-932.
"""

from collections.abc import Iterable, Mapping, Sequence

from msgspec.structs import replace

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import NO_PARTITIONS, Partitions, group_partitions_by_topic
from minikafka.core.groups.records.share_group_records import (
    ShareGroupRecord,
    ShareStatePartitions,
    StoredStatePartitions,
)
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.share_group import ShareGroup, ShareMember


def end_state_initialization(table: GroupTable, group_id: str, partitions: Partitions, *, ok: bool) -> Decision[None]:
    """Store that the creation of share state succeeded or failed."""
    table.share_asked_ms.pop(group_id, None)
    group = table.shares.get(group_id)
    if group is None or not partitions:
        return NOTHING
    return Decision((_initialization_result_record(group, partitions, ok=ok),), None)


def topic_removal_records(groups: Iterable[ShareGroup], topic_ids: Sequence[TopicId]) -> tuple[ShareGroupRecord, ...]:
    """Return the records that remove deleted topics from share groups."""
    return tuple(
        _state_record_without_topics(group, topic_ids)
        for group in groups
        if any(topic_id in group.state.initialized or topic_id in group.state.initializing for topic_id in topic_ids)
    )


def partitions_to_delete_with_group(table: GroupTable, group_id: str) -> Partitions:
    """Return the partitions whose share state is deleted with a group; none if it has members."""
    group = table.shares.get(group_id)
    return {} if group is None or group.members else group.state.initialized


# --- offsets -----------------------------------------------------------------------------


def _get_empty_group(table: GroupTable, group_id: str) -> ShareGroup:
    group = table.shares.get(group_id)
    if group is None:
        raise table.not_found_error(group_id, "share")
    return _require_empty(group)


def _require_empty(group: ShareGroup) -> ShareGroup:
    if group.members:
        raise KafkaError(ErrorCode.NON_EMPTY_GROUP, "The group is not empty.")
    return group


def begin_alter_offsets(table: GroupTable, group_id: str, partitions: Partitions) -> Decision[int]:
    """Mark partitions for new share state, and return the state epoch to create it with.

    A group that does not exist is created.

    Raises:
        KafkaError: GROUP_ID_NOT_FOUND if it is another kind of group, NON_EMPTY_GROUP.
    """
    if group_id not in table.shares and table.has_group(group_id):
        text = f"Group {group_id} is not a share group."
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, text)
    group = _require_empty(table.shares.get(group_id) or ShareGroup(group_id))
    names = {topic_id: table.topics.by_id[topic_id].name for topic_id in partitions}
    return Decision((_state_record_marking_initializing(group, partitions, names),), group.epoch)


def begin_state_deletion(table: GroupTable, group_id: str, topic_ids: Sequence[TopicId]) -> Decision[Partitions]:
    """Stop assigning the partitions of these topics, and return those whose state must be deleted.

    Raises:
        KafkaError: as `begin_alter_offsets`.
    """
    group = _get_empty_group(table, group_id)
    state = group.state
    to_delete = {topic_id: state.initialized[topic_id] for topic_id in topic_ids if topic_id in state.initialized}
    for topic_id in topic_ids:
        topic = table.topics.by_id.get(topic_id)
        if topic_id in state.deleting and topic is not None:
            # An earlier deletion failed.
            to_delete[topic_id] = tuple(range(topic.partition_count))
    records = (_state_record_marking_deleting(group, tuple(to_delete)),) if to_delete else ()
    return Decision(records, to_delete)


def end_state_deletion(table: GroupTable, group_id: str, topic_ids: Sequence[TopicId]) -> Decision[None]:
    """Store that the share state of these topics is deleted."""
    group = table.shares.get(group_id)
    return NOTHING if group is None else Decision((_state_record_without_topics(group, topic_ids),), None)


# --- the record of share state -----------------------------------------------------------


def initialize_missing_state(
    table: GroupTable, group: ShareGroup, updated_member: ShareMember, records: list[ShareGroupRecord], now: Moment
) -> Partitions:
    """Return the partitions that need share state now, and add their record.

    Partitions of an earlier request are left out until `retry_ms` has passed.
    """
    state = group.state
    asked_ms = table.share_asked_ms.get(group.group_id)
    waits = asked_ms is not None and now.ms - asked_ms < table.limits.share.retry_ms
    covered = _merge_partitions(state.initialized, state.initializing if waits else NO_PARTITIONS)
    missing: list[tuple[TopicId, list[int]]] = []
    names: dict[TopicId, str] = {}
    for topic_id in table.topics.ids_of_existing(group.subscribed_topics(updated_member)):
        topic = table.topics.by_id[topic_id]
        known = covered.get(topic_id, ())
        missing.append((topic_id, [n for n in range(topic.partition_count) if n not in known]))
        names[topic_id] = topic.name
    to_initialize = group_partitions_by_topic(missing)
    if not to_initialize:
        return NO_PARTITIONS
    table.share_asked_ms[group.group_id] = now.ms
    records.append(_state_record_marking_initializing(group, to_initialize, names))
    return to_initialize


def _state_record_marking_initializing(
    group: ShareGroup, partitions: Partitions, names: Mapping[TopicId, str]
) -> ShareGroupRecord:
    """Return the record of a group whose partitions are getting share state."""
    state = group.state
    stored = replace(
        state,
        initializing=_merge_partitions(state.initializing, partitions),
        deleting=tuple(topic_id for topic_id in state.deleting if topic_id not in partitions),
        names={**state.names, **names},
    )
    return ShareStatePartitions(group.group_id, _drop_unused_topic_names(stored))


def _state_record_marking_deleting(group: ShareGroup, topic_ids: Sequence[TopicId]) -> ShareGroupRecord:
    """Return the record of a group while the share state of these topics is being deleted."""
    state = group.state
    stored = replace(
        state,
        initialized=_exclude_topics(state.initialized, topic_ids),
        deleting=tuple(dict.fromkeys((*state.deleting, *topic_ids))),
    )
    return ShareStatePartitions(group.group_id, _drop_unused_topic_names(stored))


def _initialization_result_record(group: ShareGroup, partitions: Partitions, *, ok: bool) -> ShareGroupRecord:
    """Return the record of a group after the creation of share state succeeded or failed."""
    state = group.state
    left = _subtract_partitions(state.initializing, partitions)
    initialized = _merge_partitions(state.initialized, partitions) if ok else state.initialized
    stored = replace(state, initializing=left, initialized=initialized)
    return ShareStatePartitions(group.group_id, _drop_unused_topic_names(stored))


def _state_record_without_topics(group: ShareGroup, topic_ids: Sequence[TopicId]) -> ShareGroupRecord:
    """Return the record of a group without these topics."""
    state = group.state
    stored = replace(
        state,
        initializing=_exclude_topics(state.initializing, topic_ids),
        initialized=_exclude_topics(state.initialized, topic_ids),
        deleting=tuple(topic_id for topic_id in state.deleting if topic_id not in topic_ids),
    )
    return ShareStatePartitions(group.group_id, _drop_unused_topic_names(stored))


def _exclude_topics(partitions: Partitions, topic_ids: Sequence[TopicId]) -> Partitions:
    return {topic_id: numbers for topic_id, numbers in partitions.items() if topic_id not in topic_ids}


def _merge_partitions(left: Partitions, right: Partitions) -> Partitions:
    return group_partitions_by_topic((*left.items(), *right.items()))


def _subtract_partitions(left: Partitions, right: Partitions) -> Partitions:
    return group_partitions_by_topic(
        (topic_id, [number for number in numbers if number not in right.get(topic_id, ())])
        for topic_id, numbers in left.items()
    )


def _drop_unused_topic_names(state: StoredStatePartitions) -> StoredStatePartitions:
    """Remove the names of topics that the state no longer contains."""
    used = {**state.initializing, **state.initialized, **dict.fromkeys(state.deleting, ())}
    return replace(state, names={topic_id: state.names[topic_id] for topic_id in used})
