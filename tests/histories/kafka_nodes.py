"""The nodes of Apache Kafka for one history or scenario, and their faults."""

import asyncio
import shutil
import signal
import subprocess
import tempfile
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

from tests.conformance.kafka import fast_folder, kafka_uuid
from tests.histories.java import java_command
from tests.histories.relay import HOST, Relay
from tests.support.processes import free_ports

_LISTENERS = ("CLIENT", "REPLICATION", "CONTROLLER")
_ACTIVATION = b"Performing controller activation"
_FIRST_ELECTION_TIMEOUT_S = 120


class KafkaNodes:
    """One JVM for each node, behind a relay. See `player.Nodes` for the methods."""

    def __init__(self, voters: Sequence[int], brokers: Sequence[int], config: dict, folder: Path) -> None:
        self._voters = voters
        self._given_config = config
        self._ports = {
            node: dict(zip(_LISTENERS, free_ports(3), strict=True)) for node in sorted({*self._voters, *brokers})
        }
        self.addresses = {node: (HOST, self._ports[node]["CLIENT"]) for node in brokers}
        self._advertised = {node: dict(ports) for node, ports in self._ports.items()}
        self._folder = folder
        self._cluster_id = kafka_uuid()
        self._relay = Relay()
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    @property
    def bootstrap_servers(self) -> str:
        return ",".join(f"{HOST}:{self._advertised[node]['CLIENT']}" for node in self.addresses)

    async def start(self, proxies: Mapping[int, int], *, relays_clients: bool) -> None:
        for node, (_, port) in self.addresses.items() if relays_clients else ():
            self._advertised[node]["CLIENT"] = await self._relay.listen(node, port, for_clients=True)
        for node, port in proxies.items():
            self._advertised[node]["CLIENT"] = port
        for node, ports in self._advertised.items():
            for name in _LISTENERS[1:]:
                ports[name] = await self._relay.listen(node, ports[name])
        voters = ",".join(f"{node}@{self._controller_address(node)}:{kafka_uuid()}" for node in self._voters)
        for node in self._voters:
            self.launch(node, voters)
        observers = [node for node in self._ports if node not in self._voters]
        if observers and len(self._voters) > 1:
            # A broker that starts during a contested first election may never register, and then exits.
            await self._wait_for_active_controller()
        for node in observers:
            self.launch(node)

    async def _wait_for_active_controller(self) -> None:
        async with asyncio.timeout(_FIRST_ELECTION_TIMEOUT_S):
            while not any(_ACTIVATION in (self._folder / f"{node}.log").read_bytes() for node in self._voters):
                await asyncio.sleep(0.1)

    def close(self) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()
        self._relay.close()

    def log_tails(self) -> str:
        """Return the end of each node's log, without the stack frames, which would displace the messages."""
        tails = []
        for log in sorted(self._folder.glob("*.log")):
            messages = [line for line in log.read_text(errors="replace").splitlines() if not line.startswith("\t")]
            tails += [f"{log.name}: {line[:400]}" for line in messages[-20:]]
        return "\n".join(tails)

    async def kill(self, node: int) -> None:
        self._processes[node].kill()
        await self._wait_for_exit(node)

    async def stop(self, node: int) -> None:
        self._processes[node].terminate()
        await self._wait_for_exit(node)

    async def restart(self, node: int, boot_s: float) -> float:
        began = asyncio.get_running_loop().time()
        self._relay.first_heard.pop(node, None)
        self.launch(node)
        while node not in self._relay.first_heard:
            await asyncio.sleep(0.1)
        return round(self._relay.first_heard[node] - began, 1)

    def replace_disk(self, node: int) -> None:
        shutil.rmtree(self._folder / str(node))

    def pause(self, node: int) -> None:
        self._processes[node].send_signal(signal.SIGSTOP)

    def resume(self, node: int) -> None:
        self._processes[node].send_signal(signal.SIGCONT)

    def cut(self, one: int | str, other: int | str, *, oneway: bool = False) -> None:
        self._relay.links[one, other].is_open.clear()
        if not oneway:
            self._relay.links[other, one].is_open.clear()

    def slow(self, one: int | str, other: int | str, latency_s: float) -> None:
        self._relay.links[one, other].latency_s = self._relay.links[other, one].latency_s = latency_s

    def heal(self) -> None:
        for link in self._relay.links.values():
            link.repair()

    async def _wait_for_exit(self, node: int) -> None:
        while self._processes[node].poll() is None:
            await asyncio.sleep(0.05)

    def _controller_address(self, node: int) -> str:
        return f"{HOST}:{self._advertised[node]['CONTROLLER']}"

    def launch(self, node: int, voters: str | None = None) -> None:
        properties = self._folder / f"{node}.properties"
        config = self._config(node)
        properties.write_text("".join(f"{name}={value}\n" for name, value in config.items()))
        command = [*java_command("KafkaNode"), properties]
        if not (self._folder / str(node)).exists():
            command += ["format", "-t", self._cluster_id, "-c", properties]
            command += ["--initial-controllers", voters] if voters else ["--no-initial-controllers"]
        with (self._folder / f"{node}.log").open("ab") as log:
            self._processes[node] = subprocess.Popen(command, stdout=log, stderr=log)

    def _config(self, node: int) -> dict[str, object]:
        roles = []
        names = []
        if node in self.addresses:
            roles.append("broker")
            names += ["CLIENT", "REPLICATION"]
        if node in self._voters:
            roles.append("controller")
            names.append("CONTROLLER")

        def listeners(ports: dict[str, int]) -> str:
            return ",".join(f"{name}://{HOST}:{ports[name]}" for name in names)

        return {
            "node.id": node,
            "process.roles": ",".join(roles),
            "listeners": listeners(self._ports[node]),
            "advertised.listeners": listeners(self._advertised[node]),
            "listener.security.protocol.map": ",".join(f"{name}:PLAINTEXT" for name in _LISTENERS),
            "inter.broker.listener.name": "REPLICATION",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": ",".join(map(self._controller_address, self._voters)),
            "log.dirs": self._folder / str(node),
            "log.cleaner.dedupe.buffer.size": 2 << 20,  # the default takes 128 MiB at each start
            **self._given_config,
        }


@asynccontextmanager
async def kafka_nodes(
    voters: Sequence[int],
    brokers: Sequence[int],
    config: dict,
    proxies: Mapping[int, int] | None = None,
    *,
    relays_clients: bool = False,
) -> AsyncIterator[KafkaNodes]:
    """Run the nodes. An exception gets the end of each node's log as a note.

    Args:
        proxies: the ports that some brokers advertise to clients, instead of their own.
        relays_clients: True lets `cut` and `slow` reach the clients that use `bootstrap_servers`.
    """
    with tempfile.TemporaryDirectory(prefix="apache-kafka-", dir=fast_folder()) as folder:
        nodes = KafkaNodes(voters, brokers, config, Path(folder))
        try:
            await nodes.start(proxies or {}, relays_clients=relays_clients)
            yield nodes
        except Exception as error:
            error.add_note(nodes.log_tails())
            raise
        finally:
            nodes.close()
