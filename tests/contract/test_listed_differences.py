"""Differences that remain without shortcuts have the effects that docs/divergence.md states."""

import asyncio
from typing import NamedTuple

import pytest

from minikafka.core.wire.versions import ApiKey
from tests.contract.scenario_runs import run_on_kafka, simulate
from tests.contract.stage import eventually
from tests.support.single_requests import Requests

LONG_SESSION = {"broker.session.timeout.ms": 30_000}
LONG_FETCHES = {
    "replica.fetch.wait.max.ms": 60_000,
    "replica.lag.time.max.ms": 120_000,
    "replica.socket.timeout.ms": 120_000,
}
"""A follower's fetch waits at an idle leader for longer than the scenario lasts."""


async def first_offset_after_delete_records_and_a_kill(servers, nodes):
    admin, second = Requests(servers), Requests(servers, 2)
    await admin.create_topic("orders", [2])
    await _write(second, "orders")
    await second.admin.delete_all_records("orders")
    await nodes.crash(2)
    await nodes.restart(2)
    await _write(second, "orders")
    return (await second.admin.list_offsets("orders", [0], -2))[0]


async def follower_has_expired_records_while_its_leader_is_frozen(servers, nodes):
    await Requests(servers).create_topic("orders", [2, 3], {"retention.ms": "5000"})
    await _write(Requests(servers, 2), "orders")
    await asyncio.sleep(2)  # retention waits for the high watermark, which the next fetch brings
    nodes.pause(2)
    await asyncio.sleep(12)
    response = await Requests(servers, 3).ask(ApiKey.DESCRIBE_LOG_DIRS, {"topics": None}, 2)
    return response.results[0].topics[0].partitions[0].partition_size > 0


async def outcome_of_a_commit_that_was_not_replicated_in_time(servers, nodes):
    client = Requests(servers)
    await client.create_topic("__transaction_state", [1, 3], {"min.insync.replicas": "1"})
    await client.create_topic("orders", [1])
    producer = await client.init_producer("shop", timeout_ms=5_000)
    assert await client.add_to_transaction(producer, "orders") == "NONE"
    nodes.pause(3)
    assert await client.error_of(ApiKey.END_TXN, producer | {"committed": True}, 3) == "COORDINATOR_NOT_AVAILABLE"
    nodes.resume(3)

    async def completed_state():
        response = await client.ask(ApiKey.DESCRIBE_TRANSACTIONS, {"transactional_ids": ["shop"]}, 0)
        state = response.transaction_states[0].transaction_state
        return state if state.startswith("Complete") else None

    return await eventually(completed_state, "the transaction is complete")


async def unfenced_follower_is_in_sync_before_its_next_fetch(servers, nodes):
    client = Requests(servers)
    await client.create_topic("orders", [1, 3])
    await client.create_topic("witness", [3])
    await _write(client, "orders")
    nodes.pause(3)
    await client.wait_for("orders", lambda state: 3 not in state.isr_nodes)
    nodes.resume(3)
    await client.wait_for("witness", lambda state: state.leader_id == 3)
    await asyncio.sleep(5)
    return 3 in (await client.describe("orders")).isr_nodes


async def write_to_a_new_partition_while_its_follower_waits_for_another(servers, nodes):
    client = Requests(servers)
    await client.create_topic("orders", [1, 3])
    await _write(client, "orders")
    await client.create_topic("payments", [1, 3])
    await _write(client, "payments", acks=1)
    return await client.write("payments")


async def _write(client, topic, acks=-1):
    async def is_written():
        return await client.write(topic, acks) == "NONE"

    await eventually(is_written, f"{topic} accepts a record")


class Difference(NamedTuple):
    scenario: object
    config: dict
    on_kafka: object
    here: object


DIFFERENCES = {
    "log-start-file": Difference(
        first_offset_after_delete_records_and_a_kill, {"log.initial.task.delay.ms": 600_000}, 0, 1
    ),
    "retention-on-leader": Difference(
        follower_has_expired_records_while_its_leader_is_frozen,
        LONG_SESSION | {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 1_000},
        on_kafka=False,
        here=True,
    ),
    "late-commit-stands": Difference(
        outcome_of_a_commit_that_was_not_replicated_in_time,
        LONG_SESSION | {"transaction.state.log.num.partitions": 1},
        "CompleteAbort",
        "CompleteCommit",
    ),
    "rejoin-without-fetch": Difference(
        unfenced_follower_is_in_sync_before_its_next_fetch, LONG_FETCHES, on_kafka=False, here=True
    ),
    "fetch-at-once": Difference(
        write_to_a_new_partition_while_its_follower_waits_for_another, LONG_FETCHES, "REQUEST_TIMED_OUT", "NONE"
    ),
}


@pytest.mark.conformance
@pytest.mark.parametrize("name", DIFFERENCES)
def test_apache_kafka_has_the_listed_outcome(name):
    difference = DIFFERENCES[name]
    assert run_on_kafka(difference.scenario, difference.config) == difference.on_kafka


@pytest.mark.wide
@pytest.mark.slow
@pytest.mark.parametrize("name", DIFFERENCES)
def test_brokers_without_shortcuts_have_the_listed_outcome(name):
    difference = DIFFERENCES[name]
    assert simulate(difference.scenario, difference.config) == difference.here
