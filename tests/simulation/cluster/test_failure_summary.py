"""The summary of a cluster explains why a test has received nothing."""

import asyncio
import re

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient
from aiokafka.client import AIOKafkaClient, CoordinationType

from minikafka import FaultRule, KafkaError, sim
from minikafka.cluster.failure_report import failure_report
from minikafka.cluster.internals import admin_of
from minikafka.cluster.reports import summary

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
simulated = sim.test(seeds=1, controllers=1, topics={"orders": 1}, config=CONFIG)


def line(s, beginning):
    (found,) = (text for text in s.cluster.summary().splitlines() if text.startswith(beginning))
    return found


def consumer(s, group="billing", **settings):
    return AIOKafkaConsumer(
        "orders", bootstrap_servers=s.cluster.bootstrap_servers, group_id=group, client_id="app", **settings
    )


async def begin_transaction(s, name, count):
    producer = AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers, transactional_id=name)
    await producer.start()
    await producer.begin_transaction()
    for _ in range(count):
        await producer.send_and_wait("orders", b"x")
    return producer


@simulated
async def test_summary_accounts_for_every_record_in_the_log(s):
    await s.cluster.produce("orders", b"readable")
    aborting = await begin_transaction(s, "failed", 2)
    await aborting.abort_transaction()
    forgotten = await begin_transaction(s, "forgotten", 3)
    await s.cluster.produce("orders", [b"behind"] * 4)
    s.cluster.isolate(s.cluster.leader("orders", 0))
    await s.cluster.client().produce("orders", 0, [b"unreplicated"] * 5, acks=1)
    assert line(s, "orders-0").endswith(
        "1 record, plus 2 aborted, 3 in an open transaction (forgotten), 4 behind an open transaction "
        "and 5 above the high watermark"
    )
    for producer in (aborting, forgotten):
        await producer.client.close()


@sim.test(seeds=1, topics={"orders": 1}, config=CONFIG | {"transaction.marker.delay.ms": 5_000})
async def test_transaction_that_has_ended_is_not_called_open_while_its_marker_is_delayed(s):
    committing = await begin_transaction(s, "done", 2)
    aborting = await begin_transaction(s, "failed", 3)
    await s.cluster.produce("orders", b"behind")
    await committing.commit_transaction()
    await aborting.abort_transaction()
    assert line(s, "orders-0").endswith(
        "0 records, plus 3 aborted, 2 in a committed transaction whose marker is held up "
        "and 1 behind a transaction whose marker is held up"
    )
    trace = s.cluster.trace("x")
    assert "its transaction was committed" in trace
    assert "marker is held up" in trace
    assert [each.record.offset for each in s.cluster.duplicate_records("orders")] == [1]
    for producer in (committing, aborting):
        await producer.client.close()


@simulated
async def test_count_of_a_large_backlog_is_marked_as_a_lower_bound(s):
    s.cluster.isolate(s.cluster.leader("orders", 0))
    for _ in range(5):
        await s.cluster.client().produce("orders", 0, [b"x" * 900_000], acks=1)
    assert line(s, "orders-0").endswith("0 records, plus at least 3 above the high watermark")


@simulated
async def test_timed_out_wait_says_that_a_group_began_behind_the_record(s):
    await s.cluster.produce("orders", b"skipped")
    async with consumer(s, enable_auto_commit=False):
        await s.cluster.wait_for_group("billing")
        with pytest.raises(TimeoutError) as timeout:
            await s.cluster.wait_for_records("orders", 2, 2)
    text = str(timeout.value)
    assert text.index("group billing has missed 1 record in orders-0 (offset 0): the group had no") < text.index(
        "brokers up"
    )
    assert (
        "(connected): fetched orders-0 from offset 1, which was the end of the log, so it skipped the earlier records, "
        "and got no data" in text
    )
    assert (
        "group billing began to read orders-0 at offset 1: it had no committed offset, and asked for the latest" in text
    )
    assert re.search(r"group billing began a rebalance: member app \(\w{8}\) joined$", text)


@simulated
async def test_later_consumer_of_a_group_is_shown_at_its_committed_offset(s):
    await s.cluster.produce("orders", b"x")
    async with consumer(s, auto_offset_reset="earliest") as first:
        await first.getone()
        await first.commit()
        await first.committed(next(iter(first.assignment())))
        assert line(s, "group billing began").endswith(
            "at offset 0: it had no committed offset, and asked for the earliest one"
        )
    async with consumer(s):
        await s.sleep(2)
        assert line(s, "group billing began").endswith("at offset 1: that was its committed offset")


@simulated
async def test_client_that_only_inspects_a_group_is_no_likely_cause(s):
    await s.cluster.produce("orders", b"x")
    async with consumer(s, auto_offset_reset="earliest") as billing:
        await billing.getone()
    admin = AIOKafkaAdminClient(bootstrap_servers=s.cluster.bootstrap_servers)
    await admin.start()
    await admin.list_consumer_group_offsets("billing", partitions=[TopicPartition("orders", 0)])
    await admin.describe_consumer_groups(["audit"])
    await admin.close()
    assert s.cluster.summary().startswith("brokers up:")


@simulated
async def test_group_without_committed_offsets_does_not_show_a_lag_of_zero(s):
    await s.cluster.produce("orders", b"x")
    assert str(s.cluster.group("billing")) == "group billing: Dead, 0 members, no committed offsets"
    with pytest.raises(KafkaError, match="the lag of group 'billing' is unknown: it has no committed offset"):
        _ = s.cluster.group("billing").lag
    with pytest.raises(TimeoutError, match="no committed offset and no assignment"):
        await s.wait_until(lambda: s.cluster.group("billing").lag == 0, timeout=1)


@simulated
async def test_admin_client_hides_no_consumer_with_its_client_id_that_never_joined(s):
    servers = s.cluster.bootstrap_servers
    admin = AIOKafkaAdminClient(bootstrap_servers=servers, client_id="app")
    await admin.start()
    for group in ("audit", "stats", "mail"):
        await admin.describe_consumer_groups([group])
    await admin.close()
    client = AIOKafkaClient(bootstrap_servers=servers, client_id="app")
    await client.bootstrap()
    await client.coordinator_lookup(CoordinationType.GROUP, "billing")
    await client.close()
    assert re.findall("group (.*): app found its coordinator, but never joined", s.cluster.summary()) == ["billing"]


@simulated
async def test_groups_that_share_a_client_id_and_begin_in_turn_get_their_own_offsets(s):
    await s.cluster.produce("orders", b"x")
    async with consumer(s, "early", auto_offset_reset="earliest") as early:
        await early.getone()
        async with consumer(s, "late"):
            await s.sleep(2)
            assert line(s, "group early began").startswith("group early began to read orders-0 at offset 0:")
            assert line(s, "group late began").startswith("group late began to read orders-0 at offset 1:")


@simulated
async def test_groups_that_share_a_client_id_and_begin_together_get_their_own_offsets(s):
    await s.cluster.produce("orders", b"x")
    consumers = [consumer(s, "early", auto_offset_reset="earliest"), consumer(s, "late")]
    await asyncio.gather(*(each.start() for each in consumers))
    await s.sleep(2)
    for group, offset in (("early", 0), ("late", 1)):
        assert line(s, f"group {group} began").startswith(f"group {group} began to read orders-0 at offset {offset}:")
        assert f"of group {group} (connected): fetched orders-0 from offset {offset}" in s.cluster.summary()
    await asyncio.gather(*(each.stop() for each in consumers))


@simulated
async def test_no_offset_is_claimed_while_it_is_open_whose_connection_has_begun_there(s):
    await s.cluster.produce("orders", b"x")
    consumers = [
        consumer(s, group, auto_offset_reset=reset, enable_auto_commit=False)
        for group, reset in (("early", "earliest"), ("late", "latest"))
    ]
    with s.cluster.faults.add(FaultRule(api="ListOffsets", error="LEADER_NOT_AVAILABLE")):
        await asyncio.gather(*(each.start() for each in consumers))
        await s.sleep(3)
    await s.sleep(2)
    for group in ("early", "late"):
        assert line(s, f"group {group} began") == f"group {group} began to read orders-0: it had no committed offset"
    assert len(re.findall(r"connection \d+ \(connected\): fetched orders-0 from offset", s.cluster.summary())) == 2
    await asyncio.gather(*(each.stop() for each in consumers))


@simulated
async def test_summary_does_not_depend_on_the_log_of_requests(s):
    assert line(s, "no client") == "no client has connected"
    async with AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers, client_id="app") as producer:
        assert line(s, "client app").endswith("(connected): completed no Produce or Fetch")
        await producer.send_and_wait("orders", b"x")
        assert "(connected): sent 1 Produce request for orders\n" in s.cluster.summary() + "\n"
        s.cluster.requests.clear()
        assert "(connected): sent 1 Produce request for orders\n" in s.cluster.summary() + "\n"


@simulated
async def test_report_ends_with_the_latest_events_within_its_limit(s):
    for number in range(30):
        await s.cluster.create_topic(f"topic-{number}")
    await s.cluster.delete_topic("orders")
    lines = failure_report(s.cluster, ["seed: 1"]).splitlines()
    added = lines[lines.index("no client has connected") :]
    assert len(added) == 15 <= summary.ACTIVITY_LINES_MAX
    assert added[1:3] == ["seed: 1", "latest events, after 20 earlier ones:"]
    assert added[-1].endswith("topic orders was deleted")


@simulated
async def test_only_the_report_of_a_failed_test_leaves_causes_out_and_it_keeps_one_of_each_kind(s):
    await s.cluster.produce("orders", b"skipped")
    for number in range(12):
        await admin_of(s.cluster, 5).commit_offsets(f"team-{number}", {TopicPartition("orders", 0): 7})
    async with consumer(s):
        await s.cluster.wait_for_group("billing")
        assert s.cluster.summary().count("beyond the end of the log") == 12
        with pytest.raises(TimeoutError) as timeout:
            await s.cluster.wait_for_records("orders", 2, 0)
        for text in (failure_report(s.cluster), str(timeout.value)):
            assert text.count("beyond the end of the log") == summary.SHORT_CAUSES_MAX - 1
            assert "group billing has missed 1 record" in text
            assert "… 3 more likely causes, which summary() lists" in text


@simulated
async def test_consumer_that_has_just_left_is_not_said_to_have_stayed_connected(s):
    async with consumer(s) as reader:
        await s.cluster.wait_for_group("billing")
        reader.unsubscribe()
        await s.wait_until(lambda: not s.cluster.group("billing").members)
        assert "stayed connected" not in s.cluster.summary()
        await s.sleep(1)
        assert "left the group but stayed connected" in s.cluster.summary()


@simulated
async def test_consumer_that_has_followed_a_new_leader_and_coordinator_is_no_likely_cause(s):
    async with consumer(s, auto_commit_interval_ms=200) as reader:
        await s.cluster.wait_for_group("billing")
        former = s.cluster.leader("orders", 0)
        await s.cluster.move_leader("orders", 0, to=former % 3 + 1)
        # aiokafka repeats the fetch at once after this error, and asks for no metadata.
        s.cluster.faults.add(FaultRule("Fetch", broker=former, error="FENCED_LEADER_EPOCH", times=3))
        await s.sleep(1)
        await s.cluster.move_coordinator(to=await s.cluster.coordinator(group="billing") % 3 + 1, group="billing")
        await s.cluster.produce("orders", b"tea")
        await reader.getone()
        await s.cluster.wait_consumed("billing")
        assert {"Fetch", "OffsetCommit"} <= {each.api for each in s.cluster.requests if each.errors}
        assert s.cluster.summary().startswith("brokers up:")


@simulated
async def test_keys_that_follow_no_hash_come_directly_after_the_causes(s):
    await s.cluster.create_topic("customers", partitions=3)
    for partition in range(3):
        await s.cluster.produce("customers", b"changed", key="ann", partition=partition)
    assert re.match(
        r"customers has 1 key in more than one partition.*no known hash.*\nbrokers up:", s.cluster.summary()
    )
