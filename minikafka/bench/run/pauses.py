"""Explains a pause by the states that the cluster and the clients were in during it. Pure."""

import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import pairwise
from typing import NamedTuple, override

from msgspec.structs import replace

from minikafka.bench.clients.client_configs import (
    CommitPolicy,
    acks_of,
    client_setting_value,
    is_transactional,
    uses_read_committed,
)
from minikafka.bench.experiment import ConsumerPlan, Experiment, ProducerPlan
from minikafka.bench.results import Explanation, Stall
from minikafka.bench.run.availability import Availability
from minikafka.bench.run.backlogs import find_backlogs
from minikafka.bench.run.client_obstacles import (
    downtimes,
    failed_work,
    faults_of_requests,
    full_queue,
    held_fetch,
    load_bytes,
    own_steps,
    quotas,
)
from minikafka.bench.run.coordinator_watch import OFFSETS_TOPIC, CoordinatorKey, coordinator_keys_of
from minikafka.bench.run.hold_up_kinds import HoldUp, Role
from minikafka.bench.run.hold_ups import Route, RouteStates
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import LoadClient
from minikafka.bench.run.obstacles import Obstacle, Rank, during, lasting
from minikafka.bench.run.pause_states import State, StateKind, state_of
from minikafka.core.base.ids import TopicPartition

_IDLE = frozendict[str, StateKind](
    killed="member-killed", uncommitted="member-stopped", silent="member-paused", rewind="member-rejoining"
)
_UNEXPLAINED = "the cause is unknown"
_PHASE_SHARE_MIN = 0.1
_PHASE_MIN_S = 1.0
"""A part of a pause is named if it has that share of the pause, or this length. Roles are polled, so not exact."""
_FETCH_WAIT_S = 0.5
_HEARTBEAT_MS = 3_000
"""The libraries' defaults for the time between two fetches and between two heartbeats."""


class PauseCause(NamedTuple):
    """The states in which a partition spent a pause.

    Attributes:
        text: a sentence for each state, in the order of time.
        observed: the same without the admissions that a cause is unknown, which the results make only once.
        explanations: the longest known state in brief, and the admission if one is due.
        states: the kinds of the states.
    """

    text: str
    observed: str
    explanations: list[Explanation]
    states: Sequence[str]


class PauseCauses:
    """The states of one run that can make a partition pause."""

    def __init__(
        self,
        experiment: Experiment,
        ledger: Ledger,
        clients: Sequence[LoadClient],
        coordinators: Mapping[CoordinatorKey, TopicPartition],
        availability: Availability,
    ) -> None:
        self.experiment = experiment
        self.ledger = ledger
        self.clients = clients
        self.coordinators = coordinators
        self.availability = availability

    def explain_stall(self, stall: Stall, write_stalls: Sequence[Stall]) -> PauseCause:
        """Return the states in which a partition spent a pause.

        Args:
            write_stalls: the pauses of writes.
        """
        pause = _Pause(self, stall)
        candidates = pause.obstacles_to_writes() if stall.group is None else pause.obstacles_to_reads(write_stalls)
        obstacles = sorted(during(stall.from_s, stall.to_s, candidates), key=lambda obstacle: obstacle.rank)
        phases: dict[_Phase, float] = defaultdict(float)
        times = self._state_change_times(stall, obstacles)
        states: list[HoldUp | State | None] = [None] * (len(times) - 1)
        for obstacle in obstacles:
            for index in range(bisect_left(times, obstacle.from_s), bisect_left(times, obstacle.to_s)):
                states[index] = states[index] or obstacle.describe(times[index])
        first_phases: dict[tuple[object, ...], _Phase] = {}
        for state, (from_s, to_s) in zip(states, pairwise(times), strict=True):
            phase = _Phase(state, () if state else self._faults_in_effect(from_s))
            phases[first_phases.setdefault(phase.subject, phase)] += to_s - from_s
        least_s = min(_PHASE_SHARE_MIN * (stall.to_s - stall.from_s), _PHASE_MIN_S)
        return _describe_phases(stall, {phase: length_s for phase, length_s in phases.items() if length_s >= least_s})

    def _state_change_times(self, stall: Stall, obstacles: Sequence[Obstacle]) -> list[float]:
        """Return the times within a pause at which any state changed."""
        needed = {each.partition for each in obstacles if each.partition is not None}
        times = list(self.availability.change_times(needed))
        times += [time for obstacle in obstacles for time in (obstacle.from_s, obstacle.to_s)]
        within = (time for time in times if stall.from_s < time < stall.to_s)
        return sorted({stall.from_s, stall.to_s, *within})

    def _faults_in_effect(self, at_s: float) -> tuple[str, ...]:
        return tuple(fault.text for fault in self.availability.history.active_at(at_s) if fault.span.lasts)


class _Phase(NamedTuple):
    """A part of a pause: its state, or else the faults that were in effect, if any."""

    state: HoldUp | State | None
    faults: tuple[str, ...] = ()

    @property
    def subject(self) -> tuple[object, ...]:
        """What the parts of a pause that count as one have in common."""
        return self.faults if self.state is None else (self.state.kind, *self.state.about)

    @property
    def observation(self) -> str:
        """A clause that does not call the cause unknown."""
        return str(self.state or f"the run saw only the faults in effect ({'; '.join(self.faults)})")

    @override
    def __str__(self) -> str:
        if self.state is not None:
            return str(self.state)
        return f"{_UNEXPLAINED} (faults in effect: {'; '.join(self.faults)})" if self.faults else _UNEXPLAINED


def _describe_phases(stall: Stall, phases: Mapping[_Phase, float]) -> PauseCause:
    observed = " ".join(
        f"For {length_s:.1f} s, {phase.observation}." for phase, length_s in phases.items() if any(phase)
    )
    explanations = []
    group = stall.group or ""
    if known := {phase: length_s for phase, length_s in phases.items() if phase.state}:
        longest = max(known, key=known.__getitem__)
        paused = "Writes paused" if stall.group is None else f"Group {stall.group} paused"
        extent = "mainly" if known[longest] > (stall.to_s - stall.from_s) / 2 else "partly"
        exact, gist = (
            Explanation(
                "delay",
                "pause",
                (group, extent, *map(repr, phase.subject)),
                observed,
                f"{paused}, {extent} while {phase}.",
            )
            for phase in (longest, _Phase(longest.state and longest.state.without_brokers()))
        )
        explanations.append(replace(exact, gist=gist))
    if not known or len(known) < len(phases):
        pauses = "the pauses of writes" if stall.group is None else f"the pauses of group {stall.group}"
        explanations.append(Explanation("unexplained", "unexplained-pause", (group,), pauses))
    text = " ".join(f"For {length_s:.1f} s, {phase}." for phase, length_s in phases.items())
    kinds = [phase.state.kind for phase in phases if phase.state is not None]
    return PauseCause(text if observed else "Its cause is unknown.", observed, explanations, kinds)


class _Pause:
    """Collects what can have caused one pause. Of several obstacles with one rank, the first is named."""

    def __init__(self, run: PauseCauses, stall: Stall) -> None:
        self._run = run
        self._stall = stall
        self._history = run.availability.history
        self._states = RouteStates(run.availability, stall.from_s, stall.to_s)
        topic, _, number = stall.partition.rpartition("-")
        self._partition = TopicPartition(topic, int(number))
        self._load_bytes = load_bytes(run.experiment, topic, stall.to_s)
        # A reader waits for replication only if the topic gets new records.
        self._is_written = (
            any(plan.topic == topic for plan in run.experiment.producers)
            or any(plan.writes_to == topic for plan in run.experiment.consumers)
            or run.experiment.has_commands
        )
        self._producers = [
            (client, client.plan)
            for client in run.clients
            if isinstance(client.plan, ProducerPlan) and client.plan.topic == topic
        ]

    def obstacles_to_writes(self) -> Iterator[Obstacle]:
        """Yield what can stop a producer."""
        partition = self._partition
        own = [pair for pair in self._producers if self._stall.producer in (None, pair[0].name)]
        if len(own) != 1:  # the offsets do not tell which command has paused
            yield from self._on_route(Route(None, partition))
            return
        ((client, plan),) = own
        stream = self._run.ledger.streams.get((client.index, partition))
        idle_s = 0.0 if stream is None else stream.interval_s
        needs_isr = bool(plan.command) or acks_of(plan) == -1
        route = Route(client.name, partition, needs_isr=needs_isr, idle_s=idle_s, load_bytes=self._load_bytes)
        yield from downtimes(client, self._history)
        yield from self._of_client(client, "writes")
        for backlog in find_backlogs(stream) if stream else ():
            yield Obstacle(
                partial(self._describe_backlog_behind_slow_link, route), Rank.INJECTED, backlog.from_s, backlog.to_s
            )
            yield lasting(state_of("backlog", client=client.name), backlog.from_s, backlog.to_s, Rank.REPORTED)
        yield from self._on_route(route)
        if is_transactional(plan):
            for index, other in self._run.ledger.streams:
                if index == client.index and other != partition:
                    yield from self._on_route(route._replace(partition=other, role="transaction-leader"))
            for key in coordinator_keys_of(client):
                yield from self._coordinator(key, client.name, (plan.transaction_records or 1) / plan.rate)
        yield from full_queue(client, self._stall)
        yield from self._batching(client.name, plan)

    def _describe_backlog_behind_slow_link(self, route: Route, at_s: float) -> State | None:
        for *_, fault in self._states.slow_links(route, at_s):
            return State("backlog-behind-link", frozendict(client=route.client), (fault.text,))
        return None

    def _batching(self, name: str, plan: ProducerPlan) -> Iterator[Obstacle]:
        """Yield the time for which a producer holds a record back on purpose."""
        from_s = self._stall.from_s
        if plan.transaction_records:
            state = state_of("filling-transaction", client=name, records=plan.transaction_records)
            yield lasting(state, from_s, from_s + plan.transaction_records / plan.rate, Rank.REMAINING)
        elif linger_ms := client_setting_value(plan, "linger.ms"):
            state = state_of("lingering", client=name, linger_ms=linger_ms)
            yield lasting(state, from_s, from_s + float(linger_ms) / 1000, Rank.REMAINING)

    def obstacles_to_reads(self, write_stalls: Sequence[Stall]) -> Iterator[Obstacle]:
        """Yield what can stop a group."""
        partition = self._partition
        group = str(self._stall.group)
        members = {
            client.name: (client, client.plan)
            for client in self._run.clients
            if isinstance(client.plan, ConsumerPlan)
            and (client.plan.group, client.plan.topic) == (group, partition.topic)
        }
        tenures = list(self._run.ledger.groups[group].owners.tenures_of(partition))
        yield from self._without_working_member(group, members, tenures[0].from_s if tenures else math.inf)
        if any(uses_read_committed(plan) for _, plan in members.values()):
            yield from self._open_transactions(write_stalls)
        if len(self._producers) == 1:
            written_s = self._run.ledger.groups[group].stalls.written_s(self._stall)
            for pause in write_stalls:
                if pause.partition == str(partition) and pause.from_s < written_s:
                    yield lasting(State("writes-paused"), pause.from_s, min(pause.to_s, written_s))
        of_members = {
            name: during(self._stall.from_s, self._stall.to_s, self._obstacles_to_member(client, plan))
            for name, (client, plan) in members.items()
        }
        for tenure in tenures:
            yield from during(tenure.from_s, tenure.to_s, of_members[tenure.member])
        yield from self._on_route(self._route_of_reads(None))

    def _route_of_reads(self, client: str | None) -> Route:
        return Route(client, self._partition, needs_isr=self._is_written, is_read=True, load_bytes=self._load_bytes)

    def _without_working_member(
        self, group: str, members: Mapping[str, tuple[LoadClient, ConsumerPlan]], first_assigned_s: float
    ) -> Iterator[Obstacle]:
        """A member that commits automatically reads on without a coordinator, but none can join."""
        key = CoordinatorKey(OFFSETS_TOPIC, group)
        coordinator = [obstacle for obstacle in self._coordinator(key, None) if obstacle.rank == Rank.BLOCKS]
        yield from during(0.0, first_assigned_s, coordinator)
        if any(not plan.command for _, plan in members.values()):
            yield lasting(State("unassigned"), 0.0, first_assigned_s, Rank.REMAINING)
        for idle, from_s, to_s, why in self._run.ledger.groups[group].owners.idle_spans:
            if idle == self._partition:
                yield from during(from_s, to_s, coordinator)
                if why not in _IDLE:
                    yield Obstacle(partial(self._describe_absent_member, key, members), Rank.BLOCKS, from_s, to_s)
                kind = _IDLE.get(why, "rebalancing")
                if why == "killed" and any(to_s - from_s >= _session_min_s(plan) for _, plan in members.values()):
                    kind = "member-session"
                yield lasting(State(kind), from_s, to_s)

    def _describe_absent_member(self, key: CoordinatorKey, members: Mapping[str, object], at_s: float) -> State | None:
        """Return the fault of a member that a rebalance waits for, because it still has partitions."""
        if (partition := self._run.coordinators.get(key)) is None:
            return None
        coordinator = self._run.availability.observations.leader_and_isr_at(partition, at_s).leader
        owners = self._run.ledger.groups[key.name].owners.owners_at(at_s)
        links = self._history.at(at_s)
        for name in members:
            fault = None if coordinator is None else links.fault_separating(name, coordinator)
            if name in owners and fault is not None and not fault.effect.is_orderly:
                return State("member-absent", frozendict(client=name), (fault.text,))
        return None

    def _obstacles_to_member(self, client: LoadClient, plan: ConsumerPlan) -> Iterator[Obstacle]:
        partition = self._partition
        yield from downtimes(client, self._history)
        yield from held_fetch(client, partition, self._stall, self._run.experiment, self._run.ledger)
        route = self._route_of_reads(client.name)._replace(idle_s=_FETCH_WAIT_S)
        yield from self._on_route(route)
        commits = CommitPolicy.parse(plan.commit)
        waits_for_commits = is_transactional(plan) or (commits.every and commits.waits)
        heartbeat_s = client_setting_value(plan, "heartbeat.interval.ms", _HEARTBEAT_MS) / 1000
        for key in coordinator_keys_of(client):
            # Any member needs its coordinator to learn its offsets, and to stay in the group.
            for obstacle in self._coordinator(key, client.name, heartbeat_s):
                yield obstacle if waits_for_commits else obstacle._replace(rank=Rank.REMAINING)
        if plan.writes_to:
            results = TopicPartition(plan.writes_to, partition.partition)
            yield from self._on_route(
                route._replace(
                    partition=results,
                    role="result-leader",
                    needs_isr=is_transactional(plan) or plan.client != "aiokafka",
                    is_read=False,
                )
            )
        yield from self._of_client(client, "polls")
        yield from own_steps(client, plan, self._stall)

    def _of_client(self, client: LoadClient, work: str) -> Iterator[Obstacle]:
        yield from faults_of_requests(client, self._partition, self._history)
        yield from quotas(client, self._run.experiment, self._history, self._stall.from_s)
        yield from failed_work(client, self._partition, work)
        for from_s, to_s in client.delays.starts:
            yield lasting(state_of("starting", client=client.name), from_s, to_s, Rank.REMAINING)

    def _on_route(self, route: Route) -> Iterator[Obstacle]:
        states = self._states
        ranks = (
            (states.blocked, Rank.BLOCKS),
            (states.silent_former_leader, Rank.INJECTED),
            (states.replaced_leader, Rank.INJECTED),
            (states.slow, Rank.INJECTED),
            (states.dead_connection, Rank.INJECTED),
            (states.recovering, Rank.INJECTED),
            (states.new_leader, Rank.REMAINING),
        )
        for describe, rank in ranks:
            yield Obstacle(partial(describe, route), rank, partition=route.partition)

    def _coordinator(self, key: CoordinatorKey, client: str | None, idle_s: float = 0.0) -> Iterator[Obstacle]:
        if partition := self._run.coordinators.get(key):
            role: Role = "group-coordinator" if key.topic == OFFSETS_TOPIC else "transaction-coordinator"
            yield from self._on_route(Route(client, partition, role, idle_s=idle_s))

    def _open_transactions(self, write_stalls: Sequence[Stall]) -> Iterator[Obstacle]:
        """Yield the times in which a producer had records of an unfinished transaction."""
        ledger = self._run.ledger
        for client, plan in self._producers:
            if not plan.transaction_records:
                continue
            state = state_of("open-transaction", client=client.name)
            acked = sum(len(stream.acked) for key, stream in ledger.streams.items() if key[0] == client.index)
            if acked < len(ledger.sent[client.index]):
                yield from (lasting(state, down.from_s, down.to_s) for down in downtimes(client, self._history))
            for pause in write_stalls:
                if (pause.producer, pause.partition) == (client.name, self._stall.partition):
                    yield lasting(state, pause.from_s, pause.to_s, Rank.REMAINING)


def _session_min_s(plan: ConsumerPlan) -> float:
    """Return how soon after its kill the session of a member can expire. It runs from the last heartbeat."""
    if client_setting_value(plan, "group.protocol") == "consumer":
        return 0.0  # the brokers choose the timeout, and even a static member has to wait for it
    session_ms = client_setting_value(
        plan, "session.timeout.ms", 45_000 if plan.client == "confluent-kafka" else 10_000
    )
    return (float(session_ms) - float(client_setting_value(plan, "heartbeat.interval.ms", _HEARTBEAT_MS))) / 1000
