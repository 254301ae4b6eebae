"""A `fail_next` or `lose_response` that never fires fails its test, or the fixture that has added it."""

import pytest

pytestmark = pytest.mark.long

OF_TESTS = """
import pytest

@pytest.fixture(scope="session")
def kafka_session_options():
    return {"brokers": 1}

@pytest.mark.kafka(brokers=1)
def test_own(kafka):
    kafka.fail_next("Produce", "NOT_ENOUGH_REPLICAS", topic="order")
    kafka.summary()

@pytest.mark.kafka(brokers=1)
@pytest.mark.asyncio
async def test_async(async_kafka):
    async_kafka.lose_response("Produce", topic="order")

def test_shared(kafka_session):
    kafka_session.fail_next("Fetch", "OFFSET_OUT_OF_RANGE")

def test_innocent(kafka_session):
    pass

def test_skipped(kafka_session):
    kafka_session.fail_next("Produce", "INVALID_RECORD")
    pytest.skip()

def test_failed(kafka_session):
    kafka_session.fail_next("Produce", "INVALID_RECORD")
    assert False
"""

OF_FIXTURE = """
import pytest
from minikafka import KafkaError

@pytest.fixture(scope="module", autouse=True)
def refusal(kafka_session):
    kafka_session.create_topic("orders")
    kafka_session.fail_next("Produce", "INVALID_RECORD", topic="orders")

def test_order(kafka_session):
    with pytest.raises(KafkaError):
        kafka_session.client().produce("orders", 0, [b"coffee"])

def test_menu():
    pass
"""


def test_each_fixture_reports_the_unfired_fault_of_a_passed_test(pytester):
    pytester.makepyfile(test_shop=OF_TESTS)
    result = pytester.runpytest_subprocess("-oasyncio_default_fixture_loop_scope=function")
    result.assert_outcomes(passed=4, errors=3, skipped=1, failed=1)
    result.stdout.fnmatch_lines(
        [
            "*teardown of test_own*",
            "fail_next('Produce', error='NOT_ENOUGH_REPLICAS', topic='order', times=1) never fired*",
            "*teardown of test_async*",
            "lose_response('Produce', topic='order', times=1) never fired*",
            "*teardown of test_shared*",
        ]
    )


def test_fault_of_a_module_fixture_fails_at_its_end_if_no_test_has_met_it(pytester):
    unmet = OF_FIXTURE.replace("def test_order", "def unused").replace("orders", "carts")
    pytester.makepyfile(test_met=OF_FIXTURE, test_unmet=unmet)
    result = pytester.runpytest_subprocess("-pno:asyncio")
    result.assert_outcomes(passed=3, errors=1)
    result.stdout.fnmatch_lines(["in the fixture refusal, fail_next(*topic='carts'*) never fired*"])


@pytest.mark.parametrize(
    ("options", "passed"), [(["-k", "menu"], 1), (["test_shop.py::test_menu"], 1), (["-n2"], 2)], ids=str
)
def test_fault_of_a_module_fixture_is_not_judged_by_a_part_of_its_tests(pytester, options, passed):
    pytester.makepyfile(test_shop=OF_FIXTURE)
    pytester.runpytest_subprocess("-pno:asyncio", *options).assert_outcomes(passed=passed)
