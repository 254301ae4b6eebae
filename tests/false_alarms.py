"""A pytest plugin that fails a correct example if its summary names a cause of duplicates or of a broken order.

It watches the recipes, and the tests of the manual, which run in a temporary folder.
"""

import re
from collections.abc import Generator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
CAUSES = {
    "duplicate": r"wrote (at least )?[\d,]+ duplicate",
    "repeat": r"was sent the same records again",
    "stuck": r"^group .* is stuck at ",
    "rewind": r"^group .*the committed offset went back",
    "aborted": r"reads with read_uncommitted, and was sent",
    "overtaken": r"^\S.* and later ones overtook",
    "split key": r"in more than one partition.*have no order",
}
ON_PURPOSE = {
    "test_uncommitted_records_come_again": {"repeat"},
    "test_unique_keys_make_a_repetition_harmless": {"repeat"},
    "test_lost_response_causes_a_duplicate_unless_idempotent[False-2]": {"duplicate"},
    "test_retry_stores_the_order_twice": {"duplicate"},
    "test_uncommitted_orders_come_again": {"repeat"},
    "test_key_is_in_two_partitions": {"split key"},
}
"""The tests that show a cause, which their summary must therefore name."""


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Read the summary after a test has passed, while its cluster still runs."""
    yield
    if item.path.is_relative_to(ROOT) and item.path.parent != ROOT / "examples" / "recipes":
        return
    fixtures = getattr(item, "funcargs", {})
    cluster = next((fixtures[name] for name in ("kafka", "async_kafka", "kafka_session") if name in fixtures), None)
    if cluster is None or item.config.getoption("--kafka-bootstrap", None):
        return
    summary = cluster.summary()
    named = {name for name, pattern in CAUSES.items() if re.search(pattern, summary, re.MULTILINE)}
    if named != (expected := ON_PURPOSE.get(item.name, set())):
        pytest.fail(f"the summary should name {sorted(expected)}, but names {sorted(named)}:\n{summary}", pytrace=False)
