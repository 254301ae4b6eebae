"""What the brokers have seen of the write that a duplicate repeats, and what can follow from that."""

from functools import cache
from string.templatelib import Template
from typing import NamedTuple, Self

from minikafka.advice import cures
from minikafka.advice.cure import Setting
from minikafka.advice.wording import Program
from minikafka.broker.clients.writes import SLOW_MS
from minikafka.cluster.duplicates.duplicate import DuplicateReason
from minikafka.cluster.duplicates.write_index import StoredWrite
from minikafka.cluster.findings.finding import Advice, Finding
from minikafka.cluster.findings.sentences import write_finding
from minikafka.core.base.errors import ErrorCode


class Repetition(NamedTuple):
    """The evidence about a duplicate. Duplicates with equal evidence share a line.

    Args:
        error: the response to an unacknowledged write; None if it was lost.
        settings: those that the write shows.
        is_brief: a fault has delayed the write by at most a second, and it was acknowledged before its copy was sent.
        has_moved: the write was idempotent, and the copy is in another partition.
    """

    reason: DuplicateReason
    error: ErrorCode | None = None
    settings: tuple[Setting, ...] = ()
    is_brief: bool = False
    has_moved: bool = False

    @classmethod
    def between(cls, earlier: StoredWrite | None, copy: StoredWrite | None) -> Self:
        """Return the evidence from the write that gives the reason, and from that of the copy."""
        if earlier is None or earlier.trouble is None:
            return cls("unknown" if earlier is None else "sent-again")
        write, is_slow = earlier.last_attempt, earlier.trouble == "slow-response"
        has_error = not is_slow and write.error_code not in (ErrorCode.NONE, ErrorCode.NETWORK_EXCEPTION)
        settings = (Setting.IDEMPOTENCE,) * write.is_idempotent + (Setting.ACKS_ALL,) * (write.acks == -1)
        is_brief = (
            is_slow
            and copy is not None
            and write.answered_ms is not None
            and write.answered_ms <= copy.write.sent_ms
            and write.answered_ms - earlier.write.sent_ms + write.queued_ms <= SLOW_MS
        )
        has_moved = write.is_idempotent and copy is not None and copy.write.partition != write.partition
        return cls(earlier.trouble, ErrorCode(write.error_code) if has_error else None, settings, is_brief, has_moved)

    def state(self) -> Template:
        """Return what the brokers have seen, and each program that can cause it."""
        if self.reason == "unknown":
            return t"the cluster has no history of the earlier write, so the cause is unknown"
        if self.reason == "sent-again":
            return (
                t"the brokers saw nothing wrong with the earlier write; the application has written an equal record, "
                t"on purpose or because it has processed its input twice"
            )
        if self.reason == "slow-response":
            problem = t"and its response was slow{' because of a fault' * self.is_brief}"
        else:
            response = "lost" if self.error is None else self.error.name
            problem = t"but was not acknowledged, because its response was {response}"
        may_be_retry = self.has_moved or Setting.IDEMPOTENCE not in self.settings
        sender = "the producer or your application" if may_be_retry else "your application"
        return (
            t"an equal record was stored before, {problem}. "
            t"Either {sender} has repeated that write, or the records are equal on purpose"
        )

    def advise(self, program: Program) -> tuple[Advice, ...]:
        """Return the cures for a producer. None of them changes what a correct program writes."""
        if self.is_brief or self.reason in ("unknown", "sent-again"):
            return ()
        by_application = Advice(cures.AWAIT_OUTCOME, program, "If your application repeats writes")
        if Setting.IDEMPOTENCE not in self.settings:
            return Advice(cures.IDEMPOTENT_PRODUCER, program), by_application
        # Idempotence covers one partition, and kafkajs chooses the partition again for each retry.
        by_producer = Advice(cures.KEYED_RECORDS, program, "If the producer has retried it in another partition")
        return (by_producer, by_application) if self.has_moved else (by_application,)


@cache
def describe_repetition(repetition: Repetition) -> str:
    """Return the `cause` of a duplicate, with Kafka's names for the settings."""
    return write_finding(Finding(repetition.state(), repetition.advise(Program(in_use=frozenset(repetition.settings)))))
