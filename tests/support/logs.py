"""The part of pytest's captured log that minikafka has written.

The rest can come from an earlier test: from a client that still runs, or from a task that is collected late.
"""

import logging

import pytest


def own_records(caplog: pytest.LogCaptureFixture) -> list[logging.LogRecord]:
    """Return the records of minikafka's loggers."""
    return [record for record in caplog.records if record.name.partition(".")[0] == "minikafka"]


def own_messages(caplog: pytest.LogCaptureFixture) -> list[str]:
    """Return the messages of minikafka's loggers."""
    return [record.getMessage() for record in own_records(caplog)]
