"""The public method `trace`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.core.base.steps import Steps, run_to_completion

if TYPE_CHECKING:
    from minikafka.cluster.brokers import Brokers
    from minikafka.cluster.tracing.trace_text import Trace


class Tracer:
    """The part of `AsyncCluster` that tells what has happened to a record."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers

    def trace(self, text: str | bytes, topic: str | None = None) -> str:
        """Return the history of each record whose key or value contains a text, in the order of time.

        A history says who wrote the record and what the broker responded, how its transaction ended, whether it is a
        duplicate or was lost, which members of each group it was sent to, and whether the group has committed or
        missed it. "Sent" includes records that a client has prefetched and never handed to its application.

        The search distinguishes upper and lower case. It finds a key or a value with a schema by the JSON that
        `minikafka consume --decode` shows. The result has the first twenty matches, and counts the others. If there are
        more, it prefers whole words, such as `order-17` to `order-170`. It also names what could not be searched, such as
        deleted records. Its wording is for people, and may change in any release.

        Args:
            text: a part of a key or a value.
            topic: name of the only topic to search. The default is all topics but the internal ones.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker knows the topics.
            ValueError: the text is empty.
        """
        return run_to_completion(self.steps(text, topic)).text

    def steps(self, text: str | bytes, topic: str | None) -> Steps[Trace]:
        """Return the work of `trace`, for a caller that lets the brokers run in between."""
        from minikafka.cluster.tracing.trace_text import trace_text

        return trace_text(self._brokers, text, topic)
