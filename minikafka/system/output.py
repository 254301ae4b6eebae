"""Standard output, and pipes whose reader has gone."""

import errno
import io
import sys

from minikafka.system.identity import IS_WINDOWS
from minikafka.unpatched.files import os


def use_utf8_output() -> None:
    """Let Windows write UTF-8 to pipes and files. Its default lacks most characters."""
    for stream in (sys.stdout, sys.stderr):
        is_default = IS_WINDOWS and not os.environ.get("PYTHONIOENCODING")
        if is_default and isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(encoding="utf-8", errors=stream.errors)


def discard_buffered_stdout() -> None:
    """Discard what is buffered: Python flushes stdout when it exits, and would report an error."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def is_closed_pipe(error: OSError) -> bool:
    """Return True if an error means that the reader of a pipe has gone."""
    of_windows = error.errno == errno.EINVAL and error.filename is None
    # Errors of sockets and of Windows' own calls have a `winerror`; a failed `write` has none.
    return isinstance(error, BrokenPipeError) or (
        IS_WINDOWS and of_windows and getattr(error, "winerror", None) is None
    )
