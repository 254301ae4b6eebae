"""Reports the clients that write to the lingering cluster of an earlier test.

That cluster acknowledges the records, so a test can pass although its own cluster is down or empty.
"""

from __future__ import annotations

import pytest

from minikafka.cluster.lingering import take_writers
from minikafka.pytest_plugin.cluster_lifetime import SESSION_OWNER
from minikafka.pytest_plugin.summary_notes import Note, add_note

_HEADING = "Kafka clients that wrote to the cluster of an earlier test"
_ADVICE = (
    "These records did not reach the cluster of the running test, so that test may have passed wrongly.\n"
    "Create and close the client in each test, or use one cluster for all tests: the fixture kafka_session,\n"
    "or the setting kafka_env."
)


def note_stray_writes(report: pytest.TestReport) -> None:
    """Add a note for each client that has written to a lingering cluster since the previous report."""
    for client_id, owner in take_writers():
        # Another fixture of the same test may flush its producer after the cluster's fixture has ended.
        if report.when != "teardown" or owner not in (report.nodeid, SESSION_OWNER):
            add_note(report, Note(_HEADING, f"{client_id!r} wrote to the cluster of {owner}", _ADVICE))
