"""The notes below the tables of `groups describe`: what the group has missed, and its likely causes."""

import os
from collections.abc import Sequence
from contextlib import closing, suppress

from minikafka.cli.data.likely_causes import fetch_likely_causes
from minikafka.cli.data.missed_notes import mention_missed_records, show_note
from minikafka.cli.data.target import ClusterClients
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.known_clusters import DEFAULT_HTTP
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr, show_text
from minikafka.cluster.waits.group_view import Group, describe_negative_lag
from minikafka.core.base.cluster_variables import HTTP_VARIABLE
from minikafka.core.base.words import escape_control_characters, label_causes

_GUESS_SECONDS = 2.0
"""The time limit at an address that may belong to another program."""
_NO_API = "they need the HTTP API of `minikafka up`, and none was found for these brokers"


def explain_group(command: str, clients: ClusterClients, group: Group) -> None:
    """Add what only the HTTP API of minikafka knows, or say that it is unknown."""
    shown = []
    if beyond := describe_negative_lag(group):  # any Kafka cluster shows this cause
        shown.append(escape_control_characters(beyond))
        print_to_stderr(f"{command}: {shown[0]}")
    try:
        url = _find_http_api(command, clients)
        with closing(ApiClient(command, url, clients.options.timeout_s)) as api:
            options = [] if clients.options.bootstrap_servers is None else ["--http", url]
            shown += mention_missed_records(api, options, group=group.name)
            causes, doubts = fetch_likely_causes(api, group.name)
    except CommandFailed as error:
        print_to_stderr(f"{command}: missed records and likely causes are unknown: {error}")
        return
    _show_notes(label_causes([cause for cause in causes if not cause.startswith(tuple(shown))], doubts))


def _find_http_api(command: str, clients: ClusterClients) -> str:
    """Return the URL of the HTTP API that belongs to the brokers; raises `CommandFailed`."""
    addresses = clients.addresses
    if addresses.recorded is not None:
        if addresses.recorded.http_url is not None:
            return addresses.recorded.http_url
    else:
        guess = (addresses.declared and addresses.declared.http_url) or DEFAULT_HTTP
        if url := os.environ.get(HTTP_VARIABLE) or (None if addresses.is_named else guess):
            # Any program, or none, can have this address.
            with suppress(ClusterUnreachable), closing(ApiClient(command, url, _GUESS_SECONDS)) as api:
                if api.describe_cluster()["cluster_id"] == clients.cluster.cluster_id:
                    return url
    raise CommandFailed(command, _NO_API)


def _show_notes(lines: Sequence[str]) -> None:
    if lines and is_stdout_terminal():
        show_text("")
    for line in lines:
        show_note(line)
