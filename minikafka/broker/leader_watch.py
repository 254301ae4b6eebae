"""What a broker reports about the partitions that it leads."""

from collections.abc import Iterable

lazy from minikafka.broker.partition import Partition
lazy from minikafka.core.base.ids import Offset
lazy from minikafka.core.groups.committed_offsets import OffsetTable


class LeaderWatch:
    """Follows the leaders of each partition, and changes nothing.

    A cluster in one process compares the leaders to find lost records; see `cluster/losses/`. A broker
    process by itself cannot do that, so it keeps these empty methods.
    """

    def on_led(self, partition: Partition) -> None:
        """A replica leads in a new epoch, and has not advanced its high watermark yet."""

    def on_isr_changed(self, partition: Partition, isr: tuple[int, ...]) -> None:
        """A leader is about to adopt another ISR."""

    def on_appended(self, partition: Partition, acks: int) -> None:
        """A leader has appended a batch."""

    def on_offsets_loaded(self, partition: Partition, table: OffsetTable) -> None:
        """A leader of `__consumer_offsets` has loaded the offsets of its groups, and keeps them in `table`."""

    def on_resigned(self, partition: Partition) -> None:
        """A replica does not lead, and has not truncated its log yet."""

    def on_repair(self, partition: Partition) -> None:
        """A replica has found damage, has looked for a copy, or has verified its files."""

    def on_hole_skipped(self, partition: Partition, end: Offset) -> None:
        """A replica is about to start its log at `end`, because the records before it are missing."""

    def on_closing(self, partitions: Iterable[Partition]) -> None:
        """Replicas are about to free their records: their process has ended, or they move to other brokers."""

    def on_deleted(self, partition: Partition) -> None:
        """The topic of a replica is deleted."""
