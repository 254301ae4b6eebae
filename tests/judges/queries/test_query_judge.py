"""A sample of the judge's states, and bugs that it must find."""

import pytest

from minikafka.cluster.remote import surveyed_cluster
from minikafka.cluster.views.observe import ClusterView
from minikafka.http import coordinator_queries
from tests.judges.queries.runs import healthy_answers, judge_state
from tests.judges.queries.states import STATES

QUICK = r"^(?!.*(wait|coordinator\(|ExistingCluster))"
"""Leaves out the queries that take their whole timeout in a broken cluster."""
LISTS = "groups|transactions|status|top |summary|metrics"


def trust_any_running_broker(view):
    return max((node.broker.image for node in view.nodes.values()), key=lambda image: image.offset, default=None)


PLANTED_BUGS = {
    "a restarted broker's empty metadata counts": (
        "one-back",
        r"^Cluster\.group\(billing",
        (ClusterView, "image_if_known", trust_any_running_broker),
    ),
    "a coordinator that is down is left out": (
        "coordinator-crashed",
        "GET /v1/transactions",
        (coordinator_queries, "find_missing_coordinators", lambda logs, topic: []),
    ),
    "the first broker is trusted": (
        "leader-isolated",
        "consume orders",
        (surveyed_cluster, "find_outdated_brokers", lambda metadata: sorted(metadata)[1:]),
    ),
}
"""The state and the query that show the bug, and what replaces a function."""


@pytest.mark.long
@pytest.mark.parametrize(
    ("state", "only", "asked_min"),
    [("one-back", QUICK, 100), ("leader-isolated", "", 150), ("coordinator-crashed", f"{QUICK}.*({LISTS})", 10)],
    ids=["one-back", "leader-isolated", "coordinator-crashed"],
)
def test_no_answer_is_false(state, only, asked_min):
    outcome = judge_state(state, only=only)
    assert outcome.problems == []
    assert outcome.asked >= asked_min
    assert outcome.failed < outcome.asked


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED_BUGS)
def test_judge_finds_a_planted_bug(bug, monkeypatch):
    state, query, replacement = PLANTED_BUGS[bug]
    healthy_answers(None, None, query)
    monkeypatch.setattr(*replacement)
    (problem,) = judge_state(state, only=query).problems
    assert " lacks " in problem


@pytest.mark.nightly
@pytest.mark.parametrize("defaults", [None, "kafka"])
@pytest.mark.parametrize("state", STATES)
def test_no_answer_is_false_in_any_state(state, defaults):
    assert judge_state(state, defaults).problems == []
