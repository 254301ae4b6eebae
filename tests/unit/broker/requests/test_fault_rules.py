"""Which requests a fault rule changes, and how many."""

import random
from typing import Any

import pytest

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import FaultRules
from minikafka.broker.requests.request_parts import ResourceRef
from minikafka.core.wire.versions import ApiKey

ORDERS = (ResourceRef(topic="orders", partition=0), ResourceRef(topic="orders", partition=1))


def rules() -> FaultRules:
    """Return an empty table whose random numbers are the same in each run."""
    return FaultRules(lambda name: random.Random(name).random)


def met(table: FaultRules, count: int, **request: Any) -> str:
    """Send the same request some times; return `x` for each that met a fault, else `-`."""
    api = request.get("api", ApiKey.PRODUCE)
    broker, client = request.get("broker", 1), request.get("client_id", "app")
    decided = [table.choose_faults(api, broker, client, lambda: ORDERS) for _ in range(count)]
    return "".join("-" if injection is None else "x" for injection in decided)


@pytest.mark.parametrize(
    ("trigger", "pattern"),
    [
        ({}, "xxxxxx"),
        ({"times": 1}, "x-----"),
        ({"times": 3}, "xxx---"),
        ({"nth": 3}, "--x---"),
        ({"nth": 3, "times": 2}, "--xx--"),
    ],
)
def test_fault_rule_fires_from_the_nth_request_for_the_given_number_of_times(
    trigger: dict[str, int], pattern: str
) -> None:
    table = rules()
    fault = table.add(FaultRule("Produce", drop=True, **trigger))
    assert met(table, 6) == pattern
    assert fault.fired == pattern.count("x")


def test_fault_rule_is_inactive_while_its_condition_is_false() -> None:
    """The requests meanwhile do not count."""
    table, on = rules(), [False]
    table.add(FaultRule(drop=True, nth=2, when=lambda: on[0]))
    assert met(table, 3) == "---"
    on[0] = True
    assert met(table, 3) == "-x-"


def test_fault_probability_is_reproducible_from_the_seed() -> None:
    first, second = rules(), rules()
    for table in (first, second):
        table.add(FaultRule(drop=True, chance=0.3))
    pattern = met(first, 200)
    assert pattern == met(second, 200)
    assert 40 < pattern.count("x") < 80


@pytest.mark.parametrize(
    ("filters", "matches"),
    [
        ({"api": "Produce"}, True),
        ({"api": "Fetch"}, False),
        ({"broker": 1}, True),
        ({"broker": 2}, False),
        ({"client_id": "app"}, True),
        ({"client_id": "other"}, False),
        ({"topic": "orders", "partition": 1}, True),
        ({"topic": "orders", "partition": 2}, False),
        ({"topic": "other"}, False),
        ({"group": "g"}, False),
        ({"transactional_id": "t"}, False),
    ],
)
def test_fault_rule_applies_only_if_all_filters_match(filters: dict[str, Any], matches: bool) -> None:
    table = rules()
    table.add(FaultRule(drop=True, **filters))
    assert (met(table, 1) == "x") is matches


def test_only_one_error_rule_fires_per_request() -> None:
    """Two rules that each fire once fail two consecutive requests."""
    table = rules()
    faults = [table.add(FaultRule(error=code, times=1)) for code in (6, 7)]
    assert met(table, 1) == "x"
    assert [fault.fired for fault in faults] == [1, 0]
    assert met(table, 2) == "x-"
    assert table.active == ()


def test_fault_rule_for_the_nth_request_also_counts_requests_dropped_by_other_rules() -> None:
    """Rules for the second and third request fail those two, not the second and fourth."""
    table = rules()
    for nth in (2, 3):
        table.add(FaultRule(drop=True, nth=nth))
    assert met(table, 5) == "-xx--"


def test_rules_for_different_partitions_apply_to_the_same_request() -> None:
    table = rules()
    for partition in (0, 1):
        table.add(FaultRule(error=6 + partition, partition=partition, times=1))
    injection = table.choose_faults(ApiKey.PRODUCE, 1, None, lambda: ORDERS)
    assert injection is not None
    assert [(error.code, error.parts) for error in injection.errors] == [(6, ORDERS[:1]), (7, ORDERS[1:])]


def test_removing_a_fault_rule_releases_the_requests_it_was_holding_back() -> None:
    table, woken = rules(), []
    with table.add(FaultRule(hold=True)) as fault:
        fault.on_release.append(lambda: woken.append(True))
        assert met(table, 1) == "x"
    assert (woken, fault.released, met(table, 1)) == ([True], True, "-")
