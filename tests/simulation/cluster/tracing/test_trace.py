"""`trace` tells what has happened to a record, and says what it cannot know."""

import re
from collections import deque

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka import KafkaError, sim
from minikafka.broker.clients.delivery_periods import DELIVERY_PERIODS_MAX
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.tracing.trace_text import trace_text
from minikafka.core.base.steps import run_to_completion

simulated = sim.test(seeds=2, brokers=1, topics={"orders": 2, "invoices": 1})
ORDERS = TopicPartition("orders", 0)


def consumer(s, name="worker", **settings):
    defaults = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    return AIOKafkaConsumer("orders", bootstrap_servers=s.bootstrap_servers, client_id=name, **defaults | settings)


def headings(text):
    return [line.partition(",")[0] for line in text.splitlines() if " offset " in line and not line.startswith(" ")]


def deliveries(text):
    return re.findall(r"(sent(?: again)?) to group billing, (?:member )?(\S+)", text)


@simulated
async def test_records_of_all_topics_are_in_the_order_of_their_writes(s):
    for topic, partition in (("orders", 1), ("invoices", 0), ("orders", 0)):
        await s.cluster.produce(topic, ["order-16", "order-17"], partition=partition)
        await s.sleep(0.01)
    assert headings(s.cluster.trace("order-17")) == ["orders-1 offset 1", "invoices-0 offset 1", "orders-0 offset 1"]
    assert headings(s.cluster.trace("order-17", "invoices")) == ["invoices-0 offset 1"]
    assert (
        s.cluster.trace("ORDER-17")
        == "No record contains ORDER-17. Searched the keys and values of 6 records of 2 topics."
    )


@simulated
async def test_first_twenty_matches_are_shown_and_the_others_are_counted(s):
    await s.cluster.produce("orders", [f"tea {number}" for number in range(15)], partition=1)
    await s.sleep(0.01)
    await s.cluster.produce("orders", [f"tea for {number}" for number in range(1_500)], partition=0)
    text = s.cluster.trace("tea")
    assert headings(text) == [
        f"orders-{number} offset {each}" for number, count in ((1, 15), (0, 5)) for each in range(count)
    ]
    assert "… and 1,495 more records contain it" in text


@simulated
async def test_whole_word_and_its_copy_are_shown_although_longer_ones_came_first(s):
    await s.cluster.produce(
        "orders", [*(f"order-{100 + each}" for each in range(25)), "order-1", "order-1"], partition=0
    )
    text = s.cluster.trace("order-1")
    assert headings(text) == [f"orders-0 offset {each}" for each in (*range(18), 25, 26)]
    assert "stored again as orders-0 offset 26" in text


@simulated
async def test_reader_whose_group_is_unknown_is_named(s):
    await s.cluster.produce("orders", "tea", partition=0)
    async with AIOKafkaConsumer(bootstrap_servers=s.bootstrap_servers, client_id="audit") as reader:
        reader.assign([ORDERS])
        reader.seek(ORDERS, 0)
        await reader.getone()
    assert s.cluster.trace("tea").endswith("sent to client audit, without a known group")


@simulated
async def test_bytes_json_and_control_characters_are_found_and_stay_text(s):
    await s.cluster.produce("orders", [b"\xff\x00\x1b[2J\n", b'{"name":"Zo\\u00eb \\"Z\\""}'], key="a\nb", partition=0)
    assert s.cluster.trace(b"\xff\x00").splitlines()[0] == r"orders-0 offset 0, key a\nb, value \xff\x00\x1b[2J\n"
    assert headings(s.cluster.trace('Zoë "Z"')) == headings(s.cluster.trace('"name": "Z')) == ["orders-0 offset 1"]


@simulated
async def test_trace_refuses_an_empty_text_a_number_and_an_unknown_topic(s):
    with pytest.raises(ValueError, match="empty"):
        s.cluster.trace("")
    with pytest.raises(TypeError, match="str or bytes"):
        s.cluster.trace(17)
    with pytest.raises(KafkaError, match="order"):
        s.cluster.trace("tea", "order")


@simulated
async def test_transactions_have_their_outcome(s):
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="till") as till:
        for value, end in ((b"tea", till.commit_transaction), (b"cake", till.abort_transaction)):
            await till.begin_transaction()
            await till.send_and_wait("orders", value, partition=0)
            await s.cluster.produce("orders", b"behind " + value[:1], partition=0)
            assert "its transaction is open" in s.cluster.trace(value)
            assert "an earlier transaction is open" in s.cluster.trace(b"behind " + value[:1])
            await end()
            assert "is open" not in s.cluster.trace(value)
        assert "its transaction was committed" in s.cluster.trace("tea")
        assert "its transaction was aborted" in s.cluster.trace("cake")


@simulated
async def test_repeat_counts_after_a_handover_or_a_rewind_but_not_after_a_pause(s):
    await s.cluster.produce("orders", ["tea", "cake"], partition=0)
    async with consumer(s, "first") as first:
        await first.getone()
        first.seek(ORDERS, 0)
        await first.getone()
        assert deliveries(s.cluster.trace("cake")) == [("sent", "first")]
        assert "group billing has not committed it" in s.cluster.trace("cake")
    async with consumer(s, "second") as second:
        await second.getone()
        await second.commit({ORDERS: 2})
        second.seek(ORDERS, 1)
        await second.getone()
        await s.sleep(60)
    assert deliveries(s.cluster.trace("tea")) == [("sent", "first"), ("sent again", "second")]
    text = s.cluster.trace("cake")
    assert deliveries(text) == [("sent", "first"), *[("sent again", "second")] * 2]
    assert re.search(r"first \(\w+\) left the group before.*went back behind.*has committed it", text, re.DOTALL)


@simulated
async def test_members_beyond_the_limit_are_unknown(s):
    await s.cluster.produce("orders", "tea", partition=0)
    for number in range(DELIVERY_PERIODS_MAX + 2):
        async with consumer(s, f"worker-{number}") as member:
            await member.getone()
    text = s.cluster.trace("tea")
    assert "sent to group billing, an unknown member" in text
    assert [name for _, name in deliveries(text)[1:]] == [
        f"worker-{each}" for each in range(3, DELIVERY_PERIODS_MAX + 2)
    ]


@simulated
async def test_skipped_record_is_missed(s):
    await s.cluster.produce("orders", "tea", partition=0)
    async with consumer(s, auto_offset_reset="latest"):
        await s.cluster.wait_for_group("billing")
        text = s.cluster.trace("tea")
    assert deliveries(text) == []
    assert "group billing has missed the records at this offset: the group had no committed offset" in text


@simulated
async def test_trace_names_offsets_that_retention_deleted_and_admits_an_unknown_writer(s):
    await s.cluster.create_topic("clicks", config={"retention.ms": 60_000})
    await s.cluster.produce("clicks", "tea")
    await s.cluster.produce("orders", "tea", partition=0)
    await s.sleep(700)
    brokers_of(s.cluster).clients.writes.latest = deque()
    text = s.cluster.trace("tea")
    assert "its writer is unknown" in text
    assert re.search(r"Not searched: clicks-0 \(offset 0\), which is deleted; retention .*retention.ms", text)


@sim.test(seeds=2, brokers=2, controllers=1)
async def test_lost_record_and_its_successor_at_one_offset_have_their_own_histories(s):
    await s.cluster.create_topic("orders", replication_factor=2)
    leader, follower = s.cluster.describe("orders", 0).replicas
    await s.cluster.stop(follower)
    await s.cluster.produce("orders", "order-17")
    await s.cluster.crash(leader)
    await s.cluster.restart(follower)
    first, gap = s.cluster.trace("order").splitlines()
    assert first.startswith("No record that could be searched contains order.")
    assert gap == "Not searched: orders-0, which has no running leader."
    await s.cluster.elect_leader("orders", 0, unclean=True)
    await s.cluster.produce("orders", "order-18")
    lost, stored = s.cluster.trace("order-17"), s.cluster.trace("order-18")
    assert headings(lost) == headings(stored) == ["orders-0 offset 0"]
    assert f"broker {leader} acknowledged it" in lost
    assert f"lost: broker {follower} was out of sync" in lost
    assert f"broker {follower} acknowledged it" in stored
    assert "lost" not in stored


@simulated
async def test_topic_that_is_deleted_during_the_search_is_named(s):
    await s.cluster.produce("orders", ["tea"] * 1_000, partition=0)
    steps = trace_text(brokers_of(s.cluster), "tea", "orders")
    next(steps)
    await s.cluster.delete_topic("orders")
    text = run_to_completion(steps).text
    assert "no longer in the log" in text
    assert "Not searched: the rest of orders" in text


@simulated
async def test_commit_that_has_expired_is_not_denied(s):
    await s.cluster.create_topic("archive", config={"retention.ms": -1})
    await s.cluster.produce("archive", "tea")
    settings = {"group_id": "billing", "auto_offset_reset": "earliest"}
    async with AIOKafkaConsumer("archive", bootstrap_servers=s.bootstrap_servers, **settings) as reader:
        await reader.getone()
        await reader.commit()
    await s.cluster.clock.advance(days=8)
    await s.wait_until(lambda: s.cluster.events.filter(kind="expiry"))
    assert s.cluster.trace("tea").endswith("had committed it, but its offset has since expired or was deleted")
