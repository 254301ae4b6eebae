"""Rules of share groups: G11 to G15 (docs/maintainers/invariants.md).

The checks apply to the latest leader of a partition only: the state of a deposed leader is
fenced. A response may be late, because it waits for the acknowledgements in its request. So the
acquired records in it count only if the member still has them, and if it answers the session's
latest request.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from minikafka.broker.shares.share_sessions import SessionKey, ShareSession
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID, Offset, TopicPartition
from minikafka.core.metadata.image import GROUP_RESOURCE
from minikafka.core.shares.share_partition import RENEW
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.fetch import FINAL_EPOCH
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.share_model import CommittedSharePartition, Lease
from minikafka.sim.rules.invariants import ResponseEvent, register_check
from minikafka.sim.rules.subjects import Problem
lazy from minikafka.broker.shares.share_partition_runner import SharePartitionRunner

ENDING_TYPES = (1, 3)
"""Types of acknowledgement after which a record is not delivered again: accept, reject."""
_RELEASE = 2
_ABOUT = (ApiKey.SHARE_FETCH, ApiKey.SHARE_ACKNOWLEDGE)


class _AcquiredRecord(NamedTuple):
    """A record that a member has just acquired and still holds.

    Args:
        deliveries: the delivery count, this delivery included.
    """

    key: ShareKey
    share: CommittedSharePartition
    live: SharePartitionRunner
    offset: Offset
    deliveries: int
    deadline_ms: int


def _acquired_records(answer: ResponseEvent) -> Iterator[_AcquiredRecord]:
    """Yield the records that the latest leader delivers; none after a permitted loss."""
    request = answer.request
    if answer.api_key != ApiKey.SHARE_FETCH or answer.model.may_have_lost_share_group_state(request.group_id):
        return
    session = _find_session(answer, request.member_id)
    if session is None or session.epoch != request.share_session_epoch + 1:
        return  # the response goes to a closed connection
    for topic in answer.response.get("responses", ()):
        for partition in topic["partitions"]:
            if not partition["acquired_records"]:
                continue
            key = ShareKey(request.group_id, topic["topic_id"], partition["partition_index"])
            live = _current_share_partition(answer, key)
            if live is None or live.share is None:
                continue
            share = answer.model.shares.get_or_create_share_partition(key)
            for batch in partition["acquired_records"]:
                for offset in range(batch["first_offset"], batch["last_offset"] + 1):
                    holder = live.share.lock_holder_and_deadline(offset)
                    if holder is not None and holder[0] == request.member_id:
                        count = batch["delivery_count"]
                        yield _AcquiredRecord(key, share, live, offset, count, holder[1])


def _current_share_partition(answer: ResponseEvent, key: ShareKey) -> SharePartitionRunner | None:
    """Return the broker's share-partition; None if deposed, or after a permitted loss."""
    model = answer.model
    partition = model.find_partition(key.topic_id, key.partition)
    state = model.committed_partition_state(key.topic_id, key.partition)
    live = answer.broker.shares.find(key)
    if partition is None or partition.may_have_lost or state is None or live is None:
        return None
    return live if live.leader_epoch >= state.leader_epoch else None


def _find_session(answer: ResponseEvent, member_id: str) -> ShareSession | None:
    return answer.broker.shares.sessions.find(SessionKey(answer.request.group_id, member_id))


def _problem_for_record(answer: ResponseEvent, text: str, key: ShareKey, offset: Offset) -> Problem:
    """Return a problem whose subject is one record of a share group."""
    topic = answer.broker.image.topic_names.get(key.topic_id)
    partition = None if topic is None else TopicPartition(topic, key.partition)
    return Problem(text, partition, offset, answer.broker.node_id, answer.request.group_id)


# --- delivering ----------------------------------------------------------------------------


@register_check("G11", "answered", ApiKey.SHARE_FETCH)
def _check_accepted_or_rejected_records_are_not_redelivered(answer: ResponseEvent) -> Problem | None:
    """A record that a member has accepted or rejected is never delivered again.

    The rule applies once the acknowledgement is committed, even if the member got no response.
    """
    for record in _acquired_records(answer):
        why = record.share.confirmed.get(record.offset)
        if why is None and record.share.is_acknowledged_or_archived(record.offset):
            why = "is committed as done"
        if why is not None:
            text = f"{record.key}: {answer.request.member_id} is given {record.offset}, which {why}"
            return _problem_for_record(answer, text, record.key, record.offset)
    return None


@register_check("G12", "answered", ApiKey.SHARE_FETCH)
def _check_records_are_acquired_by_one_member(answer: ResponseEvent) -> Problem | None:
    """One member holds a record until it acknowledges it, or its lock or its session ends."""
    if answer.request.group_id not in answer.model.shares.outspoken:
        return None
    now_ms = answer.broker.clock.monotonic_ms()
    for record in _acquired_records(answer):
        known = record.share.holds.get(record.offset)
        if (
            known is not None
            and known.live is record.live
            and known.session is not None
            and known.session is _find_session(answer, known.member_id)
            and now_ms < known.deadline_ms
        ):
            text = (
                f"{record.key}: {answer.request.member_id} receives offset {record.offset}, which "
                f"{known.member_id} has locked for {known.deadline_ms - now_ms} ms more"
            )
            return _problem_for_record(answer, text, record.key, record.offset)
        member_id = answer.request.member_id
        session = _find_session(answer, member_id)
        hold = Lease(member_id, record.live, session, record.deadline_ms)
        record.share.holds[record.offset] = hold
    return None


@register_check("G12", "answered", ApiKey.SHARE_ACKNOWLEDGE)
def _record_lock_renewals(answer: ResponseEvent) -> None:
    """Expect a renewed lock to last as long as a new one (KIP-1222).

    The workload renews locks in separate requests, which do not wait for the share coordinator.
    """
    if not getattr(answer.request, "is_renew_ack", False):
        return
    if answer.response.get("error_code", ErrorCode.NONE) != ErrorCode.NONE:
        return  # a refused request renews nothing
    now_ms = answer.broker.clock.monotonic_ms()
    lock_ms = answer.response["acquisition_lock_timeout"]
    for key, offset, kind in share_acknowledgements(answer):
        holds = answer.model.shares.get_or_create_share_partition(key).holds
        known = holds.get(offset)
        if kind == RENEW and known is not None and known.live is _current_share_partition(answer, key):
            holds[offset] = known._replace(deadline_ms=now_ms + lock_ms)


@register_check("G12", "answered", *_ABOUT)
def _check_ended_sessions_hold_no_records(answer: ResponseEvent) -> Problem | None:
    """The end of a share session releases the records that its member holds."""
    if answer.request.share_session_epoch != FINAL_EPOCH:
        return None
    request = answer.request
    if answer.response.get("error_code", ErrorCode.NONE) != ErrorCode.NONE:
        return None
    for key, share in answer.model.shares.shares.items():
        live = answer.broker.shares.find(key)
        if key.group_id != request.group_id or live is None or live.share is None:
            continue
        for offset, hold in share.holds.items():
            holder = live.share.lock_holder_and_deadline(offset)
            held = holder is not None and holder[0] == request.member_id
            if held and hold.live is live and hold.member_id == request.member_id:
                text = f"{key}: {request.member_id} has ended its session but still holds offset {offset}"
                return _problem_for_record(answer, text, key, offset)
    return None


@register_check("G13", "answered", ApiKey.SHARE_FETCH)
def _check_delivery_count_grows_within_limit(answer: ResponseEvent) -> Problem | None:
    """Each delivery has a higher delivery count than the committed one, up to the limit."""
    # A group can lower its limit after a delivery, so only a higher limit counts.
    own = answer.broker.image.configs.get((GROUP_RESOURCE, answer.request.group_id), {})
    limit = max(
        answer.broker.config.get_int("group.share.delivery.count.limit"), int(own.get("share.delivery.count.limit", 0))
    )
    for record in _acquired_records(answer):
        written = record.share.delivery_count(record.offset)
        if not written < record.deliveries <= limit:
            text = (
                f"{record.key}: delivery {record.deliveries} of offset {record.offset}, but {written} "
                f"deliveries are committed and the limit is {limit}"
            )
            return _problem_for_record(answer, text, record.key, record.offset)
    return None


@register_check("G15", "answered", *_ABOUT)
def _check_delivery_counts_are_unique_and_committed(answer: ResponseEvent) -> Problem | None:
    """One leader never repeats a delivery count, and a confirmed release commits the count.

    With G13, this limits how often members really receive a record.
    """
    if answer.model.may_have_lost_share_group_state(answer.request.group_id):
        return None
    member_id = answer.request.member_id
    for key, offset, kind in share_acknowledgements(answer):
        share = answer.model.shares.get_or_create_share_partition(key)
        live, holder, count = share.deliveries.get(offset, (None, "", 0))
        is_last = kind == _RELEASE and holder == member_id and live is _current_share_partition(answer, key)
        if is_last and share.delivery_count(offset) < count and not share.is_acknowledged_or_archived(offset):
            text = f"{key}: offset {offset} is released without its {count} deliveries"
            return _problem_for_record(answer, text, key, offset)
    for given in _acquired_records(answer):
        live, _, count = given.share.deliveries.get(given.offset, (None, "", 0))
        given.share.deliveries[given.offset] = given.live, member_id, given.deliveries
        if live is given.live and given.deliveries <= count:
            text = f"{given.key}: delivery {given.deliveries} of {given.offset} follows {count}"
            return _problem_for_record(answer, text, given.key, given.offset)
    return None


# --- stored state --------------------------------------------------------------------------


@register_check("G14", "answered", *_ABOUT)
def _check_acknowledgements_are_committed(answer: ResponseEvent) -> Problem | None:
    """A confirmed accept or reject is committed, so it survives a change of the leader."""
    if answer.model.may_have_lost_share_group_state(answer.request.group_id):
        return None
    for key, offset, kind in share_acknowledgements(answer):
        partition = answer.model.find_partition(key.topic_id, key.partition)
        if partition is None or partition.may_have_lost or kind not in ENDING_TYPES:
            continue
        share = answer.model.shares.get_or_create_share_partition(key)
        if not share.is_acknowledged_or_archived(offset):
            text = (
                f"{key}: the acknowledgement of offset {offset} by {answer.request.member_id} "
                f"was confirmed, but the committed state is {share.states.get(offset)}"
            )
            return _problem_for_record(answer, text, key, offset)
        share.confirmed.setdefault(offset, f"{answer.request.member_id} has accepted or rejected")
    return None


def share_acknowledgements(answer: ResponseEvent) -> Iterator[tuple[ShareKey, Offset, int]]:
    """Yield key, offset and type of each acknowledgement that a response confirms."""
    request = answer.request
    response = answer.response
    if response.get("error_code", ErrorCode.NONE) != ErrorCode.NONE:
        return
    codes = _acknowledge_error_codes(answer.api_key, response)
    for topic in request.topics:
        topic_id = topic.topic_id or ZERO_ID
        for partition in topic.partitions:
            if codes.get((topic_id, partition.partition_index)) != ErrorCode.NONE:
                continue
            key = ShareKey(request.group_id, topic_id, partition.partition_index)
            for batch in partition.acknowledgement_batches:
                for at in range(batch.first_offset, batch.last_offset + 1):
                    types = batch.acknowledge_types
                    kind = types[at - batch.first_offset if len(types) > 1 else 0]
                    yield key, at, kind


def _acknowledge_error_codes(api_key: int, response: Mapping[str, Any]) -> dict[tuple[Any, int], int]:
    fetches = api_key == ApiKey.SHARE_FETCH
    name = "acknowledge_error_code" if fetches else "error_code"
    return {
        (topic["topic_id"], partition["partition_index"]): partition[name]
        for topic in response["responses"]
        for partition in topic["partitions"]
    }


@register_check("G14", "answered", *_ABOUT, ApiKey.WRITE_SHARE_GROUP_STATE)
def _check_share_state_never_regresses(answer: ResponseEvent) -> str | None:
    """Start offsets and epochs never decrease, and no confirmed acknowledgement is reverted."""
    shares = answer.model.shares
    if not shares.wrong:
        return None
    wrong = shares.wrong.pop(0)
    for key in shares.shares:
        partition = answer.model.find_partition(key.topic_id, key.partition)
        if wrong.startswith(f"{key}:") and (
            (partition is not None and partition.may_have_lost)
            or answer.model.may_have_lost_share_group_state(key.group_id)
        ):
            return None
    return wrong
