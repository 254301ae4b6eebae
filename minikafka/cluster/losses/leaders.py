"""The order of one partition's leaders, and what each replica had when they changed."""

from collections.abc import Iterator, Mapping

from minikafka.cluster.losses.causes import Cause, Standing, Succession, standings_with_isr
from minikafka.cluster.losses.leadership import Leadership, below
from minikafka.core.base.ids import BrokerId
from minikafka.core.base.number_ranges import NumberRanges
lazy from minikafka.cluster.losses.surroundings import Surroundings


class Leaders:
    """The latest leader, and the former ones that can still make promises.

    Attributes:
        latest: the leader of the highest epoch; None before the first one has started. It has no `succession`.
        replaced: each has a `succession`, and stays until it has been compared after its end.
        standings: what each replica has had of the latest leader's records.
    """

    __slots__ = ("_cluster", "_replica_count", "latest", "replaced", "standings")

    def __init__(self, cluster: Surroundings) -> None:
        self.latest: Leadership | None = None
        self.replaced: tuple[Leadership, ...] = ()
        self.standings: Mapping[BrokerId, Standing] = {}
        self._replica_count = 0
        self._cluster = cluster

    def is_outdated(self, leadership: Leadership) -> bool:
        """Return True if a broker has learned of its own election only after the start of its successor."""
        latest = self.latest
        # The metadata of a folder can come from a backup, so its epochs can go back.
        return latest is not None and leadership.epoch < latest.epoch and not latest.batches.is_from_earlier_run

    def add(self, leadership: Leadership, replica_count: int) -> None:
        """Put a leader that has just started in its place."""
        self._replica_count = replica_count
        former = self.latest
        # Only the former leader knows how the records that this one begins with were written.
        end = leadership.log.log_end_offset
        is_known = former is not None and former.shared_end(leadership.log) >= end
        leadership.weak_end = min(former.weak_end, end) if former is not None and is_known else end
        if former is not None and self.is_outdated(leadership):
            leadership.disown(leadership.promises())
            self._replace(leadership, former)
            return
        self.latest = leadership
        if former is not None:
            self._replace(former, leadership)
        # The succession covers all earlier faults of this broker's disk.
        self.standings = {broker: each for broker, each in self.standings.items() if broker != leadership.broker}

    def on_isr_changed(self, leadership: Leadership, isr: tuple[BrokerId, ...], replica_count: int) -> None:
        """Note which replicas have the records that are committed from now on."""
        if leadership is self.latest:
            self._replica_count = replica_count
            fault_count = self._cluster.fault_count
            self.standings = standings_with_isr(self.standings, isr, leadership.committed_end, fault_count)

    def drop_ended(self) -> None:
        """Forget the replaced leaders that can promise nothing more. Compare them first."""
        self.replaced = tuple(each for each in self.replaced if not each.has_ended)

    def succession_of(self, leadership: Leadership) -> Succession:
        """Return how a leader was replaced. The latest one, which loses records to damage, follows itself."""
        return leadership.succession or self._succession(leadership, leadership)

    def split_by_cause(self, former: Leadership, missing: NumberRanges) -> Iterator[tuple[range, Cause]]:
        """Yield the promises of a leader that the latest one lacks, in parts that have one cause."""
        assert self.latest is not None
        succession = self.succession_of(former)
        for part in missing & self.latest.blanks:
            yield part, succession.cause_of_damage(part.start)
        missing -= self.latest.blanks
        committed = missing & below(former.committed_end)
        had = committed & below(min(succession.successor_end, former.committed_end))
        for part in (*had, *(committed - had)):
            yield part, succession.cause_of_committed(part.start)
        for part in missing - committed:
            yield part, succession.cause_of_uncommitted(former.committed_end)

    def check_invariants(self) -> None:
        """Crash if the leaders contradict the description of the attributes."""
        latest = self.latest
        assert latest is not None
        assert latest.succession is None
        assert latest.committed_end <= latest.log.log_end_offset
        assert all(each.succession is not None and each.epoch <= latest.epoch for each in self.replaced)

    def _replace(self, former: Leadership, successor: Leadership) -> None:
        former.be_replaced(self._succession(former, successor))
        self.replaced += (former,)

    def _succession(self, former: Leadership, successor: Leadership) -> Succession:
        return Succession(
            previous=former.broker,
            successor=successor.broker,
            successor_epoch=successor.epoch,
            replica_count=self._replica_count,
            config=successor.log.config,
            standings=self.standings,
            harms=self._cluster.harms,
            has_elr=self._cluster.has_elr(),
            weak_end=former.weak_end,
        )
