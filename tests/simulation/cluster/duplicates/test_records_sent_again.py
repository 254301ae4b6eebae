"""The summary says why a group was sent records again, and stays silent if nothing is wrong."""

import asyncio
import re

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka import FaultRule, sim
from minikafka.cluster.internals import admin_of
from tests.support.aiokafka_stop import stop_consumer

ORDERS = TopicPartition("orders", 0)
simulated = sim.test(seeds=2, brokers=1, topics={"orders": 1}, config={"offsets.topic.num.partitions": 1})


def causes(s):
    return re.sub(r" \([0-9a-f]{8}\)", "", s.cluster.summary().partition("brokers up:")[0])


def consumer(s, name="worker", group="billing", **settings):
    settings = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "client_id": name, **settings}
    return AIOKafkaConsumer("orders", bootstrap_servers=s.bootstrap_servers, group_id=group, **settings)


async def take(reader, count):
    return [(await reader.getone()).offset for _ in range(count)]


async def run_member(s, name, count, commit=None):
    async with consumer(s, name) as reader:
        offsets = await take(reader, count)
        if commit is not None:
            await reader.commit({ORDERS: commit})
        return offsets


def commit_events(s):
    return [(each.previous, each.offset, each.client_id) for each in s.cluster.events.filter(kind="commit")]


@simulated
async def test_member_that_leaves_without_a_commit_is_named_with_the_whole_range_and_its_successor(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    await run_member(s, "first", 3)
    assert causes(s) == ""
    await run_member(s, "second", 3)
    assert causes(s) == (
        "group billing was sent the same records again, in orders-0 (offsets 0 to 2), so they may have been processed "
        "twice: member first left the group without a commit, and member second got them again. "
        "Either it had not finished them, for example because its handler failed or outlasted max.poll.interval.ms, "
        "or it does not commit what it has processed; your log tells which\n"
    )
    await run_member(s, "third", 1)
    [line] = causes(s).splitlines()
    assert line.startswith("group billing is stuck at orders-0 offset 0: it was sent that record 3 times")


@simulated
async def test_namesakes_that_each_read_a_record_once_repeat_nothing(s):
    await s.cluster.produce("orders", b"x")
    for group in ("a", "b", "c", None, None, None):
        async with consumer(s, group=group) as reader:
            await reader.getone()
    assert "again" not in s.cluster.summary()


@simulated
async def test_prefetched_records_of_an_orderly_handover_are_no_cause(s):
    for _ in range(4):
        await s.cluster.produce("orders", b"x")
    for name, commit in (("first", 1), ("second", 3), ("third", 4)):
        await run_member(s, name, 1, commit)
    assert causes(s) == ""


@simulated
async def test_killed_member_is_named(s):
    await s.cluster.produce("orders", [b"x"] * 4)

    async def first():
        reader = consumer(s, "first")
        await reader.start()
        await take(reader, 4)
        await reader.commit({ORDERS: 1})
        await s.sleep(1_000)

    host = s.host("first")
    host.spawn(first())
    await s.sleep(10)
    host.crash()
    assert await run_member(s, "second", 3, 4) == [1, 2, 3]
    assert "orders-0 (offsets 1 to 3)" in causes(s)
    assert "member first disconnected without leaving the group" in causes(s)


@simulated
async def test_slow_handler_is_named_at_the_first_repeat(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    async with consumer(s, max_poll_interval_ms=5_000, rebalance_timeout_ms=5_000) as reader:
        await reader.getone()
        await reader.commit()
        assert await take(reader, 1) == [1]
        await s.sleep(15)
        assert await take(reader, 1) == [1]
        assert "orders-0 (offsets 1 to 2)" in causes(s)
        assert "took longer than max.poll.interval.ms" in causes(s).splitlines()[0]


@simulated
async def test_member_that_subscribes_again_after_a_long_rest_is_not_too_slow(s):
    async with consumer(s, max_poll_interval_ms=5_000, rebalance_timeout_ms=5_000) as reader:
        await reader.getmany(timeout_ms=20_000)
        await s.cluster.produce("orders", [b"x"] * 3)
        await take(reader, 2)
        await reader.commit({ORDERS: 1})
        reader.unsubscribe()
        await s.sleep(2)
        reader.subscribe(["orders"])
        assert await take(reader, 1) == [1]
        assert "max.poll" not in s.cluster.summary()


@simulated
async def test_last_record_that_comes_again_at_every_handover_is_named(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    await run_member(s, "first", 3, 2)
    await s.cluster.produce("orders", [b"x"] * 2)
    assert await run_member(s, "second", 3, 4) == [2, 3, 4]
    assert "orders-0 (offset 2)" in causes(s)
    assert "Either it had not finished that record, or it commits the offset of a processed record" in causes(s)


@simulated
async def test_commit_that_goes_back_is_a_cause_until_a_later_one_makes_up_for_it(s):
    await s.cluster.produce("orders", [b"x"] * 4)
    async with consumer(s) as reader:
        await take(reader, 4)
        for offset in (3, 3, 1):
            await reader.commit({ORDERS: offset})
        assert commit_events(s) == [(3, 1, "worker")]
        assert "went back from 3 to 1, by a commit of member worker" in causes(s)
        await reader.commit({ORDERS: 4})
        assert causes(s) == ""
        await reader.commit({ORDERS: 2})
    await run_member(s, "next", 2)
    [line] = causes(s).splitlines()
    assert "orders-0 (offsets 2 to 3)" in line
    assert "went back from 4 to 2, by a commit of member worker, and member next got them again" in line


@simulated
async def test_commit_after_a_seek_is_an_event_but_no_cause(s):
    await s.cluster.produce("orders", [b"x"] * 4)
    async with consumer(s) as reader:
        await take(reader, 4)
        await reader.commit()
        reader.seek(ORDERS, 2)
        await take(reader, 1)
        await reader.commit()
        assert (len(commit_events(s)), causes(s)) == (1, "")
        await reader.commit({ORDERS: 0})  # the fetch that shows a seek can follow its commit
        reader.seek(ORDERS, 0)
        await take(reader, 1)
        assert (len(commit_events(s)), causes(s)) == (2, "")


@simulated
async def test_reset_has_no_event_but_explains_a_repeat(s):
    await s.cluster.produce("orders", [b"x"] * 4)
    await run_member(s, "first", 4, 4)
    await admin_of(s.cluster, 5).commit_offsets("billing", {ORDERS: 0})
    assert (commit_events(s), causes(s)) == ([], "")
    await run_member(s, "second", 4, 4)
    assert re.search(r"offsets 0 to 3.*went back from 4 to 0, because .* reset it", causes(s))


@simulated
async def test_only_a_committed_transaction_lowers_an_offset(s):
    await s.cluster.produce("orders", [b"x"] * 4)
    await run_member(s, "first", 4, 4)
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="t", client_id="shop") as shop:
        for end, events in ((shop.abort_transaction, []), (shop.commit_transaction, [(4, 2, "shop")])):
            await shop.begin_transaction()
            await shop.send_offsets_to_transaction({ORDERS: 2}, "billing")
            await end()
            await s.sleep(1)
            assert commit_events(s) == events


@simulated
async def test_aborted_records_are_a_cause_only_for_a_group_that_gets_them(s):
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="t") as shop:
        for end in (shop.abort_transaction, shop.commit_transaction):
            await shop.begin_transaction()
            for value in (b"tea", b"pie"):
                await shop.send_and_wait("orders", value)
            await end()
    for isolation in ("read_uncommitted", "read_committed"):
        async with consumer(s, group=isolation, isolation_level=isolation) as reader:
            await take(reader, 2)
            await reader.commit()
    [line] = causes(s).splitlines()
    assert line.startswith("group read_uncommitted reads with read_uncommitted")
    assert "was sent 2 aborted records in orders-0 (offsets 0 to 1)" in line


@simulated
async def test_reader_that_seeks_back_again_and_again_gets_a_neutral_line(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    async with consumer(s) as reader:
        for _ in range(4):
            await take(reader, 2)
            reader.seek(ORDERS, 1)
        assert causes(s) == ""
        assert "group billing has fetched orders-0 from offset 1" in s.cluster.summary()


@simulated
async def test_last_record_is_named_if_its_second_reader_leaves_without_a_commit(s):
    """Sarama sends no commit that would change nothing."""
    await s.cluster.produce("orders", [b"x"] * 3)
    await run_member(s, "first", 3, 2)
    await run_member(s, "second", 1)
    assert "member first had committed all but its last record, and member second got them again" in causes(s)


@simulated
async def test_member_that_retries_a_record_by_seeking_is_stuck_until_the_printed_reset(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    async with consumer(s) as reader:
        await take(reader, 1)
        await reader.commit()
        for _ in range(4):
            assert await take(reader, 1) == [1]
            reader.seek(ORDERS, 1)
        assert causes(s).startswith("group billing is stuck at orders-0 offset 1")
        assert causes(s).endswith("minikafka groups reset billing --topic orders --partition 0 --to 2\n")
    await admin_of(s.cluster, 5).commit_offsets("billing", {ORDERS: 2})
    assert causes(s) == ""
    assert await run_member(s, "next", 1, 3) == [2]


@simulated
async def test_group_that_rereads_records_after_offset_resets_is_not_called_stuck(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    for name in ("first", "second", "third"):
        await run_member(s, name, 3, 3)
        await admin_of(s.cluster, 5).commit_offsets("billing", {ORDERS: 0})
    assert "stuck" not in causes(s)


@simulated
async def test_rebalances_that_give_a_member_its_records_again_are_traced_but_no_cause(s):
    await s.cluster.create_topic("refunds")
    await s.cluster.produce("orders", b"tea")
    async with consumer(s) as reader:
        await take(reader, 1)
        async with AIOKafkaConsumer("refunds", bootstrap_servers=s.bootstrap_servers, group_id="billing"):
            assert await take(reader, 1) == [0]
        assert await take(reader, 1) == [0]
        assert causes(s) == ""
        assert s.cluster.trace("tea").count("which had not committed it before a rebalance") == 2


@simulated
async def test_static_member_is_not_compared_to_a_killed_process(s):
    await s.cluster.produce("orders", [b"x"] * 3)
    async with consumer(s, "first", group_instance_id="pod-0") as reader:
        await take(reader, 1)
        await reader.commit()
    await run_member(s, "second", 2, 3)
    assert "member first disconnected without leaving the group, as a static member does whether it is" in causes(s)


@simulated
async def test_response_that_a_fault_drops_or_replaces_is_no_delivery(s):
    await s.cluster.produce("orders", b"tea")
    for fault in ({"drop": True, "after": True}, {"error": "KAFKA_STORAGE_ERROR", "topic": "orders"}):
        with s.cluster.faults.add(FaultRule("Fetch", **fault)) as active:
            reader = consumer(s)
            await reader.start()
            assert await reader.getmany(timeout_ms=3_000) == {}
            await stop_consumer(reader)
            await s.sleep(1)  # its last fetch may be under way
            assert active.firings
        assert "sent to" not in s.cluster.trace("tea")
    await run_member(s, "last", 1, 1)
    assert (causes(s), s.cluster.trace("tea").count("sent")) == ("", 1)


@simulated
async def test_fetch_that_is_still_waiting_when_its_member_leaves_is_no_delivery(s):
    async with consumer(s, "first", fetch_max_wait_ms=20_000) as reader:
        await s.cluster.wait_for_group("billing")
        reader.unsubscribe()
        await s.wait_until(lambda: not s.cluster.group("billing").members)
        await s.cluster.produce("orders", b"tea")
        await s.sleep(1)
    await run_member(s, "second", 1, 1)
    assert (causes(s), s.cluster.trace("tea").count("sent")) == ("", 1)


@simulated
async def test_summary_does_not_report_a_group_as_stuck_while_it_works_through_a_backlog(s):
    await s.cluster.produce("orders", [b"x"] * 20)
    for commit in (3, 6, 9, 12):
        await run_member(s, "job", 3, commit)
    assert causes(s) == ""


@sim.test(seeds=2, brokers=1, topics={"orders": 2}, config={"offsets.topic.num.partitions": 1})
async def test_summary_does_not_report_a_prefetched_partition_as_stuck_while_the_group_commits_another(s):
    waiting = TopicPartition("orders", 1)
    for partition in (0, 1):
        await s.cluster.produce("orders", [b"x"] * 20, partition=partition)

    async def process_one(reader):
        await s.sleep(1)  # both partitions are prefetched
        record = await reader.getone(ORDERS)
        await reader.commit({ORDERS: record.offset + 1})

    for _ in range(4):
        async with consumer(s) as reader:
            await process_one(reader)
    assert causes(s) == ""
    async with consumer(s) as reader:
        for _ in range(4):
            await process_one(reader)
            await reader.getone(waiting)
            reader.seek(waiting, 0)  # as librdkafka does when it resumes
        assert causes(s) == ""


@simulated
async def test_member_that_may_connect_again_is_a_cause_only_while_records_wait(s):
    await s.cluster.produce("orders", b"x")
    async with consumer(s) as reader:
        await take(reader, 1)
        with s.cluster.lose_response("OffsetCommit"), s.cluster.faults.add(FaultRule("FindCoordinator", hold=True)):
            committing = asyncio.ensure_future(reader.commit())
            await s.sleep(1)
            assert causes(s) == ""
            await s.cluster.produce("orders", b"y")
            assert "holds orders-0; unless it reaches the coordinator, it is removed in" in causes(s)
        await committing
