"""Subscriptions by regular expression: resolves them to topics, and refreshes them.

Expressions are resolved after the heartbeat that sends them, so that its response does not wait for
a scan of all topics. The next heartbeat returns the result.
Counterpart: GroupMetadataManager.maybeUpdateRegularExpressions, refreshRegularExpressions. KIP-848.
"""

from collections.abc import Callable, Iterable, Mapping
from enum import Enum

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.base.regex.machine import RegexError
from minikafka.core.groups.assignable_topics import Topics, subscribed_topics_hash
from minikafka.core.groups.re2 import compile_regex
from minikafka.core.groups.records.consumer_group_records import (
    GroupEpoch,
    PartitionMetadata,
    RegularExpression,
    StoredEpoch,
    StoredExpression,
)
from minikafka.core.groups.records.group_records import GroupRecord
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.groups.state.group_table import GroupTable

REFRESH_INTERVAL_MIN_MS = 10_000
"""The minimum time between two refreshes of a group, for any reason."""


class ExpressionChange(Enum):
    """The effect of a request on a member's subscription by regular expression."""

    NONE = 0
    UNRESOLVED = 1
    """The member's topics change later, when its new expression is resolved."""
    RESOLVED = 2
    """The member's topics change now."""


def check_subscription_regex(regex: str) -> None:
    """Raise KafkaError INVALID_REGULAR_EXPRESSION if the expression is invalid."""
    try:
        compile_regex(regex)
    except RegexError as error:
        raise KafkaError(
            ErrorCode.INVALID_REGULAR_EXPRESSION,
            f"SubscribedTopicRegex `{regex}` is not a valid regular expression: {error}.",
        ) from error


def resolve_regexes_to_topics(
    regexes: Iterable[str], topics: Topics, timestamp_ms: int, may_describe: Callable[[str], bool] | None = None
) -> dict[str, StoredExpression]:
    """Return the topics of each expression. It has to match the whole name.

    Args:
        may_describe: False for the topics to leave out.
    """
    resolved: dict[str, StoredExpression] = {}
    for regex in regexes:
        program = compile_regex(regex)
        names = tuple(sorted(name for name in topics.by_name if program.matches(name)))
        if may_describe is not None:
            names = tuple(filter(may_describe, names))
        resolved[regex] = StoredExpression(names, topics.offset - 1, timestamp_ms)
    return resolved


def update_regex_subscriptions(
    table: GroupTable,
    group: ConsumerGroup,
    member: ConsumerMember,
    updated: ConsumerMember,
    records: list[GroupRecord],
    now: Moment,
    may_describe: Callable[[str], bool] | None = None,
) -> ExpressionChange:
    """Process a changed expression of a member. New expressions and new topics lead to a refresh.

    As in Kafka, the permissions of this member apply to all expressions of the group.

    Raises:
        KafkaError: INVALID_REGULAR_EXPRESSION.
    """
    before = group.member_counts_by_regex()
    change = ExpressionChange.NONE
    needs_refresh = False
    if member.regex != updated.regex:
        change = ExpressionChange.UNRESOLVED
        if member.regex and before.get(member.regex) == 1:
            records.append(RegularExpression(group.group_id, member.regex, None))
        if updated.regex:
            if updated.regex not in before:
                check_subscription_regex(updated.regex)
                needs_refresh = True
            elif updated.regex in group.expressions:
                change = ExpressionChange.RESOLVED
        elif member.regex:
            change = ExpressionChange.RESOLVED
    if not (needs_refresh or before):
        return change
    key = ("regex", group.group_id)
    if table.timers.is_scheduled(key) or not _may_refresh_regexes(group, now):
        return change
    after = group.member_counts_by_regex((member,), (updated,))
    last = min((expression.version for expression in group.expressions.values()), default=-1)
    age_ms = now.timestamp_ms - _regexes_resolved_at_ms(group)
    needs_refresh = (
        needs_refresh
        or len(after) != len(group.expressions)
        or last < table.topics.new_at - 1
        or age_ms > table.limits.consumer.regex_refresh_interval_ms
    )
    if needs_refresh and after:
        _schedule_refresh(table, group.group_id, tuple(after), now, may_describe)
    return change


def _regexes_resolved_at_ms(group: ConsumerGroup) -> int:
    return max((expression.timestamp_ms for expression in group.expressions.values()), default=-1)


def _may_refresh_regexes(group: ConsumerGroup, now: Moment) -> bool:
    last_ms = _regexes_resolved_at_ms(group)
    return last_ms < 0 or now.timestamp_ms > last_ms + REFRESH_INTERVAL_MIN_MS


def _schedule_refresh(
    table: GroupTable, group_id: str, regexes: tuple[str, ...], now: Moment, may_describe: Callable[[str], bool] | None
) -> None:
    def refresh_regexes(fired_at: Moment) -> Decision[None]:
        group = table.consumers.get(group_id)
        if group is None:
            return NOTHING
        resolved = resolve_regexes_to_topics(regexes, table.topics, fired_at.timestamp_ms, may_describe)
        return _store_resolved_expressions(table, group, resolved)

    table.timers.schedule(("regex", group_id), now.ms, refresh_regexes)


def _store_resolved_expressions(
    table: GroupTable, group: ConsumerGroup, resolved: Mapping[str, StoredExpression]
) -> Decision[None]:
    """Return the records of resolved expressions. A change of topics increases the group epoch."""
    group_id = group.group_id
    used = group.member_counts_by_regex()
    current = {regex: value for regex, value in resolved.items() if regex in used}
    records: list[GroupRecord] = [RegularExpression(group_id, regex, value) for regex, value in current.items()]
    changed = any(
        value.topics != (group.expressions[regex].topics if regex in group.expressions else ())
        for regex, value in current.items()
    )
    names = group.subscribed_topics(expressions={**group.expressions, **current})
    metadata_hash = subscribed_topics_hash(table.topics, names)
    if changed or metadata_hash != group.metadata_hash:
        records.append(GroupEpoch(group_id, StoredEpoch(group.epoch + 1, metadata_hash)))
        if group.has_partition_metadata:
            records.append(PartitionMetadata(group_id, None))
        table.mark_topics_checked(group, group.epoch + 1)
        return Decision(tuple(records), None, events=(RebalanceStarted(reason="topics", group=group_id),))
    return Decision(tuple(records), None)
