"""The sentences and notes of an experiment's row."""

import msgspec
import pytest

from minikafka.bench.experiment import ConsumerPlan, Experiment, ProducerPlan, TopicPlan
from minikafka.bench.results import RoleChange
from minikafka.bench.run.causes import Observations
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.ledger import STALL_S, Ledger
from minikafka.bench.run.lower_bounds import LowerBounds
from minikafka.bench.run.record_states import RecordStates
from minikafka.bench.run.row_figures import build_result_row
from minikafka.bench.run.stories import add_explanations, describe_unused_settings
from minikafka.core.base.ids import TopicPartition

RUNNING = {"bootstrap_servers": "localhost:9092"}
LOGIN = {"client_config": {"security.protocol": "SSL"}}


@pytest.mark.parametrize(
    ("cluster", "producer", "unused"),
    [
        ({"brokers": 5, "voters": 1}, {"record_bytes": 5}, None),
        (RUNNING | LOGIN, {"value": "order-{n}"}, None),
        (RUNNING | {"brokers": 5, "voters": 1}, {}, "brokers and voters"),
        (LOGIN | {"commands": {"stop": "true"}}, {}, "client_config and commands"),
        ({}, {"value": "order-{n}", "record_bytes": 5}, "record_bytes"),
    ],
)
def test_experiment_setting_without_an_effect_is_noted_in_the_report(cluster, producer, unused):
    """The note names exactly the keys that the run does not use."""
    content = {"cluster": cluster, "producers": [{"topic": "orders", **producer}]}
    notes = list(describe_unused_settings(msgspec.convert(content, Experiment)))
    assert [unused in note.text for note in notes] == [True] * bool(unused)


@pytest.mark.parametrize("group", [None, "billing"])
@pytest.mark.parametrize("pause_s", [0.0, STALL_S - 0.0001, STALL_S, STALL_S + 0.0001])
def test_experiment_summary_mentions_a_pause_only_if_it_reaches_the_stall_threshold(pause_s, group):
    """A row rounds its figures, so a pause that is too short for the list can look long enough."""
    experiment = Experiment(
        topics={"orders": TopicPlan()},
        producers=[ProducerPlan("orders", rate=1.0, partitions=[0])],
        consumers=[ConsumerPlan("orders", group="billing")],
    )
    ledger = Ledger(experiment)
    (ledger.groups[group] if group else ledger).stalls.add(TopicPartition("orders", 0), 0.0, pause_s)
    roles = [RoleChange(0.0, str(partition), 1, [1]) for partition in ledger.ends]
    states = RecordStates(experiment, ledger, 1.0)
    row = build_result_row(experiment, ledger, states, 1.0, roles, [], LowerBounds(experiment, ledger, 1.0, []))
    observations = Observations(experiment, ledger, roles, FaultHistory(), {}, has_elr=True, internal_roles={})
    add_explanations(row, experiment, ledger, states, observations, {}, {})
    assert ("paused for" in row.sentence) == bool(row.stalls) == (pause_s >= STALL_S)
