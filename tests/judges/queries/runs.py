"""Asks all queries in one state."""

import re
from functools import cache
from typing import NamedTuple, NoReturn

from minikafka import Cluster, HttpServer
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from tests.judges.queries.account import CONFIG, write_early_facts, write_late_facts
from tests.judges.queries.queries import Answer, Query, find_commands, find_methods, find_routes
from tests.judges.queries.states import STATES, State
from tests.judges.queries.verdicts import find_problems
from tests.support.patience import PATIENCE_S

_NO_FAILOVER = {"broker.session.timeout.ms": 3_600_000, "broker.heartbeat.interval.ms": 200}
_IMPATIENT_S = 1.5
"""The timeout of a command in a state in which it may fail."""


class Outcome(NamedTuple):
    """The numbers of queries and of those that failed, and a line for each false answer."""

    asked: int
    failed: int
    problems: list[str]


def _refuse(method: str) -> NoReturn:
    raise RuntimeError(f"{method} needs a cluster in this process")


def ask_all(state: State, defaults: str | None, only: str) -> list[tuple[Query, Answer]]:
    config = CONFIG | ({} if state.has_failover else _NO_FAILOVER | {"replica.lag.time.max.ms": 3_600_000})
    with (
        Cluster(3, config, seed=1, defaults=defaults, version=state.version, schema_registry=True) as cluster,
        HttpServer(cluster) as server,
        ExistingCluster(cluster.bootstrap_servers, _refuse) as existing,
    ):
        write_early_facts(cluster)
        state.before(cluster)
        write_late_facts(cluster)
        state.after(cluster)
        timeout_s = PATIENCE_S if state.is_available else _IMPATIENT_S
        queries = [
            *find_methods(cluster),
            # Without a controller, many of its queries would wait for a minute.
            *(find_methods(existing, "ExistingCluster") if state.is_available or state.has_quorum else ()),
            *find_routes(server.url),
            *find_commands(cluster.bootstrap_servers, server.url, timeout_s),
        ]
        chosen = [each for each in queries if re.search(only, each.name)]
        return [(query, query.ask()) for query in chosen if state.asks_brokers or not query.uses_protocol]


@cache
def healthy_answers(defaults: str | None, version: str | None, only: str) -> dict[str, Answer]:
    return {query.name: answer for query, answer in ask_all(State(is_available=True, version=version), defaults, only)}


def judge_state(name: str, defaults: str | None = None, only: str = "") -> Outcome:
    """Judge the queries whose names match the pattern `only`."""
    state = STATES[name]
    healthy = healthy_answers(defaults, state.version, only)
    answers = ask_all(state, defaults, only)
    problems = [
        f"{query.name} {'; '.join(found)}: {answer.text[:300]!r}"
        for query, answer in answers
        if (found := list(find_problems(query, answer, healthy[query.name], state)))
    ]
    return Outcome(len(answers), sum(answer.has_failed for _, answer in answers), problems)
