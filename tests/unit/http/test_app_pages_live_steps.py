"""The steps that the console's history makes of the cluster's events."""

import json
import shutil
import subprocess
from collections.abc import Sequence
from typing import Any

import pytest

from tests.house.tree import ROOT

STEPS = ROOT / "minikafka" / "http" / "console" / "live_steps.js"

pytestmark = [pytest.mark.realtime, pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")]

HELLO = {
    "brokers": [{"id": each, "state": "up"} for each in (1, 2, 3)],
    "controllers": [],
    "request_faults": [],
    "network_faults": [],
    "topics": [{"name": "orders"}],
    "partitions": [{"topic": "orders", "partition": 0, "leader": 1, "leader_epoch": 0, "isr": [1, 2, 3]}],
}


def offsets(high: int, **ends: int) -> dict[str, Any]:
    """Return an `offsets` event, e.g. with `b1=9`."""
    logs = {name[1:]: end for name, end in ends.items()}
    line = {"partition": 0, "high_watermark": high, "log_end_offsets": logs}
    return {"topics": {"orders": [line]}}


def after(events: Sequence[tuple[str, dict[str, Any]]], expression: str) -> Any:
    """Return the value of an expression after these events, one each second."""
    timed = [[kind, {**data, "time_ms": 1_000 * at}] for at, (kind, data) in enumerate(events, 1)]
    script = f"""{STEPS.read_text("utf-8")}
        const live = new LiveSteps();
        for (const [kind, data] of {json.dumps(timed)}) live.add(kind, data);
        console.log(JSON.stringify({expression}));
    """
    command = ["node", "--input-type=module", "--no-warnings", "-e", script]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_console_timeline_shows_a_record_being_stored_replicated_and_committed() -> None:
    events = [
        ("hello", HELLO),
        ("offsets", offsets(5, b1=5, b2=5, b3=5)),
        ("offsets", offsets(5, b1=6, b2=6, b3=5)),
        ("offsets", offsets(6, b1=6, b2=6, b3=6)),
    ]
    found = after(events, "live.steps(0).filter((step) => step.start === 5)")
    assert [(each["at"], each["kind"], each["broker"]) for each in found] == [
        (3, "stored", 1),
        (3, "copied", 2),
        (4, "copied", 3),
        (4, "committed", 1),
    ]


@pytest.mark.wide
@pytest.mark.parametrize("next_end", [10, 12, 15, 20])
def test_console_history_shows_truncated_offsets_as_lost_even_if_they_are_refilled(next_end: int) -> None:
    loss = {"topic": "orders", "partition": 0, "broker": 1, "start_offset": 10, "end_offset": 15, "text": "lost"}
    events = [
        ("hello", HELLO),
        ("offsets", offsets(10, b1=15, b2=10)),
        ("leader", {"topic": "orders", "partition": 0, "leader": 2, "leader_epoch": 1}),
        ("truncation", loss),
        ("offsets", offsets(10, b1=next_end, b2=20)),
    ]
    found = after(events, "live.steps(0).filter((step) => step.broker === 1 && step.start >= 0)")
    copied = [("copied", 10, next_end)] if next_end > 10 else []
    assert [(each["kind"], each["start"], each["end"]) for each in found] == [("truncated", 10, 15), *copied]


def test_console_history_shows_no_loss_without_a_truncation_event() -> None:
    events = [("hello", HELLO), ("offsets", offsets(5, b1=9)), ("offsets", offsets(5, b1=5))]
    assert after(events, "live.steps(0).map((step) => step.kind)") == ["elected"]


def test_history_describes_a_leader_failover() -> None:
    """The sentences are the server's. A reconnected page gets the state again, and repeats no broker."""
    leader = {"topic": "orders", "partition": 0, "leader": 2, "leader_epoch": 1, "text": "broker 2 became the leader"}
    events = [
        ("hello", HELLO),
        ("broker", {"id": 1, "state": "down", "text": "broker 1 was killed"}),
        ("leader", leader),
        ("isr", {"topic": "orders", "partition": 0, "isr": [2, 3], "text": "broker 1 left the ISR"}),
        ("broker", {"id": 1, "state": "up", "text": "broker 1 was started again"}),
        ("partition", {"a": [1], "b": [2, 3], "oneway": False, "text": "the links were cut"}),
        ("hello", HELLO),
    ]
    assert after(events, "live.steps(0).map((step) => step.text)") == [
        "broker 1 leads orders-0",
        "broker 1 was killed",
        "broker 2 became the leader",
        "broker 1 left the ISR",
        "broker 1 was started again",
        "the links were cut",
        "broker 1 leads orders-0",
    ]


def test_each_lasting_fault_has_a_period_until_its_own_repair() -> None:
    def fault(name: str, **fields: Any) -> tuple[str, dict[str, Any]]:
        return "injection", {"name": name, "text": f"{name} {fields}", **fields}

    found_cut = {"name": "partition", "a": [1], "b": [2], "oneway": True, "text": "the link was cut"}
    events = [
        ("hello", {**HELLO, "network_faults": [found_cut]}),
        fault("freeze_metadata", broker=1),
        fault("freeze_metadata", broker=2),
        fault("drop_connects", broker=2),
        fault("thaw_metadata", broker=1),
        ("broker", {"id": 2, "state": "down"}),
        ("broker", {"id": 2, "state": "up"}),
        fault("heal"),
        fault("fail_schema_registry", times=None),
        fault("fail_schema_registry", times=1),
        fault("rotate_certificate", broker=3, expired=True, trusted=True),
        fault("rotate_certificate", broker=3, expired=False, trusted=True),
        fault("stop_schema_registry"),
        ("state", HELLO),
    ]
    assert after(events, "live.periods.map((each) => [each.label, each.from, each.to, each.beganEarlier])") == [
        ["cut: 1 → 2", 1, 8, True],
        ["broker 1: stale metadata", 2, 5, False],
        ["broker 2: stale metadata", 3, 6, False],
        ["broker 2: connects ignored", 4, 7, False],
        ["registry fault", 9, 10, False],
        ["broker 3: invalid certificate", 11, 12, False],
        ["registry stopped", 13, None, False],
    ]


@pytest.mark.long
def test_console_timeline_is_bounded_but_keeps_the_newest_events_and_the_last_election() -> None:
    """The newest steps stay, and the last state of what has not changed since."""
    script = """(() => {
        for (let at = 10; at < 50_000; at += 1) {
            live.add("heal", { time_ms: at * 1_000 });
            const line = { partition: 0, high_watermark: at, log_end_offsets: { 1: at } };
            live.add("offsets", { time_ms: at * 1_000, topics: { orders: [line] } });
        }
        const steps = live.steps(0);
        return [steps.length, steps.filter((step) => step.kind === "elected").length, steps.at(-1).at];
    })()"""
    count, elected, newest = after([("hello", HELLO)], script)
    assert count < 25_000
    assert (elected, newest) == (1, 49_999)
