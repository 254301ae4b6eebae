"""`minikafka bench run` on a user's cluster: it ends as it began, or the output names the rest."""

import contextlib
import signal
import subprocess
import sys
import time

import psutil
import pytest

from minikafka import Cluster

pytest.importorskip("aiokafka")
confluent_kafka = pytest.importorskip("confluent_kafka")
pytestmark = [
    pytest.mark.client,
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGTERM and no sh"),
]

TIMEOUT_S = 240
PASSWORD = "made-up-4711"
# A command asks the test for its fault, and waits until the test has caused it.
COMMAND = "touch {0}.asked; until [ -e {0}.done ]; do sleep 0.05; done; : PASSWORD={1}"
FILE = """
seconds = 600
topics.trial = {{}}
producers = [{{ topic = "trial", rate = 5 }}]
consumers = [{{ topic = "trial", group = "{group}" }}]
faults = [
    {{ do = "move_coordinator", group = "{group}", to = {spare} }},
    {{ do = "crash", broker = {victim}, seconds = {down_s} }},
]
[cluster]
bootstrap_servers = "{servers}"
commands = {{ crash = "{crash}", restart = "{restart}" }}
"""
LINK_FILE = """
topics.trial = {{}}
producers = [{{ topic = "trial", rate = 5 }}]
faults = [
    {{ do = "set_link", a = 1, b = 2, seconds = 0.1 }},
    {{ do = "set_link", a = 1, b = 2, seconds = 0.1, loss = 10 }},
]
[cluster]
bootstrap_servers = "{}"
commands = {{ set_link = "echo {{a}} {{b}} > ends; echo {{loss}} >> ran", heal = "echo healed >> ran" }}
"""
PHASES = ("start", "topic", "moved", "crashing", "down", "repairing", "leaving")


class Host:
    """A cluster with an application, and one run of the command against it."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder, self.process = cluster, folder, None
        self.admin = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        cluster.create_topic("real", partitions=4)
        self.admin.list_topics("real", timeout=60)
        cluster.move_coordinator(to=1, group="application")  # creates the offsets topic
        self.before = self.layout()
        offsets = self.before["__consumer_offsets", 0][1]
        (self.spare,) = set(cluster.brokers) - set(offsets)
        self.victim = next(each for each in offsets if each != cluster.controller())

    def layout(self):
        """Return leader and replicas of all partitions."""
        return {
            (name, number): (each.leader, each.replicas)
            for name, topic in self.admin.list_topics(timeout=60).topics.items()
            for number, each in topic.partitions.items()
        }

    def start(self, *, down_s=600, restart=None, group="trial"):
        """Start the command."""
        text = FILE.format(
            servers=self.cluster.bootstrap_servers,
            crash=COMMAND.format("crash", PASSWORD),
            restart=restart or COMMAND.format("restart", PASSWORD),
            spare=self.spare,
            victim=self.victim,
            down_s=down_s,
            group=group,
        )
        (self.folder / "a.toml").write_text(text)
        self.process = subprocess.Popen(
            [sys.executable, "-m", "minikafka", "bench", "run", "a.toml"],
            cwd=self.folder,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def has(self, name):
        """Return True if a command has made a file."""
        return (self.folder / name).exists()

    def serve(self, until, *, holding=None):
        """Cause the faults that the commands ask for, except one, until a condition holds."""
        deadline_s = time.monotonic() + TIMEOUT_S
        while not until():
            assert time.monotonic() < deadline_s
            for name in ("crash", "restart"):
                if self.has(f"{name}.asked") and not self.has(f"{name}.done") and name != holding:
                    if name == "crash" or self.has("crash.done"):
                        getattr(self.cluster, name)(self.victim)
                    (self.folder / f"{name}.done").touch()
            time.sleep(0.02)

    def reach(self, phase):
        """Start the command, and wait until it is in a phase."""
        self.start(down_s=0.1 if phase == "repairing" else 600)
        offsets = ("__consumer_offsets", 0)
        conditions = {
            "start": lambda: psutil.Process(self.process.pid).children(),
            "topic": lambda: ("trial", 0) in self.layout(),
            "moved": lambda: self.layout()[offsets][1] != self.before[offsets][1],
            "crashing": lambda: self.has("crash.asked"),
            "repairing": lambda: self.has("restart.asked"),
        }
        holding = {"crashing": "crash", "repairing": "restart"}.get(phase)
        self.serve(conditions.get(phase, lambda: self.has("crash.done")), holding=holding)
        if phase == "leaving":
            self.process.terminate()
            self.serve(lambda: self.has("restart.asked"), holding="restart")

    def finish(self):
        """Return the output of the command after its end."""
        self.serve(lambda: self.process.poll() is not None)
        return self.process.communicate()[0]


@pytest.fixture
def host(tmp_path):
    """Four brokers, so that the offsets topic can move to another one."""
    config = {"offsets.topic.num.partitions": 1, "broker.session.timeout.ms": 3000}
    with Cluster(4, config) as cluster:
        made = Host(cluster, tmp_path)
        try:
            yield made
        finally:
            if made.process is not None and made.process.poll() is None:
                made.process.kill()
                made.process.communicate()
            for name in ("crash.done", "restart.done"):  # ends a command that still waits
                (tmp_path / name).touch()


def cases():
    """Yield each signal in each phase; the gate runs one."""
    for phase in PHASES:
        for name in ("SIGINT", "SIGTERM", "SIGHUP", "SIGTERM to all"):
            in_gate = (phase, name) == ("repairing", "SIGTERM to all")
            yield pytest.param(phase, name, marks=pytest.mark.long if in_gate else pytest.mark.nightly)


@pytest.mark.parametrize(("phase", "name"), list(cases()))
def test_interrupted_benchmark_undoes_its_cluster_changes_or_names_the_fault_still_active(host, phase, name):
    """Only a second interruption, during the repairs, may leave something behind."""
    host.reach(phase)
    command, number = psutil.Process(host.process.pid), getattr(signal, name.split()[0])
    for each in [command, *(command.children(recursive=True) if name.endswith("all") else ())]:
        with contextlib.suppress(psutil.NoSuchProcess):
            each.send_signal(number)
    output = host.finish()
    assert host.process.returncode == 128 + (signal.SIGTERM if phase == "leaving" else number), output
    if phase == "leaving" and name in ("SIGINT", "SIGTERM to all"):
        assert f"may still last: broker {host.victim} was killed. Run: touch restart" in output
    else:
        assert (host.layout(), "not as it was" in output) == (host.before, False), output


@pytest.mark.long
def test_benchmark_prints_a_failed_broker_restart_command_without_its_password(host):
    """The other changes are undone as far as the missing broker permits."""
    host.start(down_s=0.1, restart=f"echo no such container; exit 1; : PASSWORD={PASSWORD}")
    output = host.finish()
    assert host.process.returncode == 1
    assert f"broker {host.victim} was killed. Run: echo no such container" in output
    assert "The replicas of __consumer_offsets-0 were" in output
    assert PASSWORD not in output
    assert ("trial", 0) not in host.layout()


@pytest.mark.long
def test_benchmark_skips_built_in_argument_checks_for_a_link_fault_run_by_a_shell_command(host):
    (host.folder / "a.toml").write_text(LINK_FILE.format(host.cluster.bootstrap_servers))
    command = [sys.executable, "-m", "minikafka", "bench", "run", "a.toml"]
    done = subprocess.run(command, cwd=host.folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert (host.folder / "ran").read_text().split() == ["None", "healed", "10.0", "healed"]


@pytest.mark.long
def test_benchmark_refuses_a_consumer_group_that_has_active_members(host):
    """The run would take partitions from the user's application."""
    servers = {"bootstrap.servers": host.cluster.bootstrap_servers}
    consumer = confluent_kafka.Consumer({**servers, "group.id": "application"})
    try:
        consumer.subscribe(["real"])
        host.serve(lambda: consumer.poll(0.05) or consumer.assignment())
        host.start(group="application")
        assert "the group application has members" in host.finish()
    finally:
        consumer.close()
    assert (host.process.returncode, host.layout()) == (1, host.before)
