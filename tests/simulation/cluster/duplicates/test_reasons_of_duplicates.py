"""`duplicate_records` gives each copy the reason that the brokers have seen."""

import asyncio
from collections import deque
from contextlib import suppress

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError

from minikafka import FaultRule, sim
from minikafka.cluster.internals import brokers_of, reports_of

simulated = sim.test(seeds=2, brokers=1, topics={"orders": 2})


def causes(s):
    return s.cluster.summary().partition("brokers up:")[0]


def producer(s, **settings):
    return AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, client_id="shop", **settings)


def reasons(s):
    return [(each.record.offset, each.client_id, each.reason) for each in s.duplicate_records("orders")]


async def write(shop, times=1, value=b"tea"):
    for _ in range(times):
        with suppress(KafkaError):
            await shop.send_and_wait("orders", value, b"ann", partition=0)


async def write_twice_with_an_error(s):
    s.cluster.faults.add(FaultRule("Produce", error="REQUEST_TIMED_OUT", after=True, times=1))
    async with producer(s) as shop:
        await write(shop)
    assert reasons(s) == [(1, "shop", "unacknowledged")]


@simulated
async def test_error_after_the_append_leads_the_summary_with_idempotence(s):
    await write_twice_with_an_error(s)
    assert causes(s).startswith("client shop wrote 1 duplicate to orders-0 (offset 1)")
    assert "REQUEST_TIMED_OUT" in causes(s)
    assert "enable.idempotence=true" in causes(s)


@simulated
async def test_cure_has_the_spelling_of_a_library_that_keeps_its_default_client_id(s):
    s.cluster.faults.add(FaultRule("Produce", error="REQUEST_TIMED_OUT", after=True, times=1))
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers) as shop:
        await write(shop)
    assert "enable.idempotence=true (in this client, enable_idempotence=True)" in causes(s)


@simulated
async def test_response_that_a_cut_link_has_swallowed_is_unacknowledged(s):
    async def sell():
        async with producer(s, request_timeout_ms=2_000) as shop:
            await write(shop, value=b"first")
            s.network.partition(1, "shop", oneway=True)
            s.at(s.now + 3, s.network.heal)
            await write(shop, 2)

    await s.host("shop").spawn(sell())
    assert reasons(s)[0] == (2, "shop", "unacknowledged")


@simulated
async def test_acknowledged_idempotent_retry_makes_up_for_a_lost_response(s):
    async with producer(s, enable_idempotence=True) as shop:
        s.cluster.lose_response("Produce")
        await write(shop, 2)
    assert (reasons(s), causes(s)) == ([(1, "shop", "sent-again")], "")


@simulated
async def test_idempotent_producer_is_not_told_to_enable_idempotence(s):
    async with producer(s, enable_idempotence=True) as shop:
        s.cluster.faults.add(FaultRule("Produce", delay=1.3, after=True, times=1))
        await write(shop, 3)
    assert reasons(s) == [(1, "shop", "slow-response"), (2, "shop", "sent-again")]
    assert "Either your application has repeated that write" in causes(s)
    assert "idempoten" not in s.cluster.summary()


@simulated
async def test_equal_records_after_a_short_delay_are_no_likely_cause_and_get_no_cure(s):
    async with producer(s) as shop:
        s.cluster.faults.add(FaultRule("Produce", delay=0.05))
        await write(shop, 3)
    assert reports_of(s.cluster).summarize().causes() == []
    assert causes(s).endswith("or the records are equal on purpose\n")


@simulated
async def test_request_that_is_stored_after_its_repetition_gives_the_reason(s):
    async with producer(s) as shop, producer(s) as second:
        s.cluster.faults.add(FaultRule("Produce", delay=5, times=1))
        sending = asyncio.ensure_future(write(shop))
        await s.sleep(2)
        await write(second)
        await sending
    assert reasons(s) == [(1, "shop", "slow-response")]


@simulated
async def test_write_without_acks_and_a_jump_of_the_clock_are_no_trouble(s):
    async with producer(s, acks=0) as shop:
        await write(shop)
        await s.cluster.clock.advance(hours=1)
        await write(shop)
        await s.sleep(1)
    assert (reasons(s), causes(s)) == ([(1, "shop", "sent-again")], "")


@simulated
async def test_troubled_write_outlasts_the_others_and_a_forgotten_one_is_unknown(s):
    brokers_of(s.cluster).clients.writes.latest = deque(maxlen=3)
    await write_twice_with_an_error(s)
    for value in (b"pie", b"pie", b"a", b"b", b"c"):
        await s.cluster.produce("orders", value, partition=0)
    assert reasons(s) == [(1, None, "unacknowledged"), (3, None, "unknown")]


@simulated
async def test_first_is_the_record_that_was_written_first_whatever_its_timestamp(s):
    async with producer(s) as shop:
        for partition, timestamp_ms in ((1, 2_000), (0, 1_000)):
            await shop.send_and_wait("orders", b"tea", partition=partition, timestamp_ms=timestamp_ms)
    assert [each.first.partition for each in s.duplicate_records("orders")] == [1]
    brokers_of(s.cluster).clients.writes.close()
    assert [each.first.partition for each in s.duplicate_records("orders")] == [0]


@simulated
async def test_wrong_comparison_is_refused(s):
    await s.cluster.produce("orders", b"tea")
    with pytest.raises(TypeError, match="by must be a function"):
        s.duplicate_records("orders", "key")
    with pytest.raises(TypeError, match="by must return a hashable value"):
        s.duplicate_records("orders", lambda record: [record.key])
