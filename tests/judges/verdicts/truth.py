"""The right verdict for a design, which follows from its axes and never from a check.

A cause is listed for a mistake if its sentence and its cure are true of a service with that
mistake. The names are those of `AnomalyCause`.
"""

from collections.abc import Collection, Iterator, Mapping

from tests.judges.verdicts.design import Design

MISTAKES: Mapping[str, tuple[str, str]] = {
    "commits between two results": ("commit", "between"),
    "does not go back after an abort": ("errors", "abort-only"),
    "is too slow for one order": ("speed", "stuck"),
    "commits outside its transaction": ("commit", "after-transaction"),
    "commits first": ("commit", "before"),
    "commits first without waiting": ("commit", "before-async"),
    "drops the end of a large batch": ("batching", "capped"),
    "auto-commit overtakes the work": ("commit", "auto"),
    "idles after its session has expired": ("expiry", "idles"),
    "commits past a running order": ("concurrency", "unordered"),
    "ignores errors of COMMIT": ("errors", "ignore-commit"),
    "does not wait for its writes": ("concurrency", "detached"),
    "commits a failed order on close": ("shutdown", "closes"),
    "ignores errors": ("errors", "ignore"),
    "only prints errors": ("errors", "print"),
    "gives up after three attempts": ("errors", "give-up"),
    "parks failed orders": ("errors", "park"),
    "skips its seek if the commit fails": ("errors", "rewind-after-commit"),
    "skips the rest of a batch": ("errors", "rewind-at-start"),
    "retries from memory": ("errors", "background"),
    "ignores error replies": ("errors", "ignore-replies"),
    "commits retries first": ("retry_topic", "commits-first"),
    "ignores errors of retries": ("retry_topic", "ignores-errors"),
    "marks orders first": ("state", "marks-first"),
    "keeps totals in memory": ("state", "running-total"),
    "commits when it ends": ("shutdown", "commits"),
    "starts at the end": ("start", "latest"),
    "does not wait for replicas": ("acks", "1"),
    "repeats results": ("repeats", "forbidden"),
}
"""The axis and the value that make each mistake. `mistakes_of` has the exceptions."""
TWINS: Mapping[str, tuple[str, str]] = {
    "does not go back after an abort": ("errors", "abort"),
    "commits outside its transaction": ("commit", "transaction"),
    "ignores errors of retries": ("retry_topic", "careful"),
    "drops the end of a large batch": ("batching", "large"),
    "idles after its session has expired": ("expiry", "exits"),
    "ignores errors of COMMIT": ("errors", "crash"),
    "commits a failed order on close": ("commit", "after"),
    "only prints errors": ("errors", "print-retry"),
}
"""The smallest change that corrects a mistake. No two of these mistakes are neighbours in `MISTAKES`."""

_EARLY = ("COMMITTED_EARLY",)
_DROPPED = ("ERROR_SWALLOWED",)
_CAUSES: Mapping[str, tuple[str, ...]] = {
    "commits between two results": _EARLY,
    "does not go back after an abort": ("NOT_REWOUND",),
    "is too slow for one order": ("LOOP_SLOW",),
    "commits outside its transaction": ("OFFSETS_OUTSIDE",),
    "commits first": _EARLY,
    "commits first without waiting": _EARLY,
    "auto-commit overtakes the work": ("COMMITTED_EARLY", "COMMITTED_ON_CLOSE"),
    "commits past a running order": ("HIGHEST_OFFSET", "COMMITTED_EARLY"),
    "does not wait for its writes": (*_EARLY, "NOT_FLUSHED", *_DROPPED),
    "drops the end of a large batch": ("DROPPED",),
    "idles after its session has expired": ("NOT_REACHED",),
    "ignores errors of COMMIT": _DROPPED,
    "commits a failed order on close": ("COMMITTED_ON_CLOSE",),
    "only prints errors": _DROPPED,
    "ignores errors": _DROPPED,
    "gives up after three attempts": _DROPPED,
    "parks failed orders": ("SET_ASIDE",),
    "skips its seek if the commit fails": _DROPPED,
    "skips the rest of a batch": _DROPPED,
    "retries from memory": (*_DROPPED, "COMMITTED_EARLY", "NOT_FLUSHED"),
    "ignores error replies": _DROPPED,
    "commits retries first": ("LOST_ON_THE_WAY",),
    "ignores errors of retries": ("LOST_ON_THE_WAY", *_DROPPED),
    "marks orders first": ("TAKEN_FOR_DONE", "SAVED_ONLY"),
    "keeps totals in memory": ("STATE_LOST",),
    "commits when it ends": ("NOT_FLUSHED", "COMMITTED_ON_CLOSE", *_EARLY, *_DROPPED),
    "starts at the end": ("SKIPPED",),
    "does not wait for replicas": ("RESULT_VANISHED",),
    "repeats results": ("COMMIT_LATE", "UNCOMMITTED_AT_STOP", "READ_AGAIN"),
}
_OVERTAKING = (
    "commits first",
    "commits first without waiting",
    "auto-commit overtakes the work",
    "does not wait for its writes",
)


def mistakes_of(design: Design) -> list[str]:
    """Return the mistakes of a design. A service without one is right."""
    found = [name for name, (axis, value) in MISTAKES.items() if getattr(design, axis) == value]
    harmless = {
        "auto-commit overtakes the work": _auto_commit_is_safe(design),
        "commits a failed order on close": design.commit != "auto",
        "repeats results": _has_each_result_once(design),
    }
    return [name for name in found if not harmless.get(name)]


def _auto_commit_is_safe(design: Design) -> bool:
    """Return True if the client commits an order only after the service has handled it.

    kafka-python commits inside `poll`, and kafkajs after the handler has returned. librdkafka and
    aiokafka commit in the background what they have delivered.
    """
    return design.client in ("kafka-python", "kafkajs") and not design.polls_during_work


def _has_each_result_once(design: Design) -> bool:
    """Return True if an order that is handled again changes no result."""
    return design.write in ("upsert", "latest") or design.commit == "transaction" or design.state == "guarded-counter"


def true_causes(design: Design) -> list[str]:
    """Return the causes that a verdict may name for a design."""
    return sorted({*_causes(design, name) for name in mistakes_of(design)})


def _causes(design: Design, mistake: str) -> Iterator[str]:
    yield from _CAUSES[mistake]
    if mistake in _OVERTAKING and design.concurrency != "none":
        yield "HIGHEST_OFFSET"  # a later order can finish first
    if mistake != "repeats results":
        if design.has_totals:
            yield "STATE_LOST"  # its sentence covers lost records
        return
    if design.errors in ("retry", "rewind", "reroute"):
        yield "SENT_AGAIN"
    if design.retry_topic != "none":
        yield "REPEATED_ON_THE_WAY"
    if design.sink == "topic" and design.client != "confluent-kafka":
        yield "RETRY"  # only that producer is idempotent
    if design.has_totals:
        yield "COUNTED_TWICE"


def outcome_of(design: Design, exit_code: int, causes: Collection[str]) -> str:
    """Compare a verdict with the truth.

    Returns:
        For a right service, `passed` or `accused`. For a wrong one, `found` if all causes are true,
        `partly` if some are, `misnamed` if none is, or `missed`. For both, `no verdict`. A finding without a cause
        is neither true nor false.
    """
    if exit_code not in (0, 1) or bool(exit_code) != bool(causes):
        return "no verdict"
    if not mistakes_of(design):
        return "accused" if causes else "passed"
    if not causes:
        return "missed"
    are_true = [cause in true_causes(design) for cause in causes if cause != "UNKNOWN"]
    return "found" if all(are_true) else "partly" if any(are_true) else "misnamed"
