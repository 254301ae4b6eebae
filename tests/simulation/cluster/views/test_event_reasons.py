"""Each cause leaves an event with its reason. `tests/contract/test_events.py` has the failovers."""

import asyncio
import logging
import re

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from minikafka import KafkaError, sim
from minikafka.broker.event_history import EventHistory
from minikafka.core.base.event_reasons import REASONS
from tests.house.tree import ROOT

TOPICS = {"orders": 1}
CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
simulated = sim.test(seeds=1, topics=TOPICS, config=CONFIG)


def sentences(s, **wanted):
    return [str(event) for event in s.cluster.events.filter(**wanted)]


def reasons(s, kind, **wanted):
    return [event.reason for event in s.cluster.events.filter(kind=kind, **wanted)]


@sim.test(seeds=1, controllers=1, topics=TOPICS)
async def test_follower_that_still_sends_heartbeats_leaves_the_isr_for_lag(s):
    leader, follower, other = s.cluster.describe("orders", 0).replicas
    s.network.partition([leader], [follower])
    await s.wait_until(lambda: follower not in s.cluster.isr("orders", 0), 60)
    isr = ",".join(map(str, sorted([leader, other])))
    assert sentences(s, kind="isr") == [
        f"orders-0: broker {follower} left the ISR (now {isr}): too far behind the leader"
    ]
    assert reasons(s, "isr", broker=follower) == ["lag"]


@sim.test(seeds=1, brokers=4)
async def test_reassignment_and_preferred_election_have_their_own_reasons(s):
    await s.cluster.create_topic("orders", replication_factor=2)
    await s.cluster.reassign("orders", 0, [1, 2])
    await s.cluster.move_leader("orders", 0, 1)
    s.cluster.events.clear()
    await s.cluster.reassign("orders", 0, [3, 1])
    await s.cluster.elect_leader("orders", 0)
    assert reasons(s, "replicas") == ["reassignment"] * 2
    assert reasons(s, "isr") == ["reassignment"]
    assert reasons(s, "leader") == ["epoch", "preferred"]


@sim.test(seeds=1, controllers=1, topics=TOPICS)
async def test_truncation_events_name_the_committed_offsets_lost_in_a_power_cut(s):
    await s.cluster.produce("orders", [b"lost"] * 10)
    for broker in s.cluster.brokers:
        s.broker(broker).crash("power")
    for broker in s.cluster.brokers:
        await s.cluster.restart(broker)
    await s.cluster.wait_in_sync("orders", 60)
    assert sorted(sentences(s, reason="disk")) == [
        f"orders-0: broker {broker} restarted without offsets 0 to 9, which had been committed" for broker in (1, 2, 3)
    ]


@sim.test(seeds=1, controllers=1, topics=TOPICS)
async def test_uncommitted_records_of_a_former_leader_are_not_called_committed(s):
    leader = s.cluster.leader("orders", 0)
    s.cluster.isolate(leader)
    await s.cluster.client().produce("orders", 0, [b"a", b"b"], acks=1)
    await s.wait_until(lambda: s.cluster.leader("orders", 0) not in (leader, None))
    s.network.heal()
    await s.cluster.wait_in_sync("orders", 60)
    assert sentences(s, kind="truncation") == [
        f"orders-0: broker {leader} discarded offsets 0 to 1, which the leader does not have"
    ]
    assert sentences(s, kind="partition")[0].endswith("; it was the leader of orders-0")


@simulated
async def test_repeated_out_of_order_and_fenced_writes_each_leave_an_event(s):
    async def write(epoch, sequence):
        await s.cluster.client().produce(
            "orders", 0, [b"x"], producer_id=7, producer_epoch=epoch, base_sequence=sequence
        )

    await write(1, 0)
    assert sentences(s, kind="producer") == []
    await write(1, 0)
    for epoch, sequence in ((1, 5), (0, 1)):
        with pytest.raises(KafkaError):
            await write(epoch, sequence)
    assert sentences(s, kind="producer") == [
        "orders-0: producer 7 sent sequence 0 again; it was not stored twice",
        "orders-0: producer 7 sent sequence 5 out of order; it was rejected, because the leader expected 1",
        "orders-0: producer 7 wrote in its fenced epoch 0; the batch was rejected",
    ]


@pytest.mark.long
@simulated
async def test_transaction_that_its_producer_does_not_end_is_aborted_with_a_reason(s):
    producers = []
    for _ in range(2):
        producer = AIOKafkaProducer(
            bootstrap_servers=s.cluster.bootstrap_servers, transactional_id="shop", transaction_timeout_ms=5000
        )
        await producer.start()
        await producer.begin_transaction()
        await producer.send_and_wait("orders", b"x")
        producers.append(producer)
    assert reasons(s, "transaction") == ["fenced"]
    await s.sleep(20)
    assert reasons(s, "transaction") == ["fenced", "timeout"]
    assert re.fullmatch(
        r"transaction shop .* aborted: it was open for more than 5 s", sentences(s, reason="timeout")[0]
    )
    for producer in producers:
        await producer.client.close()


@simulated
async def test_classic_group_names_the_trigger_of_each_rebalance(s):
    async def consume(name):
        servers = s.cluster.bootstrap_servers
        async with AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id="g", client_id=name) as consumer:
            await consumer.getone()

    s.host("first").spawn(consume("first"))
    await s.cluster.wait_for_group("g")
    s.host("second").spawn(consume("second"))
    await s.cluster.wait_for_group("g", 2)
    s.host("second").crash()
    await s.cluster.wait_for_group("g", 1)
    await s.cluster.produce("orders", b"the end")
    await s.wait_until(lambda: not s.cluster.group("g").members)
    assert [(event.reason, event.client_id) for event in s.cluster.events.filter(group="g")] == [
        ("join", "first"),
        ("join", "second"),
        ("session_timeout", "second"),
        ("leave", "first"),
    ]


@pytest.mark.long
@pytest.mark.parametrize("api", ["ConsumerGroupHeartbeat", "ShareGroupHeartbeat"])
def test_group_with_heartbeats_names_the_trigger_of_each_rebalance(api):
    async def scenario(s):
        coordinator = await s.cluster.coordinator(group="g")

        async def beat(member, epoch, topics=None):
            await asyncio.sleep(2)
            request = {"group_id": "g", "member_id": member, "member_epoch": epoch, "subscribed_topic_names": topics}
            if api == "ConsumerGroupHeartbeat":
                request |= {"rebalance_timeout": 60_000, "topic_partitions": []}
            return (await s.cluster.client().call(coordinator, api, 1, request)).member_epoch

        epoch = await beat("a", 0, ["later"])
        await s.cluster.create_topic("later")
        epoch = await beat("a", epoch)
        await beat("a", epoch, ["another"])
        await beat("b", 0, ["another"])
        await beat("b", -1)
        await s.sleep(60)
        return reasons(s, "rebalance", group="g", broker=coordinator)

    result = sim.run(scenario, seed=1, config={**CONFIG, "share.coordinator.state.topic.num.partitions": 1})
    assert result.value == ["join", "topics", "subscription", "join", "leave", "session_timeout"], result.text()


@simulated
async def test_fault_rule_appears_when_it_first_fires(s):
    s.cluster.faults.fail_next("Produce", "NOT_ENOUGH_REPLICAS", times=2)
    assert reasons(s, "fault") == []
    for _ in range(2):
        with pytest.raises(KafkaError):
            await s.cluster.client().produce("orders", 0, [b"x"])
    assert reasons(s, "fault") == ["rule"]


@simulated
async def test_filter_rejects_a_word_that_no_event_can_have(s):
    with pytest.raises(ValueError, match=r"kind must be .*'leader'.*, not 'election'"):
        s.cluster.events.filter(kind="election")
    with pytest.raises(ValueError, match=r"reason must be .*'unclean'.*, not 'lag'"):
        s.cluster.events.filter(kind="leader", reason="lag")
    assert s.cluster.events.filter(reason="crash") == []


@pytest.mark.long
def test_recording_and_logging_change_no_hash(monkeypatch, caplog):
    async def scenario(s):
        await s.cluster.produce("orders", b"x")
        s.broker(s.cluster.leader("orders", 0)).crash()
        await s.sleep(15)
        return len(s.cluster.events)

    caplog.set_level(logging.DEBUG, "minikafka.events")
    recorded = sim.run(scenario, seed=1, topics=TOPICS)
    monkeypatch.setattr(EventHistory, "record", lambda *events: None)
    unrecorded = sim.run(scenario, seed=1, topics=TOPICS)
    assert recorded.value > unrecorded.value == 0
    assert recorded.hash == unrecorded.hash


def test_manual_lists_every_reason():
    rows = ROOT.joinpath("docs", "reference", "events.md").read_text(encoding="utf-8").splitlines()
    for kind, words in REASONS.items():
        section = " ".join(row for row in rows if row.startswith("|") and f"`{kind}`" in row.split("|")[1])
        assert [word for word in words if f"`{word}`" not in section] == [], kind


@sim.test(seeds=1, controllers=1)
async def test_event_texts_do_not_call_a_dedicated_controller_a_broker(s):
    s.cluster.events.clear()
    s.broker(4).crash()
    await s.cluster.restart(4)
    await s.wait_until(lambda: s.cluster.controller() == 4)
    assert sentences(s)[:2] == [
        "controller 4 was killed; it was the active controller",
        "controller 4 is no longer the active controller: it is down",
    ]
    assert "broker 4" not in s.cluster.summary()


def test_story_and_errors_do_not_call_a_dedicated_controller_a_broker():
    async def scenario(s):
        with pytest.raises(RuntimeError, match="controller 4 is running"):
            await s.cluster.restart(4)
        s.broker(4).crash()
        with pytest.raises(RuntimeError, match="controller 4 is not running"):
            await s.cluster.stop(4)
        await s.wait_until(lambda: False, timeout=1)

    result = sim.run(scenario, seed=1, controllers=1)
    for text in (result.text(), result.picture().partition('"steps":')[2].partition("\n")[0]):
        assert "controller 4 was killed" in text
        assert "broker 4" not in text


@sim.test(seeds=1, controllers=1)
async def test_filter_refuses_a_broker_that_has_never_existed(s):
    retired = await s.cluster.add_broker()
    await s.cluster.retire_broker(retired)
    for log in (s.cluster.events, s.cluster.requests):
        log.clear()
        assert log.filter(broker=1) == log.filter(broker=4) == log.filter(broker=retired) == []
        with pytest.raises(ValueError, match="there is no broker 9: the brokers are 1, 2, 3"):
            log.filter(broker=9)
