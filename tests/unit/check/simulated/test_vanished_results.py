"""The story of an acknowledged result that no consumer can read names the brokers."""

from typing import Any

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.observation.application_run import ApplicationRun, Position, RunStep
from minikafka.check.simulated.vanished_results import find_loss_causes, merge_broker_steps
from minikafka.core.base.events import RecordsLost
from minikafka.core.base.ids import TopicPartition
from minikafka.faults import Crash
from minikafka.sim.stories.cluster_recorder import ClusterStep, build_fault_step

INVOICES = TopicPartition("invoices", 0)
ACKNOWLEDGED = RunStep(2.0, "acknowledged", ("order-1",), Position("invoices", 0, 4), number=1)
LISTED = {"order-1": AnomalyCause.RESULT_VANISHED}
CLUSTER = [
    ClusterStep(0.5, "elected", 2, INVOICES, epoch=0),
    ClusterStep(1.9, "stored", 2, INVOICES, start=4, end=5),
    build_fault_step(2.5, Crash(3, "power")),
    build_fault_step(3.0, Crash(2, "power")),
    ClusterStep(11.0, "elected", 1, INVOICES, epoch=1),
    ClusterStep(20.0, "elected", 2, INVOICES, epoch=2),
]


def test_explanation_of_a_lost_result_shows_the_leader_crash_and_the_next_election() -> None:
    committed = RunStep(2.1, "committed")
    steps = merge_broker_steps(ApplicationRun([ACKNOWLEDGED, committed], {}, {}, vanished=LISTED), CLUSTER)
    assert steps[:2] == [ACKNOWLEDGED, committed]
    assert [(step.at_s, step.text) for step in steps[2:]] == [
        (3.0, "broker 2 lost power"),
        (11.0, "broker 1 became the leader of invoices-0 without the result"),
    ]
    assert all(step.records == ("order-1",) for step in steps[2:])


def test_event_history_omits_broker_events_if_the_acknowledged_result_was_not_lost() -> None:
    """A consumer can read it."""
    results = {"order-1": [Position("invoices", 0, 4)]}
    run = ApplicationRun([ACKNOWLEDGED], {}, results, vanished=LISTED)
    assert merge_broker_steps(run, CLUSTER) == [ACKNOWLEDGED]


def led(at_s: float, broker: int, *isr: int, **more: Any) -> ClusterStep:
    """Return the election of a leader."""
    return ClusterStep(at_s, "elected", broker, INVOICES, isr=isr, **more)


def acknowledged(acks: str) -> ClusterStep:
    """Return the leader's response to the producer."""
    return ClusterStep(2.0, "acknowledged", 2, INVOICES, start=4, end=5, text=acks)


@pytest.mark.parametrize(
    ("acks", "isr", "reason", "in_sync_min", "cause"),
    [
        ("1", (2, 3, 4), "failover", 2, AnomalyCause.RESULT_VANISHED),
        ("1", (2,), "unflushed", 1, AnomalyCause.RESULT_VANISHED),
        ("all", (2,), "unflushed", 1, AnomalyCause.ONE_REPLICA),
        ("all", (2, 3, 4), "unflushed", 1, AnomalyCause.ONE_IN_SYNC),
        ("all", (2, 3, 4), "unflushed", 2, AnomalyCause.UNCLEAN_ELECTION),
        ("all", (2, 3, 4), "stale_leader", 1, AnomalyCause.UNCLEAN_ELECTION),
    ],
)
def test_cause_of_a_lost_acknowledged_result_depends_on_acks_and_replication(
    acks: str, isr: tuple[int, ...], reason: Any, in_sync_min: int, cause: AnomalyCause
) -> None:
    offsets = {"topic": "invoices", "partition": 0, "start_offset": 4, "end_offset": 5, "count": 1}
    loss = RecordsLost(reason=reason, broker=3, previous=2, leader_epoch=1, setting=None, **offsets)
    steps = [led(0.5, 2, *isr), acknowledged(acks)]
    found = find_loss_causes(
        ApplicationRun([ACKNOWLEDGED], {}, {}, vanished=LISTED), steps, [loss], {"invoices": in_sync_min}
    )
    assert found == {"order-1": cause}


def test_explanation_of_a_loss_names_the_last_in_sync_replica() -> None:
    """The reader sees why no other broker had the result."""
    alone = ClusterStep(2.5, "isr", 2, INVOICES, isr=(2,))
    steps = merge_broker_steps(ApplicationRun([ACKNOWLEDGED], {}, {}, vanished=LISTED), sorted([*CLUSTER, alone]))
    assert steps[1].text == "broker 2 lost power while only it was in sync with invoices-0"
