"""Actions in the console: each acts once, on the target that it names, or says that it failed."""

from collections.abc import Iterator
from typing import Any

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

from minikafka import Cluster
from minikafka.http.server import HttpServer
from tests.browser.conftest import leave
from tests.browser.test_console import choose, opened
from tests.support.running_up import Up

pytestmark = pytest.mark.browser

RESET = "/v1/groups/reset-offsets"


@pytest.fixture
def kafka() -> Iterator[Cluster]:
    with Cluster(1, schema_registry=True) as cluster:
        cluster.create_topic("accounts")
        cluster.create_topic("scratch")
        yield cluster


@pytest.fixture
def up(kafka: Cluster, page: Any, complaints: list[str]) -> Iterator[Up]:
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)
        leave(page)
    allow_failed_requests(complaints)


def allow_failed_requests(complaints: list[str]) -> None:
    """The browser logs each refused request, and these tests provoke them."""
    complaints[:] = [said for said in complaints if "Failed to load resource" not in said]


def sees(page: Any, text: str) -> None:
    page.get_by_text(text).locator("visible=true").first.wait_for()


def press(page: Any, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def posts(page: Any) -> list[str]:
    """Return a list that collects the paths of the page's POST requests."""
    paths: list[str] = []
    page.on("request", lambda request: request.method == "POST" and paths.append(request.url.split("/v1/")[1]))
    return paths


def hold_requests(page: Any, pattern: str) -> list[Any]:
    """Keep requests from the server; return a list that collects them."""
    held: list[Any] = []

    def hold(route: Any) -> None:
        held.append(route)

    page.route(pattern, hold)
    return held


def click_again(page: Any) -> None:
    """Add the second click of a double click, whatever is under the pointer by now."""
    page.mouse.down(click_count=2)
    page.mouse.up(click_count=2)


def test_config_is_not_saved_if_its_topic_is_gone_or_new(page: Any, kafka: Cluster, up: Up) -> None:
    opened(page, up, "configs")
    page.wait_for_url("**/#configs/accounts")
    page.select_option("#config-of", label="topic scratch")
    page.wait_for_url("**/#configs/scratch")
    press(page, "Edit retention.ms")
    sees(page, "Set retention.ms of topic scratch")
    page.fill("#config-value", "1000")
    kafka.delete_topic("scratch")
    sees(page, "There is no topic scratch.")
    assert page.locator("#configs tr").count() == 0
    press(page, "Save")
    sees(page, "failed: topic scratch no longer exists")
    kafka.create_topic("scratch")
    press(page, "Save")
    sees(page, "failed: topic scratch was deleted and created again")
    assert [kafka.overview().topics[name].config for name in ("accounts", "scratch")] == [{}, {}]


@pytest.mark.parametrize(("item", "yes"), [("Empty…", "Empty"), ("Delete…", "Delete"), ("Add partitions…", "Add")])
def test_confirmation_does_not_pass_to_a_new_topic_of_the_same_name(
    page: Any, kafka: Cluster, up: Up, item: str, yes: str
) -> None:
    opened(page, up)
    choose(page, "scratch", item)
    page.get_by_role("dialog").wait_for()
    kafka.delete_topic("scratch")
    kafka.create_topic("scratch")
    kafka.produce("scratch", "new")
    press(page, yes)
    sees(page, "failed: topic scratch was deleted and created again")
    assert len(kafka.overview().topics["scratch"].partitions) == 1
    assert len(kafka.records("scratch")) == 1


def test_reset_commits_its_preview_and_warns_of_an_unknown_group(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.produce("accounts", ["a"] * 10)
    up.ask(RESET, {"group": "billing", "topic": "accounts", "to": "earliest"})
    opened(page, up, "records/accounts")
    page.click("#records summary")
    press(page, "Reset a group to this record…")
    page.fill("#reset-group", "biling")
    sees(page, "There is no group biling.")
    assert page.inner_text("#reset [type=submit]") == "Create the group"
    page.fill("#reset-group", "billing")
    page.select_option("#reset-to", "latest")
    page.wait_for_selector("#reset-offsets td:text-is('10')")
    kafka.produce("accounts", ["b"] * 5)
    press(page, "Reset")
    sees(page, "The offsets of billing in accounts were reset")
    assert kafka.group("billing").committed == {("accounts", 0): 10}
    assert [group["group_id"] for group in up.ask("/v1/groups")["groups"]] == ["billing"]


def test_reset_does_not_bring_a_deleted_group_back(page: Any, up: Up) -> None:
    up.ask(RESET, {"group": "billing", "topic": "accounts", "to": "earliest"})
    opened(page, up, "groups")
    page.click('[data-group="billing"] summary')
    press(page, "Reset offsets…")
    page.wait_for_selector("#reset-offsets td")
    up.ask("/v1/groups/delete", {"group": "billing"})
    press(page, "Reset")
    sees(page, "failed: group billing no longer exists")
    assert up.ask("/v1/groups")["groups"] == []


def test_schema_view_follows_the_url_and_new_versions(page: Any, kafka: Cluster, up: Up) -> None:
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as registry:
        registry.register_schema("a/b", Schema('"int"', "AVRO"))
        registry.register_schema("other", Schema('"string"', "AVRO"))
        opened(page, up, "schemas")
        page.wait_for_selector("#schema-text >> text=int")
        registry.register_schema("a/b", Schema('"long"', "AVRO"))
        page.wait_for_selector("#schema-text >> text=long")
        page.select_option("#schema-version", "1")
        page.wait_for_url("**/#schemas/a%2Fb/1")
        page.reload()
        page.wait_for_selector("#schema-text >> text=int")
        registry.delete_subject("a/b")
    sees(page, "There is no subject a/b.")
    assert page.text_content("#schema-text") == ""


def test_double_click_and_held_enter_act_once(page: Any, kafka: Cluster, up: Up) -> None:
    sent = posts(page)
    opened(page, up, "records/accounts")
    press(page, "Produce…")
    page.fill("#key", "k")
    press(page, "Send")
    sees(page, "Sent to partition 0, offset 0")
    click_again(page)
    page.focus("#key")
    page.keyboard.down("Enter")
    sees(page, "Sent to partition 0, offset 1")
    page.keyboard.down("Enter")  # a key that is down already repeats
    page.keyboard.up("Enter")
    page.keyboard.press("Escape")
    opened(page, up)
    for action, opposite in (("Pause", "Resume"), ("Resume", "Pause"), ("Stop", "Restart")):
        press(page, f"{action} broker 1")
        page.get_by_role("button", name=f"{opposite} broker 1").wait_for()
        click_again(page)
    press(page, "Restart broker 1")
    page.get_by_role("button", name="Pause broker 1").wait_for()
    changes = [path.rpartition("/")[2] for path in sent if not path.endswith("/search")]
    assert changes == ["records", "records", "pause", "resume", "stop", "restart"]


def test_produce_opens_with_a_fresh_form_and_the_newest_schemas(page: Any, kafka: Cluster, up: Up) -> None:
    opened(page, up, "records/accounts")
    press(page, "Produce…")
    page.fill("#key", "k")
    page.check("#tombstone")
    press(page, "Close")
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as registry:
        registry.register_schema("accounts-value", Schema('"int"', "AVRO"))
    press(page, "Produce…")
    page.get_by_role("dialog").wait_for()
    assert page.input_value("#value-schema") == "accounts-value"
    assert (page.input_value("#key"), page.is_checked("#tombstone")) == ("", False)


def test_refused_action_reads_as_a_failure(page: Any, up: Up) -> None:
    opened(page, up, "requests")
    page.fill("#fault-api", "Produse")
    press(page, "Add")
    sees(page, "failed: INVALID_REQUEST")
    assert "added" not in page.inner_text("body")


def test_only_two_writes_wait_so_that_other_actions_get_through(page: Any, up: Up) -> None:
    held = hold_requests(page, "**/v1/topics/accounts/records")
    opened(page, up, "replicas/accounts")
    for _ in range(6):
        press(page, "Write")
    sees(page, "Write was not sent again")
    press(page, "Pause broker 1")
    press(page, "Resume broker 1")
    page.get_by_role("button", name="Pause broker 1").wait_for()
    assert len(held) == 2
    for route in held:
        route.continue_()
    sees(page, "Acknowledged at offset 1")


def test_request_without_a_response_is_shown_as_waiting_and_times_out(page: Any, up: Up) -> None:
    page.clock.install()
    opened(page, up)
    held = hold_requests(page, "**/v1/topics")
    press(page, "New topic…")
    page.fill("#new-name", "slow")
    with page.expect_request("**/v1/topics"):
        press(page, "Create")
    sees(page, "Waiting for the response…")
    press(page, "Create")
    sees(page, "Create a topic was not sent again")
    page.clock.fast_forward(36_000)
    sees(page, "Create a topic may have taken effect, so check before you repeat it. TIMED OUT")
    assert len(held) == 1


def test_console_actions_work_with_seven_tabs_open_and_a_click_reconnects_a_tab(
    page: Any, kafka: Cluster, up: Up
) -> None:
    opened(page, up)
    others = [page.context.new_page() for _ in range(6)]
    for other in others:
        opened(other, up)
    sees(page, "only 3 tabs of the console can be live")
    press(others[-1], "Pause broker 1")
    others[-1].get_by_role("button", name="Resume broker 1").wait_for()
    page.click("h1")
    press(page, "Resume broker 1")
    page.get_by_role("button", name="Pause broker 1").wait_for()
    sees(others[3], "only 3 tabs of the console can be live")
    for other in others:
        other.close()


def test_refused_token_is_explained_however_it_arrives(page: Any, kafka: Cluster, complaints: list[str]) -> None:
    with HttpServer(kafka, token="sésame") as server:
        page.goto(f"{server.url}/#configs/scratch")
        page.wait_for_selector("#token")
        assert page.text_content("#token-refused") == ""
        for typed in ("wrong", "“sésame”"):
            page.fill("#token", typed)
            with page.expect_response("**/v1/events*") as response:
                page.keyboard.press("Enter")
            assert response.value.status == 401
            sees(page, "The server refused the token.")
        page.evaluate("location.hash = '#token=sésame'")
        page.wait_for_selector("#configs >> text=retention.ms")
        assert page.url == f"{server.url}/#configs/scratch"
        assert not page.is_visible("#token")
        for in_url in ("%zz", "a%0Ab"):
            leave(page)
            page.goto(f"{server.url}/#token={in_url}")
            sees(page, "The server refused the token.")
        page.fill("#token", "sésame")
        page.keyboard.press("Enter")
        page.wait_for_selector("#live[data-tone=good]")
        leave(page)
    allow_failed_requests(complaints)
