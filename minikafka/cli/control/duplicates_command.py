"""`minikafka duplicates`: the records that a topic has twice, and why.

Only the HTTP API knows the reasons. Without one, `remote_duplicates.py` reads the records over Kafka's protocol.
"""

from contextlib import closing
from urllib.parse import urlencode

from minikafka.cli.arguments.parsing import parse_choice
from minikafka.cli.control.duplicates_screen import COMMAND, Findings, is_application_topic, show_findings
from minikafka.cli.discovery.api_client import ApiClient, Unavailable
from minikafka.cli.discovery.cluster_lookup import find_cluster_addresses
from minikafka.cli.terminal.failures import translate_errors
from minikafka.http.duplicate_causes import DuplicatesBody
from minikafka.http.routes.views import TopicsBody
lazy from minikafka.cli.control.remote_duplicates import find_api_or_compare
lazy from minikafka.cli.data.target import ConnectionOptions


def print_duplicates(
    topic: str | None,
    by: str | None,
    url: str | None,
    bootstrap_servers: str | None,
    command_config: str | None,
    timeout_s: float,
) -> int:
    """Show the duplicates of one topic or of all by cause, and return 1 if there are any."""
    with translate_errors(COMMAND):
        findings = Findings(topic, by is not None and parse_choice("--by", by, ("key",)) == "key")
        # `url` may come from a variable, which the options for brokers outrank.
        api_url = url if bootstrap_servers is None and command_config is None else None
        if api_url is None:
            recorded = find_cluster_addresses(COMMAND, bootstrap_servers, command_config, timeout_s, "reads").recorded
            api_url = None if recorded is None else recorded.http_url
    if api_url is None:
        api_url = find_api_or_compare(ConnectionOptions(bootstrap_servers, command_config, timeout_s), url, findings)
    if api_url is not None:
        with closing(ApiClient(COMMAND, api_url, timeout_s)) as api:
            _ask_api(api, findings)
    return show_findings(findings)


def _ask_api(api: ApiClient, findings: Findings) -> None:
    api.describe_cluster()  # fails if another program has the address
    topics = [findings.topic]
    if findings.topic is None:
        topics = [each.name for each in api.get("/v1/topics", TopicsBody).topics if is_application_topic(each.name)]
    for topic in topics:
        query = {"topic": topic, "limit": 0, **({"by": "key"} if findings.is_by_key else {})}
        try:
            findings.answers.append(
                api.get(f"/v1/duplicates?{urlencode(query, errors='surrogateescape')}", DuplicatesBody)
            )
        except Unavailable as error:
            findings.problems[str(topic)] = str(error)
