"""Apache Kafka forgets an uncommitted marker when it restarts, which the rule T6 must allow."""

import asyncio

import pytest

from minikafka.core.wire.versions import ApiKey
from tests.conformance.kafka import missing_tools
from tests.contract.stage import eventually
from tests.histories.kafka_nodes import kafka_nodes
from tests.histories.recording import prepare_java
from tests.support.single_requests import Requests
from tests.support.uncommitted_marker import CONFIG, offsets_around_restart

# The relay cannot close its connections to killed nodes cleanly.
pytestmark = [pytest.mark.conformance, pytest.mark.filterwarnings("ignore::ResourceWarning")]


def test_restarted_leader_returns_its_high_watermark_as_the_last_stable_offset():
    if lacking := missing_tools():
        pytest.skip(f"{lacking} is not installed")

    async def play():
        async with kafka_nodes((1,), (1, 2, 3), CONFIG) as nodes:
            servers = nodes.bootstrap_servers

            async def has_all_brokers():
                return len((await Requests(servers).ask(ApiKey.METADATA, {"topics": None})).brokers) == 3

            async def restart(broker):
                await nodes.stop(broker)
                nodes.launch(broker)

            await eventually(has_all_brokers, "all brokers have registered")
            return await offsets_around_restart(servers, nodes.pause, restart)

    prepare_java()
    assert asyncio.run(play()) == ((0, 1), (1, 1))
