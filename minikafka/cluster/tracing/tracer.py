"""The public method `trace`."""

from __future__ import annotations

from minikafka.core.base.steps import Steps, run_to_completion
lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.tracing.trace_text import Trace, trace_text


class Tracer:
    """The part of `AsyncCluster` that tells what has happened to a record."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers

    def trace(self, text: str | bytes, topic: str | None = None) -> str:
        """Return the history of each record whose key or value contains a text, oldest record first.

        For example, `print(cluster.trace("order-17"))` shows:

        - who wrote the record, and what the broker responded;
        - how its transaction ended, and whether the record is a duplicate or was lost;
        - which members of each group it was sent to, even if their client has only prefetched it;
        - whether each group has committed or missed it.

        The search is case-sensitive. If a key or a value has a schema, the method searches the JSON that
        `minikafka consume --decode` shows.

        The result shows up to twenty records, and counts the others. If it has to choose, it prefers those in which
        the text is a whole word, so `order-17` comes before `order-170`. It also names what it could not search,
        such as deleted records. Its wording is for people, and may change in any release.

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
        return trace_text(self._brokers, text, topic)
