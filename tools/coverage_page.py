"""Makes docs/reference/coverage.md: what of Kafka is there, and which clients and tools have shown it."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.unused import configs_without_effect, unimplemented_feature_of_config
from minikafka.core.wire.releases import get_release

__all__ = ["coverage_document"]

_HEAD = """\
# Coverage

This page lists the supported APIs and configs of Apache Kafka {release}, and the clients and tools that were tested. `make coverage` runs them against minikafka and writes this page.
Kafka's tools and the conformance tests run against Apache Kafka, too, and the responses are compared. [Differences from Apache Kafka](../divergence.md)
explains what differs.

## APIs

minikafka serves {served} APIs that a broker of Apache Kafka {release} lists{missing}. [APIs](apis.md) has the versions.

## Clients and tools

These tests last ran at commit {commit}.

| client or tool | version | tests | passed |
|---|---|--:|--:|
"""

_TOOL_SUBJECTS = {
    "kafka features prints the same as with apache kafka": "features",
    "tool creates lists and removes acls": "ACLs",
    "unusual acl requests get the same responses as from apache kafka": "ACLs",
}
"""The subjects of those tests of Kafka's tools that are not named after their subject."""

_NOT_ABOUT_CLIENTS = {"invalid bench option is named in the error"}
"""Tests that have the name of a client in their id, but do not run it."""

_TOOLS = "Kafka's tools"

_SINGLE_TESTS = "\n[coverage.json](coverage.json) lists each test with its result.\n"

_CONFIGS = """
## Configs

minikafka accepts and reports all {configs} broker configs. {unused} of them have no effect, because they belong to parts that it does not have:

| part | configs |
|---|---|
{names}"""

_SUITES = """
### Integration tests of client libraries

kafka-python and librdkafka have integration tests of their own. [A tool](../maintainers/testing.md#what-each-kind-of-test-shows) runs them on Apache Kafka and on
minikafka. `librdkafka-consumer-protocol` stands for tests of librdkafka with `group.protocol=consumer`.

| library | version | tests | pass on Apache Kafka | of these, pass on minikafka | at commit |
|---|---|--:|--:|--:|---|
"""

_SECURITY = """
## Security

Each test writes a record with one client and one protocol. {connections}

Further tests make a mistake, and check that the client reports the same error for minikafka and for Apache Kafka {release}.
[coverage.json](coverage.json) has the error messages. {errors}
"""

_SEQUENCES = """
## Requests compared with Apache Kafka

`make conformance` sends the same sequences of at least 30 requests to Apache Kafka and to minikafka, and compares every field of the responses.
[Testing minikafka](../maintainers/testing.md#what-each-kind-of-test-shows) describes the sequences. The last long comparison, at commit {commit}, had {sequences:,} of them, with {requests:,}
requests. {unexplained} A difference is explained if [the list](../divergence.md) has it.
A difference that does not recur is attributed to timing; this applied to {fleeting} of the sequences.

The requests covered {apis} APIs, each at least {requests_min:,} times; [coverage.json](coverage.json) has their versions and counts. These APIs had differences:

| API | versions | requests | explained differences |
|---|---|--:|---|
"""


def coverage_document(results: Mapping[str, Any]) -> str:
    """Return the page.

    Args:
        results: content of docs/reference/coverage.json.
    """
    release = get_release()
    listed = {key for key, _, _ in release.listed}
    missing = sorted(release.in_kafka.keys() - listed)
    unused = sorted(configs_without_effect(BROKER_KEYS))
    by_client: dict[str, list[Mapping[str, str]]] = defaultdict(list)
    for result in results["results"].values():
        if result["outcome"] != "skipped" and result["shows"] not in _NOT_ABOUT_CLIENTS:
            by_client[result["client"]].append(result)
    head = _HEAD.format(
        release=release.name,
        commit=results["commit"],
        served=f"{len(release.in_kafka) - len(missing)} of the {len(release.in_kafka)}"
        if missing
        else f"all {len(release.in_kafka)}",
        missing=f", but not those with the keys {', '.join(map(str, missing))}" if missing else "",
    )
    rows = []
    for client, shown in sorted(by_client.items(), key=lambda each: each[0].lower()):
        passed = sum(each["outcome"] == "passed" for each in shown)
        version = results["versions"].get(client, "")
        rows.append(f"| {client} | {version} | {len(shown)} | {passed} |\n")
    suites = _suites(results.get("suites", {}))
    security = _security(results["results"].values(), release.name)
    sequences = _sequences(results.get("sequences"))
    configs = _CONFIGS.format(configs=len(BROKER_KEYS), unused=len(unused), names=_parts(unused))
    return head + "".join(rows) + _SINGLE_TESTS + _tools(by_client[_TOOLS]) + suites + security + sequences + configs


def _parts(unused: Iterable[str]) -> str:
    """Return a table of the configs without effect, by the part that is missing."""
    parts: dict[str, list[str]] = defaultdict(list)
    for name in unused:
        parts[unimplemented_feature_of_config(name) or ""].append(f"`{name}`")
    return "".join(f"| {part} | {', '.join(names)} |\n" for part, names in sorted(parts.items()))


def _security(results: Collection[Mapping[str, Any]], release: str) -> str:
    """Return the results of the tests of protocols and errors."""
    connections = _summary(results, "connects")
    if not connections:
        return ""
    errors = _summary(results, "reports")
    return _SECURITY.format(connections=connections, errors=errors, release=release)


def _summary(results: Iterable[Mapping[str, Any]], kind: str) -> str:
    """Return the cases and clients of one kind of test, and each pair that has not passed."""
    outcomes = {tuple(result[kind][:2]): result["outcome"] for result in results if kind in result}
    if not outcomes:
        return ""
    cases = sorted({case for case, _ in outcomes})
    clients = sorted({client for _, client in outcomes})
    exceptions = [
        f"- {case}, with {client}: {outcome}."
        for case in cases
        for client in clients
        if (outcome := outcomes.get((case, client), "not tested")) != "passed"
    ]
    total = len(cases) * len(clients)
    lines = [
        f"{total - len(exceptions)} of {total} combinations pass:\n",
        f"- Clients: {', '.join(clients)}.",
        f"- Cases: {'; '.join(cases)}.",
    ]
    return "\n".join(lines + exceptions)


def _sequences(found: Mapping[str, Any] | None) -> str:
    """Return the table of the drawn sequences, by API."""
    if not found:
        return ""
    left = found["unexplained"]
    text = "No difference is unexplained." if not left else f"Sequences with an unexplained difference: {left}."
    lines = [
        f"| {api} | {shown['versions']} | {shown['requests']:,} | {shown['explained']} |\n"
        for api, shown in found["apis"].items()
        if shown["explained"]
    ]
    sums = {name: found[name] for name in ("commit", "sequences", "requests", "fleeting")}
    sums["apis"] = len(found["apis"])
    sums["requests_min"] = min(api["requests"] for api in found["apis"].values())
    return _SEQUENCES.format(**sums, unexplained=text) + "".join(lines)


def _suites(suites: Mapping[str, Mapping[str, Any]]) -> str:
    """Return the table of the integration tests that client libraries have."""
    if not suites:
        return ""
    rows = [
        f"| {name} | {found['version']} | {found['tests']} | {found['kafka']} | {found['both']} | {found['commit']} |\n"
        for name, found in sorted(suites.items())
    ]
    only = [f"`{test}` ({name})" for name, found in sorted(suites.items()) for test in found["differences"]]
    text = f"\nThese tests pass on Apache Kafka only: {', '.join(only)}.\n" if only else ""
    return _SUITES + "".join(rows) + text


def _tools(results: Iterable[Mapping[str, str]]) -> str:
    """Return the subjects in which Kafka's tools print the same for both, and those in which they do not."""
    agrees: dict[str, bool] = {}
    for result in results:
        subject = _TOOL_SUBJECTS.get(result["shows"], result["shows"])
        agrees[subject] = agrees.get(subject, True) and result["outcome"] == "passed"
    lines = []
    for is_same, verb in ((True, "print"), (False, "do not print")):
        if subjects := sorted(subject for subject in agrees if agrees[subject] == is_same):
            lines.append(
                f"\nKafka's tools {verb} the same for minikafka and for Apache Kafka, in tests of "
                f"{', '.join(subjects)}.\n"
            )
    return "".join(lines)
