"""No key of an experiment is accepted and then silently ignored."""

import msgspec
import pytest

from minikafka.bench.experiment import Experiment
from minikafka.bench.run.stories import describe_unused_settings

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
    assert [unused in note for note in notes] == [True] * bool(unused)
