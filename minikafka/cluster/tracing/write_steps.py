"""The steps of a record in its log: the write, its transaction, its loss and its duplicates."""

from collections.abc import Iterator, Mapping, Sequence
from string.templatelib import Template
from typing import Literal, NamedTuple, TypeAlias

from minikafka.cluster.duplicates.finder import find_duplicates
from minikafka.cluster.duplicates.write_index import WriteIndex
from minikafka.cluster.findings.sentences import Client
from minikafka.cluster.local_requests import HTTP_CLIENT_ID
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode
lazy from minikafka.broker.clients.write import Write
lazy from minikafka.broker.clients.writes import WriteLedger
lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.tracing.search import Match
lazy from minikafka.cluster.views.replica_reading import CommittedLog
lazy from minikafka.core.log.partition_log import PartitionLog

State: TypeAlias = Literal["readable", "lost", "gone", "unknown", "unreplicated", "open", "aborted", "hidden", "held"]

_STATES: Mapping[State, str] = {
    "gone": "no longer in the log, because it was deleted or truncated during the search",
    "unknown": "its partition has lost its leader during the search, so its state is unknown",
    "unreplicated": "not yet on all in-sync replicas, so no consumer gets it",
    "open": "its transaction is open, so a consumer with read_committed does not get it yet",
    "aborted": "its transaction was aborted, so a consumer with read_committed does not get it",
    "hidden": "an earlier transaction is open, so a consumer with read_committed does not get it yet",
    "held": "a transaction's marker is held up, so a consumer with read_committed does not get it yet",
}
_RETRIES_MAX = 3


class Step(NamedTuple):
    """One event in the history of a record.

    Args:
        evidence: as in a finding of the summary, which `write_template` puts into words.
        at_s: seconds since 1970, if the time is known.
    """

    evidence: Template
    at_s: float | None = None


def state_of(brokers: Brokers, match: Match) -> State:
    """Return what has become of a record in its log."""
    if match.loss is not None:
        return "lost"
    offset, image = match.record.offset, brokers.view.image()
    if match.topic_id not in image.topic_names:
        return "gone"
    (committed,) = brokers.logs.of_partitions(match.partition.topic, [match.partition.partition])
    if committed is None or (log := committed.log) is None:
        return "unknown"
    if not log.log_start_offset <= offset < log.log_end_offset or log.epochs.epoch_of(offset) != match.epoch:
        return "gone"
    if offset >= committed.end:
        return "unreplicated"
    return _state_of_replicated(committed, log, match.producer_id, offset)


def _state_of_replicated(committed: CommittedLog, log: PartitionLog, producer_id: int | None, offset: int) -> State:
    if producer_id is not None:
        if not committed.without_aborted(committed.read(offset, 1, "read_uncommitted")[:1], offset):
            return "aborted"
        if outcome := committed.held_outcome(producer_id, offset):
            return "held" if outcome.committed else "aborted"
        entry, markers = log.producers.entries.get(producer_id), log.producers.transactions.unreplicated
        start = None if entry is None else entry.transaction_start
        undecided = [
            first for first, marker in markers.items() if first <= offset < marker and first not in committed.outcomes
        ]
        if (start is not None and start <= offset and start not in committed.outcomes) or any(
            committed.read(first, 1, "read_uncommitted")[0].producer_id == producer_id
            for first in undecided
            if first >= committed.start
        ):
            return "open"
    if offset < committed.stable_end:
        return "readable"
    return "held" if committed.stable_end in committed.held else "hidden"


def write_steps(ledger: WriteLedger, writes: WriteIndex, match: Match, state: State) -> Iterator[Step]:
    """Yield who has written a record, what the brokers have responded, and what has become of it."""
    if attempts := writes.attempts(match.topic_id, match.partition.partition, match.epoch, match.record.offset):
        first, *retries = attempts
        acks = "all" if first.acks == -1 else first.acks
        writer = Client(first.client_id) if first.client_id in (None, "", HTTP_CLIENT_ID) else first.client_id
        yield Step(t"written by {writer} with acks={acks}; {_describe_response(ledger, first)}", first.stored_ms / 1000)
        if len(retries) > _RETRIES_MAX:
            yield Step(t"({len(retries) - _RETRIES_MAX} more retries)")
        for each in retries[-_RETRIES_MAX:]:
            response = _describe_response(ledger, each)
            yield Step(t"its idempotent retry was not stored again; {response}", each.stored_ms / 1000)
    else:
        yield Step(t"its write is older than the cluster's history, so its writer is unknown")
    if match.producer_id is not None and state in ("readable", "hidden", "held"):
        yield Step(t"its transaction was committed")
    if match.loss is not None:
        event = match.loss[0].event
        yield Step(t"lost: {event.cause(1)}" + (t"; prevent this with {event.setting}" if event.setting else t""))
    elif state != "readable":
        yield Step(t"{_STATES[state]}")


def _describe_response(ledger: WriteLedger, write: Write) -> Template:
    broker, trouble = t"broker {write.broker}", ledger.trouble_of(write)
    if write.acks == 0:
        return t"{broker} stored it, and sent no response"
    if trouble == "unacknowledged":
        if write.answered_ms is None or write.error_code == ErrorCode.NETWORK_EXCEPTION:
            return t"{broker} stored it, but the client got no acknowledgement"
        return t"{broker} stored it, but responded with {ErrorCode(write.error_code).name}"
    if write.answered_ms is None:
        return t"{broker} stored it, and the client has no response yet"
    delay = t" after {(write.answered_ms - write.sent_ms) / 1000:.1f} s" if trouble else t""
    return t"{broker} acknowledged it{delay}"


def duplicate_steps(matches: Sequence[Match], writes: Mapping[str, WriteIndex]) -> Iterator[tuple[Match, Step]]:
    """Yield a step for each copy among some readable matches, and one for each record that has copies."""
    for topic in dict.fromkeys(each.partition.topic for each in matches):
        own = {
            (each.partition.partition, each.record.offset): each for each in matches if each.partition.topic == topic
        }
        records = [Record(topic, number, *own[number, offset].record[:4], ()) for number, offset in sorted(own)]
        copies: dict[tuple[int, int], list[Template]] = {}
        for duplicate in find_duplicates(records, None, writes[topic]):
            copy, first = duplicate.record, duplicate.first
            copies.setdefault((first.partition, first.offset), []).append(_name(copy))
            yield own[copy.partition, copy.offset], Step(t"a duplicate of {_name(first)}: {duplicate.cause}")
        for place, names in copies.items():
            yield own[place], Step(t"stored again as {names}")


def _name(record: Record) -> Template:
    return t"{record.topic}-{record.partition} offset {record.offset}"
