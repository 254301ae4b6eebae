"""`summary`: the report that failed waits and failed tests show."""

from collections.abc import Callable

lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.overview import Overview
lazy from minikafka.cluster.reports.summary import Summary


class Reports:
    """The part of `AsyncCluster` that explains its state to people."""

    def __init__(self, brokers: Brokers, overview: Callable[[], Overview]) -> None:
        self._brokers = brokers
        self._overview = overview

    def summary(self) -> str:
        """Return the topics, groups, clients and latest events as text, in a few lines.

        It begins with all likely causes of a failure that the brokers have seen, such as:

        - a call that has blocked the brokers' event loop;
        - a failed login or request, or an ISR below `min.insync.replicas`;
        - a member that holds up its group, a partition that no member holds, or a group that is stuck at a record;
        - records that were lost, skipped, stored twice, or sent to a group again;
        - a batch that a later one has overtaken, or a key that is in two partitions.

        A wait that times out shows this text too, with at most ten causes.

        The line of a client says whether it is still connected, and for a consumer at which offsets it began. Clients
        with the same `client.id` appear with their member id, their producer id, or the ids of their `connections`.

        A group's lag includes all topics that `wait_consumed` waits for. Internal topics appear only if they have
        a problem. The wording is for people, and may change in any release.
        """
        return self.summarize().write()

    def short_summary(self) -> str:
        """Return the summary for the error of a wait."""
        return self.summarize().write(is_short=True)

    def summarize(self) -> Summary:
        """Return the findings and the state of the cluster at this moment."""
        return Summary(self._brokers, self._overview())
