"""The `Simulation` that a scenario gets: a cluster, hosts for clients, and faults.

The class is independent of pytest and of worker processes. `run` creates one instance for each
scenario.
"""

import asyncio
import random
from collections.abc import Callable, Coroutine, Hashable, Mapping, Sequence
from functools import partial
from inspect import isawaitable, iscoroutine
from typing import Any, override

from minikafka.cluster.brokers import WrongBrokerState
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.cluster_config import first_broker_id
from minikafka.cluster.duplicates.duplicate import Duplicate
from minikafka.cluster.faults.broker_changes import apply_restart_overrides
from minikafka.cluster.faults.request_faults import IS_RANDOM_FAULT
from minikafka.cluster.forwarding import forward_with_broker_id
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.polling import ConditionPoller, cancel_and_wait
from minikafka.cluster.views.fetched_records import Isolation
from minikafka.cluster.views.partition_state import Record
from minikafka.cluster.waits.conditions import async_predicate_condition
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.values import BrokerConfig
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import CrashMode, ElectLeader, FailedStart, Fault, Restart, Stop
from minikafka.sim.checks import BuiltInCheck, UserCheck, require_model_image
from minikafka.sim.engine.disk import SimDisk
from minikafka.sim.engine.hosts import NS, Host
from minikafka.sim.engine.loop import SimLoop
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.engine.sim_network import SimNetwork
from minikafka.sim.idle_faults import IdleFaults
from minikafka.sim.model.log_chains import intact_end_offsets
from minikafka.sim.rules.all_rules import ALL_RULES
from minikafka.sim.rules.answer_rules import AckedRecords
from minikafka.sim.rules.convergence import displaced_brokers, first_unmet_rule, log_end_offsets
from minikafka.sim.rules.invariant_observer import InvariantObserver
from minikafka.sim.rules.invariants import Invariants, ResponseEvent, Violation
from minikafka.sim.rules.subjects import Problem, Subject
from minikafka.sim.rules.wire_order import ResponseOrderChecker
from minikafka.sim.sim_hosting import SimHosting
from minikafka.sim.stories.standstill import ClusterProblem, find_cluster_problems
from minikafka.sim.usual_address import route_to_cluster

assert ALL_RULES, "their import registers them"

_IN_FLIGHT_S = 2.0
_UNTIL_RECHECK_S = 0.05
# Longer than a broker waits for the controller to permit its controlled shutdown.
_SHUT_DOWN_S = 600.0


@with_argument_type_checks
class BrokerHost:
    """A broker and its machine.

    Attributes:
        id: the broker's id.
        host: the machine, named `b1` for broker 1.
        disk: the machine's disk, which survives crashes.
    """

    def __init__(self, simulation: Simulation, broker: int) -> None:
        self.id = broker
        self.host: Host = simulation.hosting.host(broker)
        self.disk: SimDisk = simulation.hosting.disk(broker)
        self._simulation = simulation
        self._cluster = simulation.cluster
        self._booted = 1
        self._unstarted: str | None = None

    @override
    def __repr__(self) -> str:
        return f"<BrokerHost {self.id}>"

    async def boot(self) -> None:
        """Start the broker. The host runs this method after each restart."""
        number = self.host.incarnation.number
        self._unstarted = None
        try:
            await brokers_of(self._simulation.cluster).start_node(self.id)
        except Exception as error:
            if self.up:
                self._unstarted = _format_error(error)
                self.host.network.publish(FailedStart(self.id, self._unstarted))
            raise
        self._booted = number

    @property
    def running(self) -> bool:
        """True if the broker has started since its last restart, so `stop` can stop it."""
        return self.up and self._booted == self.host.incarnation.number

    @property
    def up(self) -> bool:
        """True if the process is alive, paused or not."""
        return self.host.up

    @property
    def trouble(self) -> str | None:
        """Why the broker does not work, as in "is down since 3.2 s: …"; None if it works."""
        host = self.host
        if not host.up:
            halt = self._simulation.hosting.halts.get(self.id)
            reason = "its process was killed" if host.powered else "its machine lost power"
            if halt is not None:
                reason = f"it halted, because its disk failed ({halt})"
            return f"is down since {host.crashed_ns / 1e9:.3f} s: {reason}"
        if self._unstarted is not None:
            return f"cannot start: {self._unstarted}"
        if host.paused:
            return "is paused"
        return None if self.running else "is still starting"

    def crash(self, mode: CrashMode = "kill") -> None:
        """Crash the broker. It stays down until `restart`.

        Args:
            mode: "kill" keeps everything that the broker wrote. "power" also loses data that
                was not flushed to disk, and peers notice the loss only by timeouts.
        """
        self.host.crash(mode)

    kill = crash  # an alias

    async def stop(self) -> None:
        """Shut the broker down cleanly, and wait until its process exits.

        If you cancel the call, the process exits immediately.
        """
        incarnation = self.host.incarnation
        simulation = self._simulation
        self.host.network.publish(Stop(self.id))
        stopping = simulation.loop.create_task(self._shut_down_broker())
        try:
            await simulation.wait_until(lambda: stopping.done() or not incarnation.alive, _SHUT_DOWN_S)
        finally:
            stopping.cancel()
            if self.host.incarnation is incarnation:
                self.host.exit()

    async def _shut_down_broker(self) -> None:
        await brokers_of(self._simulation.cluster).running_node(self.id).resume_and_shut_down()

    def replace_disk(self) -> None:
        """Replace the disk of a broker that is down with an empty one.

        The broker loses its logs, and its vote in the metadata quorum.

        Raises:
            SimError: the broker is up.
        """
        if self.up:
            raise SimError(f"{self.host.name} is up: crash it first")
        self._simulation.invariants.model.on_disk_replaced(self.id)
        self._simulation.hosting.erase_disk(self.id)

    def restart(
        self,
        *,
        port: int | None = None,
        version: str | float | None = None,
        config: Mapping[str, ConfigInput] | None = None,
    ) -> None:
        """Start the broker again, with the data on its disk; see `AsyncCluster.restart`.

        Args:
            port: another port for clients; 0 picks a free one.
            version: another release of Apache Kafka.
            config: broker configs to change, by Kafka's names.

        Raises:
            SimError: the broker is up.
        """
        fault = Restart(self.id, port, version, dict(config) if config else None)
        with apply_restart_overrides(brokers_of(self._simulation.cluster), fault):
            self.host.restart(fault)

    async def reboot(self, fault: Restart | None = None) -> None:
        """Restart the broker, and wait until it accepts connections or its process exits.

        Args:
            fault: the `Restart` to report, if the broker's port, version or config changed.

        Raises:
            SimError: the broker is up, or it cannot start.
        """
        self.host.restart(fault)
        incarnation = self.host.incarnation
        await self._simulation.wait_until(lambda: self.running or not incarnation.alive or self._unstarted is not None)
        if self._unstarted is not None:
            raise SimError(f"broker {self.id} cannot start: {self._unstarted}")

    def pause(self, seconds: float | None = None) -> None:
        """Freeze the process for `seconds` of virtual time, or until `resume`."""
        self.host.pause(seconds)

    def resume(self) -> None:
        """Let the paused process continue."""
        node = brokers_of(self._simulation.cluster).nodes.get(self.id)
        if node is not None:
            node.resume()  # `cluster.pause` pauses it, too
        self.host.resume()

    isolate = forward_with_broker_id(AsyncCluster.isolate)
    freeze_metadata = forward_with_broker_id(AsyncCluster.freeze_metadata)
    thaw_metadata = forward_with_broker_id(AsyncCluster.thaw_metadata)
    rotate_certificate = forward_with_broker_id(AsyncCluster.rotate_certificate)

    def clock_skew(self, seconds: float) -> None:
        """Set the wall clock ahead by `seconds`, or back if the value is negative."""
        self.host.clock_skew(seconds)


@with_argument_type_checks
class Simulation:
    """A running cluster in virtual time, with hosts for clients and with faults.

    `run` and `test` create it and pass it to the scenario.

    Args:
        loop: the simulated event loop; must be running.
        brokers: number of brokers. Broker 1 runs on host `b1`, and so on.
        config: broker configs, keyed by their Kafka names.
        racks: `broker.rack` of each broker, in order of the ids.
        voters: number of brokers that vote in the metadata quorum; see `AsyncCluster`.
        controllers: number of dedicated controllers; see `AsyncCluster`.
        defaults: "kafka" to use Kafka's default for every config; see `AsyncCluster`.
        version: release of Apache Kafka that the brokers emulate; see `AsyncCluster`.
        races: let clients lose the races that Kafka has without any fault; see `AsyncCluster`.
        check_invariants: False skips the broker invariants, which is faster.

    Attributes:
        cluster: the `AsyncCluster`, for example to create topics.
        seed: the seed of this run.
        rng: a `random.Random` from the seed, for the scenario's own choices.
        down_at_once: number of brokers that `chaos` may crash or pause at the same time. The
            default is 1.
        faults: number of faults that `chaos` has caused so far.
        operations: number of client operations that have ended; the scenario may count them.
        random_faults: False if `chaos` causes no faults, because the scenario causes its own.
        config: the configs of the brokers, as given.
        topics: the topics that existed at the start, as {name: number of partitions}.
    """

    def __init__(
        self,
        loop: SimLoop,
        *,
        brokers: int = 3,
        config: Mapping[str, ConfigInput] | None = None,
        racks: Sequence[str] | None = None,
        voters: int | None = None,
        controllers: int = 0,
        defaults: str | None = None,
        version: str | float | None = None,
        races: bool = False,
        check_invariants: bool = True,
    ) -> None:
        self.loop = loop
        self.seed = loop.seed
        self.rng = random.Random(f"{loop.seed}:scenario")  # noqa: S311 - reproducible
        self.faults = self.operations = 0
        self.down_at_once = 1
        self.random_faults = True
        self.has_own_verdict = False  # `check`, experiments and trials judge dead clients and idle faults themselves
        self._has_ended = False
        self.config = dict(config or {})
        self.topics: dict[str, int] = {}
        self.invariants = Invariants(self.violated)
        self.invariants.on_answer.append(self._store_acked_records)
        self.hosting = SimHosting(
            loop,
            lambda broker: (
                InvariantObserver(self.invariants, broker, self.hosting.clock.began_ms) if check_invariants else None
            ),
            BrokerConfig.parse(first_broker_id(config), config).log_memory_max_bytes,
        )
        self.invariants.model.disk_losses = lambda broker: self.hosting.disk(broker).losses
        self.cluster = AsyncCluster(
            brokers,
            config,
            racks=racks,
            voters=voters,
            controllers=controllers,
            defaults=defaults,
            version=version,
            races=races,
            seed=f"{loop.seed}:cluster",
            hosting=self.hosting,
        )
        loop.network.default_route = partial(route_to_cluster, self.cluster)
        if check_invariants:
            order = ResponseOrderChecker(self.violated, ports=self.hosting.ports)
            loop.network.taps.append(order.on_write)
            loop.network.connection_taps.append(order.on_connect)
        self._brokers = {broker: BrokerHost(self, broker) for broker in brokers_of(self.cluster).node_ids}
        for broker in self._brokers.values():
            self._register_broker(broker)
        self._acked = AckedRecords()
        self._chaos: list[asyncio.Task[None]] = []
        self._called: list[asyncio.Task[None]] = []
        self._found: dict[object, list[Record]] | None = None
        self.idle_faults = IdleFaults(self.cluster, self.network, self.invariants.model)
        self.on_fault.extend((self._permit_requested_election, self.idle_faults.on_fault))

    def _permit_requested_election(self, fault: Fault) -> None:
        if isinstance(fault, ElectLeader) and fault.unclean:
            topic_id = brokers_of(self.cluster).view.image().topics[fault.topic].topic_id
            self.invariants.model.unclean_asked[topic_id, fault.partition] = None

    # --- hosts and network -------------------------------------------------------------------

    @property
    def network(self) -> SimNetwork:
        """The network between all hosts, to cut, slow down and repair links."""
        return self.loop.network

    @property
    def on_fault(self) -> list[Callable[[Fault], None]]:
        """Callbacks that receive each fault as an object from `minikafka.faults`."""
        return self.network.on_fault

    @property
    def bootstrap_servers(self) -> str:
        """Addresses of the brokers, comma separated, for a client's `bootstrap_servers`."""
        return self.cluster.bootstrap_servers

    @property
    def brokers(self) -> list[BrokerHost]:
        """All brokers with their machines, in order of the ids."""
        controllers = brokers_of(self.cluster).controller_ids
        return [broker for broker in self._brokers.values() if broker.id not in controllers]

    def broker(self, broker: int) -> BrokerHost:
        """Return a broker or a dedicated controller with its machine.

        Raises:
            ValueError: there is no such broker.
        """
        if broker not in self._brokers:
            ids = ", ".join(map(str, self._brokers))
            raise ValueError(f"there is no broker {broker}: the brokers are {ids}")
        return self._brokers[broker]

    async def add_broker(self, rack: str | None = None) -> BrokerHost:
        """Start one more broker on its own machine, and wait until it accepts clients.

        Args:
            rack: the broker's `broker.rack`.
        """
        broker = await self.cluster.add_broker(rack)
        added = self._brokers[broker] = BrokerHost(self, broker)
        self._register_broker(added)
        return added

    def host(self, name: str) -> Host:
        """Return the named host for a client or an application, and create it if necessary."""
        return self.loop.network.host(name)

    def _register_broker(self, broker: BrokerHost) -> None:
        self.hosting.machines[broker.id] = broker
        broker.host.on_crash.append(lambda: self._on_broker_crash(broker))
        broker.host.program = broker.boot
        self.invariants.model.files[broker.id] = broker.disk
        broker.disk.on_loss = lambda: self.invariants.model.on_disk_data_lost(
            broker.id, intact_end_offsets(broker.disk)
        )

    def _on_broker_crash(self, broker: BrokerHost) -> None:
        how = "was killed" if broker.host.powered else "lost power"
        if broker.id in self.hosting.halts:
            how = "halted, because its disk failed"
        brokers_of(self.cluster).connections.mark_all_closed(broker.id, f"the broker {how}")
        brokers_of(self.cluster).remove_killed_node(broker.id)

    # --- time --------------------------------------------------------------------------------

    @property
    def now(self) -> float:
        """Virtual seconds since the start of the run."""
        return self.loop.time()

    async def sleep(self, seconds: float) -> None:
        """Wait for `seconds` of virtual time."""
        await asyncio.sleep(seconds)

    async def wait_until(self, predicate: Callable[[], object], timeout: float = 60.0) -> None:
        """Wait until `predicate()` returns true.

        If the predicate raises a retriable `KafkaError`, the wait continues.

        Args:
            predicate: a plain or an async function.
            timeout: virtual seconds to wait.

        Raises:
            TimeoutError: `predicate()` was still false; the message lists cluster problems.
        """
        attempts = ConditionPoller(
            async_predicate_condition(predicate), timeout, self.loop.time, self._format_cluster_problems
        )
        while not await attempts.poll_async_condition(self.loop):
            await self.sleep(_UNTIL_RECHECK_S)

    def _format_cluster_problems(self) -> str:
        return "\n".join(f"  {line}" for line in self.standstill())

    def standstill(self) -> list[str]:
        """Return the cluster's current problems, one per line, or a single line that says that it has none."""
        return [each.text for each in cluster_problems_of(self)]

    # --- records and checks ------------------------------------------------------------------

    def note(self, text: str) -> None:
        """Add a line to the run's timeline."""
        self.loop.trace.record(self.loop.now_ns, "note", text)

    def violated(self, name: str, text: str, subject: Subject | None = None) -> None:
        """End the run with a `Violation`.

        Args:
            name: name of the broken rule.
            text: description of the problem.
            subject: the partition, record or group concerned. The report of the failure shows its history.
        """
        self.loop.trace.record(self.loop.now_ns, "violation", f"{name} {text}")
        self.loop.abort_run(Violation(name, text, subject))

    def _store_acked_records(self, answer: ResponseEvent) -> None:
        if answer.api_key == ApiKey.PRODUCE and answer.response is not None:
            self._acked.add_from_produce_response(answer)

    def acked(self, topic: str, *, acks: int = 1) -> list[Record]:
        """Return the records of a topic that brokers have acknowledged, oldest response first.

        If the topic was deleted and created again, only records of the new one are returned.

        Args:
            acks: 1 returns all acknowledged records, and -1 only those sent with acks=all.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist.
            RuntimeError: the run has `check_invariants=False`, and therefore keeps no such records.
        """
        if acks not in (1, -1):
            raise ValueError(f"acks must be 1 for all acknowledged records, or -1 for acks=all, not {acks}")
        known = require_model_image(self).topics.get(topic)
        if known is None:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no topic {topic!r}")
        topic_id = known.topic_id
        return self._read_cached((topic, acks), lambda: self._acked.records_of_topic(topic, topic_id, acks))

    def records(self, topic: str, *, isolation: Isolation = "read_committed") -> list[Record]:
        """Return the records that a consumer can read now, ordered by partition and offset.

        Args:
            topic: name of the topic.
            isolation: "read_committed" leaves out aborted and open transactions;
                "read_uncommitted" includes them.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE if a partition has no
                running leader.
        """
        return self._read_cached((topic, isolation), lambda: self.cluster.records(topic, isolation=isolation))

    def lost_records(self, topic: str) -> list[Record]:
        """Return the acknowledged records that a topic has lost; see `AsyncCluster.lost_records`.

        Args:
            topic: name of the topic.
        """
        return self.cluster.lost_records(topic)

    def committed_by(self, record: Record) -> list[str]:
        """Return the groups that had committed past a lost record; see `AsyncCluster.committed_by`.

        Args:
            record: one of `lost_records`.
        """
        return self.cluster.committed_by(record)

    def missed_records(self, group: str) -> list[MissedRange]:
        """Return the ranges of records that a group has missed; see `AsyncCluster.missed_records`.

        Args:
            group: the group id.
        """
        return self.cluster.missed_records(group)

    def duplicate_records(self, topic: str, by: Callable[[Record], Hashable] | None = None) -> list[Duplicate]:
        """Return the records that equal an earlier one, with their reasons; see `AsyncCluster.duplicate_records`.

        Args:
            topic: name of the topic.
            by: a function of a record whose result is compared instead of the key and the value.
        """
        return self.cluster.duplicate_records(topic, by)

    def _read_cached(self, key: object, read: Callable[[], list[Record]]) -> list[Record]:
        """Return the result of `read`. It is cached for the duration of one call of `check`."""
        if self._found is None:
            return read()
        if key not in self._found:
            self._found[key] = read()
        return list(self._found[key])

    def check(self, *checks: UserCheck) -> None:
        """Check the cluster's logs, for example with `sim.no_acked_lost`.

        Args:
            checks: functions that get the simulation and return a problem as text, or None.

        Raises:
            Violation: a check found a problem.
        """
        self._found = {}
        try:
            for function in checks:
                text = function.find(self) if isinstance(function, BuiltInCheck) else function(self)
                if isawaitable(text):
                    raise TypeError(f"{function.__name__} must be a plain function, not `async def`")
                if text is not None:
                    raise Violation(function.__name__, text)
        finally:
            self._found = None

    async def converged(self, timeout: float = 240.0, core: Sequence[int] | None = None) -> None:
        """Wait until all brokers are up and all replicas are in sync, at the same offset.

        While a producer keeps writing, the offsets may never be equal. The call then returns after
        `timeout`, provided that the replicas lag by less than `min(2, timeout / 2)` seconds.

        A killed broker's last registration can arrive late, and replace that of its next process. As in Kafka,
        that process then stays fenced for ever, so this call restarts it, as an operator would.

        Args:
            timeout: virtual seconds to wait.
            core: wait only for the brokers with these ids; the others may stay broken.

        Raises:
            Violation: the cluster did not recover in time. The message says what is still wrong.
            RuntimeError: the run has `check_invariants=False`. Call `cluster.wait_in_sync` instead.
        """
        require_model_image(self)
        in_flight_from = self.now + timeout - min(_IN_FLIGHT_S, timeout / 2)
        earlier_ends = None

        def has_converged() -> bool:
            nonlocal earlier_ends
            self._restart_displaced_brokers(core)
            if earlier_ends is None and self.now >= in_flight_from:
                earlier_ends = log_end_offsets(self.invariants.model)
            return first_unmet_rule(self, core) is None

        try:
            await self.wait_until(has_converged, timeout)
        except TimeoutError:
            unmet = first_unmet_rule(self, core, earlier_ends)
            if unmet is None:
                return
            name, text = unmet
            subject = text.subject if isinstance(text, Problem) else None
            self.violated(name, f"{text}, after {timeout:g} s of waiting", subject)
            raise

    def _restart_displaced_brokers(self, core: Sequence[int] | None) -> None:
        for number in displaced_brokers(self.invariants.model):
            broker = self.broker(number)
            if (core is None or number in core) and broker.trouble is None:
                self.note(f"broker {number} needs a restart: a late request has replaced its registration")
                broker.crash()
                broker.restart()

    async def end(self) -> None:
        """Repair all faults and stop the brokers cleanly. `run` calls this at the end.

        Raises:
            Violation: a broker left a task running or an exception unhandled (rule D3).
        """
        self._has_ended = True
        for task in self._chaos:
            task.cancel()
        self.calm()
        await self.wait_until(lambda: all(broker.running for broker in self._brokers.values()))
        await self.cluster.close()
        await asyncio.sleep(0.001)  # cancelled tasks need a turn of the loop to end
        for broker in self._brokers.values():
            left = broker.host.incarnation.pending_tasks()
            if left:
                self.violated("D3", f"{broker.host.name} left tasks behind: {left[0]!r}")
            for host, message, error in self.loop.unhandled:
                if host == broker.host.name and not _is_disk_halt_error(error):
                    self.violated("D3", f"unhandled on {host}: {message}: {error!r}")
        await asyncio.sleep(0)  # a violation ends the run here

    # --- faults ------------------------------------------------------------------------------

    def at(self, seconds: float, function: Fault | Callable[..., Any], *args: Any, **options: Any) -> None:
        """Cause a fault or call a function at a virtual time: `s.at(4.5, faults.Crash(2, "power"))`.

        A fault that is impossible at that time has no effect, and only adds a note to the timeline. An example
        is the restart of a broker that is up. However, the run fails if a fault names a topic that never exists,
        or a host that never runs anything. It also fails if your function raises any other exception.

        An async function runs until it returns, or until `chaos` or `calm` repairs all faults.

        Args:
            seconds: virtual seconds since the start of the run.
            function: a value of `minikafka.faults`, or a function, which is called with
                the other arguments. Write it without `()`.

        Raises:
            TypeError: `function` is not callable.
        """
        name = getattr(function, "__qualname__", repr(function))
        fault = function if isinstance(function, Fault) else None
        if isinstance(function, Fault):
            function = partial(self._apply_fault, function)
        if not callable(function):
            raise TypeError(f"function must be a function, not {function!r}: write s.at(4, s.calm), without ()")

        async def call_and_report_errors() -> None:
            try:
                result = function(*args, **options)
                if iscoroutine(result):
                    await result
            except Violation as violation:
                self.loop.abort_run(violation)
            except Exception as error:  # noqa: BLE001 - a wrong call must end the run
                if _is_impossible_fault(error, is_fault=fault is not None):
                    self.idle_faults.on_impossible_fault(fault)
                    self.note(f"{name} has no effect: {error}")
                    return
                failure = SimError(f"s.at({seconds}, {name}): {type(error).__name__}: {error}")
                failure.__cause__ = error
                self.loop.abort_run(failure)

        def start_task() -> None:
            if not self._has_ended:
                self._called.append(self.loop.create_task(call_and_report_errors()))

        # Round to whole nanoseconds, so that a time copied from a run gives the same instant.
        self.loop.call_at((round(seconds * NS) - 0.5) / NS, start_task)

    def _apply_fault(self, fault: Fault) -> Any:
        """Apply a fault. That of a machine creates its host, which does not show that the name is right."""
        network = self.network
        names = [name for name in fault.endpoints if isinstance(name, str)]
        missing = [name for name in names if name not in network.hosts or name in network.missing_hosts]
        try:
            return fault.apply(self)
        finally:
            for name in missing:
                network.missing_hosts.setdefault(name, fault)

    def chaos(
        self,
        *kinds: Callable[[Simulation, random.Random], Any],
        every: tuple[float, float] = (1.0, 6.0),
        until: float = 60.0,
    ) -> asyncio.Task[None]:
        """Cause random faults of these kinds until a given time, then repair everything.

        The method returns a task at once. Await that task to wait until the faults are repaired, as in
        `await s.chaos(sim.kill, sim.partition, until=30)`.

        Args:
            kinds: the kinds of faults, for example `sim.kill`, `sim.partition`; or `*sim.ALL_KINDS`. Without kinds,
                only the faults of `at` happen.
            every: shortest and longest time between two faults, in virtual seconds.
            until: end of the faults, in virtual seconds since the start of the run. The run fails if
                that leaves no time for a fault.
        """
        _check_chaos_arguments(kinds, every)
        if kinds:
            self.idle_faults.on_chaos(self.now, min(every), until)
        if not self.random_faults:
            kinds = ()
        task: asyncio.Task[None] = self.loop.create_task(self._inject_random_faults(kinds, every, until))
        self._chaos.append(task)
        return task

    async def _inject_random_faults(
        self, kinds: Sequence[Callable[..., Any]], every: tuple[float, float], until: float
    ) -> None:
        IS_RANDOM_FAULT.set(True)
        draws = random.Random(f"{self.seed}:chaos-{len(self._chaos)}")  # noqa: S311 - reproducible
        under_way: list[asyncio.Task[Any]] = []
        while kinds and (pause := draws.uniform(*every)) + self.now < until:
            await asyncio.sleep(pause)
            kind = kinds[draws.randrange(len(kinds))]
            under_way.append(self.loop.create_task(self._fault_coroutine(kind, draws)))
        await asyncio.sleep(max(0.0, until - self.now))
        await cancel_and_wait(*under_way)
        self.calm()

    def _fault_coroutine(self, kind: Callable[..., Any], draws: random.Random) -> Coroutine[Any, Any, Any]:
        """Return the unstarted coroutine of one fault. `sim.reduction` records faults here."""
        fault: Coroutine[Any, Any, Any] = kind(self, draws)
        return fault

    def calm(self) -> None:
        """Repair all links, clocks and disks now, and restart the hosts that are down."""
        for task in self._called:
            task.cancel()
        self._called.clear()
        self.network.heal()
        for host in list(self.network.hosts.values()):
            self.network.refuse(host.name, refuse=False)
            if host.up and host.incarnation.stalled_until_ns > self.loop.now_ns:
                host.resume()
            if host.skew_ns:
                host.clock_skew(0.0)
            if host.incarnation.busy_ns:
                host.busy(0.0)
            if not host.up and host.program is not None:
                host.restart()
        for node in brokers_of(self.cluster).nodes.values():
            node.resume()
            if node.broker.metadata.frozen is not None:
                self.cluster.thaw_metadata(node.node_id)
        for broker in self._brokers.values():
            broker.disk.mend()


def _check_chaos_arguments(kinds: Sequence[object], every: object) -> None:
    for kind in kinds:
        if not callable(kind):
            given = repr(kind) if isinstance(kind, str) else f"a {type(kind).__name__}"
            raise TypeError(f"chaos takes functions, as in s.chaos(sim.kill) or s.chaos(*sim.ALL_KINDS), not {given}")
    if not isinstance(every, Sequence) or len(every) != 2:
        raise TypeError(f"every must be two numbers such as (1, 6), not {every!r}")


def _is_impossible_fault(error: Exception, *, is_fault: bool) -> bool:
    """Return True if an error only says that the cluster's present state does not allow a fault."""
    if is_fault:
        return isinstance(error, RuntimeError | KafkaError | TimeoutError)
    return isinstance(error, WrongBrokerState) or type(error) is SimError


def _format_error(error: BaseException) -> str:
    """Return type and message of an error in one line."""
    return " ".join(f"{type(error).__name__}: {error}".split())


def _is_disk_halt_error(error: BaseException | None) -> bool:
    """Return True if the error comes from a broker that halts because its disk failed."""
    return isinstance(error, KafkaError) and error.code == ErrorCode.KAFKA_STORAGE_ERROR


def cluster_problems_of(simulation: Simulation) -> list[ClusterProblem]:
    """Return the values of which `Simulation.standstill` gives the lines."""
    controllers = brokers_of(simulation.cluster).controller_ids
    troubles = {node.id: node.trouble for node in (*simulation.brokers, *map(simulation.broker, controllers))}
    return find_cluster_problems(troubles, simulation.invariants.model, simulation.hosting.severed_links(), controllers)
