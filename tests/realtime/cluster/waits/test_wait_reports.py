"""What pytest shows about a wait that has timed out, or has returned with a doubt."""

import pytest

OPTIONS = ("-p", "no:anyio", "--asyncio-mode=auto", "-o", "asyncio_default_fixture_loop_scope=function")

TIMEOUTS = """
import pytest

pytestmark = pytest.mark.kafka(brokers=1, topics=["orders"])

def test_blocking(kafka):
    kafka.wait_consumed("billing", 0)

def test_predicate(kafka):
    try:
        kafka.wait_until(lambda: False, 0)
    finally:
        kafka.produce("orders", "late")

async def test_async(async_kafka):
    await async_kafka.wait_for_reader("orders", 0)
"""

DOUBT = """
import pytest
from aiokafka import AIOKafkaConsumer

@pytest.mark.kafka(brokers=1, topics=["orders"])
async def test_paused(async_kafka):
    async with AIOKafkaConsumer("orders", bootstrap_servers=async_kafka.bootstrap_servers, group_id="billing") as paused:
        paused.pause(*paused.assignment())
        await async_kafka.wait_for_group("billing", timeout=0.2)
"""

PHASES = """
import pytest

pytestmark = pytest.mark.kafka(brokers=1, topics=["orders"])

@pytest.fixture
def before(kafka):
    kafka.wait_for_records("orders", 0)

@pytest.fixture
def after(kafka):
    yield
    kafka.wait_for_records("orders", 0)

def test_setup(before):
    pass

def test_call(kafka):
    kafka.wait_for_records("orders", 0)

def test_teardown(after):
    pass

def test_without_doubt(kafka):
    pass

def test_own_failure(before):
    assert "coffee" == "tea"
"""


@pytest.mark.wide
@pytest.mark.parametrize("style", ["short", "long"])
def test_timeout_shows_the_state_once_and_no_frame_of_minikafka(pytester, style):
    pytester.makepyfile(TIMEOUTS)
    result = pytester.runpytest_inprocess(*OPTIONS, "-rN", f"--tb={style}")
    result.assert_outcomes(failed=3)
    output = result.stdout.str()
    assert output.count("isr=1, 0 records") == 3
    assert output.count("isr=1, 1 record") == 1
    assert "minikafka/" not in output.partition("FAILURES")[2].replace("\\", "/")


@pytest.mark.long
@pytest.mark.parametrize("workers", ["0", "1"])
def test_closing_summary_names_a_wait_with_a_doubt(pytester, workers):
    pytester.makepyfile(DOUBT)
    result = pytester.runpytest_subprocess(*OPTIONS, "-n", workers)
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(
        ["*= Kafka waits that returned with a doubt =*", "wait_for_group returned, but *'billing'*", "*::test_paused"]
    )


@pytest.mark.long
def test_doubt_is_no_python_warning(pytester):
    pytester.makepyfile(PHASES)
    pytester.runpytest_inprocess(*OPTIONS, "-Werror", "-k", "not own_failure").assert_outcomes(passed=4, warnings=0)


@pytest.mark.long
@pytest.mark.parametrize("workers", ["0", pytest.param("1", marks=pytest.mark.long)])
def test_kafka_strict_fails_a_test_for_a_doubt_in_any_phase(pytester, workers):
    pytester.makepyfile(PHASES)
    result = pytester.runpytest_subprocess(*OPTIONS, "--kafka-strict", "-n", workers)
    result.assert_outcomes(passed=2, failed=3, errors=1)
    reason = "--kafka-strict: wait_for_records returned, but a count of 0 *"
    result.stdout.fnmatch_lines(
        ["*teardown of test_teardown _*", reason, "*_ test_setup _*", reason, "*_ test_call _*", reason, "E*'tea'"]
    )


@pytest.mark.long
@pytest.mark.parametrize("workers", ["0", "1"])
def test_kafka_strict_tolerates_a_commit_beyond_the_end_of_the_log_but_lists_it(pytester, workers):
    pytester.makepyfile("""
        from confluent_kafka import Consumer, TopicPartition

        def test_skip_ahead(kafka):
            kafka.create_topic("orders")
            consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing"})
            consumer.commit(offsets=[TopicPartition("orders", 0, 100)], asynchronous=False)
            consumer.close()
            kafka.wait_consumed("billing")
    """)
    result = pytester.runpytest_subprocess(*OPTIONS, "--kafka-strict", "-n", workers)
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["wait_consumed returned, but *offset 100 in orders-0*--kafka-strict tolerates*"])
