"""Places the replicas of new partitions evenly on racks, then on brokers.

Racks take turns, as do the brokers of a rack. Fenced brokers come last in their rack, and are
never the first replica, which becomes the leader. After each full round the order is shuffled,
so that partitions do not always share the same brokers. Pure except for the random generator
that is passed in. Counterpart: org.apache.kafka.metadata.placement.StripedReplicaPlacer; KIP-36
(racks), KIP-455.
"""

from collections.abc import Iterable

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.base.seeds import Generator
from minikafka.core.metadata.image_parts import BrokerImage


class _BrokerRotation:
    """Brokers that take turns; each round starts with the next one."""

    def __init__(self, brokers: list[BrokerId], generator: Generator) -> None:
        self._brokers = sorted(brokers)
        self._start = generator.randrange(len(brokers)) if brokers else 0
        self._taken = 0
        self._round = 0

    def next_broker(self, current_round: int) -> BrokerId | None:
        """Return the next broker of this round, or None after the last one."""
        if not self._brokers:
            return None
        if self._round != current_round:
            self._round = current_round
            self._taken = 0
            self._start = (self._start + 1) % len(self._brokers)
        if self._taken >= len(self._brokers):
            return None
        broker = self._brokers[(self._taken + self._start) % len(self._brokers)]
        self._taken += 1
        return broker

    def shuffle(self, generator: Generator) -> None:
        generator.shuffle(self._brokers)


class _Rack:
    """The brokers of one rack."""

    def __init__(self, brokers: list[BrokerImage], generator: Generator) -> None:
        self.fenced = _BrokerRotation([item.broker_id for item in brokers if item.fenced], generator)
        self.unfenced = _BrokerRotation([item.broker_id for item in brokers if not item.fenced], generator)

    def next_broker(self, current_round: int) -> BrokerId | None:
        broker = self.unfenced.next_broker(current_round)
        return self.fenced.next_broker(current_round) if broker is None else broker


class _Placer:
    """A placement in progress, which chooses the replicas of one partition at a time."""

    def __init__(self, brokers: list[BrokerImage], generator: Generator) -> None:
        by_rack: dict[str | None, list[BrokerImage]] = {}
        for broker in brokers:
            by_rack.setdefault(broker.rack, []).append(broker)
        # Brokers without a rack form a rack of their own, which comes first.
        names = sorted(by_rack, key=lambda name: (name is not None, name or ""))
        self._generator = generator
        self._racks = [_Rack(by_rack[name], generator) for name in names]
        self._unfenced_count = sum(not broker.fenced for broker in brokers)
        self._round = 0
        self._start = generator.randrange(len(self._racks))

    def next_replicas(self, replication_factor: int) -> tuple[BrokerId, ...]:
        """Return distinct brokers for one partition, beginning with an unfenced one."""
        if self._round == self._unfenced_count and self._unfenced_count > 1:
            self._generator.shuffle(self._racks)
            for rack in self._racks:
                rack.unfenced.shuffle(self._generator)
                rack.fenced.shuffle(self._generator)
            self._round = 0
        self._start %= len(self._racks)
        leader_rack, leader = self._next_leader_rack_and_broker()
        replicas = [leader]
        index = self._start
        while len(replicas) < replication_factor:
            if index == leader_rack:
                leader_rack = -1  # skip it only once
            else:
                broker = self._racks[index].next_broker(self._round)
                if broker is not None:
                    replicas.append(broker)
            index = (index + 1) % len(self._racks)
        self._round += 1
        self._start += 1
        return tuple(replicas)

    def _next_leader_rack_and_broker(self) -> tuple[int, BrokerId]:
        index = self._start
        while True:
            broker = self._racks[index].unfenced.next_broker(self._round)
            if broker is not None:
                return index, broker
            index = (index + 1) % len(self._racks)


def place_replicas(
    brokers: Iterable[BrokerImage], partition_count: int, replication_factor: int, generator: Generator
) -> list[tuple[BrokerId, ...]]:
    """Return the replicas of `partition_count` new partitions, the preferred leader first.

    Args:
        brokers: all registered brokers; those that are shutting down get no replicas.
        partition_count: the number of partitions, at least 1.
        replication_factor: replicas per partition.
        generator: determines the start; the same generator state gives the same placement.

    Raises:
        KafkaError: INVALID_REPLICATION_FACTOR if the factor is not positive, all brokers are
            fenced, or there are fewer brokers than replicas.
    """
    usable = [broker for broker in brokers if broker.fenced or broker.is_active]
    usable.sort(key=lambda broker: broker.broker_id)
    if replication_factor <= 0:
        raise _replication_factor_error(
            f"Invalid replication factor {replication_factor}: the replication factor must be positive."
        )
    if all(broker.fenced for broker in usable):
        raise _replication_factor_error("All brokers are currently fenced, or have all their log directories cordoned.")
    if replication_factor > len(usable):
        raise _replication_factor_error(
            f"The target replication factor of {replication_factor} cannot be reached because "
            f"only {len(usable)} broker(s) are registered or some brokers have all their log "
            "directories cordoned."
        )
    placer = _Placer(usable, generator)
    return [placer.next_replicas(replication_factor) for _ in range(partition_count)]


def _replication_factor_error(message: str) -> KafkaError:
    return KafkaError(ErrorCode.INVALID_REPLICATION_FACTOR, message)
