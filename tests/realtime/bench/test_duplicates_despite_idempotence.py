"""librdkafka raises its producer epoch if records time out while the leader waits for a dead follower."""

import asyncio

import pytest

pytest.importorskip("confluent_kafka")

from minikafka.bench.run.row_run import run_on_sockets
from tests.judges.experiments.truth import experiment_of

pytestmark = [pytest.mark.client, pytest.mark.slow, pytest.mark.long]

FILE = """
cluster = { controllers = 1, config."broker.session.timeout.ms" = 6000 }
topics.orders = {}
faults = [{ at = 1, do = "crash", mode = "power", broker = "follower of orders-0" }]
[[producers]]
topic = "orders"
client = "confluent-kafka"
rate = 300
config = { "enable.idempotence" = true, "delivery.timeout.ms" = 2000, "linger.ms" = 300 }
"""


def run(settings):
    changes = {f"producers.config.{name}": value for name, value in settings.items()}
    return asyncio.run(run_on_sockets(experiment_of(FILE, changes, is_virtual=False), lambda _: None))


@pytest.mark.costly
def test_duplicates_are_traced_to_the_delivery_timeout_and_the_cure_removes_them():
    row = run({})
    (cause,) = (cause for cause in row.causes if cause.of == "duplicated")
    assert (cause.kind, cause.records) == ("new-epoch", row.duplicated)
    assert cause.reason.startswith("delivery.timeout.ms expired")
    cured = run(cause.settings)
    assert (cured.duplicated, cured.failed) == (0, 0)
