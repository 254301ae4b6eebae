"""The loggers of the code that runs on the brokers' event loop.

Python's loggers call the application's handlers, filters and record factory, and take a lock that
the application holds while it configures logging. A handler may write to Kafka, so the brokers must
do none of that. While they share a process with an application, a relay does it for them.
"""

import logging
import sys
from collections.abc import Callable
from functools import partial
from typing import ClassVar, NamedTuple, Protocol


class LogEntry(NamedTuple):
    """What is needed to create a log record later. The message is complete, because its arguments change."""

    logger_name: str
    level: int
    message: str
    error: BaseException | None
    path: str
    line: int
    function: str


class Relay(Protocol):
    """Runs the code of `logging` in another thread."""

    def is_needed_here(self) -> bool:
        """Return True if the caller runs on an event loop with brokers."""

    def log(self, entry: LogEntry) -> None:
        """Pass an entry to the handlers, without waiting for them."""

    def call(self, function: Callable[[], object]) -> None:
        """Call a function after the entries so far, without waiting for it."""


# The parent of all others, which clients know as `root`. This module is loaded before any broker runs.
logging.root.manager.getLogger("minikafka")


def existing_logger(name: str) -> logging.Logger:
    """Return the logger with a name, or else its nearest ancestor. This takes no lock."""
    while name:
        found = logging.root.manager.loggerDict.get(name)
        if found is not None and not isinstance(found, logging.PlaceHolder):
            return found
        name = name.rpartition(".")[0]
    return logging.root


def call_logging(function: Callable[[], object]) -> None:
    """Call a function that may run the application's logging code: at once, or else through the relay."""
    relay = BrokerLogger.relay
    if relay is not None and relay.is_needed_here():
        relay.call(function)
    else:
        function()


class BrokerLogger:
    """Logs to the Python logger with the same name.

    Attributes:
        relay: one for the whole process; None until a cluster has started.
    """

    relay: ClassVar[Relay | None] = None

    def __init__(self, name: str) -> None:
        self.name = name
        # Clients can list the loggers, and change their levels.
        call_logging(partial(logging.root.manager.getLogger, name))

    def is_enabled_for(self, level: int) -> bool:
        """Return True if a message of this level would be handled."""
        logger = existing_logger(self.name)
        if level <= logging.root.manager.disable or (logger.disabled and logger.name == self.name):
            return False
        return level >= logging.Logger.getEffectiveLevel(logger)

    def debug(self, message: str, *args: object) -> None:
        """Log at the level DEBUG."""
        self._log(logging.DEBUG, message, args)

    def info(self, message: str, *args: object) -> None:
        """Log at the level INFO."""
        self._log(logging.INFO, message, args)

    def warning(self, message: str, *args: object) -> None:
        """Log at the level WARNING."""
        self._log(logging.WARNING, message, args)

    def error(self, message: str, *args: object, exc_info: BaseException | None = None) -> None:
        """Log at the level ERROR, with the traceback of `exc_info`."""
        self._log(logging.ERROR, message, args, exc_info)

    def log(self, level: int, message: str, *args: object) -> None:
        """Log at any level."""
        self._log(level, message, args)

    def _log(self, level: int, message: str, args: tuple[object, ...], error: BaseException | None = None) -> None:
        if not self.is_enabled_for(level):
            return
        relay = self.relay
        if relay is None or not relay.is_needed_here():
            logging.root.manager.getLogger(self.name).log(level, message, *args, exc_info=error, stacklevel=3)
            return
        caller = sys._getframe(2)  # noqa: SLF001 - of Python
        code = caller.f_code
        text = message % args if args else message
        relay.log(LogEntry(self.name, level, text, error, code.co_filename, caller.f_lineno, code.co_name))
