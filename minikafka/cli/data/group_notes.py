"""The notes below the tables of `groups describe`: what the group has missed, and its likely causes."""

import os
from collections.abc import Sequence
from contextlib import closing
from urllib.parse import urlencode

from minikafka.cli.data.missed_notes import mention_missed_records, show_note
from minikafka.cli.data.target import ClusterClients
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr, show_text
from minikafka.cluster.waits.group_view import Group, describe_negative_lag
from minikafka.core.base.cluster_variables import HTTP_VARIABLE
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import escape_control_characters, label_causes
from minikafka.http.routes.summary_routes import SummaryBody

_SHOWN_KINDS = ("offset-beyond-end", "missed")
"""The likely causes that have notes of their own."""
_NO_API = "they need the HTTP API of `minikafka up`, and none was found for these brokers"


class GroupNotes:
    """What only the HTTP API of minikafka knows about a group. Creating it asks that API, and blocks."""

    def __init__(self, command: str, clients: ClusterClients, name: str) -> None:
        self._command = command
        self._clients = clients
        self._url = ""
        self._summary = SummaryBody("", [], [], [], [])
        self._problem: CommandFailed | None = None
        try:
            self._url = _find_http_api(command, clients)
            with closing(ApiClient(command, self._url, clients.options.timeout_s)) as api:
                self._summary = api.get(
                    f"/v1/summary?{urlencode({'group': name}, errors='surrogateescape')}", SummaryBody
                )
        except CommandFailed as error:
            self._problem = error

    @property
    def partitions(self) -> Sequence[TopicPartition]:
        """The partitions that the group reads. Its coordinator lacks those in which no former member has committed."""
        return [TopicPartition(each.topic, each.partition) for each in self._summary.partitions]

    def show(self, group: Group) -> None:
        """Show the notes, or say that they are unknown."""
        command, options = self._command, self._clients.options
        if beyond := describe_negative_lag(group):  # any Kafka cluster shows this cause
            print_to_stderr(f"{command}: {escape_control_characters(beyond)}")
        try:
            if self._problem is not None:
                raise self._problem
            with closing(ApiClient(command, self._url, options.timeout_s)) as api:
                words = [] if options.bootstrap_servers is None else ["--http", self._url]
                mention_missed_records(api, words, group=group.name)
        except CommandFailed as error:
            print_to_stderr(f"{command}: missed records and likely causes are unknown: {error}")
            return
        causes = [
            line
            for kind, line in zip(self._summary.kinds, self._summary.causes, strict=True)
            if kind not in _SHOWN_KINDS
        ]
        _show_notes(label_causes(causes, self._summary.doubts))


def _find_http_api(command: str, clients: ClusterClients) -> str:
    """Return the URL of the HTTP API that belongs to the brokers; raises `CommandFailed`."""
    recorded = clients.addresses.recorded
    if url := clients.find_http_api(command, os.environ.get(HTTP_VARIABLE)) if recorded is None else recorded.http_url:
        return url
    raise CommandFailed(command, _NO_API)


def _show_notes(lines: Sequence[str]) -> None:
    if lines and is_stdout_terminal():
        show_text("")
    for line in lines:
        show_note(line)
