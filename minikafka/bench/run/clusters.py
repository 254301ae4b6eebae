"""The clusters of an experiment: in this process, as processes, or a running one."""

import inspect
import sys
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Collection
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from msgspec import structs

from minikafka.bench.clients.handles import BenchProcess
from minikafka.bench.experiment import ClusterPlan, Experiment, ExperimentFailed
from minikafka.bench.run.cluster_watch import TIMEOUT_S
from minikafka.bench.run.fidelity import broker_configs
from minikafka.cluster.brokers import Brokers, initial_voters
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import broker_faults_of, brokers_of
from minikafka.cluster.listeners.lent_ports import lend_port
from minikafka.core.base.placeholders import expand_placeholders
from minikafka.core.config.own import REGISTERS
from minikafka.core.config.values import format_config_value
from minikafka.faults import BrokerFault, Fault, Restart
from minikafka.system import describe_exit_code, join_shell_command

_HOST = "127.0.0.1"


@dataclass(frozen=True)
class BenchCluster:
    """A cluster that has been started.

    Attributes:
        apply_fault: carries a fault out, and returns the result of its method.
        login: TLS and SASL, by the names of the Java client.
        is_kept: True if the cluster outlives the run.
        brokers: those of a cluster in this process, which know what a command has lost or missed.
    """

    servers: str
    apply_fault: Callable[[Fault], Awaitable[Any]]
    login: dict[str, str] | None = None
    registry: str = ""
    is_kept: bool = False
    brokers: Brokers | None = None


def wrap_local_cluster(cluster: AsyncCluster, plan: ClusterPlan, machines: object = None) -> BenchCluster:
    """Return a started cluster of this process.

    Args:
        machines: the simulation, in which a new broker needs a machine; None on sockets.
    """

    brokers = brokers_of(cluster)

    def set_usual_latency(nodes: Collection[int]) -> None:
        """The run's history of faults never sees this delay, so it is neither drawn nor blamed."""
        if nodes and any(plan.latency_bounds_s):
            cluster.network.set_link(nodes, brokers.node_ids, latency=plan.latency_bounds_s)

    async def apply_fault(fault: Fault) -> Any:
        if isinstance(fault, Restart):
            return await broker_faults_of(cluster).start_process(fault)
        effect = fault.effect()
        delayed = [] if effect.heals_links else list(brokers.node_ids)
        result = fault.apply(machines if machines and effect.adds_broker else cluster)
        if inspect.isawaitable(result):
            result = await result
        set_usual_latency([node for node in brokers.node_ids if node not in delayed])
        return result

    set_usual_latency(brokers.node_ids)
    brokers.clients.staggers_starts = False  # an experiment measures time
    login = cluster.client_settings("java") if plan.security else None
    registry = cluster.schema_registry_url if plan.schema_registry else ""
    return BenchCluster(cluster.bootstrap_servers, apply_fault, login, registry, brokers=brokers)


@asynccontextmanager
async def open_bench_cluster(experiment: Experiment) -> AsyncIterator[BenchCluster]:
    """Yield the cluster of an experiment on sockets, and end it afterwards."""
    plan = experiment.cluster
    if plan.bootstrap_servers is not None:
        login = {name: format_config_value(value) for name, value in plan.client_config.items()}
        apply_fault = partial(_run_fault_shell_command, plan, experiment.folder)
        yield BenchCluster(plan.bootstrap_servers, apply_fault, login or None, is_kept=True)
    elif plan.processes:
        with tempfile.TemporaryDirectory(prefix="minikafka-bench-") as folder:
            brokers = _BrokerProcesses(plan, folder)
            try:
                await brokers.start()
                yield BenchCluster(brokers.servers, brokers.apply_fault)
            finally:
                await brokers.close()
    else:
        async with AsyncCluster(
            plan.brokers,
            broker_configs(plan),
            racks=plan.racks,
            voters=plan.voters,
            controllers=plan.controllers or 0,
            version=plan.version,
            defaults="kafka",
            security=plan.security,
            schema_registry=plan.schema_registry,
            seed=experiment.seed,
            transport="tcp",
        ) as cluster:
            yield wrap_local_cluster(cluster, plan)


def shell_command_for_fault(plan: ClusterPlan, fault: Fault) -> str:
    """Return the user's command for a fault, with the fault's arguments."""
    values = {
        name: join_shell_command(map(str, value if isinstance(value, tuple) else [value]))
        for name, value in structs.asdict(fault).items()
    }
    return expand_placeholders(plan.commands[fault.name], values, has_own_braces=True)


async def _run_fault_shell_command(plan: ClusterPlan, folder: str, fault: Fault) -> None:
    """Run the user's command for a fault in the system's shell, and wait for its end."""
    command = shell_command_for_fault(plan, fault)
    process = BenchProcess(command, {}, folder)
    await process.start()
    if not await process.wait(TIMEOUT_S):
        process.kill_but_leave_descendants()  # a broker that the command has started must run on
        raise ExperimentFailed(f"`{command}` did not end within {TIMEOUT_S:g} s")
    if process.exit_code:
        output = " | ".join(process.tail[-2_000:].splitlines())
        raise ExperimentFailed(f"`{command}` failed with {describe_exit_code(process.exit_code)}: {output}")


class _BrokerProcesses:
    """One process of `minikafka broker` for each node, with files."""

    def __init__(self, plan: ClusterPlan, folder: str) -> None:
        self._plan = plan
        self._folder = folder
        ids = range(1, plan.brokers + (plan.controllers or 0) + 1)
        voters = initial_voters(ids[: plan.brokers], ids[plan.brokers :])
        self._addresses = {broker: f"{_HOST}:{lend_port()}" for broker in ids}
        self._voters = ",".join(f"{broker}@{_HOST}:{lend_port()}" for broker in voters)
        self._running: dict[int, BenchProcess] = {}
        self.servers = ",".join(self._addresses[broker] for broker in ids[: plan.brokers])

    async def start(self) -> None:
        for broker in self._addresses:
            await self._start_broker(broker)

    async def close(self) -> None:
        while self._running:
            await self._running.popitem()[1].kill()

    async def apply_fault(self, fault: Fault) -> None:
        assert isinstance(fault, BrokerFault)
        broker = int(fault.broker)
        effect = fault.effect()
        if bool(effect.starts) == (broker in self._running):
            state = "running" if broker in self._running else "not running"
            role = "broker" if broker <= self._plan.brokers else "controller"
            raise ExperimentFailed(f"{fault.name} is impossible: {role} {broker} is {state}")
        if effect.starts:
            await self._start_broker(broker)
        elif not effect.exits:
            self._running[broker].set_paused(effect.is_frozen)
        else:
            if effect.is_orderly:
                self._running[broker].request_shutdown()
                await self._running[broker].wait(TIMEOUT_S)
            await self._running.pop(broker).kill()

    async def _start_broker(self, broker: int) -> None:
        command = [sys.executable, "-m", "minikafka", "broker", "--node-id", str(broker)]
        command += ["--voters", self._voters, "--listen", self._addresses[broker]]
        command += ["--data", str(Path(self._folder, str(broker)))]
        # A restart is an injected fault here, so it must have the outcome that it has in Kafka.
        command += ["--config", "replica.comparison.enable=false"]
        if broker > self._plan.brokers:
            command += ["--config", f"{REGISTERS}=false"]
        for name, value in broker_configs(self._plan).items():
            command += ["--config", f"{name}={format_config_value(value)}"]
        self._running[broker] = BenchProcess(command, {}, ".")
        await self._running[broker].start()
