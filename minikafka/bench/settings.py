"""Settings of the failover benchmark, its fixed configs, and the plan of its faults. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product
from typing import Literal, TypeAlias

from minikafka.core.base.seeds import Seeds
from minikafka.core.histories.anomalies import Rules

__all__ = [
    "CLIENT_METADATA_MAX_AGE_MS",
    "CLIENT_REQUEST_TIMEOUT_MS",
    "CLUSTER_CONFIG",
    "FAULTS",
    "TARGETS",
    "Fault",
    "PlannedFault",
    "Setting",
    "acks_text",
    "cluster_config",
    "plan_faults",
    "settings_of",
]

Fault: TypeAlias = Literal["kill", "power", "pause", "cut", "cut-in", "cut-out", "alone"]

FAULTS: dict[str, str] = {
    "kill": "kill the broker; its stored data stays",
    "power": "cut the broker's power; it loses the data that it has not flushed",
    "pause": "freeze the broker, then continue it",
    "cut": "disconnect the broker from the others; clients stay connected",
    "cut-in": "drop all data from the other brokers to this one",
    "cut-out": "drop all data from this broker to the others",
    "alone": "disconnect the followers until only the leader is in sync, then cut its power",
}

TARGETS: dict[str, str] = {
    "leader": "the leader of the partition, while another broker is the controller",
    "controller": "the controller, while it is a follower of the partition",
    "both": "one broker that is both",
}

CLUSTER_CONFIG = {
    "broker.heartbeat.interval.ms": 100,
    "broker.session.timeout.ms": 1_000,
    "replica.lag.time.max.ms": 1_000,
    "replica.fetch.wait.max.ms": 100,
    "replica.fetch.backoff.ms": 50,
    "replica.socket.timeout.ms": 1_000,
    "controller.quorum.request.timeout.ms": 1_000,
    "controller.quorum.fetch.timeout.ms": 1_000,
    "controller.quorum.election.timeout.ms": 500,
    "controller.quorum.election.backoff.max.ms": 500,
}
"""Short timeouts, so that a run is short. The measured times depend on them."""

CLIENT_REQUEST_TIMEOUT_MS = 3_000

CLIENT_METADATA_MAX_AGE_MS = 1_000
"""An isolated leader returns timeouts, which do not make a client look up the new leader."""


def acks_text(acks: int) -> str:
    """Return the value of the client config `acks`, as people write it."""
    return "all" if acks == -1 else str(acks)


@dataclass(frozen=True, slots=True)
class Setting:
    """One row of the benchmark.

    Args:
        acks: 0, 1, or -1 for all.
        unclean: unclean.leader.election.enable.
        fault: a key of `FAULTS`.
        target: a key of `TARGETS`.
        client: a key of `loads.CLIENTS`.
    """

    acks: int
    min_insync_replicas: int
    unclean: bool
    fault: str
    target: str = "leader"
    client: str = "aiokafka"

    @property
    def acks_text(self) -> str:
        """The value of the client config `acks`."""
        return acks_text(self.acks)

    @property
    def name(self) -> str:
        """All settings in one line."""
        return (
            f"acks={self.acks_text} min.insync.replicas={self.min_insync_replicas} "
            f"unclean={'on' if self.unclean else 'off'} {self.fault} of {self.target}, {self.client}"
        )

    @property
    def must_resume(self) -> bool:
        """Return True if writes must continue during the fault, without the victim."""
        return self.fault != "alone" and self.min_insync_replicas <= 2

    def rules(self) -> Rules:
        """Return the anomalies that Kafka permits under this setting; others are bugs.

        An unclean election may lose acknowledged records. So may a power failure of the last
        in-sync replica if min.insync.replicas is 1; with 2 another replica has all acknowledged
        records (KIP-966). The producers retry without idempotence, so they may duplicate and
        reorder records.
        """
        return Rules(
            duplicates_allowed=True,
            reorder_allowed=True,
            loss_allowed=self.unclean
            or (self.fault == "alone" and self.min_insync_replicas < 2),
        )


@dataclass(frozen=True, slots=True)
class PlannedFault:
    """The durations of one fault, in seconds.

    Args:
        steady_s: load without a fault.
        lag_s: load with latency between leader and followers, right before the fault.
        hold_s: time from the new leader to the end of the fault.
    """

    steady_s: float
    lag_s: float
    hold_s: float


def settings_of(
    acks: Sequence[int],
    mins: Sequence[int],
    uncleans: Sequence[bool],
    faults: Sequence[str],
    targets: Sequence[str] = ("leader",),
    clients: Sequence[str] = ("aiokafka",),
) -> list[Setting]:
    """Return every combination, in the order given.

    Raises:
        ValueError: `alone` is combined with a target other than `leader`.
    """
    if "alone" in faults and set(targets) != {"leader"}:
        raise ValueError("--fault alone needs --target leader")
    return [Setting(*each) for each in product(acks, mins, uncleans, faults, targets, clients)]


def cluster_config(setting: Setting) -> dict[str, int | bool]:
    """Return the broker configs of a row."""
    return {
        **CLUSTER_CONFIG,
        "min.insync.replicas": setting.min_insync_replicas,
        "unclean.leader.election.enable": setting.unclean,
    }


def plan_faults(seed: int, count: int) -> list[PlannedFault]:
    """Return the plan of a seed; all rows use the same plan, so that they are comparable."""
    draws = Seeds(seed).generator("failover")
    return [
        PlannedFault(draws.uniform(0.6, 1.0), draws.uniform(0.4, 0.6), draws.uniform(0.3, 0.6))
        for _ in range(count)
    ]
