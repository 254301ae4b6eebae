"""What counts as a lost record, and what the cluster says about it."""

from contextlib import nullcontext, suppress

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import KafkaError, sim
from minikafka.cluster.internals import admin_of

FAST = {"broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500, "replica.lag.time.max.ms": 3_000}


def play(scenario, brokers=3, config=None, **options):
    result = sim.run(scenario, seed=1, brokers=brokers, controllers=1, config={**FAST, **(config or {})}, **options)
    assert result.error is None, result.text()
    return result.value


def lost_values(s):
    return [record.value for record in s.lost_records("orders")]


def reasons(s):
    return [event.reason for event in s.cluster.events.filter(kind="loss", topic="orders")]


async def leave_leader_alone(s, **config):
    """Create a topic with two replicas and a replicated record, and stop the follower."""
    await s.cluster.create_topic("orders", replication_factor=2, config=config)
    leader, follower = s.cluster.describe("orders", 0).replicas
    await s.cluster.produce("orders", b"tea")
    await s.cluster.stop(follower)
    return leader, follower


async def elect(s, stale, instead_of, mode="kill"):
    await s.cluster.crash(instead_of, mode)
    await s.cluster.restart(stale)
    await s.cluster.elect_leader("orders", 0, unclean=True)
    await s.cluster.wait_for_leader("orders")


def test_loss_has_the_records_and_an_event_while_the_former_leader_is_down():
    async def scenario(s):
        leader, follower = await leave_leader_alone(s)
        written = await s.cluster.produce("orders", [b"cake", None], key=b"k", headers=[("h", b"\xff"), ("h", None)])
        await elect(s, follower, leader)
        assert s.lost_records("orders") == written
        (event,) = s.cluster.events.filter(kind="loss")
        assert (event.start_offset, event.end_offset, event.count, event.broker) == (1, 3, 2, follower)
        assert s.cluster.summary().splitlines()[0] == str(event)
        assert s.cluster.events.filter(reason="unclean") == s.cluster.events.filter(kind="leader", reason="unclean")

    play(scenario)


def test_records_return_with_their_leader_and_those_of_its_successor_are_lost():
    async def scenario(s):
        leader, follower = await leave_leader_alone(s)
        await s.cluster.produce("orders", b"cake")
        await elect(s, follower, leader)
        await s.cluster.produce("orders", b"jam")
        await elect(s, leader, follower)
        assert lost_values(s) == [b"jam"]
        assert reasons(s) == ["stale_leader", "returned", "stale_leader"]

    play(scenario)


def test_cause_is_the_latest_fault_of_a_disk_that_has_lost_records_before():
    async def scenario(s):
        await s.cluster.create_topic("orders")
        for mode in ("kill", "power"):
            for number in range(20):
                await s.cluster.produce("orders", number)
            await s.cluster.crash(1, mode)
            if mode == "kill":
                s.cluster.replace_disk(1)
            await s.cluster.restart(1)
            await s.cluster.wait_for_leader("orders")
        assert reasons(s) == ["wiped", "unflushed"]

    play(scenario, brokers=1)


def test_deleted_records_and_uncommitted_ones_without_acks_1_are_not_lost():
    async def scenario(s):
        leader, follower = await leave_leader_alone(s, **{"min.insync.replicas": 1})
        await s.cluster.produce("orders", b"deleted")
        await admin_of(s.cluster).delete_all_records("orders")
        await s.cluster.set_config({"min.insync.replicas": 2}, topic="orders")
        for acks, value in ((0, b"unconfirmed"), (1, b"cake"), (0, b"unconfirmed"), (1, b"jam")):
            await s.cluster.produce("orders", value, acks=acks)
            await s.sleep(0.1)
        await elect(s, follower, leader)
        assert lost_values(s) == [b"cake", b"jam"]

    play(scenario)


@pytest.mark.parametrize(("ending", "expected"), [("abort", [b"committed"]), ("commit", [b"committed", b"open"])])
def test_transaction_counts_until_it_is_aborted(ending, expected):
    async def scenario(s):
        await s.cluster.create_topic("orders", replication_factor=2)
        coordinator = await s.cluster.coordinator(transactional_id="shop")
        await s.cluster.reassign("orders", 0, [broker for broker in s.cluster.brokers if broker != coordinator])
        await s.sleep(2)
        leader = s.cluster.leader("orders", 0)
        (follower,) = set(s.cluster.describe("orders", 0).replicas) - {leader}
        await s.cluster.stop(follower)
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="shop") as producer:
            for value, end in ((b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)):
                await producer.begin_transaction()
                await producer.send_and_wait("orders", value)
                await end()
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b"open")
            await elect(s, follower, leader)
            assert lost_values(s) == [b"committed", b"open"]
            await getattr(producer, f"{ending}_transaction")()
            await s.sleep(5)
        assert lost_values(s) == expected

    play(scenario, config={"transaction.state.log.num.partitions": 1, "transaction.state.log.min.isr": 1})


@pytest.mark.parametrize(("ending", "expected"), [("abort", [b"paid"]), ("commit", [])])
def test_committed_record_is_lost_while_the_loss_of_its_marker_hides_it(ending, expected):
    async def scenario(s):
        await s.cluster.create_topic("orders", replication_factor=2)
        leader, follower = s.cluster.describe("orders", 0).replicas
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="shop") as producer:
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b"paid")
            await s.cluster.stop(follower)
            await producer.commit_transaction()
            await s.sleep(1)
            await elect(s, follower, leader)
            await s.cluster.restart(leader)
            assert (s.records("orders"), lost_values(s)) == ([], [b"paid"])
            assert "a transaction marker is lost" in s.cluster.summary().splitlines()[0]
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b"next")
            await getattr(producer, f"{ending}_transaction")()
            await s.sleep(5)
        assert lost_values(s) == expected
        assert [record.value for record in s.records("orders")] == ([] if expected else [b"paid", b"next"])
        assert reasons(s) == ["stale_leader", *([] if expected else ["returned"])]

    config = {"transaction.state.log.num.partitions": 1, "transaction.state.log.min.isr": 1}
    play(scenario, config=config, check_invariants=False)


def test_call_names_the_partition_and_is_not_retried_if_no_leader_can_ever_be_elected():
    async def scenario(s):
        await s.cluster.create_topic("orders")
        await s.cluster.produce("orders", b"cake")
        for node in (4, s.cluster.leader("orders", 0)):
            await s.cluster.crash(node)
            s.cluster.replace_disk(node)
        with pytest.raises(RuntimeError, match="orders-0 can never get another leader"):
            s.lost_records("orders")

    play(scenario, check_invariants=False)


def test_batch_that_an_idempotent_producer_sends_again_is_no_longer_lost():
    async def scenario(s):
        leader, follower = await leave_leader_alone(s)
        client = s.cluster.client()
        producer = await client.init_producer_id()
        identity = {"producer_id": producer.producer_id, "producer_epoch": 0, "base_sequence": 0, "acks": -1}
        (record,) = await s.cluster.produce("orders", b"template")
        await client.produce("orders", 0, [record], **identity)
        await elect(s, follower, leader)
        assert [record.offset for record in s.lost_records("orders")] == [1, 2]
        await client.produce("orders", 0, [record], **identity)
        assert [record.offset for record in s.lost_records("orders")] == [1]

    play(scenario)


def test_replaced_leader_loses_each_write_at_once_but_has_only_two_events():
    async def scenario(s):
        await s.cluster.create_topic("orders")
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, acks=1) as producer:
            await producer.send_and_wait("orders", b"tea")
            await s.sleep(0.1)
            s.cluster.isolate(s.cluster.leader("orders", 0))
            await s.cluster.wait_for_leader("orders")
            for count in range(1, 6):
                await producer.send_and_wait("orders", b"cake")
                assert lost_values(s) == [b"cake"] * count
        s.network.heal()
        await s.converged()
        assert [event.count for event in s.cluster.events.filter(kind="loss")] == [1, 4]

    play(scenario)


def test_call_raises_while_a_partition_has_no_leader_and_a_wait_asks_again():
    async def scenario(s):
        leader, follower = await leave_leader_alone(s, **{"unclean.leader.election.enable": True})
        await s.cluster.produce("orders", b"cake")
        await s.cluster.crash(leader)
        with pytest.raises(KafkaError, match=r"LEADER_NOT_AVAILABLE.*orders-0 has no leader.*wait_for_leader"):
            s.lost_records("orders")
        with pytest.raises(TimeoutError, match="not final"):
            await s.wait_until(lambda: not s.lost_records("orders"), 1)
        s.broker(follower).restart()
        await s.wait_until(lambda: s.lost_records("orders"))

    play(scenario)


def test_count_stays_right_beyond_the_memory_limit_and_the_call_raises():
    async def scenario(s):
        leader, follower = await leave_leader_alone(s)
        for _ in range(70):
            await s.cluster.produce("orders", [bytes(500_000)] * 2)
        await elect(s, follower, leader)
        assert [event.count for event in s.cluster.events.filter(kind="loss")] == [140]
        with pytest.raises(RuntimeError, match="has lost 140 records, and the content of 6 of them is unknown"):
            s.lost_records("orders")

    play(scenario, keep_trace=False, check_invariants=False)


@pytest.mark.parametrize("acks", ["all", 1, 0])
def test_no_acked_lost_fails_for_a_permitted_loss_unless_it_was_not_acknowledged(acks):
    async def scenario(s):
        leader, follower = await leave_leader_alone(s)
        await s.cluster.produce("orders", b"cake", acks=acks)
        await s.sleep(0.1)
        await elect(s, follower, leader)
        assert lost_values(s) == [b"cake"]
        with (
            pytest.raises(sim.Violation, match=f"acks={acks} is gone.*min.insync.replicas=2") if acks else nullcontext()
        ):
            s.check(sim.no_acked_lost)

    play(scenario)


@pytest.mark.parametrize(("policy", "sent_again"), [("delete", b"milk"), ("delete", b"cake"), ("compact", b"milk")])
def test_no_acked_lost_fails_even_if_the_value_is_back_or_the_topic_is_compacted(policy, sent_again):
    async def scenario(s):
        await s.cluster.create_topic("orders", replication_factor=2, config={"cleanup.policy": policy})
        leader, follower = s.cluster.describe("orders", 0).replicas
        await s.cluster.stop(follower)
        await s.cluster.produce("orders", b"cake", key=b"order")
        await elect(s, follower, leader)
        await s.cluster.produce("orders", sent_again, key=b"order")
        with pytest.raises(sim.Violation, match="acks=all is gone"):
            s.check(sim.no_acked_lost)

    play(scenario)


@pytest.mark.parametrize(("acks", "claims"), [(-1, []), (1, ["orders-0@0 was acknowledged (acks=1), and is gone"])])
def test_story_names_only_a_lost_record_if_its_offset_is_used_again(acks, claims):
    async def scenario(s):
        s.cluster.isolate(s.cluster.leader("orders", 0))
        with suppress(KafkaError):
            await s.cluster.client().produce("orders", 0, [b"first"], acks=acks, timeout_ms=100)
        await s.cluster.wait_for_leader("orders")
        await s.cluster.produce("orders", b"second")
        s.network.heal()
        await s.converged()
        raise AssertionError

    text = sim.run(scenario, seed=0, topics={"orders": 1}, config=FAST).text()
    assert [line.strip() for line in text.splitlines() if "is gone" in line] == claims


# --- each setting is judged by following it ---


async def leader_dies_before_replication(s, leader, followers, write):
    s.network.partition(leader, followers)
    await write()
    await s.cluster.crash(leader)


async def lone_leader_dies(s, leader, followers, write, mode="kill"):
    for follower in followers:
        await s.cluster.stop(follower)
    await write()
    await s.cluster.crash(leader, mode)
    for follower in followers:
        await s.cluster.restart(follower)
    await s.sleep(5)


async def stale_replica_is_requested(s, leader, followers, write):
    await lone_leader_dies(s, leader, followers, write)
    await s.cluster.elect_leader("orders", 0, unclean=True)


async def lone_leader_loses_power(s, leader, followers, write):
    await lone_leader_dies(s, leader, followers, write, "power")


async def all_lose_power(s, leader, followers, write):
    await write()
    for broker in (leader, *followers):
        await s.cluster.crash(broker, "power")


async def lone_leader_is_wiped(s, leader, followers, write):
    await lone_leader_dies(s, leader, followers, write)
    s.cluster.replace_disk(leader)


async def last_leader_is_wiped(s, leader, followers, write):
    await write()
    for follower in followers:
        await s.cluster.stop(follower)
    await s.cluster.crash(leader)
    s.cluster.replace_disk(leader)
    await s.cluster.restart(leader)
    await s.sleep(5)


async def lone_leader_has_a_damaged_file(s, leader, followers, write):
    for follower in followers:
        await s.cluster.stop(follower)
    await write()
    await s.cluster.stop(leader)
    with suppress(ValueError):  # nothing was written
        s.broker(leader).disk.rot("orders-0/00000000000000000000.log", 70, 1)
    s.invariants.report = lambda *_: None  # the rules of the brokers expect that damage has a copy


UNCLEAN = {"unclean.leader.election.enable": "true"}
SCHEDULES = [
    (leader_dies_before_replication, {"acks": "1"}, "failover", "acks=all"),
    (lone_leader_dies, UNCLEAN, "stale_leader", "unclean.leader.election.enable=false"),
    (lone_leader_dies, {**UNCLEAN, "acks": "1", "min.insync.replicas": "2"}, "failover", "acks=all"),
    (stale_replica_is_requested, {}, "stale_leader", "min.insync.replicas=2"),
    (stale_replica_is_requested, {"acks": "1"}, "stale_leader", "acks=all and min.insync.replicas=2"),
    (lone_leader_loses_power, UNCLEAN, "stale_leader", "unclean.leader.election.enable=false and flush.messages=1"),
    (lone_leader_loses_power, {}, "unflushed", "flush.messages=1"),
    (all_lose_power, {"min.insync.replicas": "2"}, "unflushed", "flush.messages=1"),
    (all_lose_power, {"replication.factor": "1"}, "unflushed", "flush.messages=1"),
    (lone_leader_is_wiped, {}, "wiped", "min.insync.replicas=2"),
    (last_leader_is_wiped, {}, "wiped", "min.insync.replicas=2"),
    (lone_leader_is_wiped, {"replication.factor": "1"}, "wiped", "a replication factor of 3"),
    (lone_leader_has_a_damaged_file, {}, "damaged", "min.insync.replicas=2"),
    (lone_leader_has_a_damaged_file, {"replication.factor": "1"}, "damaged", "a replication factor of 3"),
]


def follow(schedule, settings, followers_that_fail):
    """Return the acknowledged values that a consumer cannot read, and the events of the losses."""

    async def scenario(s):
        config = dict(settings)
        acks, factor = config.pop("acks", "all"), int(config.pop("replication.factor", 3))
        await s.cluster.create_topic("orders", replication_factor=factor, config=config)
        leader, *followers = s.cluster.describe("orders", 0).replicas
        acknowledged = []

        async def write():
            for value in (b"%d" % number for number in range(20)):
                try:
                    await s.cluster.client().produce(
                        "orders", 0, [value], acks=1 if acks == "1" else -1, timeout_ms=500
                    )
                except KafkaError:
                    return
                acknowledged.append(value)

        await schedule(s, leader, followers[:followers_that_fail], write)
        await s.sleep(5)
        s.calm()
        await s.sleep(15)
        try:
            readable = [record.value for record in s.records("orders")]
        except KafkaError:  # a consumer stops at a hole
            readable = []
        return [value for value in acknowledged if value not in readable], s.cluster.events.filter(kind="loss")

    return play(scenario, keep_trace=False)


@pytest.mark.wide
@pytest.mark.parametrize(("schedule", "settings", "reason", "setting"), SCHEDULES)
def test_same_schedule_loses_no_acknowledged_record_with_the_named_setting(schedule, settings, reason, setting):
    followers = int(settings.get("replication.factor", 3)) - 1
    gone, events = follow(schedule, settings, followers)
    assert gone
    assert [(event.reason, event.setting) for event in events] == [(reason, setting)]
    parts = setting.replace("a replication factor of ", "replication.factor=").split(" and ")
    advice = dict(part.split("=") for part in parts)
    assert follow(schedule, {**settings, **advice}, followers)[0] == []


@pytest.mark.parametrize(("acks", "advice"), [(-1, ""), (1, "acks=all and "), (0, "acks=all and ")])
@pytest.mark.parametrize("has_moved", [False, True])
def test_loss_advises_acks_all_only_if_a_lost_write_lacked_it(acks, advice, has_moved):
    async def scenario(s):
        await s.cluster.create_topic("orders", replication_factor=3)
        leader, *followers = s.cluster.describe("orders", 0).replicas
        await s.cluster.client().produce("orders", 0, [b"safe"], acks=1)
        await s.sleep(1)
        await s.cluster.stop(followers[1])
        if not has_moved:
            await s.cluster.stop(followers[0])
        await s.cluster.client().produce("orders", 0, [b"tea"], acks=acks)
        await s.sleep(1)
        if has_moved:
            await s.cluster.stop(leader)
            await s.cluster.wait_for_leader("orders")
        await s.cluster.crash(followers[0] if has_moved else leader)
        await s.cluster.restart(followers[1])
        await s.sleep(5)
        await s.cluster.elect_leader("orders", 0, unclean=True)
        await s.cluster.wait_for_leader("orders")
        return [event.setting for event in s.cluster.events.filter(kind="loss")]

    assert play(scenario, keep_trace=False) == [f"{advice}min.insync.replicas={2 + has_moved}"]
