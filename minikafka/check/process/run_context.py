"""All that one run of a program gets: a cluster, a folder, ports, and the user's commands."""

import asyncio
import sys
import tempfile
from collections import deque
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import NamedTuple

from minikafka.check.check_impossible import CheckImpossible, read_user_file
from minikafka.check.check_options import RELEASE, CheckOptions
from minikafka.check.process.program_process import ProcessTree
from minikafka.check.process.relay import Relay
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.listeners.lent_ports import lend_port
from minikafka.cluster.services.watchdog import WATCHDOG
from minikafka.core.base.addresses import parse_host_port
from minikafka.core.base.placeholders import address_placeholder_values, expand_placeholders
from minikafka.core.config.keys import ConfigInput
from minikafka.harness.registry_client import RegistryClient
from minikafka.system import POLL_S, quote_for_shell

ADDRESS = "KAFKA_BOOTSTRAP_SERVERS"
"""The environment variable with the address of the cluster."""
OUTPUT_LINES = 15
"""The last lines of a process that an error shows."""
REGISTRY_PORT = 8081
"""Programs with a fixed address of Kafka expect their registry at this port."""
BROKERS = 3
"""A client that loses its connection to an only broker discards all its metadata, and does not
always recover.
"""
TIMEOUT_S = 120.0
START_TIMEOUT_S = 60.0
RESULT_LINES_MAX = 200_000
RESULT_BYTES_MAX = 32 << 20
"""The limits of `--results`. The check needs about 1 KiB for each line, and reads many times."""


class CompletedCommand(NamedTuple):
    """A command that has ended."""

    exit_code: int
    lines: Sequence[str]
    errors: Sequence[str]


@asynccontextmanager
async def open_run_context(
    options: CheckOptions, run_id: str, *, replicas: int = 1, voters: int = 1
) -> AsyncIterator[RunContext]:
    """Start the cluster of a run; at the end, remove its processes and its folder.

    Args:
        run_id: the value of `{run}`.
        replicas: the replication factor. One is enough, and faster, if no broker fails.

    Raises:
        CheckImpossible: the cluster cannot start.
    """
    config: dict[str, ConfigInput] = {
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": replicas,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": replicas,
        "transaction.state.log.min.isr": min(2, replicas),
        "default.replication.factor": replicas,
        "min.insync.replicas": min(2, replicas),
        "log.retention.ms": -1,  # records of a real topic can be old
        **options.configs,
    }
    version = config.pop(RELEASE, None)
    host, port = options.fixed_address or ("127.0.0.1", 0)
    registry: bool | int = options.uses_placeholder("registry")
    if not registry and (options.schema or options.feed) and port:
        registry = REGISTRY_PORT
    async with AsyncExitStack() as stack:
        try:
            cluster = AsyncCluster(
                BROKERS,
                config,
                host="127.0.0.1" if host == "localhost" else host,
                port=port,
                voters=voters,
                version=None if version is None else str(version),
                schema_registry=registry or bool(options.schema),
            )
            await stack.enter_async_context(cluster)
        except ValueError as error:
            raise CheckImpossible(f"--config: {error}") from error
        except OSError as error:
            raise CheckImpossible(
                f"the brokers cannot listen at {host}:{port} and the next two ports ({error}): "
                "stop the program that uses them, and use a name of this machine"
            ) from error
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="minikafka-", ignore_cleanup_errors=True))
        has_registry = bool(registry or options.schema)
        context = RunContext(options, cluster, folder, run_id, has_registry=has_registry)
        for relay in dict.fromkeys(context.relays.values()):
            stack.push_async_callback(relay.stop)
            await relay.start()
        stack.push_async_callback(context.close)
        yield context


class RunContext:
    """The cluster, the folder and the commands of one run.

    Attributes:
        registry: None if the run has no schema registry.
        values: the values of the placeholders that all instances of the program share.
        ports: the ports of the brokers.
        relays: the relays, by the names of their placeholders. Placeholders for one server share a relay.
        timeout_s: the time limit for the work of a run, and for each command.
        start_timeout_s: the time limit for each start of the program.
    """

    def __init__(
        self, options: CheckOptions, cluster: AsyncCluster, folder: str, run_id: str, *, has_registry: bool
    ) -> None:
        self.options = options
        self.cluster = cluster
        addresses = cluster.bootstrap_servers.split(",")
        self.ports = [parse_host_port(address)[1] for address in addresses]
        self.values = address_placeholder_values(cluster.bootstrap_servers)
        self.values |= {"dir": folder, "run": run_id}
        self.registry: RegistryClient | None = None
        if has_registry:
            self.values["registry"] = cluster.schema_registry_url
            self.registry = RegistryClient(cluster.schema_registry_url)
        relays = {server: Relay(*server) for server in options.proxied_servers.values()}
        self.relays = {name: relays[server] for name, server in options.proxied_servers.items()}
        self.timeout_s = options.timeout or TIMEOUT_S
        self.start_timeout_s = options.start_timeout or START_TIMEOUT_S
        self._free_ports: dict[int, int] = {}
        self._trees: list[ProcessTree] = []
        self._has_begun = False
        self._prepared: set[Path] = set()

    def placeholder_values(self, instance: int | None) -> dict[str, str]:
        """Return the values of all placeholders for an instance, or for the user's commands."""
        values = {**self.values, "instance": str(instance or 0)}
        for name, relay in self.relays.items():
            port = relay.command_port if instance is None else relay.port
            values[name] = str(port) if name.startswith("via_port") else f"127.0.0.1:{port}"
        return {**values, "free_port": str(self._free_port(instance or 0))}

    def _free_port(self, instance: int) -> int:
        if instance not in self._free_ports:
            self._free_ports[instance] = lend_port()
        return self._free_ports[instance]

    def _write_templated_files(self, values: Mapping[str, str]) -> None:
        for name in self.options.file:
            path = self.options.resolve_file_path(name)
            text = expand_placeholders(read_user_file(path, "--file"), values, has_own_braces=True)
            Path(values["dir"], path.name).write_text(text, "utf-8")

    async def write_files_and_run_before_hook(self) -> None:
        """Write the files of `--file`, and run `--before`.

        Raises:
            CheckImpossible: the command fails.
        """
        self._has_begun = True
        self._write_templated_files(self.placeholder_values(0))
        await self._run_hook_command("before")
        self._prepared = set(self.files_created_by_program())

    def files_created_by_program(self) -> list[Path]:
        """Return the files and folders in `{dir}` that are not from `--file` or `--before`."""
        return sorted(set(Path(self.values["dir"]).iterdir()) - self._prepared)

    def create_program_instance(self, instance: int, on_line: Callable[[int, str], object]) -> ProcessTree:
        """Return an instance of the program, counted from 0, for the caller to start."""
        values = self.placeholder_values(instance)
        if len(self._free_ports) > 1:
            self._write_templated_files(values)
        command = [expand_placeholders(word, values, has_own_braces=True) for word in self.options.program]
        return self._create_process_tree(command, values, on_line, may_detach=True)

    async def start_command(
        self, command: str, on_line: Callable[[int, str], object], may_detach: bool = True
    ) -> ProcessTree:
        """Start a command of the user in the shell. Processes that it leaves end with the run."""
        values = self.placeholder_values(None)
        tree = self._create_process_tree(
            expand_placeholders(command, values, quote=quote_for_shell), values, on_line, may_detach
        )
        if not may_detach:
            # --results runs often, and a full search costs more than the command
            tree.family.ignore_existing_processes()
        await tree.start()
        return tree

    def _create_process_tree(
        self,
        command: Sequence[str] | str,
        values: Mapping[str, str],
        on_line: Callable[[int, str], object],
        may_detach: bool,
    ) -> ProcessTree:
        variables = {
            ADDRESS: values["address"],
            "PYTHONUNBUFFERED": "1",  # a killed program has written its output, as in other languages
            **{name: expand_placeholders(value, values) for name, value in self.options.name_value_pairs("env")},
        }
        tree = ProcessTree(command, variables, self.options.folder, on_line, (1, 2), may_detach)
        self._trees.append(tree)
        WATCHDOG.watch(tree.family)  # a job's timeout can kill the check
        return tree

    async def run_command(self, option: str, command: str, *, keep_children: bool = False) -> CompletedCommand:
        """Run a command until it ends.

        Args:
            keep_children: let the processes that it has started run on, for example a database.

        Raises:
            CheckImpossible: it does not end in time, or `--results` prints too much.
        """
        lines: dict[int, deque[str]] = {
            1: deque(maxlen=None if option == "results" else OUTPUT_LINES),
            2: deque(maxlen=OUTPUT_LINES),
        }
        size = 0

        def is_output_too_long() -> bool:
            return size > RESULT_BYTES_MAX or len(lines[1]) > RESULT_LINES_MAX

        def store_output_line(fd: int, line: str) -> None:
            nonlocal size
            if not is_output_too_long():
                lines[fd].append(line)
                size += len(line) if lines[fd].maxlen is None else 0

        tree = await self.start_command(command, store_output_line, may_detach=keep_children)
        loop = asyncio.get_running_loop()
        end_s = loop.time() + self.timeout_s
        while tree.exit_code is None and not is_output_too_long():
            if loop.time() > end_s:
                raise CheckImpossible(
                    f"--{option} has not ended within {self.timeout_s:g} s: let the command end, or raise --timeout",
                    [*lines[1], *lines[2]][-OUTPUT_LINES:],
                )
            await asyncio.sleep(POLL_S)
        code = tree.exit_code
        if code or not keep_children:
            await tree.kill()
            self._trees.remove(tree)
            WATCHDOG.forget(tree.family)
        if code is None or is_output_too_long():
            raise CheckImpossible(
                f"--results printed more than {RESULT_LINES_MAX:,} lines or "
                f"{RESULT_BYTES_MAX >> 20} MiB: select only the results of this run"
            )
        return CompletedCommand(code, list(lines[1]), list(lines[2]))

    async def _run_hook_command(self, option: str) -> None:
        command = getattr(self.options, option)
        if command is not None:
            done = await self.run_command(option, command, keep_children=True)
            if done.exit_code:
                message = f"--{option} ended with exit code {done.exit_code}: correct the command"
                raise CheckImpossible(message, done.errors or done.lines)

    async def close(self) -> None:
        """Run `--after`, also if the check was interrupted, and end all processes of the run."""
        has_failed = sys.exception() is not None
        try:
            if self._has_begun:
                await self._run_hook_command("after")
        except CheckImpossible:
            if not has_failed:  # otherwise the first error is the one to show
                raise
        finally:
            for tree in self._trees:
                tree.family.kill()
            for tree in self._trees:
                await tree.kill()
                WATCHDOG.forget(tree.family)
