"""Runs one row of the failover benchmark: a cluster, a client that writes, and planned faults.

Each fault hits the leader of a partition with three replicas, the controller, or one broker
that is both. Before each fault the leader's links to its followers get latency, so that records
exist only on the leader. Loopback alone delays replication by less than a millisecond, and
acks=1 would look safe.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import TypeAlias

from minikafka.bench.figures import Figures, Span, figures_of
from minikafka.bench.loads import Load, SendLog
from minikafka.bench.local_cluster import TOPIC, ClusterState, LocalCluster
from minikafka.bench.process_cluster import ProcessCluster
from minikafka.bench.settings import CLIENT_REQUEST_TIMEOUT_MS, PlannedFault, Setting

__all__ = ["Run", "run_setting"]

BenchCluster: TypeAlias = LocalCluster | ProcessCluster

RECOVERY_S = 20.0
ELECTED_S = 5.0
"""Time limit for a fault if no new leader or controller is elected."""
RESUMED_S = 10 * CLIENT_REQUEST_TIMEOUT_MS / 1000
"""Time limit for the first write after that: a client may try the wrong broker several times."""
WARM_UP = 50


@dataclass(frozen=True, slots=True)
class Run:
    """The results of one setting, and the times for its chart.

    Attributes:
        acked_s: times of the acknowledgements, in seconds since the start.
    """

    figures: Figures
    spans: tuple[Span, ...]
    acked_s: tuple[float, ...]


def run_setting(
    setting: Setting,
    plan: Sequence[PlannedFault],
    *,
    rate: int,
    lag_ms: int,
    seed: int,
    processes: bool = False,
    advance: Callable[[], None] = lambda: None,
) -> Run:
    """Run a setting with the planned faults and return its results.

    Args:
        lag_ms: latency of the leader's links before a fault.
        processes: run each broker in its own process, with files; `lag_ms` has no effect.
        advance: called after each fault.

    Raises:
        TimeoutError: the replicas did not get in sync again.
    """
    chosen: BenchCluster = ProcessCluster(setting) if processes else LocalCluster(setting, seed)
    with closing(chosen) as cluster:
        cluster.start()
        log = SendLog(TOPIC, cluster.partition, setting.acks)
        load = Load(setting.client, cluster.bootstrap_servers, log, rate)
        load.start()
        spans = []
        try:
            _wait(cluster, lambda: len(log.acknowledged) >= WARM_UP or not load.alive)
            for planned in plan if load.alive else ():
                spans.append(_Fault(cluster, log, setting, lag_ms).run(planned))
                advance()
            _rest(cluster, plan[0].steady_s)
        finally:
            load.stop()
        _wait(cluster, lambda: cluster.state().whole)
        log.history.final[TOPIC, cluster.partition] = cluster.values()
    acked_s = tuple(each.acked_s for each in log.acknowledged if each.acked_s is not None)
    figures = figures_of(setting, log.history, log.sends, spans)
    return Run(figures, tuple(spans), acked_s)


class _Fault:
    """One fault, from the latency before it until all replicas are in sync again."""

    def __init__(
        self, cluster: BenchCluster, log: SendLog, setting: Setting, lag_ms: int
    ) -> None:
        self._cluster = cluster
        self._log = log
        self._fault = setting.fault
        self._target = setting.target
        self._lag_ms = lag_ms
        self._led_s: float | None = None
        self._controlled_s: float | None = None
        self._resumed_s: float | None = None

    def run(self, planned: PlannedFault) -> Span:
        """Inject the fault; return when all replicas are in sync again."""
        cluster, log = self._cluster, self._log
        _rest(cluster, planned.steady_s)
        victim = self._arrange()
        before = cluster.state()
        leader = before.leader
        assert leader is not None, "_arrange waits for a leader"
        followers = [each for each in before.replicas if each != leader]
        if self._fault == "alone":
            cluster.cut_links(leader, followers)
            _wait(cluster, lambda: cluster.state().isr == {leader})
        elif self._lag_ms:
            cluster.delay_links(leader, followers, self._lag_ms / 1000)
        _rest(cluster, planned.lag_s)
        at_s = log.now_s()
        cluster.start_fault(self._fault, victim)
        self._watch(victim, before, at_s)
        _rest(cluster, planned.hold_s)
        healed_s = log.now_s()
        cluster.end_fault(self._fault, victim)
        _wait(cluster, lambda: cluster.state().whole)
        return Span(
            victim,
            at_s,
            self._led_s,
            log.now_s(),
            controlled_s=self._controlled_s,
            resumed_s=self._resumed_s,
            healed_s=healed_s,
        )

    def _arrange(self) -> int:
        """Return the broker to hit; first move the leader if the target needs that.

        With target `both` one broker is leader and controller, otherwise they are two.
        """
        cluster, one = self._cluster, self._target == "both"
        state = self._settled()
        if (state.leader == state.controller) != one:
            wanted = [each for each in state.replicas if (each == state.controller) == one]
            others = [each for each in state.replicas if each != wanted[0]]
            cluster.set_leader([wanted[0], *others])
            _wait(cluster, lambda: cluster.state().leader == wanted[0])
            state = self._settled()
        assert (state.leader == state.controller) == one, (
            "no fault is active, so the roles do not move"
        )
        victim = state.controller if self._target == "controller" else state.leader
        assert victim is not None
        return victim

    def _settled(self) -> ClusterState:
        found: list[ClusterState] = []

        def settled() -> bool:
            found[:] = [self._cluster.state()]
            return found[0].whole and found[0].controller is not None

        _wait(self._cluster, settled)
        return found[0]

    def _watch(self, victim: int, before: ClusterState, at_s: float) -> None:
        """Record when the victim's roles have moved, and when writes succeed after that."""
        if victim != before.leader:
            self._led_s = at_s
        if victim != before.controller:
            self._controlled_s = at_s

        def replaced() -> bool:
            state, now_s = self._cluster.state(), self._log.now_s()
            if self._controlled_s is None and state.controller not in (None, victim):
                self._controlled_s = now_s
            if self._led_s is None and state.leader not in (None, victim):
                self._led_s = now_s
            return self._controlled_s is not None and self._led_s is not None

        def resumed() -> bool:
            self._resumed_s = self._log.resumed_s(since_s)
            return self._resumed_s is not None

        if _seen(self._cluster, replaced, ELECTED_S):
            since_s = max(self._controlled_s or at_s, self._led_s or at_s)
            _seen(self._cluster, resumed, RESUMED_S)
        else:
            # Ignore acknowledgements of writes that were sent before the fault.
            since_s = self._log.now_s() - 1
            resumed()


def _wait(cluster: BenchCluster, condition: Callable[[], bool]) -> None:
    cluster.wait_until(condition, RECOVERY_S)


def _seen(cluster: BenchCluster, condition: Callable[[], bool], timeout: float) -> bool:
    """Return True if the condition became true in time."""
    try:
        cluster.wait_until(condition, timeout)
    except TimeoutError:
        return False
    return True


def _rest(cluster: BenchCluster, seconds: float) -> None:
    """Let the load go on for a while."""
    until = time.monotonic() + seconds
    cluster.wait_until(lambda: time.monotonic() >= until, seconds + RECOVERY_S)
