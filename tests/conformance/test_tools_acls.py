"""ACLs: Kafka's tool prints the same for Apache Kafka and for minikafka, and single requests get the same."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from minikafka import Cluster
from tests.conformance.java_tools import Tools
from tests.conformance.kafka import ApacheKafka
from tests.conformance.oracle import FAST_START, KAFKAS
from tests.conformance.raw_client import RawClient
from tests.conformance.test_tools import Shell, pytestmark, tools
from tests.support.drawn_acls import CONFIG

__all__ = ["pytestmark", "tools"]

DESCRIBE, CREATE, DELETE = 29, 30, 31
ACL: Mapping[str, Any] = {
    "resource_type": 2,
    "resource_name": "t",
    "resource_pattern_type": 3,
    "principal": "User:a",
    "host": "*",
    "operation": 3,
    "permission_type": 3,
}
ODD_ACLS: list[dict[str, Any]] = [
    {},
    {"resource_type": 4},
    {"resource_type": 4, "resource_name": "kafka-cluster", "operation": 15},
    {"resource_type": 99},
    {"resource_name": ""},
    {"resource_pattern_type": 9},
    {"principal": "a"},
    {"principal": ""},
    {"host": ""},
    {"host": "no host"},
    *({"host": each} for each in ("10.0.0.0/8", "10.0.0.1/33", "10.0.0/8", "10.0.0.999/8")),
    *({"host": each} for each in ("fe80::/10", "fe80::/x", "fe80::/200", "fe80:::/8")),
    {"operation": 99},
    {"permission_type": 9},
]
FILTER: Mapping[str, Any] = {
    "resource_type_filter": 1,
    "resource_name_filter": None,
    "pattern_type_filter": 1,
    "principal_filter": None,
    "host_filter": None,
    "operation": 1,
    "permission_type": 1,
}
FILTERS: list[dict[str, Any]] = [
    {"resource_type_filter": 99},
    {"operation": 99},
    {"host_filter": "10.0.0.0/8"},
    {"resource_name_filter": "tea", "pattern_type_filter": 2},
    {},
    {},
]


@pytest.fixture(scope="module")
def clusters() -> Iterator[tuple[str, str]]:
    """The addresses of Apache Kafka and of minikafka, whose clients without a user may do everything."""
    config = {**CONFIG, "super.users": "User:ANONYMOUS"}
    with ApacheKafka(1, config, java_options=FAST_START) as kafka, Cluster(1, {**KAFKAS, **config}) as minikafka:
        yield kafka.bootstrap_servers, minikafka.bootstrap_servers


def test_tool_creates_lists_and_removes_acls(tools: Tools, clusters: tuple[str, str], tmp_path: Path) -> None:
    """Exit status, standard output and errors are equal."""
    shells = [Shell(tools, servers, tmp_path) for servers in clusters]
    for s in shells:
        for command in (
            "--list",
            "--add --allow-principal User:a --operation Read --topic t",
            "--add --allow-principal User:a --operation Read --topic t",
            "--add --deny-principal User:b --deny-host 10.0.0.1 --operation All --topic t",
            "--add --allow-principal User:* --producer --topic or --resource-pattern-type prefixed",
            "--add --allow-principal User:c --consumer --topic '*' --group g",
            "--add --allow-principal User:d --operation Alter --cluster",
            "--add --allow-principal User:d --allow-host 10.0.0.0/8 --operation Write --topic t",
            "--add --allow-principal User:d --allow-host 10.0.0.0/99 --operation Write --topic t",
            "--add --allow-principal d --operation Read --topic t",
            "--list",
            "--list --topic t",
            "--list --topic orders --resource-pattern-type match",
            "--list --principal User:c",
            "--remove --force --allow-principal User:a --operation Read --topic t",
            "--remove --force --topic or --resource-pattern-type prefixed",
            "--remove --force --topic absent",
            "--list",
        ):
            s.run(f"kafka-acls {command}", ordered=False)
        s.quiet("kafka-acls --remove --force --topic '*' --resource-pattern-type any")
    for expected, found in zip(*(shell.said for shell in shells), strict=True):
        assert found == expected


def _results(servers: str) -> list[Any]:
    """Return codes, messages and ACLs in the responses to unusual requests."""
    found: list[Any] = []
    with RawClient.to(servers) as client:
        created = client.send(CREATE, 3, creations=[{**ACL, **odd} for odd in ODD_ACLS])
        found += [(int(each.error_code), each.error_message) for each in created.results]
        for changes in FILTERS:
            described = client.send(DESCRIBE, 3, **{**FILTER, **changes})
            names = sorted((each.resource_name, len(each.acls)) for each in described.resources)
            found.append((int(described.error_code), described.error_message, names))
        deleted = client.send(DELETE, 3, filters=[{**FILTER, **odd} for odd in FILTERS])
        for each in deleted.filter_results:
            acls = sorted((acl.resource_name, acl.host) for acl in each.matching_acls)
            found.append((int(each.error_code), each.error_message, acls))
    return found


def test_unusual_acl_requests_get_the_same_responses_as_from_apache_kafka(clusters: tuple[str, str]) -> None:
    expected, found = map(_results, clusters)
    assert found == expected
