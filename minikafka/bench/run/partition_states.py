"""Puts the states of a partition that several brokers report into the order in which they arose. Pure."""

from collections import deque

from minikafka.cluster.client.cluster_connections import RemotePartition

_STATES_MAX = 100
_TRUST_S = 0.6
"""A broker that has not answered for this long no longer vouches for the newest state."""


class PartitionStates:
    """The recent states of one partition, and how far each broker has followed them.

    A higher leader epoch is always news. Metadata has no epoch for the ISR, so within a leader
    epoch, a broker that lags is recognized by repeating the states that others have reported.
    """

    def __init__(self) -> None:
        self._states: deque[RemotePartition] = deque(maxlen=_STATES_MAX)
        self._count = 0
        self._positions: dict[int, tuple[int, float]] = {}  # by broker: the number of its state, and the time

    @property
    def newest(self) -> RemotePartition:
        """The latest state. There is one after the first report."""
        return self._states[-1]

    def is_news(self, broker: int, state: RemotePartition, at_s: float) -> bool:
        """Take a broker's report, and return True if it shows a newer state than all earlier ones."""
        position, _ = self._positions.get(broker, (0, at_s))
        oldest = self._count - len(self._states)
        for number in range(max(position, oldest), self._count):
            if self._states[number - oldest] == state:
                self._positions[broker] = (number, at_s)
                return False
        if self._states and state.leader_epoch <= self._states[-1].leader_epoch:
            newest = self._count - 1
            is_contradicted = any(at == newest and at_s - seen_s < _TRUST_S for at, seen_s in self._positions.values())
            if state.leader_epoch < self._states[-1].leader_epoch or (position < newest and is_contradicted):
                return False
        self._states.append(state)
        self._positions[broker] = (self._count, at_s)
        self._count += 1
        return True
