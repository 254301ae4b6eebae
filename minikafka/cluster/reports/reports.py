"""`summary`: the report that failed waits and failed tests show."""

from collections.abc import Callable

lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.overview import Overview
lazy from minikafka.cluster.reports.findings import Findings


class Reports:
    """The part of `AsyncCluster` that explains its state to people."""

    def __init__(self, brokers: Brokers, overview: Callable[[], Overview]) -> None:
        self._brokers = brokers
        self._overview = overview

    def summary(self) -> str:
        """Return the topics, groups, clients and latest events as text, in a few lines.

        A wait that times out shows this text too. It begins with the likely causes of a failure, if there are any:

        - a call that has blocked the brokers' event loop;
        - a failed login or request, or an ISR below `min.insync.replicas`;
        - a member that holds up its group, or expired offsets;
        - records that were lost, skipped, stored twice, or sent to a group again;
        - a batch that a later one has overtaken, or a key that is in two partitions.

        The line of a client says whether it is still connected, and for a consumer at which offsets it began. If a
        member is disconnected or holds up a rebalance, its line says when the coordinator will remove it. Clients
        with the same `client.id` appear with their member id, their producer id, or the ids of their `connections`.

        A group's lag includes all topics that `wait_consumed` waits for. Internal topics appear only if they have
        a problem. The wording is for people, and may change in any release.
        """
        return Findings(self._brokers, self._overview()).text
