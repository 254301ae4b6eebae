"""Captures the lines that a simulated application prints."""

import io
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from functools import partial
from threading import get_ident
from typing import Any, override

from minikafka.check.observation.results import LOGS, AppResult, LogResults

_LAST_LINES_MAX = 15


class _LineStream(io.TextIOBase):
    """A stream that passes each line on."""

    def __init__(self) -> None:
        self._rest = ""
        self.thread = get_ident()
        self.on_line: Callable[[str], None] = lambda _: None

    @override
    def write(self, text: str) -> int:
        """Pass the whole lines on, except those of other threads, which ignore the seed and survive a kill."""
        if get_ident() != self.thread:
            return len(text)
        *lines, self._rest = (self._rest + text).split("\n")
        for line in lines:
            self.on_line(line)
        return len(text)


_STREAMS: tuple[Any, Any] = (_LineStream(), _LineStream())
"""All runs of a worker share them, because a log handler keeps the stream that it got at an import or in an earlier run."""


class ApplicationOutput:
    """The standard output and the standard error of one run.

    Args:
        input_values: the values of the input records.

    Attributes:
        logs: the results in each of the two streams.
        last_lines: the end of both streams.
        on_result: is called for each line that may be a result.
    """

    def __init__(self, input_values: Sequence[bytes] = ()) -> None:
        self.logs = [LogResults(sink, input_values) for sink in LOGS.values()]
        self.last_lines: deque[str] = deque(maxlen=_LAST_LINES_MAX)
        self.on_result: Callable[[AppResult], None] = lambda _: None

    @contextmanager
    def capture(self) -> Iterator[None]:
        """Keep the lines that this thread prints during the block."""
        for stream, log in zip(_STREAMS, self.logs, strict=True):
            stream.thread = get_ident()
            stream.on_line = partial(self._add_line, log)
        with redirect_stdout(_STREAMS[0]), redirect_stderr(_STREAMS[1]):
            yield

    def _add_line(self, log: LogResults, line: str) -> None:
        self.last_lines.append(line)
        if (result := log.add_line(line)) is not None:
            self.on_result(result)
