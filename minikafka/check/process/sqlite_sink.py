"""The SQLite files in the folder of a run, whose writes wait while the check holds their lock."""

import sqlite3
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import islice
from pathlib import Path
from typing import override

from minikafka.check.process.sinks import Sink, WriteFaultGate

SQLITE = "the SQLite database"
FILES_MAX = 1_000
"""The search for databases ends here, because a folder can hold the data of a whole server."""
ROWS_MAX = 200_000
WRITER_SLEEP_S = 0.15
"""A writer that waits for a lock tries again at least every 100 ms."""

_MAGIC = b"SQLite format 3\0"


class SqliteSink(Sink):
    """All SQLite databases in a folder. The check reads and locks them, and never changes them."""

    def __init__(self, folder: str) -> None:
        super().__init__(SQLITE)
        self._folder = Path(folder)
        self._unlocked: list[Path] = []
        self._locked: list[sqlite3.Connection] = []

    def find_database_files(self) -> list[Path]:
        """Return the databases. Do not call this under the lock: closing a file releases it."""
        files = []
        with suppress(OSError):  # the program has removed a folder
            for path in islice(self._folder.rglob("*"), FILES_MAX):
                with suppress(OSError):
                    if path.is_file() and not path.is_symlink():
                        with path.open("rb") as file:
                            if file.read(len(_MAGIC)) == _MAGIC:
                                files.append(path)
        return sorted(files)

    def dump_databases(self) -> str:
        """Return the rows of all databases as text."""
        lines: list[str] = []
        for path in self.find_database_files():
            with suppress(sqlite3.Error), closing(_connect(path)) as database:
                lines += islice(database.iterdump(), ROWS_MAX)
        return "\n".join(lines)

    @contextmanager
    @override
    def intercept_writes(self, gate: WriteFaultGate) -> Iterator[None]:
        """Take the write locks, which block no reader, until the gate opens.

        A write waits for a lock, and fails when the program's busy timeout ends.
        """
        self._unlocked = self.find_database_files()
        gate.on_open.append(self._unlock)
        try:
            self.try_lock()
            yield
        finally:
            gate.let_writes_through()

    def try_lock(self) -> bool:
        """Try again for the locks that were busy; return True if the check has all of them."""
        for path in tuple(self._unlocked):
            with suppress(sqlite3.Error), ExitStack() as attempt:
                attempt.enter_context(closing(database := _connect(path)))
                database.execute("BEGIN IMMEDIATE")
                attempt.pop_all()
                self._unlocked.remove(path)
                self._locked.append(database)
        return not self._unlocked

    def _unlock(self) -> None:
        while self._locked:
            self._locked.pop().close()

    def allow_one_transaction(self) -> bool:
        """Open the locks for one transaction; return True if the program wrote one.

        This blocks the event loop, because the next transaction may begin within microseconds.
        """
        has_passed = False
        for database in self._locked:
            before = _read_data_version_pragma(database)
            end_s = time.monotonic() + WRITER_SLEEP_S
            while _read_data_version_pragma(database) == before and time.monotonic() < end_s:
                database.rollback()
                time.sleep(0.0002)
                while not database.in_transaction and time.monotonic() < end_s + WRITER_SLEEP_S:
                    with suppress(sqlite3.OperationalError):
                        database.execute("BEGIN IMMEDIATE")
            has_passed |= _read_data_version_pragma(database) != before
        return has_passed


def _read_data_version_pragma(database: sqlite3.Connection) -> object:
    """Return a value that changes with each commit of the program; None without the lock."""
    return database.execute("PRAGMA data_version").fetchone() if database.in_transaction else None


def _connect(path: Path) -> sqlite3.Connection:
    # With a timeout, a busy database would block the brokers, which run in this thread.
    return sqlite3.connect(f"{path.as_uri()}?mode=rw", timeout=0, isolation_level=None, uri=True)
