"""All clients of a run: their starts and ends, and their reports."""

import asyncio
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from minikafka.bench.clients.client_configs import client_setting_value, initial_member_client_ids
from minikafka.bench.clients.events import (
    AckedRun,
    BusyClient,
    ClientEvent,
    ClientFailure,
    ClientReady,
    ClientTask,
    FailedWork,
    LateRun,
    Overdue,
    ProcessedRun,
    ProducerStatus,
    Revoked,
    Rewound,
    SentRun,
    error_kind,
)
from minikafka.bench.clients.handles import BenchProcess, ClientHandle, LibraryProcess, SimulatedClient
from minikafka.bench.experiment import ClientPlan, ConsumerPlan, Experiment, ExperimentFailed, ProducerPlan
from minikafka.bench.fault_kinds import targets_client
from minikafka.bench.results import Explanation, note
from minikafka.bench.run.client_delays import ClientDelays
from minikafka.bench.run.cluster_watch import TIMEOUT_S, ClusterMonitor
from minikafka.bench.run.clusters import BenchCluster
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.phases import Phases
from minikafka.cluster.listeners.lent_ports import lend_port
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.placeholders import address_placeholder_values, expand_placeholders
from minikafka.faults import Fault
lazy from minikafka.sim.simulation import Simulation

_POLL_S = 0.02
_NOTES_MAX = 50
_END_S = 15.0
"""The time that a client gets for an orderly end."""


@dataclass
class LoadClient:
    """A producer, or a member of a group.

    Attributes:
        handle: None while it is down.
        joined_s: the start of a member that was added, until its first record.
    """

    name: str
    index: int
    plan: ClientPlan
    handle: ClientHandle | None = None
    is_ready: bool = False
    is_started: bool = False
    joined_s: float | None = None
    status: ProducerStatus | None = None
    partitions: frozenset[int] = frozenset()
    delays: ClientDelays = field(default_factory=ClientDelays)

    @property
    def is_running(self) -> bool:
        """True while its process lives."""
        return self.handle is not None and self.handle.is_running


class Load:
    """The clients of one run.

    Attributes:
        notes: the first errors of each client, and each fatal one.
        end_s: the end of the load; infinite until it is known.
    """

    def __init__(
        self,
        experiment: Experiment,
        cluster: BenchCluster,
        monitor: ClusterMonitor,
        ledger: Ledger,
        environment: Simulation | Path,
    ) -> None:
        """Create the clients; `environment` is the simulation, or a folder for commands."""
        self._experiment = experiment
        self._cluster = cluster
        self._environment = environment
        self._monitor = monitor
        self._ledger = ledger
        self.notes: dict[str | Explanation, Explanation] = {}
        self.end_s = experiment.seconds or math.inf
        self._has_begun = False
        self._fatal: str | None = None
        self.clients = {
            plan.name: LoadClient(plan.name, index, plan) for index, plan in enumerate(experiment.producers)
        }
        for index, group in enumerate(experiment.consumers):
            self.clients |= {name: LoadClient(name, index, group) for name in initial_member_client_ids(group)}

    async def connect_clients(self) -> None:
        """Start the clients of Python, and wait until they have connected."""
        own = [client for client in self.clients.values() if not client.plan.command]
        for client in own:
            await self.start_client(client.name)
        if not await self.wait_until(lambda: all(client.is_ready for client in own), TIMEOUT_S):
            late = next(client.name for client in own if not client.is_ready)
            reason = f"; {self.notes[late].text}" if late in self.notes else ""
            raise ExperimentFailed(f"{late} did not connect within {TIMEOUT_S:g} s{reason}")
        await self.wait_until(lambda: all(map(self._is_group_fully_assigned, self._ledger.groups)), _END_S)

    def _is_group_fully_assigned(self, group: str) -> bool:
        """Return True if each member that can have a partition has one, and none is left."""
        members = [
            client
            for client in self.clients.values()
            if isinstance(client.plan, ConsumerPlan)
            and (client.plan.group, client.plan.start, client.plan.command) == (group, 0, [])
        ]
        count = sum(self._experiment.topics[t].partitions for t in {e.plan.topic for e in members})
        shares = [len(member.partitions) for member in members]
        return sum(shares) == count and sum(map(bool, shares)) == min(count, len(shares))

    def start_sending(self) -> None:
        """Start the schedules, at the zero of the watch."""
        self._has_begun = True
        for client in self.clients.values():
            self._send_start_and_end_times(client)

    def stop_sending(self) -> None:
        """End the schedules now, and the commands that produce."""
        self.end_s = self._ledger.load_end_s = min(self.end_s, self._monitor.now_s())
        for name, account in self._ledger.groups.items():
            account.lag_at_end = self._ledger.lag(name)
            account.was_stopped_at_end = account.owners.has_idle_partition
            account.owners.end_idle_periods(self.end_s)
            account.stopped_s = account.owners.stopped_s
        for client in self.clients.values():
            if client.plan.command and isinstance(client.plan, ProducerPlan):
                self._ask_client_to_end(client)
            self._send_start_and_end_times(client)

    async def supervise_clients(self) -> None:
        """Start and stop commands at their times; raise `ExperimentFailed` if a client failed."""
        now_s = self._monitor.now_s()
        for client in list(self.clients.values()):
            plan = client.plan
            if plan.command and self._has_begun and now_s < self.end_s:
                if not client.is_started and now_s >= plan.start:
                    await self.start_client(client.name)
                elif client.is_ready and plan.stop is not None and now_s >= plan.stop:
                    self._ask_client_to_end(client)
            is_wanted = client.is_ready or not plan.command
            if is_wanted and client.handle is not None and (failure := client.handle.failure):
                text = f"{client.name} ended with {failure}"
                if not plan.command:
                    raise ExperimentFailed(text)
                self.notes.setdefault(
                    client.name, note("exit", client.name, failure, text=f"At {now_s:.1f} s, {text}.")
                )
        if self._fatal is not None:
            raise ExperimentFailed(self._fatal)

    async def wait_until(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        """Return True as soon as a condition holds, or False after a time."""
        time = asyncio.get_running_loop().time
        deadline_s = time() + timeout_s
        while not condition():
            await self.supervise_clients()
            if time() >= deadline_s:
                return False
            await asyncio.sleep(_POLL_S)
        return True

    async def start_client(self, name: str) -> None:
        """Start a client that is down."""
        client = self.clients[name]
        if client.is_running:
            raise ExperimentFailed(f"restart is impossible: {name} is running")
        await self._kill_client(client)
        client.handle = self._create_handle(client)
        client.delays.note_start(self._monitor.now_s(), is_during_load=self._has_begun and not client.plan.command)
        client.is_started = True
        client.is_ready = bool(client.plan.command)
        await client.handle.start()
        self._send_start_and_end_times(client)

    async def add_group_member(self, group: str) -> LoadClient:
        """Add a member like the first one of a group."""
        index, plan = next(e for e in enumerate(self._experiment.consumers) if e[1].group == group)
        name = f"{plan.name}-{1 + sum(client.plan is plan for client in self.clients.values())}"
        client = self.clients[name] = LoadClient(name, index, plan)
        client.joined_s = None if plan.command else self._monitor.now_s()
        await self.start_client(name)
        return client

    async def apply_client_fault(self, fault: Fault, name: str) -> None:
        """Carry out one of `CLIENT_FAULTS`."""
        client = self.clients[name]
        effect = fault.effect()
        if effect.starts:
            if isinstance(client.plan, ConsumerPlan) or self._monitor.now_s() < self.end_s:
                await self.start_client(name)
            return
        if client.handle is None:
            raise ExperimentFailed(f"{fault.name} is impossible: {name} is not running")
        reason = "silent"
        if effect.exits:
            if effect.is_orderly:
                await self._stop_clients_gracefully([client])
            reason = "killed" if client.is_running else "uncommitted"
            await self._kill_client(client)
        else:
            client.handle.set_paused(effect.is_frozen)
        if isinstance(client.plan, ConsumerPlan):
            account = self._ledger.groups[client.plan.group]
            if effect.stops:
                account.owners.release_partitions(name, reason, self._monitor.now_s())
            else:
                account.owners.resume_member(name, self._monitor.now_s())
            if effect.exits:
                account.repeats.append(0)

    async def stop_all_clients(self) -> None:
        """End all clients: cleanly, and by force those that take too long."""
        await self._stop_clients_gracefully(list(self.clients.values()))
        await self.close()

    async def _stop_clients_gracefully(self, clients: list[LoadClient]) -> None:
        batch_s = 0.0
        for client in clients:
            self._ask_client_to_end(client)
            if isinstance(plan := client.plan, ConsumerPlan):  # a member finishes its batch
                batch_s = max(batch_s, client_setting_value(plan, "max.poll.records", 1) * plan.work_ms / 1000)
        await self.wait_until(lambda: not any(client.is_running for client in clients), _END_S + batch_s)

    async def close(self) -> None:
        """Kill the clients that still run."""
        for client in self.clients.values():
            await self._kill_client(client)

    def _ask_client_to_end(self, client: LoadClient) -> None:
        if client.handle is not None and client.is_running:
            client.handle.request_shutdown()
            client.is_ready = False

    async def _kill_client(self, client: LoadClient) -> None:
        if client.is_running and isinstance(client.plan, ConsumerPlan):
            self._ledger.groups[client.plan.group].kills += 1
        handle = client.handle
        client.handle = None
        if handle is not None:
            await handle.kill()

    def _send_start_and_end_times(self, client: LoadClient) -> None:
        if self._has_begun and client.handle is not None:
            end_s = self.end_s if isinstance(client.plan, ProducerPlan) else math.inf
            client.handle.set_load_start_and_end(self._monitor.zero_s, min(end_s, client.plan.stop or math.inf))

    def _create_handle(self, client: LoadClient) -> ClientHandle:
        plan = client.plan
        cluster = self._cluster
        task = ClientTask(client.name, client.index, cluster.servers, cluster.login)
        task.producer = plan if isinstance(plan, ProducerPlan) else None
        task.consumer = plan if isinstance(plan, ConsumerPlan) else None
        hit = [step.arguments["client"] for step in self._experiment.faults if targets_client(step)]
        task.is_target = any(client.name in names for names in hit)
        task.is_restart = client.is_started
        if not (client.is_started or self._has_begun):
            task.first_batch_records = Phases(self._experiment).first_batch_records(client.name, plan)
        report = partial(self._on_client_events, client)
        if not isinstance(self._environment, Path):
            return SimulatedClient(self._environment.host(client.name), task, report)
        if not plan.command:
            return LibraryProcess(task, report)
        values = address_placeholder_values(cluster.servers) | {
            "registry": cluster.registry,
            "dir": str(self._environment),
            "name": client.name,
            "free_port": str(lend_port()),
        }
        variables = {name: expand_placeholders(value, values) for name, value in plan.env.items()}
        words = [expand_placeholders(word, values, has_own_braces=True) for word in plan.command]
        return BenchProcess(words, variables, self._experiment.folder)

    def _on_client_events(self, client: LoadClient, events: list[ClientEvent]) -> None:
        plan = client.plan
        for event in events:
            if isinstance(event, AckedRun):
                self._ledger.record_acks(client.index, event)
            elif isinstance(event, SentRun):
                self._ledger.sent[client.index].add(event.first, event.count)
            elif isinstance(event, ProducerStatus):
                client.status = event
            elif isinstance(event, FailedWork):
                client.delays.add_failure(event)
                self._ledger.record_failure(client.index, event)
            elif isinstance(event, BusyClient | LateRun):
                client.delays.add_delay(event)
            elif isinstance(event, ClientFailure):
                self._on_client_failure(client, event)
            elif isinstance(plan, ConsumerPlan):
                self._on_consumer_event(client, plan, event)
            if isinstance(event, ClientReady):
                client.is_ready = True
                client.delays.note_ready(self._monitor.now_s())

    def _on_client_failure(self, client: LoadClient, failure: ClientFailure) -> None:
        if failure.is_fatal:
            client.delays.add_exit(self._monitor.now_s(), failure.text)
            if not self._has_begun:
                self._fatal = f"{client.name} cannot start: {failure.text}"
        text = f"{client.name} {'ended with' if failure.is_fatal else 'reported'}: {failure.text}"
        if len(self.notes) < _NOTES_MAX or client.name not in self.notes:
            error = note("client-error", client.name, error_kind(failure.text), text=text)
            if self.notes.setdefault(client.name, error) != error:
                self.notes[error] = error

    def _on_consumer_event(self, client: LoadClient, plan: ConsumerPlan, event: ClientEvent) -> None:
        account = self._ledger.groups[plan.group]
        now_s = self._monitor.now_s()
        in_load = self._has_begun and now_s < min(self.end_s, plan.stop or math.inf)
        if isinstance(event, ProcessedRun):
            self._ledger.record_processed(plan, client.name, event)
            if client.joined_s is not None:
                account.joined_s = max(account.joined_s or 0.0, event.at_s - client.joined_s)
                client.joined_s = None
        elif isinstance(event, Overdue):
            account.owners.overdue.add(client.name)
            text = f"A batch of {client.name} took longer than max.poll.interval.ms."
            self.notes.setdefault(f"overdue {plan.group}", note("overdue", plan.group, text=text))
        elif isinstance(event, Rewound):
            account.owners.release_partitions(client.name, "rewind", now_s)
        elif isinstance(event, ClientReady | Revoked):
            partitions = [TopicPartition(plan.topic, number) for number in event.partitions]
            at_s = now_s if self._has_begun else 0.0
            if isinstance(event, ClientReady):
                client.partitions |= set(event.partitions)
                account.owners.assign(client.name, partitions, at_s)
                # A member that waits for its `start` has none, and -1 is one that is already over.
                if event.generation != -1 and (partitions or event.generation is not None):
                    account.generations.setdefault(event.generation, in_load)
            else:
                client.partitions -= set(event.partitions)
                if in_load or now_s >= self.end_s or not self._has_begun:  # not at its `stop`
                    # `_ask_client_to_end` leaves a client that is not ready.
                    why = "rebalance" if client.is_ready else "uncommitted"
                    account.owners.release_partitions(client.name, why, at_s, partitions)
                account.revoked.update(partitions if in_load else ())
