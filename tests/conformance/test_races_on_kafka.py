"""Apache Kafka has each race that `races=True` shows. Run this on an idle machine: load widens the races."""

from collections import Counter

import pytest

from tests.conformance.kafka import ApacheKafka, missing_tools
from tests.support.racy_clients import RACES, at_once, succeeds

pytestmark = [pytest.mark.conformance, pytest.mark.timeout(3600)]

CLUSTERS = 3
TRIES = 10


def test_each_race_occurs_on_three_nodes(capsys):
    if lacking := missing_tools():
        pytest.skip(f"{lacking} is not installed")
    tries, losses = Counter(), Counter()
    for _ in range(CLUSTERS):
        with ApacheKafka(brokers=3) as kafka:
            # Only the first group of a cluster can meet the race of the coordinator.
            for number, race in enumerate(["coordinator", *[race for race in RACES if race != "coordinator"] * TRIES]):
                tries[race] += 1
                losses[race] += not succeeds(race, "confluent-kafka", at_once, kafka.bootstrap_servers, f"try-{number}")
    with capsys.disabled():
        print("\n" + ", ".join(f"{race}: {losses[race]} of {tries[race]}" for race in RACES))
    assert [race for race in RACES if not losses[race]] == []
