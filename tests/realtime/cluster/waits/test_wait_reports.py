"""What pytest shows about a wait that has timed out."""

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
