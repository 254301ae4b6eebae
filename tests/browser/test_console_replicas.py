"""The page of a partition: its own controls play the stories, and what it draws equals the logs."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from minikafka import Cluster
from minikafka.core.records.batch import split_batches
from minikafka.http.server import HttpServer
from tests.browser.conftest import leave
from tests.house.tree import ROOT
from tests.support.patience import PATIENCE_S
from tests.support.running_up import running

pytestmark = pytest.mark.browser

EVIL = "<img src=x onerror=alert(1)>"
CONFIG = {"broker.heartbeat.interval.ms": 200, "broker.session.timeout.ms": 3_000, "replica.lag.time.max.ms": 300_000}
# Offsets come from the positions on the screen, so that a shape in the wrong place fails the test.
DRAWN = """() => {
    const ticks = [...document.querySelectorAll("#log-axis .tick")];
    const first = ticks[0].getBoundingClientRect();
    const at = (x) => Number(ticks[0].textContent) + Math.round((x - first.left) / first.width) + 0;
    const left = (element) => at(element.getBoundingClientRect().left);
    return Object.fromEntries([...document.querySelectorAll("#lanes .lane")].map((lane) => [lane.dataset.replica, {
        records: [...lane.querySelectorAll(".entry")].map((entry) => [left(entry), entry.textContent]),
        role: lane.querySelector(".pill").textContent,
        watermark: lane.dataset.state === "down" ? null : left(lane.querySelector(".watermark")),
    }]));
}"""


class Controls:
    """Uses the controls of the page."""

    def __init__(self, page: Any) -> None:
        self.page = page

    def press(self, selector: str) -> None:
        """Use a control with the keyboard."""
        self.page.wait_for_selector(f"{selector}:enabled")
        self.page.press(selector, "Enter")

    def fault(self, label: str, broker: int) -> None:
        self.press(f'#lanes [aria-label="{label} broker {broker}"]')
        self.page.wait_for_selector(f'[data-replica="{broker}"][data-state={"up" if label == "Restart" else "down"}]')

    def write(self, value: str, acks: int, offset: int) -> None:
        self.page.fill("#log-value", value)
        self.page.select_option("#log-acks", str(acks))
        self.press("#log-value")
        self.page.wait_for_selector(f"#log-written:has-text('Acknowledged at offset {offset} (')")

    def cut(self, leader: int, *followers: int) -> None:
        self.press("#log-choice .cut")
        self.page.check(f'#side-a input[value="{leader}"]')
        for follower in followers:
            self.page.check(f'#side-b input[value="{follower}"]')
        self.press("#cut-dialog [type=submit]")
        self.page.wait_for_selector("#log-choice .cuts .pill")

    def offsets(self, broker: int, mark: str) -> list[int]:
        """Return the offsets that are drawn as uncommitted, or as diverging."""
        entries = self.page.locator(f'[data-replica="{broker}"] .entry[data-{mark}]')
        return entries.evaluate_all("(all) => all.map((each) => Number(each.dataset.offset))")


class Story(Controls):
    """Acts through the page, and compares the page with the logs that Python reads."""

    def __init__(self, page: Any, cluster: Cluster) -> None:
        super().__init__(page)
        self.cluster = cluster
        self.replicas = cluster.describe("orders", 0).replicas
        self._records: dict[int, list[list[Any]]] = {}

    def _expected(self) -> dict[str, Any]:
        """Return the lanes. A broker that is down keeps the records that it had at the last step."""
        state = self.cluster.describe("orders", 0)
        for broker in state.replica_states:
            data = self.cluster.log_bytes(broker, "orders", 0)
            batches = split_batches(memoryview(data)) if data else []
            self._records[broker] = [[batch.base_offset, f"e{batch.leader_epoch}"] for batch in batches]
        roles = dict.fromkeys(state.elr, "eligible") | dict.fromkeys(state.isr, "in ISR") | {state.leader: "leader"}
        watermarks = {broker: replica.high_watermark for broker, replica in state.replica_states.items()}
        return {
            str(broker): {
                "records": self._records.get(broker),
                "role": roles.get(broker, "out of ISR"),
                "watermark": watermarks.get(broker),
            }
            for broker in self.replicas
        }

    def check(self, *ends: int) -> None:
        """Wait until the logs have these ends, in the order of the replicas, and the page shows them."""
        for _ in range(int(PATIENCE_S * 10)):
            expected = self._expected()
            actual_ends = tuple(len(self._records.get(broker, ())) for broker in self.replicas)
            drawn = self.page.evaluate(DRAWN)
            if (actual_ends, drawn) == (ends, expected):
                return
            self.page.wait_for_timeout(100)
        assert (actual_ends, drawn) == (ends, expected)

    def wait_for_leader(self, *brokers: int | None) -> None:
        self.cluster.wait_until(lambda: self.cluster.leader("orders", 0) in brokers, PATIENCE_S)


@pytest.fixture
def story(page: Any) -> Iterator[Story]:
    with story_of(page, Cluster(3, CONFIG, controllers=1, topics=["orders"])) as story:
        yield story


@contextmanager
def story_of(page: Any, cluster: Cluster) -> Iterator[Story]:
    """The page of a partition with one record, reached from the table of topics."""
    with cluster, HttpServer(cluster) as server:
        page.goto(server.url)
        page.click('[data-topic="orders"] .toggle')
        page.click('[aria-label="Replicas of orders-0"]')
        story = Story(page, cluster)
        story.write("one coffee", -1, 0)
        story.check(*[1] * len(story.replicas))
        yield story
        leave(page)


def test_lagging_follower_holds_the_high_watermark_back(story: Story, shot: Callable[[str], None]) -> None:
    leader, slow, _ = story.replicas
    story.cut(leader, slow)
    story.write("one tea", 1, 1)
    story.write("one cake", 1, 2)
    story.check(3, 1, 3)
    assert story.offsets(leader, "uncommitted") == [1, 2]
    shot("replicas-lagging")
    story.press("#log-choice .heal")
    story.page.wait_for_selector("#readers >> text=last stable offset 3")
    story.check(3, 3, 3)
    assert story.offsets(leader, "uncommitted") == []


def test_clean_failover_loses_a_record_with_acks_1(story: Story, shot: Callable[[str], None]) -> None:
    leader, *followers = story.replicas
    story.cut(leader, *followers)
    story.write("lost", 1, 1)
    story.check(2, 1, 1)
    story.fault("Crash", leader)
    story.wait_for_leader(*followers)
    story.write("kept", -1, 1)
    story.check(2, 2, 2)
    assert story.offsets(leader, "diverges") == story.offsets(leader, "uncommitted") == [1]
    shot("replicas-diverged")
    for broker, value in ((leader, "lost"), (followers[0], "kept")):
        story.page.focus(f'[data-replica="{broker}"] [data-offset="0"]')
        story.page.keyboard.press("ArrowRight")
        story.page.keyboard.press("Enter")
        story.page.wait_for_selector(f"#entry pre:text-is('{value}')")
        shot("replicas-record")
        story.page.keyboard.press("Escape")
    story.press("#log-choice .heal")
    story.fault("Restart", leader)
    story.page.wait_for_selector(f".lost:not([data-committed]) >> text=broker {leader} discarded offset 1, which the")
    story.check(2, 2, 2)
    story.press("#elect-preferred")
    story.wait_for_leader(leader)
    story.check(2, 2, 2)


def test_unclean_election_loses_the_offsets_that_it_announces(story: Story, shot: Callable[[str], None]) -> None:
    page = story.page
    leader, stale, other = story.replicas
    story.fault("Stop", stale)
    assert page.evaluate("document.activeElement.ariaLabel") == f"Restart broker {stale}"
    story.write("one tea", -1, 1)
    story.check(2, 1, 2)
    story.fault("Stop", other)
    story.write("one cake", -1, 2)
    story.check(3, 1, 2)
    story.fault("Crash", leader)
    story.wait_for_leader(None)
    story.fault("Restart", stale)
    story.press("#elect-unclean")
    page.wait_for_selector(f"#sure-about >> text=broker {stale} the leader, and loses the committed offsets 1 to 2.")
    story.check(3, 1, 2)
    shot("replicas-warning")
    story.press("#sure-yes")
    story.wait_for_leader(stale)
    story.write("one juice", -1, 1)
    story.check(3, 2, 2)
    assert (story.offsets(leader, "diverges"), story.offsets(other, "diverges")) == ([1, 2], [1])
    story.fault("Restart", leader)
    page.wait_for_selector(f".lost[data-committed] >> text=broker {leader} discarded offsets 1 to 2, which had been")
    story.check(2, 2, 2)
    assert [record.value for record in story.cluster.records("orders")] == [b"one coffee", b"one juice"]
    page.set_viewport_size({"width": 800, "height": 800})
    page.emulate_media(color_scheme="dark")
    story.check(2, 2, 2)
    assert page.evaluate("document.documentElement.scrollWidth") <= 800
    shot("replicas-narrow-dark")
    page.click('.views [href="#history"]')
    page.fill("#history-offset", "1")
    page.wait_for_selector(f"#history-story .bad >> text=broker {leader} discarded offsets 1 to 2")


def test_second_unclean_election_announces_only_its_own_loss(story: Story) -> None:
    first, second, third = story.replicas
    for follower in (second, third):
        story.fault("Stop", follower)
    for leader, successor, offsets, loss in (
        (first, second, (1, 2), "offsets 1 to 2"),
        (second, third, (1,), "offset 1"),
    ):
        for offset in offsets:
            story.write("one tea", -1, offset)
        story.fault("Crash", leader)
        story.wait_for_leader(None)
        story.fault("Restart", successor)
        story.press("#elect-unclean")
        story.page.wait_for_selector(
            f"#sure-about >> text=broker {successor} the leader, and loses the committed {loss}."
        )
        story.press("#sure-yes")
        story.wait_for_leader(successor)


def test_lost_quorum_is_explained_above_every_view(page: Any, shot: Callable[[str], None]) -> None:
    with story_of(page, Cluster(3, topics=["orders"])) as story:
        leader, follower, _ = story.replicas
        story.fault("Stop", follower)
        story.fault("Crash", leader)
        page.wait_for_selector("#quorum")
        shot("replicas-without-quorum")
        page.set_viewport_size({"width": 400, "height": 800})
        for view in ("events", "cluster", "replicas"):
            page.click(f'.views [href="#{view}"]')
            assert f"{min(leader, follower)}" in page.inner_text("#quorum")
            assert page.is_visible("#quorum")


def test_page_does_not_claim_to_know_the_topics_while_all_brokers_are_down(page: Any) -> None:
    with Cluster(1, topics=["orders"]) as cluster, HttpServer(cluster) as server:
        cluster.crash(1)
        page.goto(server.url)
        for view, line in (("cluster", "no-rows"), ("records", "read-about"), ("replicas", "log-problem")):
            page.click(f'.views [href="#{view}"]')
            page.wait_for_selector(f"#{line} >> text=The topics are unknown, because no broker is running.")
        cluster.restart(1)
        page.wait_for_selector("#log-title:text-is('orders-0')")
        leave(page)


def test_refused_write_names_its_error_once(page: Any, complaints: list[str]) -> None:
    with story_of(page, Cluster(2, {"min.insync.replicas": 2}, controllers=1, topics=["orders"])) as story:
        story.fault("Stop", story.replicas[1])
        story.press("#log-value")
        page.wait_for_selector("#log-written >> text=NOT_ENOUGH_REPLICAS")
        assert page.inner_text("#log-written").count("NOT_ENOUGH_REPLICAS") == 1
    complaints[:] = [each for each in complaints if "503" not in each]


def test_recipe_for_a_lagging_follower_loses_the_record(page: Any) -> None:
    options = re.search(
        r"To make a follower lag, run `minikafka up (.+?)`", (ROOT / "docs/guides/console.md").read_text("utf-8")
    )
    with running(*options[1].split(), config=()) as up:
        page.goto(f"{up.url}/#replicas")
        page.wait_for_selector("#lanes .lane >> nth=2")
        leader = up.ask("/v1/topics/orders/partitions/0/replicas")["leader"]
        story = Controls(page)
        story.cut(leader, *({1, 2, 3} - {leader}))
        story.write("lost", 1, 0)
        story.fault("Crash", leader)
        page.wait_for_selector(f'[data-replica="{leader}"] .entry[data-diverges]')
        story.press("#log-choice .heal")
        story.fault("Restart", leader)
        page.wait_for_selector(f".lost >> text=broker {leader} discarded offset 0")
        leave(page)


def test_long_log_shows_its_end_in_detail_and_joins_narrow_epochs(story: Story) -> None:
    page = story.page
    for broker in story.replicas[1:]:
        story.cluster.move_leader("orders", 0, broker)
        story.cluster.produce("orders", b"one tea")
    story.cluster.produce("orders", [b"%d" % offset for offset in range(3, 10_000)])
    lane = f'[data-replica="{story.replicas[0]}"]'
    page.wait_for_selector(f'{lane} [data-offset="9999"]:not([data-uncommitted])')
    first = int(page.get_attribute(f"{lane} .entry >> nth=0", "data-offset"))
    assert 9_960 <= first < 9_999
    assert page.locator(f"{lane} .stretch").evaluate_all("(all) => all.map((each) => each.title)") == [
        "offsets 0 to 1: leader epochs 0 to 1, committed",
        f"offsets 2 to {first - 1:,}: leader epoch 2, committed",
    ]
    page.fill("#log-offset", "5000")
    page.click(f'{lane} [data-offset="5001"]')
    assert page.inner_text("#entry pre >> nth=0") == "5001"


def test_transactions_and_groups_are_drawn_and_their_markup_stays_text(
    story: Story, shot: Callable[[str], None]
) -> None:
    from confluent_kafka import Consumer, Producer, TopicPartition

    page = story.page
    address = {"bootstrap.servers": story.cluster.bootstrap_servers}
    consumer = Consumer({**address, "group.id": EVIL})
    consumer.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
    consumer.close()
    producer = Producer({**address, "transactional.id": "till"})
    producer.init_transactions(PATIENCE_S)
    for end in (producer.commit_transaction, producer.abort_transaction, None):
        producer.begin_transaction()
        producer.produce("orders", EVIL.encode(), partition=0)
        producer.flush(PATIENCE_S)
        if end is not None:
            end(PATIENCE_S)
    lane = f'[data-replica="{story.replicas[0]}"]'
    page.wait_for_selector(f'{lane} [data-offset="5"]')
    assert page.locator(f"{lane} .entry").all_text_contents() == ["e0", "e0", "✓e0", "e0", "⊘e0", "e0"]
    assert page.locator(f"{lane} .entry").evaluate_all("(all) => all.map((each) => each.dataset.transaction)") == [
        *(None, "committed", None, "aborted", None, "open"),
    ]
    aborted = page.locator(f'{lane} [data-offset="3"]')
    assert aborted.get_attribute("title") == "record of an aborted transaction at offset 3: leader epoch 0, replicated"
    assert aborted.evaluate("(entry) => getComputedStyle(entry).textDecorationLine") == "line-through"
    assert "removed by compaction" in page.inner_text("#log-view .key")
    page.wait_for_selector("#readers >> text=last stable offset 5")
    assert page.locator("#readers li").all_text_contents()[1:] == [f"{EVIL} committed 1"]
    shot("replicas-transactions")
    page.click(f'{lane} [data-offset="5"]')
    assert page.inner_text("#entry pre >> nth=0") == EVIL
    assert page.locator("img").count() == 0
    producer.abort_transaction(PATIENCE_S)


def test_outage_without_a_controller_shows_leaderless_partitions_and_missing_coordinators(page: Any) -> None:
    from confluent_kafka import Producer

    with Cluster(3) as cluster, HttpServer(cluster) as server:
        with Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": "till"}) as producer:
            producer.init_transactions()
        coordinator = cluster.coordinator(transactional_id="till")
        cluster.crash(coordinator % 3 + 1)
        cluster.crash(coordinator)
        page.goto(f"{server.url}/#transactions")
        page.wait_for_selector("#transactions-about >> text=may be missing")
        page.wait_for_selector('#counts div:has-text("Leaderless") [data-tone="bad"]')


@pytest.mark.parametrize(("has_registry", "text"), [(True, "The registry is at"), (False, "--schema-registry")])
def test_schemas_view_advises_a_registry_only_if_there_is_none(page: Any, has_registry: bool, text: str) -> None:
    with Cluster(1, schema_registry=has_registry) as cluster, HttpServer(cluster) as server:
        page.goto(f"{server.url}/#schemas")
        page.wait_for_selector(f"#schemas-about >> text={text}")
