"""The causes and cures of records that a group is sent again, in the words of the summary and of `trace`."""

from minikafka.broker.clients.handovers import Rewind
from minikafka.core.base.words import format_client, format_member

_TOLERATE = "make the handler idempotent"
DEPARTURES = {
    "killed": (
        "disconnected without leaving the group, as a killed process does",
        f"Close the consumer before it exits, or {_TOLERATE}",
    ),
    "slow": (
        "took longer than max.poll.interval.ms for the records of one poll",
        "Raise max.poll.interval.ms, or take fewer records in one poll",
    ),
    "silent": (
        "stayed connected, but sent no heartbeat until its session expired",
        "If a slow handler blocks the heartbeats, send them from the handler, or raise session.timeout.ms",
    ),
    "unreachable": (
        "lost contact with the coordinator until its session expired",
        f"Raise session.timeout.ms, or {_TOLERATE}",
    ),
    "late": ("was removed, because it did not take part in a rebalance in time", "Poll more often"),
    "uncommitted": ("left the group without a commit", "Commit after processing, and before closing the consumer"),
    "low": (
        "had committed the offset of its last record, which is one too low, as at every handover",
        "Commit that offset plus 1",
    ),
}
_IN_ORDER = "Commit only for partitions that are still assigned, and never below an earlier commit"


def explain_rewind(rewind: Rewind) -> tuple[str, str]:
    """Return why an offset went back, and the cure."""
    change, committer = f"the committed offset went back from {rewind.previous} to {rewind.offset}", rewind.committer
    if rewind.kind == "lost":
        return f"{change}, because a new coordinator lacked the last commit", f"To tolerate that, {_TOLERATE}"
    if rewind.kind == "reset":
        return f"{change}, because {format_client(committer.client_id)} reset it", f"For a replay, {_TOLERATE}"
    name = f"a transaction of {format_client(committer.client_id)}"
    if committer.member_id:
        name = f"member {format_member(committer.client_id, committer.member_id)}"
    return (
        f"{change}, by a commit of {name}{'' if committer.has_partition else ', which no longer had the partition'}",
        _IN_ORDER,
    )
