"""Each shortcut saves time by default, and is off with `defaults="kafka"`. Other outcomes are Kafka's either way."""

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import sim
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds
from tests.support.single_requests import Requests

MIN_ISR = {"min.insync.replicas": "2"}
TRANSACTIONS = "__transaction_state"
OFFSETS = "__consumer_offsets"


def outcomes(scenario, **options):
    """Return the value of a scenario with shortcuts, and then without them."""
    values = []
    for defaults in (None, "kafka"):
        result = sim.run(scenario, seed=1, defaults=defaults, keep_trace=False, **options)
        assert result.error is None, result.text()
        values.append(result.value)
    return values


@pytest.mark.parametrize(("is_controller", "kafka_s"), [(False, 10), (True, 4)])
def test_stopped_broker_waits_for_its_session_unless_it_was_the_controller(is_controller, kafka_s):
    async def scenario(s):
        await Requests(s.bootstrap_servers).create_topic("orders", [1, 2, 3])
        broker = next(each for each in (1, 2, 3) if (each == s.cluster.controller()) == is_controller)
        await s.cluster.stop(broker)
        stopped = s.now
        await s.cluster.restart(broker)
        await s.cluster.wait_in_sync()
        return s.now - stopped

    assert outcomes(scenario) == pytest.approx([1, kafka_s], abs=1.5)


@pytest.mark.long
def test_unclean_election_waits_for_its_interval():
    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic("orders", [2, 3])
        await s.cluster.stop(3)
        await s.cluster.stop(2)
        await s.cluster.restart(3)
        await client.admin.alter_configs("orders", {"unclean.leader.election.enable": "true"})
        await client.wait_for("orders", lambda state: state.leader_id == 3)
        return s.now

    config = {"unclean.leader.election.interval.ms": 30_000}
    assert outcomes(scenario, voters=1, config=config) == pytest.approx([30, 30], abs=1)


def test_wait_that_meets_the_timer_for_unclean_elections_names_the_call_that_ends_it():
    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic("orders", [2, 3])
        await s.cluster.stop(3)
        await s.cluster.stop(2)
        await s.cluster.restart(3)
        with pytest.raises(TimeoutError) as disabled:
            await s.cluster.wait_for_leader("orders", timeout=1)
        assert "timer" not in str(disabled.value)
        await client.admin.alter_configs("orders", {"unclean.leader.election.enable": "true"})
        with pytest.raises(TimeoutError, match=r"its timer, .* call elect_leader\('orders', 0, unclean=True\)"):
            await s.cluster.wait_for_leader("orders", timeout=1)
        return await s.cluster.elect_leader("orders", 0, unclean=True)

    assert outcomes(scenario, voters=1) == [3, 3]


@pytest.mark.long
@pytest.mark.parametrize("broker", [2, 3])
def test_admin_request_waits_for_a_frozen_former_controller(broker):
    """One of the two brokers is the new controller itself."""

    async def scenario(s):
        client = Requests(s.bootstrap_servers, broker)
        assert s.cluster.controller() == 1
        s.cluster.pause(1)
        await s.sleep(15)
        times = [s.now]
        await s.cluster.create_topic("orders", replication_factor=1)
        for value in ("1000", "2000"):
            times.append(s.now)
            await client.admin.alter_configs("orders", {"retention.ms": value})
        s.cluster.resume(1)
        return [round(end - start) for start, end in zip(times, [*times[1:], s.now], strict=True)]

    assert outcomes(scenario) == [[0, 0, 0], [0, 30, 0]]


@pytest.mark.long
@pytest.mark.parametrize("broker", [1, 2, 3])
def test_requests_leave_a_former_controller_that_is_still_running(broker):
    async def scenario(s):
        client = Requests(s.bootstrap_servers, broker)
        s.cluster.pause(s.cluster.controller(), 5)
        await s.sleep(8)
        began = s.now
        await s.cluster.create_topic("orders", replication_factor=1)
        await client.admin.alter_configs("orders", {"retention.ms": "1000"})
        for replicas in ([broker], [broker, broker % 3 + 1]):
            await s.cluster.reassign("orders", 0, replicas)
        await client.wait_for("orders", lambda state: len(state.isr_nodes) == 2)
        return s.now - began

    assert max(outcomes(scenario)) < 5


@pytest.mark.long
def test_isr_change_waits_for_a_frozen_former_controller():
    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic("orders", [1, 2])
        await s.cluster.stop(2)
        s.cluster.pause(s.cluster.controller())
        await s.sleep(6)
        await s.cluster.restart(2)
        began = s.now
        await client.wait_for("orders", lambda state: 2 in state.isr_nodes)
        return s.now - began

    assert outcomes(scenario, brokers=2, controllers=3) == pytest.approx([0, 30], abs=2)


@pytest.mark.long
def test_former_controller_stops_sending_requests_to_itself():
    """Its responses to itself are objects of another class than those from a socket."""

    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic("orders", [1, 4])
        await s.cluster.stop(4)
        s.cluster.pause(1, seconds=5)
        await s.sleep(8)
        assert s.cluster.controller() != 1
        await s.cluster.restart(4)
        await client.wait_for("orders", lambda state: 4 in state.isr_nodes)
        request = {"transactional_id": None, "transaction_timeout": 1_000}
        return await client.error_of(ApiKey.INIT_PRODUCER_ID, request, 2)

    assert outcomes(scenario, brokers=4) == ["NONE", "NONE"]


@pytest.mark.long
def test_voters_wait_for_their_former_leader_after_a_restart():
    async def scenario(s):
        for broker in (1, 2, 3):
            await s.cluster.crash(broker)
        began = s.now
        for broker in (2, 3):
            s.broker(broker).restart()
        await s.wait_until(lambda: s.cluster.overview().controller is not None)
        return s.now - began

    quick_s, kafka_s = outcomes(scenario)
    assert quick_s < 2 <= kafka_s


@pytest.mark.long
def test_unregistered_broker_does_not_register_again():
    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.until_accepted(ApiKey.UNREGISTER_BROKER, {"broker_id": 2})
        await s.sleep(10)
        return len((await client.ask(ApiKey.METADATA, {"topics": []})).brokers)

    assert outcomes(scenario, brokers=2) == [1, 1]


def test_broker_is_fenced_if_its_round_trip_exceeds_the_heartbeat_interval():
    async def scenario(s):
        s.cluster.network.set_link(1, 2, latency=0.3)
        await s.sleep(12)
        response = await Requests(s.bootstrap_servers).ask(ApiKey.METADATA, {"topics": []})
        return len(response.brokers)

    assert outcomes(scenario, brokers=2, config={"broker.heartbeat.interval.ms": 400}) == [2, 1]


@pytest.mark.long
def test_first_lookup_of_a_coordinator_fails():
    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        return await client.error_of(ApiKey.FIND_COORDINATOR, {"key": "billing"}, 0)

    assert outcomes(scenario, brokers=1) == ["NONE", "COORDINATOR_NOT_AVAILABLE"]


@pytest.mark.long
def test_new_group_coordinator_below_min_isr_serves_offsets_but_fails_heartbeats():
    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic(OFFSETS, [2, 1], MIN_ISR)
        former = Requests(s.bootstrap_servers, 2)
        protocols = [{"name": "range", "metadata": b""}]
        join = {"session_timeout": 60_000, "protocol_type": "test", "protocols": protocols}
        member = {"group_id": "billing", "member_id": ""}
        joined = await former.until_accepted(ApiKey.JOIN_GROUP, member | join, 0)
        member |= {"member_id": joined.member_id, "generation_id": joined.generation_id}
        # The coordinator fails before its follower learns that the group's record is committed.
        s.cluster.network.set_link(1, 2, latency=0.2)
        await former.until_accepted(ApiKey.SYNC_GROUP, member | {"assignments": []}, 0)
        s.cluster.isolate(2)
        await client.wait_for(OFFSETS, lambda state: state.leader_id == 1)
        return (
            await client.error_of(ApiKey.OFFSET_FETCH, {"group_id": "billing", "topics": None}, 6),
            await client.error_of(ApiKey.HEARTBEAT, member, 0),
        )

    assert outcomes(scenario, brokers=2) == [("NONE", "COORDINATOR_NOT_AVAILABLE")] * 2


@pytest.mark.long
@pytest.mark.parametrize(("has_other_producer", "kafka_s"), [(False, 33), (True, 12)])
def test_refused_completion_waits_for_other_markers_or_the_timeout(has_other_producer, kafka_s):
    """Without shortcuts, the stopped broker also waits for its former session."""

    async def commit(client, producer):
        assert await client.add_to_transaction(producer, "orders") == "NONE"
        await client.until_accepted(ApiKey.END_TXN, producer | {"committed": True}, 3)

    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic(TRANSACTIONS, [1, 2], MIN_ISR)
        await client.create_topic("orders", [1])
        producer = await client.init_producer("shop")
        await commit(client, producer)
        began = s.now
        await s.cluster.stop(2)
        await s.sleep(3)
        await s.cluster.restart(2)
        await s.cluster.wait_in_sync()
        if has_other_producer:
            await commit(client, await client.init_producer("other"))
        await client.until_accepted(ApiKey.END_TXN, producer | {"committed": True}, 3)
        return s.now - began

    config = {"transaction.marker.delay.ms": 3_000}
    assert outcomes(scenario, brokers=2, config=config) == pytest.approx([4, kafka_s], abs=1.5)


@pytest.mark.long
def test_removed_replica_stays_eligible_and_can_lose_records_if_it_is_added_again():
    """The invariants must permit this loss, which follows from Kafka's rule for the ELR."""

    async def scenario(s):
        client = Requests(s.bootstrap_servers)
        await client.create_topic("orders", [1, 2], MIN_ISR)
        assert await client.write("orders") == "NONE"
        await s.cluster.stop(2)
        await client.reassign("orders", [3, 2])
        await client.wait_for("orders", lambda state: state.leader_id == 3)
        eligible = s.cluster.describe("orders", 0).elr
        await s.cluster.stop(3)
        assert (await client.describe("orders")).leader_id == -1
        await client.reassign("orders", [3, 2, 1])
        await client.wait_for("orders", lambda state: state.leader_id == 1)
        return eligible, await client.high_watermark("orders")

    assert outcomes(scenario, voters=1) == [((1, 2), 0)] * 2


@pytest.mark.long
def test_trials_without_shortcuts_violate_no_invariant():
    job = Job("tests.trials.trial:run_trial", {"profile": "kafka", "seconds": 15})
    assert [report.verdict for report in run_seeds(job, range(2))] == ["ok", "ok"]


def refused_transactions(fault=lambda s: None):
    """Return a scenario that tells whether any of five consecutive transactions has met CONCURRENT_TRANSACTIONS."""

    async def scenario(s):
        await s.cluster.create_topic("orders", partitions=3)
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="shop") as producer:
            fault(s)
            for _ in range(5):
                async with producer.transaction():
                    for partition in range(3):
                        await producer.send("orders", b"one coffee", partition=partition)
        await s.cluster.wait_for_records("orders", 15)
        return any(request.errors for request in s.cluster.requests.filter(api="AddPartitionsToTxn"))

    return scenario


def test_next_transaction_waits_for_the_markers_of_the_previous_one():
    assert outcomes(refused_transactions()) == [False, True]


@pytest.mark.parametrize(
    ("fault", "options"),
    [
        (lambda s: s.cluster.network.set_link([1], [2, 3], latency=0.005), {}),
        (lambda s: None, {"races": True}),
        (lambda s: None, {"config": {"transaction.marker.delay.ms": 20}}),
    ],
    ids=["slow link", "races", "config"],
)
def test_next_transaction_gets_concurrent_transactions_if_markers_are_delayed(fault, options):
    result = sim.run(refused_transactions(fault), seed=1, keep_trace=False, **options)
    assert (result.error, result.value) == (None, True)


def test_stop_does_not_wait_for_the_regular_heartbeats():
    async def scenario(s):
        await s.cluster.create_topic("orders", partitions=3)
        began = s.now
        await s.cluster.stop(s.cluster.controller() % 3 + 1)
        return s.now - began

    quick, as_kafka = outcomes(scenario, config={"broker.heartbeat.interval.ms": 2_000})
    assert quick < 0.2 < 2 < as_kafka
