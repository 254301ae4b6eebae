"""What a simulation has not done or not seen fails the test, or reaches pytest's closing summary."""

import subprocess
import sys

import pytest

from minikafka import sim
from minikafka.sim.doubts import take_doubts
from minikafka.sim.situations import situations_declared_in

pytestmark = pytest.mark.slow

TESTS = """
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from minikafka import sim

async def sell():
    async with AIOKafkaProducer() as producer:
        await producer.send_and_wait("orders", b"coffee")
    raise LookupError("no price")

@sim.test(seeds=2, topics={"orders": 1})
async def test_dead_task(s):
    s.host("shop").start(sell)
    await s.sleep(1)

@sim.test(seeds=2, topics={"orders": 1})
async def test_doubtful_wait(s):
    await s.cluster.produce("orders", [b"coffee"])
    async with AIOKafkaConsumer("orders", group_id="billing"):
        await s.cluster.wait_consumed("billing", timeout=30)

@sim.test(seeds=1)
async def test_without_doubt(s):
    pass
"""

LOSSES_AND_DISMISSED_TASK = """
from minikafka import sim

async def lose(s, topic, acks):
    await s.cluster.create_topic(topic, replication_factor=2)
    leader, follower = s.cluster.describe(topic, 0).replicas
    await s.cluster.stop(follower)
    await s.cluster.produce(topic, b"cake", acks=acks)
    await s.cluster.crash(leader)
    await s.cluster.restart(follower)
    await s.cluster.elect_leader(topic, 0, unclean=True)
    await s.cluster.restart(leader)
    await s.converged()

@sim.test(seeds=2, controllers=1)
async def test_loss_with_acks_1(s):
    await lose(s, "clicks", 1)
    s.check(sim.no_acked_lost)

@sim.test(seeds=2, controllers=1)
async def test_later_loss_with_acks_all(s):
    await lose(s, "clicks", 1)
    await lose(s, "orders", "all")
    s.check(sim.no_acked_lost)

@sim.test(seeds=2)
async def test_cancelled_dead_task(s):
    async def sell():
        raise LookupError("no price")

    task = s.host("shop").spawn(sell())
    await s.sleep(1)
    task.cancel()
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("options", "outcome"),
    [([], "3 passed"), (["--sim-in-process"], "3 passed"), (["--kafka-strict"], "2 failed, 1 passed")],
)
def test_doubts_of_tasks_and_waits_reach_the_closing_summary_once(options, outcome, tmp_path):
    (tmp_path / "test_shop.py").write_text(TESTS, "utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "--tb=no", "-rN", *options]
    text = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert outcome in text
    assert (text.count("died of LookupError: no price"), text.count("returned, but")) == (1, 1), text


@pytest.mark.long
def test_kafka_strict_tolerates_a_loss_with_acks_1_and_a_cancelled_dead_task_but_lists_them(tmp_path):
    (tmp_path / "test_shop.py").write_text(LOSSES_AND_DISMISSED_TASK, "utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "--tb=no", "--kafka-strict"]
    text = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert "1 failed, 2 passed" in text
    assert "FAILED test_shop.py::test_later_loss_with_acks_all" in text
    for doubt in ("acks=1 are gone", "acks=all are gone", "died of LookupError: no price"):
        assert doubt in text


def test_scheduled_check_that_fails_ends_the_run():
    def has_invoices(s):
        return "there is no invoice"

    async def scenario(s):
        s.at(1, s.check, has_invoices)
        await s.sleep(2)

    assert sim.run(scenario, seed=1).violations == ["has_invoices"]


def test_scheduled_wait_that_times_out_is_a_doubt():
    async def scenario(s):
        s.at(1, s.wait_until, lambda: False, 1)
        await s.sleep(3)

    assert sim.run(scenario, seed=1).error is None
    (doubt,) = take_doubts()
    assert "wait_until) raised" in doubt


def test_check_without_invariants_is_a_doubt():
    async def scenario(s):
        s.check(sim.no_acked_lost)

    assert sim.run(scenario, seed=1, check_invariants=False).error is None
    assert take_doubts() == ["s.check looked at no topic, because the run has check_invariants=False"]


def test_situation_with_a_keyword_argument_must_be_reached_too():
    async def scenario(s):
        sim.sometimes(s.now > 1, situation="a late start")

    assert situations_declared_in(scenario) == ["a late start"]
