"""The Records view: a search pages or follows, begins again when its topic changes, and hides nothing."""

import json
import zlib
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

from minikafka import Cluster
from minikafka.cluster.client.write_rules import PARTITIONERS
from minikafka.http.server import HttpServer
from tests.browser.conftest import leave
from tests.browser.test_console import opened
from tests.support.running_up import Up

pytestmark = pytest.mark.browser

SEARCH = "**/v1/topics/orders/search"


@pytest.fixture
def kafka() -> Iterator[Cluster]:
    """Three brokers and a registry."""
    with Cluster(3, schema_registry=True) as found:
        yield found


@pytest.fixture
def up(kafka: Cluster, page: Any, complaints: list[str]) -> Iterator[Up]:
    """The HTTP API of the cluster. The browser logs each refused request, which these tests cause."""
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)
        leave(page)
    complaints[:] = [said for said in complaints if "Failed to load resource" not in said]


def says(page: Any, *parts: str) -> None:
    """Wait until the search rests, and its line has all the parts."""
    has_all = """(parts) => {
        const line = document.getElementById("read-about").textContent;
        return !line.startsWith("Reading") && parts.every((part) => ` ${line}`.includes(` ${part}`));
    }"""
    try:
        page.wait_for_function(has_all, arg=list(parts))
    except Exception as error:
        raise AssertionError(f"{parts} are not in: {page.text_content('#read-about')}") from error


def listed(page: Any) -> list[str]:
    """Return the values of the rows."""
    values: list[str] = page.locator("#records summary .value").all_text_contents()
    return values


def follow(page: Any, up: Up, text: str = "") -> None:
    opened(page, up, f"records/orders//{text}")
    page.wait_for_selector("#write:enabled")
    page.click("#follow")
    says(page)


def test_follow_begins_again_when_its_topic_changes(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("orders")
    kafka.create_topic("other")
    follow(page, up)
    kafka.produce("orders", ["old"] * 3)
    says(page, "3 records")
    kafka.delete_topic("orders")
    says(page, "There is no topic orders.")
    assert listed(page) == []
    kafka.create_topic("orders")
    kafka.produce("orders", "new")
    says(page, "1 record")
    up.ask("/v1/topics/orders/partitions", {"partitions": 3})
    for number in (1, 2):
        kafka.produce("orders", f"in {number}", partition=number)
    says(page, "3 records", "the topic now has 3 partitions")
    assert sorted(listed(page)) == ["in 1", "in 2", "new"]
    assert page.request.delete(f"{up.url}/v1/topics/orders/records").ok
    says(page, "0 records", "were deleted")
    assert listed(page) == []


def test_list_drops_the_records_that_a_restore_has_replaced(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("orders")
    kafka.produce("orders", "kept")
    snapshot = kafka.snapshot()
    kafka.produce("orders", "undone")
    opened(page, up, "records/orders")
    says(page, "2 records")
    kafka.restore(snapshot)
    says(page, "1 record", "a snapshot was restored")
    assert listed(page) == ["kept"]


def test_records_view_replaces_a_lost_record_with_the_new_one_at_its_offset(page: Any) -> None:
    """The end of the partition is the same before and after."""
    with Cluster(2, controllers=1) as kafka, HttpServer(kafka) as server:
        kafka.create_topic("orders", replication_factor=2)
        leader = kafka.leader("orders", 0)
        (follower,) = set(kafka.brokers) - {leader}
        kafka.stop(follower)
        kafka.produce("orders", "lost")
        opened(page, Up(kafka.bootstrap_servers, server.url), "records/orders")
        says(page, "1 record")
        kafka.stop(leader)
        kafka.restart(follower)
        kafka.elect_leader("orders", 0, unclean=True)
        kafka.produce("orders", "instead")
        says(page, "read again")
        page.click("#follow")
        page.wait_for_selector("#records >> text=instead")
        assert listed(page) == ["instead"]
        leave(page)


def test_more_ends_follow_and_reaches_what_arrived_in_another_view(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("orders")
    values = [f"hit {n}" if n % 100 == 0 else "other" for n in range(12_000)]
    kafka.produce("orders", values[:6_000])
    follow(page, up, "hit")
    says(page, "50 matches", "older offsets not read")
    page.click("nav >> text=Groups")
    kafka.produce("orders", values[6_000:])
    page.click("nav >> text=Records")
    page.wait_for_selector("#records >> text=hit 11900")
    for total in ("100 matches", "120 matches in 12,000 records"):
        page.click("#more:text-is('More')")
        says(page, total)
    assert page.get_attribute("#follow", "aria-pressed") == "false"
    assert listed(page) == [value for value in reversed(values) if value != "other"]
    assert page.is_hidden("#more")


def test_unavailable_partition_is_named_until_it_is_searched(page: Any, kafka: Cluster, up: Up) -> None:
    """First while paging, and then while following."""
    kafka.create_topic("orders", partitions=3, replication_factor=1)
    for number in range(3):
        kafka.produce("orders", ["hit"] * 30, partition=number)
    broker = kafka.leader("orders", 1)
    kafka.stop(broker)
    opened(page, up, "records/orders//hit")
    says(page, "50 matches", "without partition 1")
    page.click("#more")
    says(page, "60 matches", "without partition 1")
    page.click("#more")
    says(page, "60 matches", "partition 1 is unavailable")
    kafka.restart(broker)
    kafka.wait_for_leader("orders", 1)
    page.click("#more")
    says(page, "90 matches in 90 records")
    assert "partition" not in page.text_content("#read-about")

    kafka.stop(broker)
    page.click("#follow")
    kafka.produce("orders", "hit meanwhile", partition=0)
    page.wait_for_selector("#records >> text=meanwhile")
    says(page, "without partition 1")
    kafka.restart(broker)
    says(page, "partition 1 is available again")
    assert "without" not in page.text_content("#read-about")


def test_follow_repeats_a_failed_request(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("orders")
    follow(page, up)
    page.route(SEARCH, lambda route: route.abort())
    kafka.produce("orders", "late")
    says(page, "NOT CONNECTED")
    page.unroute(SEARCH)
    says(page, "1 record")
    assert "NOT CONNECTED" not in page.text_content("#read-about")


def test_record_search_counts_all_matches_although_it_displays_only_some(
    page: Any, kafka: Cluster, up: Up, shot: Callable[[str], None]
) -> None:
    """Each record counts once, also if more arrive while a burst is read."""
    kafka.create_topic("orders")
    follow(page, up, "hit")
    values = [f"hit {n}" if n % 4 == 0 else "other" for n in range(10_000)]
    for start in range(0, len(values), 2_000):
        kafka.produce("orders", values[start : start + 2_000])
        page.wait_for_selector("#records details")
    says(page, "2,500 matches in 10,000 records", "only the newest 1,000 are listed")
    hits = [value for value in reversed(values) if value != "other"]
    assert listed(page) == hits[:1_000]
    shot("dropped")
    page.click("#more")
    says(page, "1,050 matches", "only the last 1,000 are listed")
    assert listed(page) == hits[50:1_050]


def test_burst_that_exceeds_the_list_leaves_no_gap(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("orders")
    follow(page, up)
    kafka.produce("orders", [str(n) for n in range(3_000)])
    says(page, "50 records", "2,950 older offsets not read", "more records arrived than the list holds")
    kafka.produce("orders", [str(n) for n in range(3_000, 3_070)])
    says(page, "120 records")
    assert listed(page) == [str(n) for n in reversed(range(2_950, 3_070))]


def test_tombstone_differs_from_the_text_null(page: Any, kafka: Cluster, up: Up, shot: Callable[[str], None]) -> None:
    kafka.create_topic("orders")
    kafka.produce("orders", [("a", None), ("b", "null"), "without a key"])
    opened(page, up, "records/orders//null")
    says(page, "2 matches in 3 records")
    for offset, is_tombstone in ((0, True), (1, False)):
        page.click(f'#records [data-offset="{offset}"] summary')
        assert ("tombstone" in page.inner_text(f'#records [data-offset="{offset}"] .whole')) == is_tombstone
    shot("tombstone")


def test_produce_opens_fresh_and_sends_once(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("orders")
    opened(page, up, "records/orders")
    page.click("#write")
    page.fill("#key", "k")
    page.check("#tombstone")
    page.dblclick("#produce [type=submit]", delay=150)
    page.wait_for_selector("#produced:text('offset 0')")
    page.keyboard.press("Escape")
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as registry:
        registry.register_schema("orders-value", Schema(json.dumps("string"), "AVRO"))
    page.click("#write")
    page.wait_for_selector("#produce")
    assert (page.input_value("#key"), page.is_checked("#tombstone")) == ("", False)
    assert page.input_value("#value-schema") == "orders-value"
    assert len(kafka.records("orders")) == 1


def test_tombstone_reaches_the_partition_of_its_key(
    page: Any, kafka: Cluster, up: Up, shot: Callable[[str], None]
) -> None:
    """The dialog offers the partitioners of the command line, and the server refuses the wrong default."""
    kafka.create_topic("orders", partitions=4)
    for key in (b"%d" % number for number in range(20)):
        kafka.produce("orders", "first", key=key, partition=zlib.crc32(key) % 4)
    opened(page, up, "records/orders")
    page.click("#write")
    page.fill("#key", "7")
    assert page.eval_on_selector_all("#partitioner option", "all => all.map(one => one.value)") == ["", *PARTITIONERS]
    page.check("#tombstone")
    page.click("#produce [type=submit]")
    page.wait_for_selector("#produced:text('choose the partitioner \"librdkafka\"')")
    shot("partitioner")
    page.select_option("#partitioner", "librdkafka")
    page.click("#produce [type=submit]")
    page.wait_for_selector(f"#produced:text('Sent to partition {zlib.crc32(b'7') % 4}')")


def test_expanded_record_shows_its_history_with_the_client_id_escaped(
    page: Any, kafka: Cluster, up: Up, shot: Callable[[str], None]
) -> None:
    kafka.create_topic("orders")
    for _ in range(2):
        kafka.client(client_id="<b>shop</b>").produce("orders", 0, [b"one coffee"])
    opened(page, up, "records/orders")
    page.click("#records details[data-offset='1'] summary")
    page.wait_for_selector(".record-history >> text=a duplicate of orders-0 offset 0")
    assert "written by <b>shop</b> with acks=all" in page.inner_text(".record-history")
    shot("history")
