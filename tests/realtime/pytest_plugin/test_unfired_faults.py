"""A fault that never fires fails its test, or the fixture that has added it."""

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


IN_BLOCKS_AND_OF_THE_REGISTRY = """
from urllib.error import HTTPError
from urllib.request import urlopen
import pytest

@pytest.fixture(scope="session")
def kafka_session_options():
    return {"brokers": 1, "schema_registry": True}

def meet_error(kafka):
    with pytest.raises(HTTPError, match="503"):
        urlopen(kafka.schema_registry_url + "/subjects")

def test_wrong_block(kafka_session):
    with kafka_session.fail_next("Produce", "INVALID_RECORD"):
        pass

def test_wrong_registry(kafka_session):
    kafka_session.fail_schema_registry(503, times=1)

def test_wrong_replaced(kafka_session):
    kafka_session.fail_schema_registry(429, times=1)
    kafka_session.fail_schema_registry(503, times=2)
    meet_error(kafka_session)

def test_skipped(kafka_session):
    kafka_session.fail_schema_registry(503, times=1)
    with kafka_session.fail_next("Produce", "INVALID_RECORD"):
        pytest.skip()

def test_waived(kafka_session):
    with kafka_session.fail_next("Produce", "INVALID_RECORD") as fault:
        kafka_session.fail_schema_registry(503, times=1)
    assert fault.fired == 0
    kafka_session.heal_schema_registry()
    kafka_session.fail_schema_registry(503)

class TestWithFixture:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def error(cls, kafka_session):
        kafka_session.fail_schema_registry(503, times=1)

    def test_without_registry(self, kafka_session):
        kafka_session.create_topic("orders")

    @pytest.mark.parametrize("again", range(2))
    def test_with_registry(self, kafka_session, again):
        meet_error(kafka_session)
"""


def test_fault_in_a_block_or_of_the_registry_fails_only_the_test_that_has_not_met_it(pytester):
    pytester.makepyfile(test_shop=IN_BLOCKS_AND_OF_THE_REGISTRY)
    result = pytester.runpytest_subprocess("-pno:asyncio")
    result.assert_outcomes(passed=7, errors=3, skipped=1)
    result.stdout.fnmatch_lines(
        [
            "*teardown of test_wrong_block*",
            "fail_next('Produce', error='INVALID_RECORD', times=1) never fired*",
            "*teardown of test_wrong_registry*",
            "fail_schema_registry(status=503, times=1) never fired*",
            "*teardown of test_wrong_replaced*",
            "fail_schema_registry(status=429, times=1) never fired*",
        ]
    )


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
