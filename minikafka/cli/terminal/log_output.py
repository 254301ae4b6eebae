"""Writes log messages to stderr, as `--log-level` asks. They can hold names and errors of clients."""

import logging
import sys
from contextlib import suppress
from datetime import UTC, datetime
from typing import override

from minikafka.cli.terminal.output import escape_controls_except_newlines
from minikafka.cli.terminal.text import fit_text
from minikafka.core.base.arguments import require_one_of
from minikafka.core.base.words import escape_control_characters

LOG_LEVELS = ("debug", "info", "warning", "error")


class PrintableFormatter(logging.Formatter):
    """Escapes control characters, and puts the time before messages below WARNING."""

    @override
    def formatMessage(self, record: logging.LogRecord) -> str:
        """Return the message, in which a name with a line break cannot pose as a second one."""
        text = escape_control_characters(super().formatMessage(record))
        if record.levelno in (logging.DEBUG, logging.INFO):
            text = f"{format_moment(record.created)} {text}"
        return fit_text(sys.stderr, text)

    @override
    def format(self, record: logging.LogRecord) -> str:
        """Return the message with its traceback, if it has one."""
        return escape_controls_except_newlines(super().format(record))


class _StderrHandler(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self.setFormatter(PrintableFormatter())
        self._log = sys.stderr

    @override
    def emit(self, record: logging.LogRecord) -> None:
        # A detached cluster redirects stderr to show warnings to a command; events stay in its log.
        stream = sys.stderr if record.levelno >= logging.WARNING else self._log
        with suppress(OSError):  # a full disk or a closed pipe must not stop the brokers
            stream.write(f"{self.format(record)}\n")
            stream.flush()


def format_moment(seconds: float) -> str:
    """Return a time since 1970 as local time in ISO 8601."""
    return datetime.fromtimestamp(seconds, UTC).astimezone().isoformat(timespec="milliseconds")


def parse_log_level(text: str | None) -> str | None:
    """Return the level in lower case; raise ValueError if there is no such level."""
    return None if text is None else require_one_of("--log-level", text, LOG_LEVELS)


def format_default_warnings() -> None:
    """Escape and wrap the warnings that Python writes if no handler is set."""
    if logging.lastResort is not None:
        logging.lastResort.setFormatter(PrintableFormatter())


def log_to_stderr(level: str | None) -> None:
    """Write the messages of this level and above. With None, Python's default of warnings applies."""
    if level is not None:
        logger = logging.getLogger("minikafka")
        logger.addHandler(_StderrHandler())
        logger.setLevel(level.upper())
