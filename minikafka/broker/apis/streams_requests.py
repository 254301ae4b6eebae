"""Helpers for the APIs of streams groups. KIP-1071."""

from collections.abc import Iterable, Sequence

from minikafka.broker.apis.auto_topics import request_topic_creation
from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.context import RequestContext
from minikafka.core.groups.records.streams_group_records import (
    AssignedTasks,
    InternalTopic,
    TargetTasks,
    TaskId,
    partitions_by_subtopology,
)
from minikafka.core.groups.streams.streams_commands import StreamsHeartbeatAnswer
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, create_topics_entry

_SHOWN_MAX = 3


def create_internal_topics_and_describe_failures(answer: StreamsHeartbeatAnswer, context: RequestContext) -> str:
    """Start to create the missing topics, and return a text about earlier failures.

    If the client may not create one of them, none is created. A refused topic is requested again
    after two heartbeat intervals.
    """
    if not answer.missing:
        return ""
    if not context.is_authorized(Operation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME):
        refused = unauthorized_topics(context, Operation.CREATE, [topic.name for topic in answer.missing])
        if refused:
            return f"; Unauthorized to CREATE on topics {', '.join(refused)}."
    state = context.broker.groups.internal_topics
    now_ms = context.broker.clock.monotonic_ms()
    failures = state.recent_errors_by_topic(now_ms)
    wanted = [topic for topic in answer.missing if topic.name not in failures and topic.name not in state.requested]
    if wanted:
        retry_ms = 2 * answer.heartbeat_interval_ms
        context.broker.work.spawn(_create_topics(wanted, context, retry_ms))
    failure_texts = [f"{topic.name} ({failures[topic.name]})" for topic in answer.missing if topic.name in failures]
    if not failure_texts:
        return ""
    more = len(failure_texts) - _SHOWN_MAX
    text = ", ".join(failure_texts[:_SHOWN_MAX]) + (f" and {more} more" if more > 0 else "")
    return f"; Creation failed: {text}."


async def _create_topics(topics: Sequence[InternalTopic], context: RequestContext, retry_ms: int) -> None:
    state = context.broker.groups.internal_topics
    names = dict.fromkeys(topic.name for topic in topics)
    state.requested |= names
    try:
        refused = await request_topic_creation([_build_creatable_topic(topic) for topic in topics], context)
    finally:
        for name in names:
            del state.requested[name]
    until_ms = context.broker.clock.monotonic_ms() + retry_ms
    state.refused |= {name: (reason, until_ms) for name, reason in refused.items()}


def _build_creatable_topic(topic: InternalTopic) -> Shape:
    factor = topic.replication_factor or -1
    return create_topics_entry(topic.name, topic.partitions, factor, topic.configs)


def assigned_task_fields(tasks: AssignedTasks | TargetTasks | None) -> Shape:
    """Return the active, standby and warm-up tasks; all are null for None."""
    return {
        f"{role}_tasks": None if tasks is None else _build_task_id_fields(getattr(tasks, role))
        for role in ("active", "standby", "warmup")
    }


def _build_task_id_fields(tasks: Iterable[TaskId]) -> list[Shape]:
    """Return tasks by subtopology."""
    return [
        {"subtopology_id": subtopology_id, "partitions": numbers}
        for subtopology_id, numbers in partitions_by_subtopology(tasks).items()
    ]
