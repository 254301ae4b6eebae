"""What the parts that follow one partition need from their cluster."""

from __future__ import annotations

from typing import Protocol

lazy from minikafka.cluster.losses.causes import Harms
lazy from minikafka.cluster.losses.replay_facts import ReplayFacts
lazy from minikafka.core.base.events import Event


class Surroundings(Protocol):
    """What the partitions of a cluster share."""

    harms: Harms
    fault_count: int
    replay: ReplayFacts

    def has_elr(self) -> bool:
        """Return True if the cluster has eligible leader replicas."""

    def reserve_kept_bytes(self, size: int) -> bool:
        """Count the bytes of a lost batch against the limit; return False if they do not fit."""

    def count_kept_bytes(self, size: int) -> None:
        """Count bytes against the limit even if they exceed it; a negative size frees them."""

    def record(self, *events: Event) -> None:
        """Add events to the history."""
