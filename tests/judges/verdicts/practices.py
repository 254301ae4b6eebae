"""Decides from a design, and never from a check, whether a fix asks for something that the service does already."""

import re
from collections.abc import Mapping

from tests.judges.verdicts.design import Design
from tests.judges.verdicts.truth import mistakes_of

_IGNORING_ERRORS = {
    "does not wait for its writes",
    "ignores errors of COMMIT",
    "commits a failed order on close",
    "ignores errors",
    "only prints errors",
    "gives up after three attempts",
    "parks failed orders",
    "skips its seek if the commit fails",
    "skips the rest of a batch",
    "retries from memory",
    "ignores error replies",
    "ignores errors of retries",
    "commits when it ends",
}
_KEEPING_ITS_COMMITS = {
    "idles after its session has expired",
    "keeps totals in memory",
    "starts at the end",
    "does not wait for replicas",
    "repeats results",
    "commits outside its transaction",
    "is too slow for one order",
}
"""A service with one of these mistakes commits an order only after it has written the results."""


def _visible_settings(design: Design) -> Mapping[str, bool]:
    """Return a pattern for each setting that requests show, and True if the service has it."""
    writes_to_kafka = design.sink == "topic"
    is_idempotent = design.client == "confluent-kafka" and design.acks == "all"
    return {
        r"enable.idempotence=true|idempotent: true": writes_to_kafka and is_idempotent,
        r"acks=.?all|acks: -1": writes_to_kafka and design.acks == "all",
        r"read_committed|readUncommitted: false": design.client in ("confluent-kafka", "kafkajs"),
        r"fixed group": True,
        r"offset in one transaction|offsets in the transaction": design.commit == "transaction",
    }


def _other_practices(design: Design) -> Mapping[str, bool]:
    """Return a pattern for each other measure that a fix can name, and True if the service takes it."""
    mistakes = set(mistakes_of(design))
    commits_last = mistakes <= _KEEPING_ITS_COMMITS
    is_serial = design.commit == "after" and not design.polls_during_work
    return {
        r"commit (only|a record only)|only after the write|then commit only": commits_last,
        r"outcome of each write|await each write|retry or exit|after an error that can pass": mistakes.isdisjoint(
            _IGNORING_ERRORS
        ),
        r"enable.auto.commit=false|autoCommit: false": design.commit != "auto",
        # Requests cannot tell auto-commit from the service's own timer.
        r"enable.auto.offset.store": design.commit not in ("auto", "timer"),
        r"every fetched record|drops records on purpose": design.batching != "capped",
        r"earliest|fromBeginning": design.start == "earliest",
        r"min.insync.replicas=2": True,
        r"restore any state": design.state != "running-total",
        r"mark a record as processed": design.state != "marks-first",
        r"seek each assigned|seek back": design.errors != "abort-only",
        r"finish the received records|commit the offsets of that topic": is_serial,
        r"on SIGTERM": design.shutdown == "drains",
        r"let the program end on an error": design.expiry != "idles" and design.errors == "crash",
        r"leave retries to the producer": design.errors in ("crash", "abort"),
        r"acknowledgement of each result|await each send": design.concurrency == "none",
        r"plus 1": True,
        r"ignore repeated keys|make the write idempotent": design.write in ("upsert", "latest"),
        r"skip known ones": design.state == "guarded-counter",
        r"raise max.poll.interval": design.speed != "stuck",
        r"--late|--dead-letters": False,
    }


def objection_to(fix: str, design: Design) -> str:
    """Return why a fix is of no use to a service, or "" if it asks for something new."""
    visible = [
        is_taken for words, is_taken in _visible_settings(design).items() if re.search(words, fix, re.IGNORECASE)
    ]
    others = [is_taken for words, is_taken in _other_practices(design).items() if re.search(words, fix, re.IGNORECASE)]
    if any(visible):
        return "advises a value in use"
    if not (visible or others):
        return "is not known to the judge"
    return "is done already" if all(visible + others) else ""
