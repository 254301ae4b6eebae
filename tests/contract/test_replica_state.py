"""Producer state and the high watermark are those of Apache Kafka."""

import pytest

from tests.contract.replica_state import CONFIG, observe_high_watermarks, observe_restarts, observe_truncations
from tests.contract.scenario_runs import run_on_kafka, simulate

ON_KAFKA = {
    observe_restarts: {
        "running leader": 4,
        "new segment": 4,
        "follower takes over": 4,
        "clean restart": 1,
        "restart after a kill": 1,
        "restarted follower takes over": 1,
        "sequence gap of a producer with old timestamps": "OUT_OF_ORDER_SEQUENCE_NUMBER",
        "the same after a restart": "NONE",
    },
    observe_truncations: {
        "truncation": 4,
        "truncation to the start of a segment": 1,
        "truncation, two batches after a restart": 3,
        "truncation below the offset of a restart": 4,
        "second truncation": 1,
        "sequence gap after DeleteRecords and a truncation": "NONE",
    },
    observe_high_watermarks: {
        "idle follower is in sync after a new leader epoch": True,
        "minimum is lowered": 0,
        "another broker stops": 0,
        "next write": 2,
        "next write, which no follower copies": 1,
    },
}
each_scenario = pytest.mark.parametrize("scenario", ON_KAFKA, ids=lambda scenario: scenario.__name__)


@pytest.mark.conformance
@each_scenario
def test_apache_kafka_has_the_listed_outcomes(scenario):
    assert run_on_kafka(scenario, CONFIG) == ON_KAFKA[scenario]


@pytest.mark.wide
@pytest.mark.slow
@each_scenario
def test_brokers_without_shortcuts_have_the_outcomes_of_apache_kafka(scenario):
    assert simulate(scenario, CONFIG) == ON_KAFKA[scenario]


@pytest.mark.long
@each_scenario
def test_brokers_with_shortcuts_have_the_same_outcomes(scenario):
    assert simulate(scenario, CONFIG | {"shortcuts.enable": True}) == ON_KAFKA[scenario]
