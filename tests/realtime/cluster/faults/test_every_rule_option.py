"""Each option of a request fault gives the same rule in Python, over HTTP, as a command and in an experiment."""

import json
import urllib.request

import pytest

from minikafka import Cluster, FaultRule, HttpServer
from minikafka.bench.fault_kinds import FAULT_KINDS
from minikafka.cli import main
from minikafka.faults.requests import rule_options
from tests.judges.experiments.truth import experiment_of
from tests.support.experiment_files import toml

RULES = [
    {"api": "Produce", "error": "NOT_ENOUGH_REPLICAS", "after": True, "topic": "orders", "partition": 0, "times": 2},
    {"api": "Produce", "drop": True, "broker": 1, "client_id": "producer-1", "nth": 3, "times": 1},
    {"api": "OffsetCommit", "delay": 0.0005, "group": "billing", "chance": 0.004, "times": 5},
    {"api": "EndTxn", "hold": True, "transactional_id": "till", "times": 1},
    {"api": "Fetch", "throttle": 1.5, "chance": 0.07, "times": 1},
]
UNITS = {"delay": ("delay_ms", 1000), "throttle": ("throttle_ms", 1000), "chance": ("chance_percent", 100)}
LOAD = """seconds = 1
topics.orders = {}
producers = [{ topic = "orders" }]
consumers = [{ topic = "orders", group = "billing" }]
"""


def with_units(options):
    return dict(
        (UNITS[name][0], round(value * UNITS[name][1], 6)) if name in UNITS else (name, value)
        for name, value in options.items()
    )


def ask(server, body=None):
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{server.url}/v1/faults", data, {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        return json.load(response)


def in_python(server, cluster, options):
    cluster.fail_next(**options)


def over_http(server, cluster, options):
    ask(server, with_units(options))


def as_command(server, cluster, options):
    (_, api), *others = with_units(options).items()
    words = [f"--{name.replace('_', '-')}" + ("" if value is True else f"={value}") for name, value in others]
    assert main(["faults", "add", api, *words, "--http", server.url]) == 0


def in_an_experiment(server, cluster, options):
    (step,) = experiment_of(f"{LOAD}faults = [{toml({'at': 0.5, 'do': 'fail_next', **options})}]").faults
    brokers = {"broker": broker for broker in step.arguments.get("broker", ())}  # noqa: B035 - the run resolves roles
    FAULT_KINDS[step.do](**step.arguments | brokers).apply(cluster)


def test_rules_have_every_option():
    assert {*each for each in RULES} == {option.name for option in rule_options()}


@pytest.mark.parametrize("add", [in_python, over_http, as_command, in_an_experiment])
def test_each_interface_adds_the_same_rules(add):
    with Cluster(1) as cluster, HttpServer(cluster) as server:
        for options in RULES:
            add(server, cluster, options)
        assert [fault.rule for fault in cluster.faults] == [FaultRule(**options) for options in RULES]
        for options, listed in zip(RULES, ask(server)["faults"], strict=True):
            assert with_units(options).items() <= listed.items()
        assert main(["faults", "clear", "--http", server.url]) == 0
        assert not cluster.faults


def test_lose_response_accepts_request_filters_and_rejects_other_actions():
    with Cluster(1) as cluster:
        fault = cluster.lose_response("EndTxn", transactional_id="till", nth=2)
        assert fault.rule == FaultRule("EndTxn", drop=True, after=True, transactional_id="till", nth=2, times=1)
        with pytest.raises(TypeError, match=r"^lose_response\(\) got an unexpected keyword argument 'delay'"):
            cluster.lose_response("EndTxn", delay=1)


@pytest.mark.parametrize("method", ["fail_next", "lose_response"])
def test_error_for_a_misspelt_option_names_the_called_method(method):
    with Cluster(1) as cluster, pytest.raises(TypeError, match=rf"^{method}\(\) .* 'topc'; did you mean topic\?$"):
        getattr(cluster, method)("Produce", topc="orders")
