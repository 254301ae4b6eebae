"""What a drawn program has made so far, and how the next request gets its names and numbers.

Kafka counterpart: none.
"""

import random
from collections.abc import Mapping, Sequence
from typing import Any

from tests.conformance.drawn.program import Step

__all__ = ["World"]


class World:
    """The state that one program is drawn with.

    Attributes:
        rng: decides everything.
        versions: served by both servers, by API.
        brokers: number of brokers; topics have as many replicas.
        steps: the requests so far.
        topics: number of partitions by name of topic, as far as it should exist.
        moved: leaders of the partitions that have changed theirs, by topic and partition.
        joined: numbers of the members of the classic group, the leader first.
        producers: names of the producers that have an id.
        trimmed: whether records have been deleted.
        synced: whether the leader of the classic group has sent the assignment.
        shared: topic and partition that the share group reads, once it does.
        streaming: topology of the streams group, once a member has joined.
    """

    def __init__(self, seed: int, versions: Mapping[str, tuple[int, int]], brokers: int) -> None:
        self.rng = random.Random(seed)
        self.versions = versions
        self.brokers = brokers
        self.steps: list[Step] = []
        self.topics: dict[str, int] = {}
        self.moved: dict[tuple[str, int], int] = {}
        self.joined: list[int] = []
        self.producers: set[str] = set()
        self.trimmed = False
        self.synced = False
        self.shared: tuple[str, int] | None = None
        self.streaming: dict[str, Any] | None = None

    def ask(
        self,
        api: str,
        fields: Mapping[str, Any],
        *,
        lowest: int = 0,
        highest: int = 99,
        at: int | str = 1,
        line: int = 0,
        keep: Mapping[str, str] | None = None,
        waits: bool = True,
        until: str = "",
    ) -> int:
        """Add a request in a drawn version; return the version."""
        served = self.versions.get(api, (0, 0))  # Telemetry is served and not listed.
        version = self.rng.randint(max(lowest, served[0]), min(highest, served[1]))
        self.steps.append(Step(api, version, fields, at, line, keep or {}, waits, until))
        return version

    def serves(self, api: str, lowest: int = 0) -> bool:
        """Return whether both servers have an API in this version or a later one."""
        return api in self.versions and self.versions[api][1] >= lowest

    def odd(self, chance: float = 0.08) -> bool:
        """Return whether the next value is a wrong one."""
        return self.rng.random() < chance

    def pick[T](self, values: Sequence[T]) -> T:
        """Return one of several values."""
        return self.rng.choice(values)

    def topic(self) -> str:
        """Return a topic, most of the time one that exists."""
        if not self.topics or self.odd(0.04):
            return "~none"
        return self.pick(sorted(self.topics))

    def partition(self, topic: str) -> int:
        """Return a partition, most of the time one that exists."""
        return 7 if self.odd(0.03) else self.rng.randrange(self.topics.get(topic, 1))

    def leader(self, topic: str, partition: int) -> int:
        """Return the broker that leads a partition, most of the time."""
        leader = self.moved.get((topic, partition), partition % self.brokers + 1)
        return leader if not self.odd(0.05) else leader % self.brokers + 1
