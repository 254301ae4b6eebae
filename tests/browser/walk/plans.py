"""Draws the steps of a seed. They do not depend on the cluster's responses, so a seed always has the same steps."""

from copy import deepcopy
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any

from tests.browser.walk.account import FIRST_BROKERS, SEARCH, Account, Topic

STEPS = 25
NAMES = ("accounts", "orders", "scratch")
BROKERS_MAX = 5
PARTITIONS_MAX = 5
RECORDS_MAX = 30
"""A topic with more records gets no further ones, so that its matches fit on the first page of a search."""

STATE_AFTER = {"crash": "down", "stop": "down", "pause": "paused", "resume": "up", "restart": "up"}
BUTTONS = (*STATE_AFTER, "heal")
TOPIC_DIALOGS = ("grow", "empty", "delete", "configure", "send")
ONLY_IN_THE_PAGE = ("send", "follow", "visit", "reload")


@dataclass
class Step:
    """One step, and the account after it.

    Attributes:
        clicks: 0 if the step uses the API, 1 for a click in the console, and 2 for a double click.
        meanwhile: happens through the API while this step's dialog is open, or its tab shows another view.
        outcome: "done"; "refused" if the dialog's topic is gone; "cancelled" if the cluster cannot do it now.
    """

    kind: str
    arguments: dict[str, Any] = field(default_factory=dict)
    clicks: int = 0
    meanwhile: Step | None = None
    outcome: str = "done"
    account: Account = field(default_factory=Account)

    def __str__(self) -> str:
        words = [self.kind, *(f"{name}={value}" for name, value in self.arguments.items())]
        text = " ".join(words) + ("", ", by a click", ", by a double click")[self.clicks]
        return text if self.meanwhile is None else f"{text}; {self.outcome} after: {self.meanwhile}"


def first_account(seed: int) -> Account:
    """Return the state before the first step. Every other seed has a dedicated controller."""
    return Account.first(has_controller=seed % 2 == 1)


def draw_plan(seed: int) -> list[Step]:
    planner = _Planner(Random(seed), first_account(seed))
    return [planner.draw_step() for _ in range(STEPS)]


class _Planner:
    def __init__(self, random: Random, account: Account) -> None:
        self.random = random
        self.account = account
        self.last_number = 0

    def draw_step(self) -> Step:
        step = self._choose(self._choices())
        if step.kind in (*BUTTONS, "send"):
            step.clicks = self.random.choice((1, 2) if step.kind == "send" else (0, 1, 2))
        elif step.kind in (*TOPIC_DIALOGS, "create", "cut", "reset") and step.arguments.get("a") != "clients":
            step.clicks = self.random.choice((0, 1, 1))
        if step.kind == "visit" or (step.kind in TOPIC_DIALOGS and step.clicks and self.random.random() < 0.6):
            self._interrupt(step)
        return self._apply(step)

    def _interrupt(self, step: Step) -> None:
        """Draw the step that happens meanwhile; half of those under a dialog remove its topic."""
        name = step.arguments.get("topic")
        topic = self.account.topics.get(name)
        choices = [choice for choice in self._choices() if choice[1] not in ONLY_IN_THE_PAGE]
        if topic is not None and self.random.random() < 0.5:
            choices = [(1, "delete", [{"topic": name}]), (1, "re-create", [{"topic": name}])]
        step.meanwhile = self._apply(self._choose(choices))
        if topic is None:
            return
        if self.account.topics.get(name) is not topic:
            step.outcome = "refused"
        elif not self.account.takes_records(name):
            step.outcome = "cancelled"

    def _choose(self, choices: list[tuple[float, str, list[dict[str, Any]]]]) -> Step:
        possible = [choice for choice in choices if choice[0] and choice[2]]
        _, kind, arguments = self.random.choices(possible, [choice[0] for choice in possible])[0]
        return Step(kind, dict(self.random.choice(arguments)))

    def _choices(self) -> list[tuple[float, str, list[dict[str, Any]]]]:
        """Return the weight, the kind and the possible arguments of each step. Repairs are likely."""
        account = self.account

        def brokers(*states: str) -> list[dict[str, Any]]:
            return [{"broker": broker} for broker in account.nodes_in(*states)]

        def topics(is_possible: Any) -> list[dict[str, Any]]:
            return [{"topic": name} for name in NAMES if account.takes_changes and is_possible(name)]

        def has_room(name: str) -> bool:
            return account.takes_records(name) and len(account.topics[name].values) < RECORDS_MAX

        existing = topics(lambda name: name in account.topics)
        ends = (*FIRST_BROKERS, *account.controllers)
        links = [{"a": str(a), "b": str(b)} for a in ends for b in ends if a != b]
        # The first group or transaction creates an internal topic with three replicas.
        whole = [each for each in existing if account.is_whole]
        without_transaction = [each for each in whole if account.topics[each["topic"]].transaction is None]
        return [
            (2, "crash", brokers("up", "paused")),
            (1.5 * account.is_whole, "stop", brokers("up")),
            (1.5, "pause", brokers("up")),
            (8, "resume", brokers("paused")),
            (5, "restart", brokers("down")),
            (3, "restart on a new port", [{"broker": broker} for broker in account.brokers_in("down")]),
            (1 * bool(account.brokers_in("up")), "crash all", [{}]),
            (0.5 * bool(brokers("up")), "pause all", [{}]),
            (8 * (len(brokers("down", "paused")) > 1), "revive all", [{}]),
            (1.5 * (account.is_whole and len(account.brokers) < BROKERS_MAX), "add broker", [{}]),
            (8 * account.is_whole, "retire", [{"broker": broker} for broker in account.spare_brokers]),
            (1.5, "cut", [*links, {"a": "clients", "b": "1"}]),
            (1, "slow", links),
            (10 if account.cuts else 3 * bool(account.slow_links), "heal", [{}]),
            (3, "create", topics(lambda name: name not in account.topics)),
            (2, "grow", [each for each in existing if len(account.topics[each["topic"]].records) < PARTITIONS_MAX]),
            (3, "empty", topics(lambda name: account.takes_records(name) and account.topics[name].values)),
            (1.5, "delete", existing),
            (1.5, "re-create", existing),
            (2.5, "configure", existing),
            (8, "produce", topics(has_room)),
            (2.5, "send", topics(lambda name: name == account.followed and has_room(name))),
            (1.5, "follow", topics(lambda name: name in account.topics and name != account.followed)),
            (5, "reset", whole),
            (2.5, "open transaction", without_transaction),
            (3, "abort", [each for each in whole if each not in without_transaction]),
            (1.5, "add request fault", [{}]),
            (2 * bool(account.request_faults), "remove request faults", [{}]),
            (1, "visit", [{}]),
            (2, "reload", [{}]),
            (0.7, "restart up", [{}]),
        ]

    def _apply(self, step: Step) -> Step:
        """Draw the remaining arguments of a step, and enter its effect in the account."""
        account = self.account
        if step.kind == "follow":
            account.followed = step.arguments["topic"]
        elif "topic" in step.arguments:
            self._apply_to_topic(step)
        elif "a" in step.arguments:
            a, b = step.arguments["a"], step.arguments["b"]
            step.arguments["oneway"] = oneway = self.random.random() < 0.3
            links = account.cuts if step.kind == "cut" else account.slow_links
            links.update([(a, b)] if oneway else [(a, b), (b, a)])
        elif step.kind == "heal":
            account.cuts, account.slow_links = set(), set()
        elif "request fault" in step.kind:
            account.request_faults = account.request_faults + 1 if step.kind.startswith("add") else 0
        elif step.kind == "restart up":
            self.account = account = replace(
                Account.first(has_controller=bool(account.controllers)), followed=account.followed
            )
        else:
            self._apply_to_brokers(step)
        if "partitions" in step.arguments or step.kind in ("reset", "open transaction"):
            account.spare_brokers.clear()
        account.update_steadiness()
        step.account = deepcopy(account)
        return step

    def _apply_to_brokers(self, step: Step) -> None:
        account, brokers = self.account, self.account.brokers
        match step.kind:
            case "crash all":
                brokers.update(dict.fromkeys(brokers, "down"))
            case "pause all":
                brokers.update(dict.fromkeys(account.brokers_in("up"), "paused"))
            case "revive all":
                for nodes in (brokers, account.controllers):
                    nodes.update(dict.fromkeys(nodes, "up"))
            case "add broker":
                account.last_broker += 1
                brokers[account.last_broker] = "up"
                account.spare_brokers.append(account.last_broker)
            case "retire":
                del brokers[step.arguments["broker"]]
                account.spare_brokers.remove(step.arguments["broker"])
            case _ if "broker" in step.arguments:
                nodes = brokers if step.arguments["broker"] in brokers else account.controllers
                nodes[step.arguments["broker"]] = STATE_AFTER[step.kind.split()[0]]

    def _apply_to_topic(self, step: Step) -> None:
        arguments, topics = step.arguments, self.account.topics
        name = arguments["topic"]
        # A dialog that is refused or cancelled is filled in like any other, but changes nothing.
        if step.outcome != "done":
            topics = {name: Topic(1, [[] for _ in range(PARTITIONS_MAX)])}
        match step.kind:
            case "create" | "re-create":
                arguments.update(partitions=self.random.randint(1, 3), replicas=self.random.choice((1, 3, 3)))
                topics[name] = Topic(arguments["replicas"], [[] for _ in range(arguments["partitions"])])
            case "grow":
                topics[name].records.append([])
                arguments["partitions"] = len(topics[name].records)
            case "empty":
                topics[name].records = [[] for _ in topics[name].records]
                topics[name].stable = 0
            case "delete":
                del topics[name]
            case "configure":
                topics[name].config["retention.ms"] = arguments["retention_ms"] = str(86_400_000 + self._number())
            case _:
                self._apply_to_clients(step, topics[name])

    def _apply_to_clients(self, step: Step, topic: Topic) -> None:
        arguments = step.arguments
        match step.kind:
            case "produce":
                arguments["values"] = [[self._value(SEARCH), self._value("letter")] for _ in topic.records]
                for values, new in zip(topic.records, arguments["values"], strict=True):
                    values += new
            case "send":
                arguments["value"] = self._value(SEARCH)
                topic.records[0].append(arguments["value"])
            case "reset":
                # A group misses records only if it has had an offset before them.
                arguments["to"] = self.random.choice((["earliest"], ["latest"], *[["earliest", "latest"]] * 3))
                self.account.has_group = topic.has_offsets = True
            case "open transaction":
                topic.transaction = arguments["id"] = arguments["value"] = self._value(SEARCH)
                topic.stable = len(topic.records[0])
                topic.records[0].append("")
            case "abort":
                arguments["id"], topic.transaction = topic.transaction, None
                topic.records[0].append("")

    def _number(self) -> int:
        self.last_number += 1
        return self.last_number

    def _value(self, word: str) -> str:
        return f"{word}-{self._number()}"
