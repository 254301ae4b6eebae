"""Why a producer's records are lost, in one sentence for each cell."""

from __future__ import annotations

from minikafka.bench.matrix.producer_rows import ProducerRow

__all__ = ["producer_loss"]

_ONLY_LEADER = "Only the leader had the record when it was reported as written."
_NOT_SENT = (
    "The producer counts a record as written when it has sent it, and the broker was gone."
)
_DISK = "Kafka does not flush each record to disk, so the leader lost the newest ones."
_REASONS: dict[str, dict[int, str]] = {
    "leader-killed": {0: _NOT_SENT, 1: _ONLY_LEADER},
    "leader-power-loss": {0: _NOT_SENT, 1: _ONLY_LEADER},
    "leader-restarted": {0: _NOT_SENT, 1: _ONLY_LEADER},
    "two-killed": {0: _NOT_SENT, 1: _ONLY_LEADER},
    "leader-cut-off": dict.fromkeys(
        (0, 1),
        "The old leader accepts records while another broker leads, and drops them when it is "
        "connected again.",
    ),
    "leader-paused": dict.fromkeys(
        (0, 1),
        "After the pause, the old leader accepts the records that waited, although another "
        "broker leads.",
    ),
    "response-lost": {
        0: "The producer does not notice that records behind the break are gone."
    },
    "batch-refused": {0: "Without a response, the producer does not learn that it must retry."},
    "all-power-loss": dict.fromkeys(
        (0, 1, -1),
        "Kafka does not flush each record to disk: all replicas had the newest in memory only.",
    ),
}


def producer_loss(row: ProducerRow, fault: str) -> str:
    """Return why records are lost; empty if they are not."""
    if fault == "last-replica-lost":
        if row.min_isr > 1 and row.acks >= 0:
            return "min.insync.replicas has no effect without acks=all: only the leader had the record."
        return "A follower without the newest records became leader: an unclean election."
    if fault == "last-replica-power-loss":
        if row.min_isr > 1 and row.acks >= 0:
            return "min.insync.replicas has no effect without acks=all: only the leader had the record."
        if row.unclean:
            return f"{_DISK} An unclean election made it leader again before the followers were back."
        if row.min_isr == 1:
            return f"{_DISK} One in-sync replica was enough, so no other had them."
        return (
            f"{_DISK} Without ELR, the last in-sync replica leads again whatever it has lost, "
            "and the followers drop what it lacks."
        )
    return _REASONS.get(fault, {}).get(row.acks, "")
