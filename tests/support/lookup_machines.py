"""Two machines for the steps of `lookup_model`: a quick one without processes, and one with real ones."""

import io
import json
import os
import re
import signal
import subprocess
import sys
from contextlib import ExitStack, chdir, closing, contextmanager, redirect_stderr, suppress
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import msgspec
import psutil

from minikafka.cli.data import target
from minikafka.cli.detached.detach import hold_lock, join_project
from minikafka.cli.detached.foreground_project import temporary_state
from minikafka.cli.discovery import bootstrap, cluster_lookup
from minikafka.cli.discovery.declared_addresses import DeclaredAddresses
from minikafka.cli.discovery.project_state import ProjectState, RecordedCluster
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.core.base.errors import ConnectionLost
from minikafka.http.routes.views import ClusterAddressesBody
from minikafka.system import is_alive
from tests.house.tree import ROOT
from tests.support.lookup_model import FOLDERS, NEIGHBOUR, SHOP, WORKTREE, Outcome

PATIENCE_S = 120


class Machine:
    """The folders of a project, its worktree and a neighbour, and the ports of the clusters in them."""

    def __init__(self, root: Path):
        self.root = root
        self.ports = {}
        for folder in FOLDERS:
            (root / folder).mkdir(parents=True)
        for repository in (SHOP, NEIGHBOUR):
            (root / repository / ".git").mkdir()
        (root / WORKTREE / ".git").write_text(f"gitdir: {root}/{SHOP}/.git/worktrees/{WORKTREE}")
        self.variables = {"XDG_STATE_HOME": str(root / "state"), "LOCALAPPDATA": str(root / "state")}

    def write_file(self, folder, text):
        (self.root / folder / "minikafka.toml").write_text(text)

    def brokers(self, cluster):
        return f"127.0.0.1:{self.ports[cluster]['brokers']}"

    def http_url(self, cluster):
        return f"http://127.0.0.1:{self.ports[cluster]['http']}"

    def outcome(self, reached, message):
        ports = set(map(int, re.findall(r":(\d+)", message)))
        return Outcome(reached, frozenset(each for each, own in self.ports.items() if ports & set(own.values())))


class MachineWithoutProcesses(Machine):
    """The lookup reads real records and locks, but its connections end in a table of ports."""

    starts_processes = False
    verdict_of_start = None

    def __init__(self, root):
        super().__init__(root)
        self.held = {}
        self.started = 0

    @contextmanager
    def running(self):
        with ExitStack() as stack:
            stack.enter_context(mock.patch.dict(os.environ, self.variables))
            for module, name, replacement in (
                (target, "connect", self.connect),
                (bootstrap, "connect", self.connect),
                (cluster_lookup, "ApiClient", self.api_client),
                (
                    DeclaredAddresses,
                    "has_listener",
                    lambda each: bool(each.broker and self.listener("brokers", each.broker)),
                ),
            ):
                stack.enter_context(mock.patch.object(module, name, replacement))
            stack.callback(lambda: [held.close() for held, _ in self.held.values()])
            yield self

    def start(self, cluster):
        self.started += 1
        self.ports[cluster] = {
            protocol: port or 40_000 + 2 * self.started + (protocol == "http")
            for protocol, port in cluster.ports.items()
        }
        home, project = self.root / cluster.home, self.root / cluster.folder.partition("/")[0]
        held, state = ExitStack(), None
        if cluster.is_detached:
            with chdir(self.root / cluster.folder):
                join_project(home)
            state = ProjectState.for_directory(home)
            state.folder.mkdir(0o700, parents=True, exist_ok=True)
            held.enter_context(hold_lock(state.run_lock))
            state.project_mark.touch()
        elif (project / "minikafka.toml").exists():
            project_state = ProjectState.for_directory(project)
            state = held.enter_context(temporary_state(project_state, is_scratch=not cluster.reads_file))
        self.held[cluster] = held, state
        if state is not None:
            brokers = self.brokers(cluster)
            record = RecordedCluster(
                output=f"bootstrap.servers={brokers}\n",
                options={},
                process_id=self.started,
                bootstrap_servers=brokers,
                http_url=self.http_url(cluster),
                registry_url=None,
                token=None,
                command_config=None,
                directory=str(home),
                cluster_id=cluster.name,
                is_foreground=not cluster.is_detached,
            )
            state.record.write_bytes(msgspec.json.encode(record))

    def end(self, cluster, kills):
        held, state = self.held[cluster]
        held.close()
        self.ports.pop(cluster, None)
        if cluster.is_detached and not kills:
            state.record.unlink()

    def listener(self, protocol, address):
        port = int(address.rpartition(":")[2])
        return next((cluster for cluster, ports in self.ports.items() if ports[protocol] == port), None)

    async def connect(self, servers, security, timeout_s):
        cluster = self.listener("brokers", servers or ":9092")
        if cluster is None:
            raise ConnectionLost("nothing listens there")
        broker = SimpleNamespace(host="127.0.0.1", port=self.ports[cluster]["brokers"])

        async def close():
            pass

        return SimpleNamespace(cluster_id=cluster.name, brokers={1: broker}, close=close, send_admin_request=None)

    def api_client(self, command, url, timeout_s, token=None):
        def describe_cluster():
            if (cluster := self.listener("http", url)) is None:
                raise ClusterUnreachable(command, "nothing listens there")
            return ClusterAddressesBody(cluster.name, self.brokers(cluster), None)

        return SimpleNamespace(describe_cluster=describe_cluster, close=lambda: None)

    def run_command(self, command, running):
        effect = "destroys" if command.destroys else "changes" if command.changes else "reads"
        names = []

        async def note_name(clients):
            names.append(clients.cluster.cluster_id)

        with chdir(self.root / command.folder), redirect_stderr(io.StringIO()):
            try:
                if command.protocol == "brokers":
                    target.ConnectionOptions(None, None, 1).run_with_clients("topics", note_name, effect=effect)
                else:
                    with closing(cluster_lookup.find_cluster_http_api("crash", None, 1, effect=effect)) as api:
                        names.append(api.describe_cluster().cluster_id)
            except CommandFailed as error:
                return self.outcome(None, str(error))
        return Outcome(next(cluster for cluster in running if cluster.name in names))


class Shell:
    """Starts the commands in one network; see `forking_shell`."""

    def __init__(self, process):
        self.process = process

    def ask(self, **request):
        print(json.dumps(request), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())


@contextmanager
def shell_for(code: Path, network, state: Path):
    """Yield a shell with the package from the folder `code`."""
    variables = {name: value for name, value in os.environ.items() if "KAFKA_" not in name}
    variables |= {"PYTHONPATH": str(code), "XDG_STATE_HOME": str(state)}
    command = [*network, sys.executable, "-P", str(ROOT / "tests/support/forking_shell.py")]
    with subprocess.Popen(command, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert Path(json.loads(process.stdout.readline())).is_relative_to(code)
        yield Shell(process)


class MachineWithProcesses(Machine):
    """Every step is a command line, and what it has reached is read from the clusters afterwards."""

    starts_processes = True

    def __init__(self, root, shell):
        super().__init__(root)
        self.shell = shell
        self.processes = {}
        self.calls = 0
        self.verdict_of_start = None

    @contextmanager
    def running(self):
        try:
            yield self
        finally:
            for cluster in list(self.ports):
                self.end(cluster, kills=True)

    def spawn(self, folder, *arguments):
        self.calls += 1
        output = self.root / f"output-{self.calls}"
        files = [Path(f"{output}.{descriptor}") for descriptor in (1, 2)]
        for file in files:
            file.touch()
        return self.shell.ask(folder=str(self.root / folder), arguments=arguments, output=str(output)), *files

    def call(self, folder, *arguments):
        process_id, out, err = self.spawn(folder, *arguments)
        return self.shell.ask(wait=process_id), out.read_text(), err.read_text()

    def start(self, cluster):
        if cluster.is_detached:
            code, printed, notes = self.call(cluster.folder, "up", *cluster.options)
            assert code == 0, notes
            self.verdict_of_start = code, "'orders'" in notes
            records = (json.loads(path.read_bytes()) for path in self.root.parent.glob("state/*/*/cluster.json"))
            (process_id,) = (
                each["process_id"] for each in records if each["output"] == printed and self.is_home(each, cluster)
            )
        else:
            process_id, out, err = self.spawn(cluster.folder, "up", *cluster.options)
            for _ in yield_elapsed_seconds_until_timeout(PATIENCE_S):
                if "http://" in (printed := out.read_text()) or not is_alive(psutil.Process(process_id)):
                    break
            assert "http://" in printed, err.read_text()
        self.processes[cluster] = psutil.Process(process_id)
        self.read_ports(cluster, printed)

    def is_home(self, record, cluster):
        return record["directory"] == str(self.root / cluster.home) and not record.get("is_foreground")

    def read_ports(self, cluster, printed):
        self.ports[cluster] = dict(zip(("brokers", "http"), map(int, re.findall(r":(\d+)", printed)), strict=False))

    def repeat_start(self, cluster):
        """Return the exit code, and whether a message mentions the declared topic."""
        code, _, notes = self.call(cluster.folder, "up", *cluster.options)
        assert "restarts" not in notes, notes
        return code, "orders" in notes

    def partitions(self, cluster, topic):
        described = self.call(cluster.folder, "topics", "describe", topic, "-b", self.brokers(cluster))[1]
        return int(re.search(r"partitions=(\d+)", described)[1])

    def end(self, cluster, kills):
        process = self.processes[cluster]
        if cluster.is_detached and not kills:
            assert self.call(cluster.home, "down")[0] == 0
        else:
            with suppress(psutil.NoSuchProcess):
                process.send_signal(signal.SIGKILL if kills else signal.SIGTERM)
        if not cluster.is_detached:
            self.shell.ask(wait=process.pid)
        assert any(not is_alive(process) for _ in yield_elapsed_seconds_until_timeout(PATIENCE_S))
        self.ports.pop(cluster, None)

    def run_command(self, command, running):
        topic = f"made-{self.calls}"
        arguments = {
            ("brokers", False): ("topics", "list"),
            ("brokers", True): ("topics", "create", topic),
            ("http", False): ("status",),
            ("http", True): ("faults", "add", "DescribeAcls", "--drop"),
        }[command.protocol, command.changes]
        code, out, err = self.call(command.folder, *arguments)
        if not command.changes:
            # A data folder keeps the topics of its earlier clusters, whose numbers are lower.
            newest = max(re.findall(r"cluster-(\d+)", out), key=int, default=None)
            reached = [cluster for cluster in running if cluster.name == f"cluster-{newest}"]
        elif command.protocol == "brokers":
            reached = [each for each in running if topic in self.ask(each, "topics", "list").split()]
        else:
            reached = [each for each in running if self.ask(each, "faults", "list")]
            for cluster in reached:
                self.ask(cluster, "faults", "clear")
        assert len(reached) == (code == 0), (code, out, err)
        return self.outcome(reached[0] if reached else None, err)

    def ask(self, cluster, *arguments):
        address = ("-b", self.brokers(cluster)) if arguments[0] == "topics" else ("--http", self.http_url(cluster))
        code, out, err = self.call(cluster.folder, *arguments, *address)
        assert code == 0, err
        return out
