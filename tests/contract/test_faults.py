"""Runs each fault scenario in every mode that has its faults."""

from itertools import product

import pytest

pytest.importorskip("aiokafka")

from tests.contract import scenarios
from tests.contract.modes import EXCEPTIONS, MODES, Layout
from tests.contract.stage import REPAIRS, Stage

# A client whose brokers are down cannot close its connections cleanly.
pytestmark = [pytest.mark.client, pytest.mark.filterwarnings("ignore::ResourceWarning")]

VICTIMS = {
    Layout(2): ("leader", "follower"),
    Layout(3): ("leader", "follower", "leading-controller"),
    Layout(4): ("controller",),
    Layout(5): ("leader", "controller", "leading-controller"),
    Layout(2, 1): ("leader",),
    Layout(2, 3): ("controller",),
}

GATE = {
    "fixture-5-stop-controller",
    "fixture-5-pause-leading-controller",
    "fixture-3-kill-leader",
    "fixture-3-isolate-leading-controller",
    "fixture-2-power-follower",
    "fixture-2+1-kill-leader",
    "fixture-3-pause-woken",
    "fixture-3-isolate-brief",
    "fixture-3+1-kill-retry",
    "tcp-3-power-leader",
    "tcp-3-kill-follower",
    "tcp-2-isolate-leader",
    "tcp-2+3-kill-controller",
    "folder-4-kill-controller",
    "folder-2+1-kill-unclean",
    "kafka-defaults-3-stop-leader",
    "processes-2+1-stop-unclean",
    "processes-2-pause-woken",
    "simulator-2-pause-leader",
    "simulator-2+1-kill-stale",
    "simulator-short-5-isolate-controller",
    "simulator-short-3+1-power-last",
}
"""The runs of the gate. Nightly has the others, and conformance those on Apache Kafka."""


def runs_of(label, scenario, layouts, faults, *arguments, needs=None):
    for mode, layout, fault in product(MODES, layouts, faults):
        if (mode, fault) in EXCEPTIONS or (mode, needs) in EXCEPTIONS:
            continue
        name = f"{mode}-{layout}-{fault}-{label}"
        if mode == "apache-kafka":
            marks = pytest.mark.conformance
        elif name not in GATE:
            marks = pytest.mark.nightly
        else:
            marks = () if mode == "fixture" else pytest.mark.long
        yield pytest.param(mode, layout, scenario, (fault, *arguments), id=name, marks=marks)


def all_runs():
    for layout, roles in VICTIMS.items():
        for role in roles:
            scenario = scenarios.one_fault_fences_only_its_victim
            yield from runs_of(role, scenario, [layout], REPAIRS, role)
    for row in (
        (
            "brief",
            scenarios.brief_faults_of_the_controller_fence_no_other_broker,
            [Layout(3), Layout(5)],
            ["pause", "isolate"],
        ),
        ("woken", scenarios.woken_leader_acknowledges_and_loses_the_backlog, [Layout(2), Layout(3)], ["pause"]),
        ("rolling", scenarios.rolling_restart_keeps_committed_records, [Layout(5)], ["stop"]),
        ("only", scenarios.only_broker_keeps_its_records, [Layout(1)], ["stop", "kill", "pause"]),
        ("quorum", scenarios.no_leader_is_elected_without_a_quorum, [Layout(2)], ["kill", "pause"]),
        (
            "last",
            scenarios.last_replica_leads_but_refuses_writes_below_the_minimum_isr,
            [Layout(3, 1)],
            ["stop", "kill", "power"],
        ),
        ("stale", scenarios.stale_replica_does_not_lead, [Layout(2, 1)], ["stop", "kill"]),
        ("unclean", scenarios.unclean_election_loses_committed_records, [Layout(2, 1)], ["stop", "kill"]),
        ("disk", scenarios.broker_with_a_new_disk_copies_all_records, [Layout(2, 1)], ["kill"]),
    ):
        yield from runs_of(*row)
    scenario = scenarios.retry_of_a_replicated_write_repeats_it_unless_idempotent
    yield from runs_of("retry", scenario, [Layout(3, 1)], ["kill"], needs="isolate")


@pytest.mark.long
@pytest.mark.parametrize(("mode", "layout", "scenario", "arguments"), list(all_runs()))
def test_fault_has_the_outcome_that_it_has_on_kafka(mode, layout, scenario, arguments):
    async def play(nodes):
        stage = Stage(nodes)
        await stage.prepare()
        await scenario(stage, *arguments)

    MODES[mode](play, layout)


def test_selection_of_the_gate_names_existing_runs():
    assert {run.id for run in all_runs()} >= GATE
