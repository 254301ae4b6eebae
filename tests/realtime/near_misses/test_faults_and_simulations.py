"""Correct tests that come close to failing for an unfired fault, a stray write, a dead task or a loss."""

import asyncio

import pytest

from minikafka import FaultRule, KafkaError, faults, sim

pytestmark = pytest.mark.kafka(brokers=1, topics=["orders"])


def simulate(scenario, brokers=1):
    result = sim.run(scenario, seed=1, brokers=brokers, topics={"orders": 1}, keep_trace=False)
    assert result.error is None, result.text()


async def die():
    raise LookupError("no price")


def test_faults_that_are_removed_unused(kafka):
    kafka.fail_next("Produce", "INVALID_RECORD").remove()
    with kafka.lose_response("Produce"):
        assert kafka.records("orders") == []
    kafka.fail_next("Fetch", "OFFSET_OUT_OF_RANGE")
    kafka.faults.clear()


def test_fault_that_proves_that_no_request_is_sent(kafka):
    assert kafka.fail_next("Produce", "INVALID_RECORD").fired == 0


def test_fault_that_fires_less_often_than_it_may_and_a_standing_rule_that_never_does(kafka):
    kafka.faults.add(FaultRule("OffsetCommit", error="NOT_COORDINATOR"))
    kafka.fail_next("Produce", "INVALID_RECORD", times=100)
    with pytest.raises(KafkaError, match="INVALID_RECORD"):
        kafka.client().produce("orders", 0, [b"coffee"])


@pytest.fixture
def farewell(kafka):
    yield
    with pytest.raises(KafkaError, match="INVALID_RECORD"):
        kafka.client().produce("orders", 0, [b"farewell"])


@pytest.mark.usefixtures("farewell")
def test_fault_that_fires_in_the_teardown_of_a_fixture(kafka):
    kafka.fail_next("Produce", "INVALID_RECORD")


def test_record_of_an_earlier_test_that_arrives_late(pytester):
    pytester.makepyfile("""
        import pytest
        from confluent_kafka import Producer

        pytestmark = pytest.mark.kafka(brokers=1, topics=["orders"])
        left = []

        def test_order_is_queued(kafka):
            left.append(Producer({"bootstrap.servers": kafka.bootstrap_servers, "linger.ms": 100_000}))
            left[0].produce("orders", b"tea")
            assert left[0].flush(60) == 0  # a cluster outlives its test only if a client is connected
            left[0].produce("orders", b"coffee")

        def test_next(kafka):
            assert left.pop().flush(60) == 0
    """)
    pytester.runpytest_subprocess("-pno:asyncio").assert_outcomes(passed=2)


def test_lazy_application_that_keeps_its_producer_on_the_shared_cluster(pytester):
    pytester.makepyfile("""
        import functools
        import pytest
        from confluent_kafka import Producer

        @pytest.fixture(scope="session")
        def kafka_session_options():
            return {"brokers": 1, "topics": ["orders"]}

        @functools.cache
        def producer(servers):
            return Producer({"bootstrap.servers": servers})

        @pytest.mark.parametrize("item", ["coffee", "tea"])
        def test_order_survives_a_refusal(kafka_session, item):
            kafka_session.fail_next("Produce", "NOT_ENOUGH_REPLICAS")
            producer(kafka_session.bootstrap_servers).produce("orders", item)
            kafka_session.wait_for_records("orders", 1, timeout=60)
    """)
    pytester.runpytest_subprocess("-pno:asyncio").assert_outcomes(passed=2)


def test_tasks_that_are_cancelled_or_awaited():
    async def scenario(s):
        running = [s.host("shop").start(lambda: asyncio.sleep(100)), asyncio.create_task(asyncio.sleep(100))]
        dying = s.host("billing").spawn(die())
        await s.sleep(1)
        for task in running:
            task.cancel()
        s.host("billing").crash()
        with pytest.raises(LookupError):
            await dying

    simulate(scenario)


def test_host_that_starts_after_its_faults():
    async def scenario(s):
        s.network.partition("shop", 1)
        s.network.disconnect("shop")
        await s.sleep(1)
        s.network.heal()
        await s.host("shop").spawn(s.cluster.produce("orders", b"coffee"))

    simulate(scenario)


def test_scheduled_faults_that_are_impossible_or_come_after_the_end():
    async def scenario(s):
        s.at(1, faults.Restart(1))
        s.at(1, s.cluster.restart, 1)
        s.at(100, die)
        await s.sleep(2)

    simulate(scenario)


def test_random_request_fault_after_the_last_request():
    async def refuse_write(s, random):
        s.cluster.fail_next("Produce", "NOT_ENOUGH_REPLICAS")

    async def scenario(s):
        await s.chaos(refuse_write, every=(1, 1), until=2)
        assert len(s.cluster.faults) == 1

    simulate(scenario)


def test_records_that_are_deleted_are_not_lost():
    async def scenario(s):
        await s.cluster.produce("orders", b"coffee")
        await s.cluster.delete_topic("orders")
        await s.cluster.create_topic("orders")
        await s.cluster.produce("orders", b"tea")
        s.check(sim.no_acked_lost)

    simulate(scenario)


def test_intended_loss():
    async def scenario(s):
        s.cluster.isolate(s.cluster.leader("orders", 0))
        await s.cluster.client().produce("orders", 0, [b"coffee"], acks=1)
        await s.cluster.wait_for_leader("orders")
        assert [record.value for record in s.lost_records("orders")] == [b"coffee"]

    simulate(scenario, brokers=3)
