"""Each fault leaves the same events, with the same reasons, in every mode."""

import re
import subprocess
from itertools import product

import pytest

pytest.importorskip("aiokafka")

from tests.contract import modes
from tests.contract.modes import EXCEPTIONS, MODES, Layout
from tests.contract.stage import REPAIRS, Stage, eventually
from tests.support.processes import ROOT, BrokerProcess

pytestmark = [pytest.mark.client, pytest.mark.filterwarnings("ignore::ResourceWarning")]

SENTENCES = {
    ("broker", "heartbeat"): r"broker {broker} was fenced: no heartbeat for [\d.]+ s",
    ("broker", "shutdown"): r"broker {broker} was fenced: it is shutting down",
    ("broker", "unfenced"): r"broker {broker} was unfenced",
    ("controller", "timeout"): r"(?:broker|controller) {broker} became the (?:active )?controller .*lost contact",
    ("controller", "resignation"): r"(?:broker|controller) {broker} became the (?:active )?controller .*resigned",
    ("isr", "heartbeat"): r"orders-0.*: broker {broker} left the ISR.*: no heartbeat",
    ("isr", "shutdown"): r"orders-0.*: broker {broker} left the ISR.*: controlled shutdown",
    ("isr", "caught_up"): r"orders-0.*: broker {broker} joined the ISR.*: caught up",
    ("leader", "clean"): r"orders-0.*: broker {broker} became the leader.* in a clean election",
    ("leader", "eligible"): r"orders-0.*: broker {broker} became the leader.* from the eligible leader replicas",
    ("leader", "unclean"): r"orders-0.*: broker {broker} became the leader.* in an unclean election",
    ("leader", "offline"): r"orders-0.*: offline.*; waiting for broker 1",
    ("truncation", "divergence"): r"orders-0: broker {broker} discarded offset 1, which had been committed",
}
"""What a broker process logs for each kind and reason."""


class History:
    """The events of a cluster, or the logs of its broker processes."""

    def __init__(self, nodes, log_file):
        self._events = None if log_file.exists() else nodes.cluster.events
        self._log_file = log_file

    def count(self, kind, reason, broker=None):
        sentence = re.compile(SENTENCES[kind, reason].format(broker=broker))
        if self._events is None:
            return len(sentence.findall(self._log_file.read_text()))
        topic = None if kind in ("broker", "controller") else "orders"
        events = self._events.filter(kind=kind, reason=reason, topic=topic, broker=broker)
        assert all(sentence.search(str(event)) for event in events), events
        return len(events)

    async def expect(self, kind, reason, broker=None, times=1):
        async def is_there():
            return self.count(kind, reason, broker) >= times

        await eventually(is_there, f"the history has {kind} for the reason {reason}")
        assert self.count(kind, reason, broker) == times, self._events or self._log_file.read_text()

    def expect_fault_with_role(self, role):
        if self._events is not None:
            fault = next(event for event in self._events if event.kind in ("fault", "partition"))
            assert re.search(role, str(fault))


async def failover(stage, history, fault):
    await stage.create_topic("orders", [1, 2])
    await stage.inject(fault, 1)
    await stage.wait_for_writes(2, "orders")
    await stage.wait_for_live_brokers([2])
    history.expect_fault_with_role("the leader of orders-0")
    reason = "shutdown" if fault == "stop" else "heartbeat"
    await history.expect("broker", reason, 1)
    await history.expect("isr", reason, 1)
    await history.expect("leader", "clean", 2)
    await stage.repair(1)
    await stage.wait_in_sync("orders")
    await history.expect("broker", "unfenced", 1, times=2)
    await history.expect("isr", "caught_up", 1)


async def new_controller(stage, history, fault):
    former = await stage.controller()
    await stage.inject(fault, former)
    successor = await stage.controller(other_than=former)
    history.expect_fault_with_role("the (active )?controller")
    await history.expect("controller", "resignation" if fault == "stop" else "timeout", successor)


async def _leave_only_a_stale_replica(stage, fault):
    await stage.wait_for_writes(1, "orders")
    await stage.inject("stop", 2)
    await stage.wait_for_live_brokers([1])
    assert await stage.write(1, "orders") == "NONE"
    await stage.inject(fault, 1)
    await stage.repair(2)
    await stage.wait_for_live_brokers([2])


async def unclean_election(stage, history, fault):
    await stage.create_topic("orders", [1, 2], {"unclean.leader.election.enable": "true"})
    await _leave_only_a_stale_replica(stage, fault)
    await history.expect("leader", "unclean", 2)
    await stage.repair(1)
    await stage.wait_in_sync("orders")
    await history.expect("truncation", "divergence", 1)


async def offline_partition(stage, history, fault):
    await stage.create_topic("orders", [1, 2])
    await _leave_only_a_stale_replica(stage, fault)
    await history.expect("leader", "offline")
    await stage.repair(1)
    await stage.wait_in_sync("orders")
    await history.expect("leader", "eligible", 1)


SCENARIOS = (
    (failover, Layout(2, 1), REPAIRS),
    (new_controller, Layout(2, 3), REPAIRS),
    (unclean_election, Layout(2, 1), ["stop"]),
    (offline_partition, Layout(2, 1), ["stop"]),
)


def all_runs():
    for mode, (scenario, layout, faults) in product(MODES, SCENARIOS):
        for fault in faults:
            if mode != "apache-kafka" and (mode, fault) not in EXCEPTIONS:
                is_quick = mode == "simulator" or (mode, fault) in (("fixture", "kill"), ("fixture", "stop"))
                marks = pytest.mark.long if (mode, fault) == ("processes", "stop") else pytest.mark.nightly
                name = f"{mode}-{fault}-{scenario.__name__}"
                yield pytest.param(mode, layout, scenario, fault, id=name, marks=() if is_quick else marks)


@pytest.mark.wide
@pytest.mark.parametrize(("mode", "layout", "scenario", "fault"), list(all_runs()))
def test_fault_leaves_each_event_once_with_its_reason(mode, layout, scenario, fault, tmp_path, monkeypatch):
    log_file = tmp_path / "brokers.log"

    class LoggingProcess(BrokerProcess):
        def start(self):
            with log_file.open("a") as log:
                command = [*self._command, "--log-level=info"]
                self.process = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.DEVNULL, stderr=log)

        def end(self, number):
            self.process.send_signal(number)
            return self.process.wait(), ""

    async def play(nodes):
        stage = Stage(nodes)
        await stage.prepare()
        await scenario(stage, History(nodes, log_file), fault)

    monkeypatch.setattr(modes, "BrokerProcess", LoggingProcess)
    MODES[mode](play, layout)
