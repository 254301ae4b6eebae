"""Carries out a step, through the API or with clicks in the console, and waits until all agree on its result."""

import re
from collections.abc import Iterator

from tests.browser.walk.account import GROUP
from tests.browser.walk.plans import BUTTONS, Step
from tests.browser.walk.server import Server
from tests.browser.walk.tabs import Tab
from tests.browser.walk.verdicts import differs, lacks
from tests.browser.walk.walker import Walker
from tests.support.patience import PATIENCE_S

LATENCY_S = 0.01
_REFUSAL = r"(failed|UNKNOWN_TOPIC_OR_PARTITION)"
_MENU_ITEMS = {"grow": "Add partitions", "empty": "Empty", "delete": "Delete", "configure": "Configs"}
_SUBMIT_BUTTONS = {"grow": "Add", "configure": "Save"}


def take_step(walker: Walker, step: Step) -> None:
    if step.kind in ("follow", "visit", "reload"):
        _navigate(walker, step)
    elif step.kind == "restart up":
        _restart_up(walker)
    elif step.kind == "reset":
        _reset_group(walker, step)
    elif step.clicks == 0:
        _use_api(walker, step)
    elif step.kind in BUTTONS:
        _use_button(walker, step)
    else:
        _use_dialog(walker, step)
    walker.agree_on(step.account)


def _navigate(walker: Walker, step: Step) -> None:
    follower = walker.follower
    if step.kind == "follow":
        follower.field("combobox", "^Topic", follower.main).select_option(step.arguments["topic"])
    elif step.kind == "reload":
        for tab in walker.tabs:
            tab.page.reload()
    else:
        follower.open_view("ACLs")
        take_step(walker, step.meanwhile)
        follower.open_view("Records")
    walker.must_press_follow = True


def _restart_up(walker: Walker) -> None:
    def find_signs_of_life() -> Iterator[str]:
        for tab in walker.tabs:
            yield from differs("a page without a server is live", tab.is_live(), False)
            yield from differs("the header without a server", re.findall(r"\d+/\d+ up", tab.header()), [])

    walker.server.stop()
    walker.wait_out(find_signs_of_life)
    walker.server.start()


def _reset_group(walker: Walker, step: Step) -> None:
    """Reset the group once or twice. The last reset can use the dialog, because the group has a card by then."""
    topic, (*earlier, last) = step.arguments["topic"], step.arguments["to"]
    uses_dialog = step.clicks and (earlier or walker.account.is_group_stored)
    for to in earlier if uses_dialog else (*earlier, last):
        walker.server.post("groups/reset-offsets", group=GROUP, topic=topic, to=to)
    if uses_dialog:
        tab = walker.inspector
        walker.wait_out(lambda: differs("the group has a card", tab.group_card(GROUP) is not None, True))
        tab.click("^Reset offsets")
        tab.field("combobox", "^Topic").select_option(topic)
        tab.field("combobox", "^To( |$)").select_option(last)
        tab.click("^Reset$", tab.dialog)
        walker.wait_out(lambda: differs("open dialogs", tab.dialog.all_inner_texts(), []))


def _use_api(walker: Walker, step: Step) -> None:
    server, arguments = walker.server, step.arguments
    if "topic" in arguments:
        _change_topic(walker, step)
    elif "a" in arguments:
        sides = {side: [int(end) if (end := arguments[side]).isdigit() else end] for side in "ab"}
        path, more = ("partition", {}) if step.kind == "cut" else ("set-link", {"latency": LATENCY_S})
        server.post(f"network/{path}", **sides, **more, oneway=arguments["oneway"])
    elif step.kind == "heal":
        server.post("network/heal")
    elif step.kind == "add request fault":
        server.post("faults", api="Produce", delay_ms=1)
    elif step.kind == "remove request faults":
        server.ask("DELETE", "faults")
    elif step.kind == "add broker":
        server.post("cluster/add-broker", rack=None)
    elif step.kind == "retire":
        server.post("cluster/retire-broker", broker=arguments["broker"])
    elif step.kind == "restart on a new port":
        server.post(f"brokers/{arguments['broker']}/restart?port=0")
    elif "broker" in arguments:
        server.post(f"brokers/{arguments['broker']}/{step.kind}")
    else:
        _change_all_brokers(server, walker.account.nodes, step.account.nodes)


def _change_all_brokers(server: Server, before: dict[int, str], after: dict[int, str]) -> None:
    # Paused brokers come first, because a restart may wait for them.
    for broker in sorted(after, key=lambda broker: before[broker] != "paused"):
        if before[broker] != after[broker]:
            revival = "resume" if before[broker] == "paused" else "restart"
            fault = {"down": "crash", "paused": "pause", "up": revival}[after[broker]]
            server.post(f"brokers/{broker}/{fault}")


def _change_topic(walker: Walker, step: Step) -> None:
    server, arguments = walker.server, step.arguments
    name = arguments["topic"]
    if step.kind in ("delete", "re-create"):
        server.ask("DELETE", f"topics/{name}")
    match step.kind:
        case "create" | "re-create":
            server.post(
                "topics", name=name, partitions=arguments["partitions"], replication_factor=arguments["replicas"]
            )
        case "grow":
            server.post(f"topics/{name}/partitions", partitions=arguments["partitions"])
        case "empty":
            server.ask("DELETE", f"topics/{name}/records")
        case "configure":
            server.post(f"topics/{name}/configs", config={"retention.ms": arguments["retention_ms"]})
        case "produce":
            _produce(walker, name, arguments["values"])
        case "open transaction":
            producer = server.start_producer(arguments["id"])
            producer.begin_transaction()
            producer.produce(name, arguments["value"], partition=0)
            assert producer.flush(PATIENCE_S) == 0
        case "abort":
            server.start_producer(arguments["id"])


def _produce(walker: Walker, topic: str, batches: list[list[str]]) -> None:
    """Write as an idempotent producer does, which repeats a request until the leader accepts it."""
    producer = {}

    def send() -> list[str]:
        producer.update(producer or walker.server.post("producers"))
        for number, values in enumerate(batches):
            records = [{"value": value} for value in values]
            walker.server.post(
                f"topics/{topic}/partitions/{number}/records", records=records, base_sequence=0, **producer
            )
        return []

    walker.wait_out(send)


def _use_button(walker: Walker, step: Step) -> None:
    tab = walker.overview
    node = step.account.name_of(step.arguments.get("broker"))
    tab.click("^Heal" if step.kind == "heal" else f"^{step.kind.capitalize()} {node}$")
    if step.clicks == 2:
        # The second click does most harm if the first has already had its effect.
        walker.agree_on(step.account)
        tab.click_again()


def _use_dialog(walker: Walker, step: Step) -> None:
    tab = walker.follower if step.kind == "send" else walker.overview
    _open_dialog(tab, step)
    _fill_dialog(tab, step)
    if step.meanwhile is not None:
        take_step(walker, step.meanwhile)
    if step.outcome != "cancelled":
        tab.click(f"^{_SUBMIT_BUTTONS.get(step.kind, step.kind.capitalize())}$", tab.dialog)
    if step.outcome == "refused":
        walker.wait_out(lambda: _find_missing_refusal(tab))
    elif step.outcome == "done" and step.kind == "send":
        walker.wait_out(lambda: lacks("the dialog", tab.dialog.inner_text(), "Sent"))
        if step.clicks == 2:
            tab.click_again()
    elif step.outcome == "done":
        walker.wait_out(lambda: differs("open dialogs", tab.dialog.all_inner_texts(), []))
    tab.page.keyboard.press("Escape")
    if step.kind == "configure":
        if step.outcome == "done":
            row = tab.main.get_by_role("row").filter(has=tab.button("^Edit.* retention.ms$", tab.page))
            walker.wait_out(lambda: lacks("the config", row.inner_text(), step.arguments["retention_ms"]))
        tab.open_view("Cluster")


def _find_missing_refusal(tab: Tab) -> Iterator[str]:
    return lacks("the response to a change of a topic that is gone", tab.messages(), _REFUSAL)


def _open_dialog(tab: Tab, step: Step) -> None:
    if step.kind in _MENU_ITEMS:
        topic = step.arguments["topic"]
        tab.click(f"^More actions for {topic}$")
        tab.click(f"^{_MENU_ITEMS[step.kind]}.* {topic}$")
    opener = {"configure": "^Edit.* retention.ms$", "send": "^Produce", "create": "^New topic", "cut": "^Cut links"}
    if step.kind in opener:
        tab.click(opener[step.kind])
    tab.dialog.wait_for()


def _fill_dialog(tab: Tab, step: Step) -> None:
    arguments = step.arguments
    match step.kind:
        case "create":
            tab.field("textbox", "^Name").fill(arguments["topic"])
            tab.field("spinbutton", "^Partitions").fill(str(arguments["partitions"]))
            tab.field("spinbutton", "^Replicas").fill(str(arguments["replicas"]))
        case "grow":
            tab.field("spinbutton", "partitions").fill(str(arguments["partitions"]))
        case "configure":
            tab.field("textbox", "^Value").fill(arguments["retention_ms"])
        case "send":
            tab.field("textbox", "^Value").fill(arguments["value"])
            tab.field("combobox", "^Partition$").select_option("0")
        case "cut":
            for side, legend in (("a", "^Between"), ("b", "^and")):
                tab.field(
                    "checkbox",
                    f"^{step.account.name_of(int(arguments[side])).capitalize()}$",
                    tab.field("group", legend),
                ).check()
            tab.field("checkbox", "direction").set_checked(arguments["oneway"])
