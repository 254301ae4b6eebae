"""Compares the API with the account, and the page with both. Each function yields the differences."""

import re
from collections.abc import Iterator
from subprocess import CompletedProcess
from typing import Any

from tests.browser.walk.account import GROUP, SEARCH, Account, Topic
from tests.browser.walk.server import State
from tests.browser.walk.tabs import ShownPartition, ShownTopic, Tab

_NONSENSE = re.compile(r".{0,30}(?:\bNaN\b|\bundefined\b|\[object ).{0,30}")


def differs(what: str, found: object, expected: object) -> Iterator[str]:
    if found != expected:
        yield f"{what}: {found!r} instead of {expected!r}"


def lacks(what: str, text: str, pattern: str) -> Iterator[str]:
    if not re.search(rf"(?<![\w,]){pattern}(?!\w)", text):
        yield f"{what}: {text!r} lacks {pattern!r}"


def judge_api(state: State, account: Account) -> Iterator[str]:
    yield from differs("the API's brokers", {each["id"]: each["state"] for each in state.brokers}, account.brokers)
    controllers = {each["id"]: each["state"] for each in state.controllers}
    yield from differs("the API's controllers", controllers, account.controllers)
    if state.topics is None:
        if account.is_steady:
            yield "the API does not know the topics"
        return
    yield from differs("the API's topics", sorted(state.topics), sorted(account.topics))
    for name in sorted(state.topics.keys() & account.topics.keys()):
        found, topic = state.topics[name], account.topics[name]
        yield from differs(f"the API's config of {name}", found["config"], topic.config)
        replicas = [len(partition["replicas"]) for partition in found["partitions"]]
        yield from differs(f"the API's replicas of {name}", replicas, [topic.replicas] * len(topic.records))
        if account.is_steady:
            for partition, values in zip(found["partitions"], topic.records, strict=False):
                yield from _judge_steady_partition(f"{name}-{partition['partition']}", partition, values, account)
    if account.is_steady:
        unfenced = [each["id"] for each in state.brokers if each["fenced"] is False]
        yield from differs("the API's unfenced brokers", unfenced, account.brokers_in("up"))


def _judge_steady_partition(name: str, partition: dict[str, Any], values: list[str], account: Account) -> Iterator[str]:
    if running := sorted(set(partition["replicas"]) & set(account.brokers_in("up"))):
        yield from differs(f"the API's ISR of {name}", partition["isr"], running)
        yield from differs(f"the API's number of records in {name}", _count_records(partition), len(values))


def _leader_log(partition: dict[str, Any]) -> dict[str, int] | None:
    return next((log for log in partition["logs"] if log["broker"] == partition["leader"]), None)


def _count_records(partition: dict[str, Any]) -> int | None:
    log = _leader_log(partition)
    return None if log is None else log["high_watermark"] - log["log_start_offset"]


def judge_any_view(tab: Tab, state: State) -> Iterator[str]:
    """Compare the header, and look for errors of the scripts."""
    yield from (f"the page reports an error: {error}" for error in tab.errors)
    yield from (f"the page shows {text!r}" for text in _NONSENSE.findall(tab.text()))
    header = tab.header()
    up = sum(broker["state"] == "up" for broker in state.brokers)
    controller = next((node["id"] for node in state.brokers + state.controllers if node["controller"]), "none")
    expected = ["live", f"Controller {controller}", f"Brokers {up}/{len(state.brokers)} up"]
    if state.topics is not None:
        partitions = [*topic["partitions"] for topic in state.topics.values()]
        partitions += state.internal_partitions
        expected += [
            f"Partitions {len(partitions)}",
            f"Under-replicated {sum(len(each['isr']) < len(each['replicas']) for each in partitions)}",
            f"(Leaderless|Offline) {sum(_leader_log(each) is None for each in partitions)}",
        ]
    for pattern in expected:
        yield from lacks("the header", header, pattern)


def judge_cluster_view(tab: Tab, state: State, account: Account) -> Iterator[str]:
    cards, topics, text = tab.nodes("Broker"), tab.topics(), tab.main_text()
    yield from differs("the page's brokers", list(cards), [broker["id"] for broker in state.brokers])
    for broker in state.brokers:
        if broker["id"] in cards:
            yield from _judge_card(cards[broker["id"]], broker, knows_topics=state.topics is not None)
    controllers = {node: text.split(" keeps")[0] for node, text in tab.nodes("Controller").items()}
    states = {node["id"]: "active " * node["controller"] + node["state"] for node in state.controllers}
    yield from differs("the page's controllers", controllers, states)
    yield from differs("the page's cut links", _links(text, "cut"), account.cuts)
    yield from differs("the page's slow links", _links(text, "slow"), account.slow_links)
    yield from differs("Heal is enabled", tab.button("^Heal").is_enabled(), bool(account.cuts or account.slow_links))
    if state.topics is None:
        if not topics:
            yield from lacks("the page without topics", text, "unknown")
        elif list(topics) != sorted(account.topics):
            yield f"the page lists {list(topics)}, although the topics are unknown"
        return
    yield from differs("the page's topics", list(topics), list(state.topics))
    for name in sorted(topics.keys() & state.topics.keys()):
        yield from _judge_topic(topics[name], state.topics[name])


def _judge_card(text: str, broker: dict[str, Any], *, knows_topics: bool) -> Iterator[str]:
    what = f"the card of broker {broker['id']}"
    status = {False: "up", True: "fenced", None: "unregistered"}[broker["fenced"]]
    yield from lacks(what, text, status if broker["state"] == "up" else broker["state"])
    yield from differs(f"{what} says controller", "controller" in text.split(), broker["controller"])
    if broker["host"] is not None:
        yield from lacks(what, text, f"{broker['host']}:{broker['port']}")
    if knows_topics:
        yield from lacks(what, text, f"leads {broker['leads']}")


def _links(text: str, word: str) -> set[tuple[str, str]]:
    found = re.findall(rf"(\w+) ([→↔]) (\w+) {word}", text)
    return {(a, b) for a, _, b in found} | {(b, a) for a, arrow, b in found if arrow == "↔"}


def _judge_topic(shown: ShownTopic, topic: dict[str, Any]) -> Iterator[str]:
    name, partitions = topic["name"], topic["partitions"]
    counts = [_count_records(partition) for partition in partitions]
    expected = [f"{len(partitions)} partitions?", f"{len(partitions[0]['replicas'])} replicas?"]
    if None in counts:
        expected += [f"{counts.count(None)} offline", f"(records unknown|at least {sum(filter(None, counts))})"]
    else:
        expected.append(f"· {sum(counts)} records?")
        short = sum(len(partition["isr"]) < len(partition["replicas"]) for partition in partitions)
        yield from differs(
            f"the problems of {name}",
            re.findall(r"\d+ (?:offline|under-replicated)", shown.text),
            [f"{short} under-replicated"] if short else [],
        )
    for pattern in expected:
        yield from lacks(f"the row of {name}", shown.text, pattern)
    yield from differs(f"the page's partitions of {name}", len(shown.partitions), len(partitions))
    for row, partition in zip(shown.partitions, partitions, strict=False):
        yield from _judge_partition(f"{name}-{partition['partition']}", row, partition)


def _judge_partition(name: str, row: ShownPartition, partition: dict[str, Any]) -> Iterator[str]:
    leaders = [broker for broker, (text, _) in row.cells.items() if text.startswith("leader")]
    in_sync = [broker for broker, (_, tooltip) in row.cells.items() if broker in leaders or "in sync" in tooltip]
    log = _leader_log(partition)
    yield from differs(f"the page's replicas of {name}", list(row.cells), sorted(partition["replicas"]))
    yield from differs(f"the page's leader of {name}", leaders[0] if leaders else None, partition["leader"])
    yield from differs(f"the page's ISR of {name}", in_sync, partition["isr"])
    yield from differs(
        f"the page's watermark of {name}", row.high_watermark, str(log["high_watermark"]) if log else "–"
    )


def judge_search(found: dict[str, Any], topic: Topic) -> Iterator[str]:
    """Compare a fresh search with the account."""
    unavailable = [each["partition"] for each in found["unavailable"]]
    for number, values in enumerate(topic.readable):
        if number not in unavailable:
            records = sorted(
                (each["offset"], each["value"]) for each in found["records"] if each["partition"] == number
            )
            expected = [value for value in values if SEARCH in value]
            yield from differs(f"the API's matches in partition {number}", [value for _, value in records], expected)


def judge_follow(tab: Tab, found: dict[str, Any] | None, topic: Topic | None) -> Iterator[str]:
    """Compare the rows of Follow with the account, and with a fresh search if one is possible."""
    rows = tab.records()
    known = [] if topic is None else [*values for values in topic.readable]
    if strangers := [row for row in rows if row[2] not in known or SEARCH not in row[2] or rows.count(row) > 1]:
        yield f"Follow lists {strangers}, which the topic does not have, or not that often"
    if found is None:
        return
    unavailable = [each["partition"] for each in found["unavailable"]]
    fresh = sorted((each["partition"], each["offset"], each["value"]) for each in found["records"])
    yield from differs("the rows of Follow", sorted(row for row in rows if row[0] not in unavailable), fresh)
    yield from differs("Follow is on", tab.is_following(), True)
    messages = tab.messages()
    yield from lacks("the status of Follow", messages, f"{len(rows)} match(es)?")
    if 0 not in unavailable:
        hidden = len(topic.records[0]) - len(topic.readable[0])
        shown = re.findall(r"(\d+) offsets? behind an open transaction in partition 0", messages)
        yield from differs("the offsets behind a transaction", shown, [str(hidden)] * bool(hidden))
    # The rows of an unavailable partition may stay. If some are missing, the page must say why.
    warns = re.search(r"without partition|unavailable", messages) is not None
    if len(rows) < sum(SEARCH in value for value in known) and not warns:
        yield f"Follow hides that the partitions {unavailable} are unavailable: {messages!r}"
    if warns and not unavailable:
        yield f"Follow warns although all partitions are available: {messages!r}"


def judge_group(tab: Tab, listing: CompletedProcess[str], account: Account) -> Iterator[str]:
    """Compare the card of the group with the output of `minikafka lost --group`."""
    card, is_final = tab.group_card(GROUP), "not final" not in listing.stderr
    has_answer = not is_final or listing.stdout or listing.returncode == 0
    if card is None or not has_answer:
        if listing.stdout or (card is not None and "no coordinator lists it" not in card):
            yield f"the card is {card!r}, but the command says {listing.stdout + listing.stderr!r}"
        elif account.is_group_stored and "no group" not in listing.stderr:
            yield from lacks("Groups without its group", tab.main_text(), "(may be missing|BROKER_NOT_AVAILABLE)")
        return
    ranges = re.findall(r"^(\S+) \((offsets? (\d+)(?: to (\d+))?)\)", listing.stdout, re.MULTILINE)
    shown = re.findall(r"(\S+) (offsets? \d+(?: to \d+)?) \d+ [a-z-]+ (?:yes|no)", card)
    yield from differs("the missed ranges on the card", shown, [each[:2] for each in ranges])
    total = sum(int(last or first) - int(first) + 1 for _, _, first, last in ranges)
    expected = [("" if is_final else "at least ", str(total))] * bool(total)
    yield from differs("the card's total", re.findall(r"missed (at least )?(\d+) records?:", card), expected)
    yield from differs("the card calls its list final", "not final" not in card, is_final)


def judge_request_faults(tab: Tab, faults: list[dict[str, Any]], account: Account) -> Iterator[str]:
    """Compare the active request faults in History with those of the API."""
    yield from differs("the API's request faults", len(faults), account.request_faults)
    shown = re.findall(r"request fault (\d+) \(Produce: [^)]+\): (\d+) hits? so far", tab.main_text())
    yield from differs("the request faults in History", shown, [(str(f["id"]), str(f["fired"])) for f in faults])
