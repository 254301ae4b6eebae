"""`summary`: the report that failed waits and failed tests show."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from minikafka.cluster.brokers import Brokers
    from minikafka.cluster.overview import Overview


class Reports:
    """The part of `AsyncCluster` that explains its state to people."""

    def __init__(self, brokers: Brokers, overview: Callable[[], Overview]) -> None:
        self._brokers = brokers
        self._overview = overview

    def summary(self) -> str:
        """Return the topics, groups, clients and latest events as text, in a few lines.

        Lines that name a likely cause of a failure come first: a call that has blocked the brokers'
        event loop, a member that holds up its group, lost records, an ISR below `min.insync.replicas`,
        a failed login or request, expired offsets, or skipped records. Others are a write that was stored twice,
        records that a group was sent again, a batch that was overtaken, and a key in two partitions. Internal
        topics are included if they have a problem. Failed waits show this text.

        Each line about a client says whether it is still connected. Clients with the same
        `client.id` are told apart by their member id or producer id, and otherwise by the ids of
        their `connections`. The line of a consumer has the offsets at which it began. For a member that is disconnected or holds up a rebalance, it gives the time
        until the coordinator removes it. A group's lag includes all topics that
        `wait_consumed` waits for. The wording is for people, and may change in any release.
        """
        from minikafka.cluster.reports.findings import Findings

        return Findings(self._brokers, self._overview()).text
