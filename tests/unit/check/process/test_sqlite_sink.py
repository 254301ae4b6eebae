"""The lock of SQLite holds the writes of a program."""

import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.sinks import WriteFaultGate
from minikafka.check.process.sqlite_sink import SqliteSink


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_sqlite_lock_blocks_writers_but_not_readers(journal: str, tmp_path: Path) -> None:
    """A database is found by its contents, and a running transaction ends first."""
    path = tmp_path / "a #folder" / "state"
    path.parent.mkdir()
    (tmp_path / "notes.db").write_text("order-9")
    sink = SqliteSink(str(tmp_path))
    with closing(sqlite3.connect(path, timeout=0)) as database:
        database.execute(f"PRAGMA journal_mode={journal}")
        database.execute("CREATE TABLE jobs (id)")
        assert sink.find_database_files() == [path]
        database.execute("INSERT INTO jobs VALUES ('order-1')")
        with sink.intercept_writes(WriteFaultGate(["hold"], StepRecorder(float, ()))):
            assert not sink.try_lock()
            database.commit()
            assert sink.try_lock()
            assert database.execute("SELECT id FROM jobs").fetchall() == [("order-1",)]
            with pytest.raises(sqlite3.OperationalError, match="locked"):
                database.execute("INSERT INTO jobs VALUES ('order-2')")
        database.execute("INSERT INTO jobs VALUES ('order-3')")
        database.commit()
        assert [f"order-{n}" in sink.dump_databases() for n in (1, 2, 3, 9)] == [True, False, True, False]


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_sqlite_lock_lets_one_waiting_write_through_and_blocks_the_next(journal: str, tmp_path: Path) -> None:
    """Only a stored transaction counts as passed, and the next writer must wait again."""
    path = tmp_path / "state"
    sink = SqliteSink(str(tmp_path))
    connection = sqlite3.connect(path, timeout=300, isolation_level=None, check_same_thread=False)
    with closing(connection) as database, ThreadPoolExecutor() as pool:
        database.execute(f"PRAGMA journal_mode={journal}")
        database.execute("CREATE TABLE jobs (id)")
        with sink.intercept_writes(WriteFaultGate(["hold"], StepRecorder(float, ()))):
            assert not sink.allow_one_transaction()
            write = pool.submit(database.execute, "INSERT INTO jobs VALUES ('order-1')")
            assert any(sink.allow_one_transaction() for _ in range(1000))
            write.result()
            sink.allow_one_transaction()  # on a busy machine, the write can outlast the first opening
            database.execute("PRAGMA busy_timeout=0")
            with pytest.raises(sqlite3.OperationalError, match="locked"):
                database.execute("INSERT INTO jobs VALUES ('order-2')")
            assert database.execute("SELECT id FROM jobs").fetchall() == [("order-1",)]
