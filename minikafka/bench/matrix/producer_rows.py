"""The rows of the producer's table: settings of a producer and its topic, and why they lose records."""

from __future__ import annotations

from minikafka.bench.matrix.table import Row

ACKS = "acks"
MIN_ISR = "min.insync.replicas"
UNCLEAN = "unclean.leader.election.enable"
IDEMPOTENCE = "enable.idempotence"
_WITHOUT_ELR = {"version": "4.0", "check_invariants": False}
"""Kafka 4.0 has ELRs only after `kafka-features.sh upgrade`. The invariants assume them."""


def _row(
    acks: int | str,
    min_isr: int,
    expected: str,
    *,
    unclean: bool = False,
    idempotent: bool = False,
    elr: bool = True,
    main: bool = False,
    note: str = "",
) -> Row:
    """Return one combination of settings.

    Kafka's producer refuses idempotence without acks=all, so there are no such rows.

    Args:
        min_isr: `min.insync.replicas` of the topic, which has three replicas.
        elr: the cluster has eligible leader replicas (KIP-966).
        note: added to the title.
    """
    settings = {
        ACKS: str(acks),
        MIN_ISR: str(min_isr),
        UNCLEAN: str(unclean).lower(),
        IDEMPOTENCE: str(idempotent).lower(),
        "eligible.leader.replicas.version": str(int(elr)),
    }
    words = [
        f"{ACKS}={acks}, {MIN_ISR}={min_isr}",
        *(["unclean elections"] if unclean else []),
        *([f"{'' if idempotent else 'no '}idempotence"] if acks == "all" else []),
        *([] if elr else ["no ELR"]),
    ]
    title = ", ".join(words) + (f" ({note})" if note else "")
    return Row(settings, title, expected, main, {} if elr else _WITHOUT_ELR)


# Columns: killed, power, cut off, paused; last replica lost, or back first; response lost, batch
# refused; all lose power; no fault; restarted, follower cut off, two killed, no controller.
PRODUCER_ROWS = (
    _row(0, 1, "L L L L  U L  L L  L .  L . l .", main=True),
    _row(1, 1, "Ldr Ldr Ldr Ldr  U Ldr  Dr Rd  Ldr .  ldr . ldr .", main=True),
    _row(1, 1, "Ldr Ldr Ldr Ldr  Ldr Ldr  Dr Rd  Ldr .  ldr . ldr .", unclean=True, main=True),
    _row(
        "all",
        1,
        ". . . .  U L  . .  L .  . . . .",
        idempotent=True,
        main=True,
        note="the defaults",
    ),
    _row(
        "all", 1, ". . . .  Ld Ld  . .  Ld .  . . . .", unclean=True, idempotent=True, main=True
    ),
    _row("all", 1, "dr dr dr dr  U Ldr  Dr Rd  Ldr .  dr dr dr .", main=True),
    _row(
        "all",
        2,
        ". . . .  . .  . .  L .  . . U .",
        idempotent=True,
        main=True,
        note="the safest",
    ),
    _row("all", 2, ". . . .  U L  . .  L .  . . U .", idempotent=True, elr=False, main=True),
    _row("all", 2, "dr dr dr dr  dr dr  Dr Rd  Ldr .  dr dr Udr .", main=True),
    _row(0, 1, "L L L L  L L  L L  L .  L . l .", unclean=True),
    _row(1, 2, "Ldr Ldr Ldr Ldr  Ldr Ldr  Dr Rd  Ldr .  ldr . ldr ."),
    _row("all", 1, "dr dr dr dr  Ldr Ldr  Dr Rd  Ldr .  dr dr dr .", unclean=True),
    _row("all", 2, ". . . .  . Ld  . .  Ld .  . . U .", unclean=True, idempotent=True),
    _row(
        "all", 2, ". . . .  ld Ld  . .  Ld .  . . U .", unclean=True, idempotent=True, elr=False
    ),
    _row("all", 2, "dr dr dr dr  dr Ldr  Dr Rd  Ldr .  dr dr Udr .", unclean=True),
)
"""All rows, in the order of the page; of similar ones, the nearest to the defaults first."""

_ONLY_LEADER = "Only the leader had the record when it was reported as written."
_NOT_SENT = (
    "The producer counts a record as written when it has sent it, and the broker was gone."
)
_DISK = "Kafka does not flush each record to disk, so the leader lost the newest ones."
_REASONS: dict[str, dict[str, str]] = {
    "leader-killed": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "leader-power-loss": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "leader-restarted": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "two-killed": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "leader-cut-off": dict.fromkeys(
        ("0", "1"),
        "The old leader accepts records while another broker leads, and drops them when it is "
        "connected again.",
    ),
    "leader-paused": dict.fromkeys(
        ("0", "1"),
        "After the pause, the old leader accepts the records that waited, although another "
        "broker leads.",
    ),
    "response-lost": {
        "0": "The producer does not notice that records behind the break are gone."
    },
    "batch-refused": {
        "0": "Without a response, the producer does not learn that it must retry."
    },
    "all-power-loss": dict.fromkeys(
        ("0", "1", "all"),
        "Kafka does not flush each record to disk: all replicas had the newest in memory only.",
    ),
}


def producer_loss(row: Row, fault: str) -> str:
    """Return why records are lost; empty if they are not."""
    acks, min_isr = row.settings[ACKS], int(row.settings[MIN_ISR])
    if fault not in ("last-replica-lost", "last-replica-power-loss"):
        return _REASONS.get(fault, {}).get(acks, "")
    if min_isr > 1 and acks != "all":
        return "min.insync.replicas has no effect without acks=all: only the leader had the record."
    if fault == "last-replica-lost":
        return "A follower without the newest records became leader: an unclean election."
    if row.settings[UNCLEAN] == "true":
        return (
            f"{_DISK} An unclean election made it leader again before the followers were back."
        )
    if min_isr == 1:
        return f"{_DISK} One in-sync replica was enough, so no other had them."
    return (
        f"{_DISK} Without ELR, the last in-sync replica leads again whatever it has lost, "
        "and the followers drop what it lacks."
    )
