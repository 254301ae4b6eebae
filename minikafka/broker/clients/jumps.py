"""The jumps of a group over offsets, and the reasons for them. Pure.

The history only records the facts of each jump. `explain_jumps` derives the reasons when a query needs them, so a change
to a reason cannot change what counts as consumed.
"""

from collections.abc import Iterable, Iterator
from typing import Literal, NamedTuple

from minikafka.broker.clients.connections import Move
from minikafka.broker.clients.handovers import Rewind
from minikafka.core.base.ids import LeaderEpoch, Offset

type SkipReason = Literal[
    "latest", "new-partition", "expired", "out-of-range", "recreated", "reset", "seek", "beyond-end"
]
type StartKind = Literal["first", "new-partition", "later"]
"""A start without a committed offset: the group's first in the topic, its first in an added partition, or another one."""
type JumpKind = Literal["start", "fetch", "commit", "unannounced", "carried-over", "reset"]
"""How the brokers have learned of a jump.

- `start`: a consumer has found no committed offset, and has begun to fetch.
- `fetch`: a consumer has fetched at another offset than its position or its committed offset.
- `commit`: a consumer has committed an offset at which it has never fetched.
- `unannounced`: a commit has tied a connection to the group which began without asking for the group's offset.
- `carried-over`: a consumer has gone on at its position in a deleted topic of this name.
- `reset`: a tool has set the group's offset.
"""


class Past(NamedTuple):
    """What the group has done before, whichever connections are its own.

    Args:
        committed: its last offset, even if that has expired.
        is_offset_gone: a consumer has found that the group's offset has expired, and none was committed since.
        has_dropped_offset: a client has committed a negative offset since, as kafkajs does before a reset.
        former_positions: the offsets that it had reached in a deleted topic of this name.
        rewind: the last time that its offset has gone back.
    """

    committed: Offset | None
    is_offset_gone: bool
    has_dropped_offset: bool
    former_positions: range | None
    rewind: Rewind | None


class Jump(NamedTuple):
    """A group has gone forward from `origin` to `move.offset`, without reading what is between them.

    Args:
        start_kind: what a start without a committed offset was at that time.
        has_fetched: a consumer of the group had begun to fetch in this partition.
        has_records: the group had been sent records of this partition.
        highest: the highest offset that its consumer had reached.
        log_end: the end of the log at a commit; None if no replica was running.
    """

    kind: JumpKind
    origin: Offset
    move: Move
    past: Past
    start_kind: StartKind
    has_fetched: bool
    has_records: bool
    highest: Offset
    log_end: Offset | None = None


class Skip(NamedTuple):
    """Explains the gaps in a range of offsets. It does not prove that there are any.

    Args:
        epoch: the partition's leader epoch at that time.
        is_first_start: the group began at the end of a topic that it had never read.
    """

    start: Offset
    end: Offset
    reason: SkipReason
    epoch: LeaderEpoch
    is_first_start: bool = False


def explain_jumps(jumps: Iterable[Jump]) -> Iterator[Skip]:
    """Yield the offsets that some jumps have passed, each with its reason. A later skip overrules an earlier one."""
    for jump in jumps:
        move, reason = jump.move, reason_of(jump)
        start = max(jump.origin, move.log_start)
        is_first_start = reason == "latest" and jump.start_kind == "first"
        yield Skip(start, move.offset, reason, move.epoch, is_first_start)
        if jump.log_end is not None and jump.log_end < move.offset and reason != "recreated":
            yield Skip(max(start, jump.log_end), move.offset, "beyond-end", move.epoch)


def reason_of(jump: Jump) -> SkipReason:
    """Return the reason for a jump."""
    match jump.kind:
        case "reset":
            return "reset"
        case "carried-over":
            return "recreated"
        case "unannounced":
            return "seek"
        case "start" if jump.move.found_end_ms >= 0:
            return _reason_of_start_at_end(jump)
        case "start" if not jump.move.was_refused:
            return _reason_of_new_position(jump, former_positions=None)
        case _:
            return _reason_of_new_position(jump, jump.past.former_positions)


def _reason_of_start_at_end(jump: Jump) -> SkipReason:
    past, move = jump.past, jump.move
    if past.committed is not None and past.has_dropped_offset:
        # kafkajs commits -1 or -2 instead of its offset, both if that is out of range and if a tool resets it.
        return "out-of-range" if move.was_refused or past.committed < move.log_start else "reset"
    if past.committed is not None and past.is_offset_gone:
        return "expired"
    return "new-partition" if jump.start_kind == "new-partition" else "latest"


def _reason_of_new_position(jump: Jump, former_positions: range | None) -> SkipReason:
    origin, move, committed = jump.origin, jump.move, jump.past.committed
    # Sarama and kafka-go compare their offset with the edges of the log, and never fetch out of range.
    had_offset = origin > 0 or committed is not None
    is_out_of_range = move.was_refused or (had_offset and origin < move.log_start and move.found_end_ms >= 0)
    if former_positions is not None:
        is_carried_over = origin == 0 and not jump.has_fetched and committed is None
        follows_from_former = move.offset in former_positions or is_out_of_range or is_carried_over
        if follows_from_former and not jump.has_records and not 0 < origin < move.log_start:
            return "recreated"
        # A consumer can commit its position in the deleted topic once more, and its successor begins there.
        if move.was_refused and committed in former_positions and max(jump.highest, move.offset) < (committed or 0):
            return "recreated"
    return "out-of-range" if is_out_of_range else "seek"
