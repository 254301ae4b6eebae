"""Waits and reports tell clients apart, although all of them have the default client id."""

import re

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.errors import InconsistentGroupProtocolError

from minikafka import FaultRule, sim
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.failure_report import failure_report
from minikafka.cluster.reports import client_report, event_report, state_report
from minikafka.cluster.reports.causes import progress
from minikafka.core.wire.versions import ApiKey

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
simulated = sim.test(seeds=2, controllers=1, topics={"orders": 1, "refunds": 1}, config=CONFIG)
ORDERS = TopicPartition("orders", 0)


def consumer(s, *topics, **settings):
    return AIOKafkaConsumer(*topics, bootstrap_servers=s.cluster.bootstrap_servers, **settings)


def start_service(s, host, topics=("orders",), **settings):
    """Run a consumer that commits orders, and ignores all other records."""

    async def serve():
        defaults = {"group_id": "billing", "enable_auto_commit": False, "session_timeout_ms": 60_000}
        async with consumer(s, *topics, **defaults | settings) as service:
            async for record in service:
                if record.topic == "orders":
                    await service.commit({ORDERS: record.offset + 1})

    s.host(host).spawn(serve())
    return s.host(host)


async def serve_one_order(s, host="service", topics=("orders",)):
    service = start_service(s, host, topics)
    await s.cluster.wait_for_group("billing")
    await s.cluster.produce("orders", "one")
    await s.cluster.wait_consumed("billing")
    return service


async def kill(s, host):
    host.crash()
    await s.sleep(0.1)  # the ends of its connections cross the network


def lines(s, pattern):
    return [text for text in s.cluster.summary().splitlines() if re.search(pattern, text)]


async def call_coordinator(s, api, version, request):
    return await s.cluster.client().call(await s.cluster.coordinator(group="billing"), api, version, request)


# --- wait_for_group ------------------------------------------------------------------------------


@simulated
async def test_killed_member_is_not_ready_although_another_client_has_its_id(s):
    service = await serve_one_order(s)
    async with consumer(s, "orders"):
        await kill(s, service)
        with pytest.raises(TimeoutError, match=r"has 1 member, but aiokafka\S+ \(\w+\) is disconnected"):
            await s.cluster.wait_for_group("billing", timeout=1)
        await s.cluster.crash(await s.cluster.coordinator(group="billing"))
        with pytest.raises(TimeoutError, match="is disconnected"):
            await s.cluster.wait_for_group("billing", timeout=30)


@simulated
async def test_share_group_is_not_ready_before_it_has_its_partitions(s):
    """A share group is stable as soon as it has a member, and assigns only partitions that have share state."""
    join = {"group_id": "billing", "member_id": "a", "member_epoch": 0, "subscribed_topic_names": ["orders"]}
    await call_coordinator(s, "ShareGroupHeartbeat", 1, join)
    assert s.cluster.group("billing").is_stable
    with pytest.raises(TimeoutError, match="has assigned orders-0 to no member yet"):
        await s.cluster.wait_for_group("billing", timeout=1)


@simulated
async def test_member_that_is_killed_before_it_finds_its_new_coordinator_is_not_ready(s):
    service = await serve_one_order(s)
    coordinator = await s.cluster.coordinator(group="billing")
    await s.cluster.move_leader("orders", 0, to=coordinator % 3 + 1)
    await s.sleep(2)
    await s.cluster.crash(coordinator)
    await kill(s, service)
    with pytest.raises(TimeoutError, match="is disconnected"):
        await s.cluster.wait_for_group("billing", timeout=30)


@simulated
async def test_member_that_reconnects_after_a_fault_is_ready(s):
    await serve_one_order(s)
    for _ in range(3):
        coordinator = await s.cluster.coordinator(group="billing")
        await s.cluster.move_coordinator(to=coordinator % 3 + 1, group="billing")
        await s.cluster.wait_for_group("billing", timeout=0.5)
    await s.cluster.crash(await s.cluster.coordinator(group="billing"))
    await s.cluster.wait_for_group("billing")
    await s.cluster.wait_for_leader("orders")
    await s.cluster.produce("orders", "two")
    await s.cluster.wait_consumed("billing")


@simulated
async def test_fetches_of_an_earlier_consumer_without_a_group_give_a_member_no_position(s):
    async with consumer(s, "orders"):
        await s.cluster.wait_for_reader("orders")
        rule = s.cluster.faults.add(FaultRule(api="ListOffsets", error="LEADER_NOT_AVAILABLE"))
        start_service(s, "service")
        s.at(s.now + 10, rule.remove)
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "one")
        await s.cluster.wait_consumed("billing")


# --- wait_consumed -------------------------------------------------------------------------------


async def leave_a_refund_behind(s):
    service = await serve_one_order(s, topics=("orders", "refunds"))
    await s.cluster.produce("refunds", "ignored")
    await kill(s, service)
    await s.wait_until(lambda: not s.cluster.group("billing").members, 120)
    with pytest.raises(
        TimeoutError, match=r"(?s)refunds-0 ends at offset 1 and has no commit.*group billing: Empty, 0 members, lag 1"
    ):
        await s.cluster.wait_consumed("billing", 1)


@simulated
async def test_abandoned_topic_counts_also_for_the_next_coordinator(s):
    await leave_a_refund_behind(s)
    await s.cluster.crash(await s.cluster.coordinator(group="billing"))
    with pytest.raises(TimeoutError, match="refunds-0 ends at offset 1 and has no commit"):
        await s.cluster.wait_consumed("billing", 30)


@simulated
async def test_abandoned_topic_stops_counting_if_a_successor_reads_fewer_topics(s):
    await leave_a_refund_behind(s)
    await serve_one_order(s, "successor")
    assert s.cluster.group("billing").committed == {("orders", 0): 2}


@simulated
async def test_abandoned_topic_stops_counting_if_its_offsets_are_deleted(s):
    await leave_a_refund_behind(s)
    topics = [{"name": "refunds", "partitions": [{"partition_index": 0}]}]
    await call_coordinator(s, "OffsetDelete", 0, {"group_id": "billing", "topics": topics})
    await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_topic_that_is_not_assigned_yet_counts(s):
    async with consumer(s, "orders", group_id="billing", session_timeout_ms=60_000):
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("refunds", "one")
        with s.cluster.faults.add(FaultRule(api="Heartbeat", delay=20)):
            start_service(s, "refunds", ["refunds"])
            await s.wait_until(lambda: len(s.cluster.group("billing").members) == 2)
            await s.cluster.produce("orders", "one")
            with pytest.raises(TimeoutError, match="refunds-0 ends at offset 1 and has no commit"):
                await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_topics_of_a_regular_expression_count_after_the_member_has_left(s):
    await serve_one_order(s)
    await s.cluster.produce("refunds", "ignored")
    request = {"group_id": "billing", "member_id": "other", "rebalance_timeout": 60_000, "topic_partitions": []}
    epoch = 0
    for _ in range(3):
        beat = request | {"member_epoch": epoch, "subscribed_topic_regex": "ref.*"}
        epoch = (await call_coordinator(s, "ConsumerGroupHeartbeat", 1, beat)).member_epoch
        await s.sleep(1)
    await call_coordinator(s, "ConsumerGroupHeartbeat", 1, request | {"member_epoch": -1})
    with pytest.raises(TimeoutError, match="refunds-0 ends at offset 1 and has no commit"):
        await s.cluster.wait_consumed("billing", 20)


# --- wait_for_reader -----------------------------------------------------------------------------


@simulated
async def test_record_after_wait_for_reader_reaches_a_consumer_without_a_group(s):
    await s.cluster.create_topic("wide", partitions=3)
    async with consumer(s) as reader:
        reader.assign([TopicPartition("wide", 0)])
        with pytest.raises(TimeoutError, match="no connected client reads wide-1, wide-2\n"):
            await s.cluster.wait_for_reader("wide", 5)
        reader.assign([TopicPartition("wide", number) for number in range(3)])
        await s.cluster.wait_for_reader("wide")
        await s.cluster.produce("wide", "one", partition=2)
        assert (await reader.getone()).value == b"one"
    await s.sleep(0.1)
    with pytest.raises(TimeoutError, match="no connected client reads wide-0"):
        await s.cluster.wait_for_reader("wide", 0)


@simulated
async def test_fetch_at_an_offset_that_is_out_of_range_is_no_position(s):
    async with consumer(s) as reader:
        with s.cluster.faults.add(FaultRule(api="ListOffsets", error="LEADER_NOT_AVAILABLE")):
            reader.assign([ORDERS])
            reader.seek(ORDERS, 7)
            with pytest.raises(TimeoutError, match=r"fetched orders-0 \(offset 7 was out of range\)"):
                await s.cluster.wait_for_reader("orders", 5)
        await s.cluster.wait_for_reader("orders")
        await s.cluster.produce("orders", "one")
        assert (await reader.getone()).offset == 0


@simulated
async def test_member_that_has_moved_to_another_topic_is_no_reader(s):
    async with consumer(s, "orders", group_id="billing") as service, consumer(s, "refunds", group_id="billing"):
        await s.cluster.wait_for_reader("orders")
        service.unsubscribe()
        await s.cluster.wait_for_group("billing", 1)
        with pytest.raises(TimeoutError, match="no connected client reads orders-0"):
            await s.cluster.wait_for_reader("orders", 1)


# --- the report ----------------------------------------------------------------------------------


@simulated
async def test_report_says_how_long_a_rebalance_waits_for_a_killed_member(s):
    await kill(s, await serve_one_order(s))
    start_service(s, "successor")
    await s.sleep(5)
    (waiting,) = lines(s, "the rebalance waits for")
    found = re.search(r"\((\w+)\), which is disconnected and holds orders-0; it is removed in (\d+) s", waiting)
    assert lines(
        s, rf"member {found[1]} of group billing \(disconnected\): fetched .*; committed orders-0 at offset 1$"
    )
    assert len(lines(s, r"member \w+ of group billing \(connected\)")) == 1
    await s.sleep(int(found[2]) - 1.1)
    assert len(s.cluster.group("billing").members) == 2
    await s.sleep(1.2)
    assert len(s.cluster.group("billing").members) == 1


@simulated
async def test_fetch_counts_although_its_client_or_its_broker_ends_before_the_response(s):
    await s.cluster.produce("orders", "skipped")
    for host, end in (
        ("first", lambda: s.host("first").crash()),
        ("second", s.broker(s.cluster.leader("orders", 0)).crash),
    ):
        start_service(s, host, group_id=host, fetch_max_wait_ms=20_000)
        await s.cluster.wait_for_group(host)
        end()
        await s.sleep(0.01)
        assert lines(s, f"group {host} began to read orders-0")
    assert not s.cluster.requests.filter(api="Fetch")
    assert len(lines(s, r"member \w+ of group .*fetched orders-0 from offset 1, which was the end of the log")) == 2


@simulated
async def test_report_says_why_a_member_was_removed(s):
    service = await serve_one_order(s)
    service.pause(100)
    await s.sleep(70)
    assert lines(s, r"\(connected\): .*was removed from the group because its heartbeats stopped")


@simulated
async def test_event_has_the_member_and_its_reason_for_leaving(s):
    await serve_one_order(s)
    (member,) = s.cluster.group("billing").members
    leaving = {"member_id": member.member_id, "group_instance_id": None, "reason": "too slow\n" + "x" * 300}
    await call_coordinator(s, "LeaveGroup", 5, {"group_id": "billing", "members": [leaving]})
    (event,) = s.cluster.events.filter(kind="rebalance", reason="leave")
    assert (event.member_id, event.member_reason) == (member.member_id, leaving["reason"][:255])
    assert lines(s, r"left, with the reason 'too slow\\nx+'$")


@simulated
async def test_client_line_has_the_reason_for_which_the_member_left(s):
    remote = await RemoteCluster.connect(s.cluster.bootstrap_servers)
    coordinator = await s.cluster.coordinator(group="billing")
    join = {"group_id": "billing", "member_id": "", "session_timeout": 60_000, "rebalance_timeout": 60_000}
    join |= {"protocol_type": "workers", "protocols": [{"name": "any", "metadata": b""}]}
    joined = await remote.request(coordinator, ApiKey.JOIN_GROUP, join, 3)
    leaving = {"member_id": joined.member_id, "group_instance_id": None, "reason": "poll timeout\x1b"}
    await remote.request(coordinator, ApiKey.LEAVE_GROUP, {"group_id": "billing", "members": [leaving]})
    assert lines(s, r"of group billing \(connected\): left the group, with the reason 'poll timeout\\x1b'")
    await remote.close()


@simulated
async def test_producers_are_told_apart_by_their_producer_id_and_epoch(s):
    await s.cluster.create_topic("wide", partitions=3)
    producers = [AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers, transactional_id="t") for _ in "ab"]
    for count, producer in zip((3, 2), producers, strict=True):
        await producer.start()
        async with producer.transaction():
            for partition in range(count):
                await producer.send_and_wait("wide", b"x", partition=partition)
    await producers[0].stop()
    await s.sleep(0.1)
    second, first = lines(s, "producer 0")
    assert first.endswith("(transactional id t, epoch 0) (disconnected): sent 3 Produce requests for wide")
    assert second.endswith("(transactional id t, epoch 1) (connected): sent 2 Produce requests for wide")
    await producers[1].stop()


@simulated
async def test_report_names_the_settings_in_which_consumers_differ_from_what_their_authors_expect(s):
    producer = AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers, transactional_id="t")
    async with producer, producer.transaction():
        await producer.send_and_wait("refunds", b"x")
    async with consumer(s, group_id="manual", auto_offset_reset="earliest") as manual:
        manual.assign([TopicPartition("refunds", 0)])
        await manual.getone()
        assert lines(
            s,
            r"fetched refunds-0 from offset 0 \(now at offset 2\) with read_uncommitted, which includes open and aborted",
        )
        assert lines(s, r"^group manual was not joined, but used with assign\(\) to read refunds-0 at offset 0")
    await serve_one_order(s)
    assert not lines(s, "orders-0 .*read_uncommitted")
    stranger = consumer(s, "orders", group_id="billing", partition_assignment_strategy=[RangePartitionAssignor])
    with pytest.raises(InconsistentGroupProtocolError):
        await stranger.start()
    assert lines(s, "INCONSISTENT_GROUP_PROTOCOL: it offered range, which does not match the members of group billing")
    await stranger.stop()


@simulated
async def test_report_does_not_claim_that_a_client_without_a_connection_has_exited(s):
    async with consumer(s, group_id="billing"):
        await s.sleep(1)
        assert lines(s, r"\(disconnected\): completed no Produce or Fetch$")


@simulated
async def test_report_counts_the_connected_clients_that_it_leaves_out(s):
    for number in range(12):
        start_service(s, f"reader-{number}", group_id=None)
    await s.sleep(2)
    shown = len(lines(s, r"^client .*\(connected\): fetched orders-0"))
    (rest,) = lines(s, "more lines about clients")
    hidden, connected = map(int, re.findall(r"\d+", rest))
    assert shown + hidden >= shown + connected >= 12 > shown


@pytest.mark.long
@pytest.mark.parametrize(
    ("owner", "name", "left"),
    [
        (client_report, "_find_current_members", ["orders-0: leader", "group billing: Stable", "latest events"]),
        (event_report, "merge_events", ["orders-0: leader", "of group billing (connected)"]),
        (state_report, "_format_group", ["of group billing (connected)", "latest events"]),
        (progress, "_awaited_members", ["group billing: Stable", "of group billing (connected)", "latest events"]),
    ],
)
def test_error_in_one_part_of_the_report_leaves_the_others(monkeypatch, owner, name, left):
    async def scenario(s):
        await serve_one_order(s)
        with pytest.raises(TimeoutError) as timeout:
            await s.cluster.wait_for_records("orders", 2, 0)
        return str(timeout.value), failure_report(s.cluster)

    monkeypatch.setattr(owner, name, None)
    result = sim.run(scenario, seed=1, topics={"orders": 1}, config=CONFIG)
    assert result.value, result.text()
    for text in result.value:
        assert all(part in text for part in ["are unknown: TypeError", *left]), text
