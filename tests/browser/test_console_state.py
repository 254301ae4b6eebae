"""The console shows the cluster as it is: after a reload, a lost connection, and each kind of change."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from minikafka import Cluster, HttpServer
from tests.browser.conftest import leave
from tests.support.running_up import running

pytestmark = pytest.mark.browser

expect = pytest.importorskip("playwright.sync_api").expect

GAP = "#history-drawing rect:has(title:text-is('not connected'))"
SOON = {"broker.heartbeat.interval.ms": 200, "broker.session.timeout.ms": 1500, "replica.lag.time.max.ms": 1500}


@contextmanager
def watching(page: Any, cluster: Cluster) -> Iterator[Cluster]:
    """Run a cluster with its console open, and the partitions of `orders` shown."""
    with cluster, HttpServer(cluster) as server:
        page.goto(server.url)
        page.click('[data-topic="orders"] .toggle')
        yield cluster
        leave(page)


def count(page: Any, name: str) -> Any:
    """Return the element with a count in the page's header."""
    return page.locator(f"#counts dt:text-is('{name}') + dd")


def card(page: Any, broker: int) -> Any:
    return page.locator(f'#brokers [data-broker="{broker}"]')


def cell(page: Any, broker: int) -> Any:
    return page.locator(f'[data-partition="orders-0"] [data-broker="{broker}"]')


def forget_network_errors(complaints: list[str]) -> None:
    complaints[:] = [said for said in complaints if "Failed to load resource" not in said]


def test_page_that_was_loaded_while_all_brokers_were_down_learns_the_topics(page: Any) -> None:
    with watching(page, Cluster(3, SOON, topics=["orders"])) as cluster:
        for broker in (1, 2, 3):
            cluster.crash(broker)
        page.reload()
        page.check("#problems")
        expect(page.locator("#no-rows")).to_contain_text("unknown, because no broker is running")
        cluster.restart(1)
        expect(page.locator("#no-rows")).to_contain_text("unknown, because no running broker has loaded")
        expect(count(page, "Under-replicated")).to_have_text("–")
        cluster.restart(2)
        cluster.restart(3)
        expect(page.locator("#no-rows")).to_contain_text("No problems")
        cluster.stop(1)
        expect(page.locator('[data-topic="orders"]')).to_contain_text(re.compile("3 replicas.*1 under-replicated"))


def test_cards_follow_added_moved_and_retired_brokers(page: Any) -> None:
    with watching(page, Cluster(3, topics=["orders"])) as cluster:
        added = cluster.add_broker()
        expect(card(page, added)).to_contain_text(f":{cluster.overview().brokers[-1].port}")
        cluster.stop(2)
        cluster.restart(2, port=0)
        expect(card(page, 2)).to_contain_text(cluster.bootstrap_servers.split(",")[1])
        cluster.retire_broker(added)
        expect(page.locator("#brokers h3")).to_have_text(["Broker 1", "Broker 2", "Broker 3"])
        expect(page.locator('[data-partition="orders-0"] .cell')).to_have_count(3)


def test_each_network_fault_is_shown_and_can_be_healed(page: Any) -> None:
    with watching(page, Cluster(3, topics=["orders"])) as cluster:
        faults: dict[str, Callable[[], None]] = {
            "clients → 1 cut": lambda: cluster.network.partition("clients", 1, oneway=True),
            "1 ↔ 2 slow": lambda: cluster.network.set_link(2, 1, latency=0.001),
            "connects of clients to broker 3 began to get no answer": lambda: cluster.network.drop_connects(3),
        }
        for chip, inject in faults.items():
            inject()
            expect(page.locator("#cuts .pill")).to_have_text([chip])
            page.click("#heal")
            expect(page.locator("#heal")).to_be_disabled()
            expect(page.locator("#cuts .pill")).to_have_count(0)


def test_replicas_have_their_true_states(page: Any, shot: Callable[[str], None]) -> None:
    with watching(page, Cluster(3, SOON, controllers=1, topics=["orders"])) as cluster:
        leader, paused, isolated = cluster.describe("orders", 0).replicas
        cluster.pause(paused)
        cluster.isolate(isolated)
        expect(cell(page, paused)).to_have_text("out of sync")
        expect(cell(page, isolated)).to_have_text("out of sync")
        cluster.crash(isolated)
        expect(cell(page, isolated)).to_have_text("down")
        cluster.restart(isolated)
        expect(cell(page, isolated)).to_have_text("out of sync")
        cluster.pause(4)  # the controller cannot replace the leader
        cluster.crash(leader)
        expect(cell(page, leader)).to_have_text("leader, down")
        expect(count(page, "Leaderless")).to_have_text("1")
        expect(page.locator('[data-topic="orders"] .pill')).to_have_text("1 offline")
        shot("true-states")


def test_only_a_broker_with_frozen_metadata_is_marked_stale_and_offers_thaw(page: Any) -> None:
    with watching(page, Cluster(2, topics=["orders"])) as cluster:
        cluster.freeze_metadata(2)
        expect(card(page, 2).get_by_text("stale metadata")).to_be_visible()
        expect(card(page, 1).get_by_text("stale metadata")).to_be_hidden()
        expect(page.locator('#brokers [data-act="thaw-metadata"]')).to_have_count(1)
        page.click('[aria-label="More faults of broker 2"]')
        page.click('[aria-label="Thaw metadata broker 2"]')
        expect(card(page, 2).get_by_text("stale metadata")).to_be_hidden()


def test_page_without_a_connection_says_so_and_follows_another_cluster(
    page: Any, complaints: list[str], shot: Callable[[str], None]
) -> None:
    with running("--topic", "orders") as up:
        page.goto(f"{up.url}/#history")
        expect(page.locator("#history-partition option")).to_have_text(["orders-0"])
        page.click('.views [href^="#replicas"]')
        expect(page.locator("#lanes")).to_be_visible()
    expect(page.locator("#quorum")).to_contain_text("no connection")
    expect(page.locator("#lanes")).to_be_hidden()
    expect(count(page, "Brokers")).to_have_text("–")
    page.click('.views [href^="#cluster"]')
    expect(page.locator("#brokers .head .pill:visible")).to_have_text(["unknown"] * 3)
    shot("disconnected")
    page.click('.views [href^="#history"]')
    expect(page.locator(GAP)).to_have_count(1)
    with running("--topic", "payments", "--brokers", "1", "--http-port", up.url.rpartition(":")[2]):
        expect(page.locator("#history-partition option")).to_have_text(["orders-0", "payments-0"])
        expect(count(page, "Brokers")).to_have_text("1/1 up")
        expect(page.locator("#quorum")).to_be_hidden()
        leave(page)
    forget_network_errors(complaints)


def test_history_keeps_a_gap_for_the_time_in_which_the_cluster_was_stopped(
    page: Any, complaints: list[str], shot: Callable[[str], None], tmp_path: Path
) -> None:
    options = ("--topic", "orders", "--data", str(tmp_path))
    with running(*options) as up:
        page.goto(f"{up.url}/#history")
        expect(page.locator("#history-partition option")).to_have_text(["orders-0"])
    expect(page.locator(GAP)).to_have_count(1)
    with running(*options, "--http-port", up.url.rpartition(":")[2]):
        expect(count(page, "Brokers")).to_have_text("3/3 up")
        # The gap has ended once a leader's bar reaches beyond it.
        page.wait_for_function(
            """() => {
                const right = (words) => Math.max(...[...document.querySelectorAll("#history-drawing rect")]
                    .filter((bar) => words.test(bar.textContent)).map((bar) => bar.getBoundingClientRect().right));
                return right(/^not connected$/) > 0 && right(/leads|leader/) > right(/^not connected$/) + 20;
            }"""
        )
        shot("history-gap")
        leave(page)
    forget_network_errors(complaints)


def test_history_catches_up_with_what_happened_while_only_the_page_was_away(page: Any, complaints: list[str]) -> None:
    with running("--topic", "orders") as up:
        page.goto(f"{up.url}/#history")
        page.fill("#history-search", "broker 3 paused")
        page.route("**/v1/events*", lambda route: route.abort())
        page.evaluate("window.stop()")
        expect(page.locator(GAP)).to_have_count(1)
        up.ask("/v1/brokers/3/pause", {})
        up.ask("/v1/brokers/3/resume", {})
        page.unroute("**/v1/events*")
        expect(page.locator("#history-events li").first).to_contain_text("paused")
        expect(page.locator(GAP)).to_have_count(0)
        leave(page)
    forget_network_errors(complaints)
