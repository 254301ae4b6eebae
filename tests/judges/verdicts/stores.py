"""The places outside Kafka to which a service writes. Each thread has its own connection."""

import os
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, override

TIMEOUT_S = 30
BUSY_TIMEOUT_S = 1
_COUNT_ONCE = (
    "if redis.call('SADD', KEYS[1], ARGV[1]) == 1 then redis.call('HINCRBY', KEYS[2], ARGV[2], ARGV[3]) end return 1"
)


class ErrorReply(OSError):
    """The server has answered with an error."""


class CommitFailed(OSError):
    """The statements of a transaction have succeeded, but its COMMIT has not."""


def is_error_reply(error: Exception) -> bool:
    """Return True unless the connection has failed."""
    return isinstance(error, ErrorReply) or bool(getattr(error, "pgcode", None))


def post(body: bytes) -> None:
    """Send a result to the HTTP receiver."""
    from http.client import HTTPConnection

    connection = HTTPConnection(os.environ["URL"].removeprefix("http://"), timeout=TIMEOUT_S)
    try:
        connection.request("POST", "/payments", body)
        if (status := connection.getresponse().status) != 200:
            raise ErrorReply(f"the receiver answered {status}")
    finally:
        connection.close()


class Database(threading.local):
    """A database with payments, totals and the ids of seen orders. Each write is atomic."""

    _connection: Any = None

    def __init__(self) -> None:
        self._run = os.environ["RUN"]

    def _connect(self) -> Any:
        raise NotImplementedError

    @contextmanager
    def _connected(self) -> Iterator[Any]:
        """Yield the connection, and give it up after an error."""
        connection, self._connection = self._connection or self._connect(), None
        try:
            yield connection
        except BaseException:
            connection.close()
            raise
        self._connection = connection

    def pay(self, name: str, cents: int, *, once: bool) -> None:
        """Store a payment; with `once`, only if the order has none."""
        raise NotImplementedError

    def call_pay(self, name: str, cents: int) -> None:
        """Store a payment with a function of the database."""
        raise NotImplementedError

    def count(self, customer: str, cents: int, guard: str | None) -> None:
        """Add to the total of a customer, unless the id in `guard` is known."""
        raise NotImplementedError

    def replace(self, customer: str, name: str, cents: int) -> None:
        """Store an order in place of the customer's previous one."""
        raise NotImplementedError

    def look_up(self, name: str) -> None:
        """Send a query with the id of an order."""
        raise NotImplementedError

    def mark(self, name: str) -> bool:
        """Store the id of an order; return False if it is known."""
        raise NotImplementedError


class _Sql(Database):
    """The statements contain only the check's own ids and numbers, so they need no parameters."""

    @contextmanager
    def _transaction(self) -> Iterator[Any]:
        with self._connected() as connection, connection:
            yield connection.cursor()

    def _mark(self, cursor: Any, name: str) -> bool:
        cursor.execute(f"INSERT INTO seen{self._run} VALUES ('{name}') ON CONFLICT DO NOTHING")
        return bool(cursor.rowcount)

    @override
    def pay(self, name: str, cents: int, *, once: bool) -> None:
        statement = f"INSERT INTO results{self._run} VALUES ('{name}', {cents})"
        with self._transaction() as cursor:
            cursor.execute(statement + " ON CONFLICT DO NOTHING" * once)

    @override
    def count(self, customer: str, cents: int, guard: str | None) -> None:
        with self._transaction() as cursor:
            if guard is None or self._mark(cursor, guard):
                cursor.execute(
                    f"INSERT INTO results{self._run} AS r VALUES ('{customer}', {cents}) "
                    f"ON CONFLICT (id) DO UPDATE SET cents = r.cents + {cents}"
                )

    @override
    def replace(self, customer: str, name: str, cents: int) -> None:
        with self._transaction() as cursor:
            cursor.execute(
                f"INSERT INTO results{self._run} VALUES ('{name}', {cents}, '{customer}') "
                "ON CONFLICT (customer) DO UPDATE SET id = excluded.id, cents = excluded.cents"
            )

    @override
    def look_up(self, name: str) -> None:
        with self._transaction() as cursor:
            cursor.execute(f"SELECT cents FROM results{self._run} WHERE id = '{name}'")
            cursor.fetchall()

    @override
    def mark(self, name: str) -> bool:
        with self._transaction() as cursor:
            return self._mark(cursor, name)


class Sqlite(_Sql):
    """A file in the folder of the run."""

    @override
    def _connect(self) -> Any:
        import sqlite3

        return sqlite3.connect(os.environ["SQLITE"], timeout=BUSY_TIMEOUT_S, isolation_level="IMMEDIATE")


class Outbox(_Sql):
    """The results that are still to be written, in a file of their own."""

    @override
    def _connect(self) -> Any:
        import sqlite3

        connection = sqlite3.connect(os.environ["OUTBOX"], timeout=TIMEOUT_S)
        connection.execute("PRAGMA synchronous=OFF")  # a kill loses nothing that is written
        connection.execute("CREATE TABLE IF NOT EXISTS outbox (body TEXT PRIMARY KEY)")
        return connection

    def execute(self, statement: str, *values: str) -> list[Any]:
        """Run a statement, and return its rows."""
        with self._transaction() as cursor:
            return list(cursor.execute(statement, values))


class Postgres(_Sql):
    """A PostgreSQL server."""

    @override
    def _connect(self) -> Any:
        import psycopg2

        return psycopg2.connect(os.environ["POSTGRES"])

    @override
    def call_pay(self, name: str, cents: int) -> None:
        """See `Database`."""
        with self._connected() as connection:
            connection.cursor().execute(f"SELECT pay{self._run}('{name}', {cents})")
            try:
                connection.commit()
            except Exception as error:
                raise CommitFailed(error) from error


class Redis(Database):
    """A Redis server. The commands below all have a number as their response."""

    @override
    def _connect(self) -> Any:
        return socket.create_connection(("127.0.0.1", int(os.environ["REDIS_PORT"])), TIMEOUT_S)

    def _call(self, *words: object) -> int:
        request = f"*{len(words)}\r\n" + "".join(f"${len(str(w))}\r\n{w}\r\n" for w in words)
        with self._connected() as connection, connection.makefile("rb") as responses:
            connection.sendall(request.encode())
            if not (line := responses.readline()).startswith(b":"):
                raise (ErrorReply if line else ConnectionError)(f"Redis answered {line!r}")
            return int(line[1:])

    @override
    def pay(self, name: str, cents: int, *, once: bool) -> None:
        """See `Database`."""
        self._call("SADD" if once else "RPUSH", f"results{self._run}", f"{name}|{cents}")

    @override
    def count(self, customer: str, cents: int, guard: str | None) -> None:
        """See `Database`."""
        seen, totals = f"seen{self._run}", f"results{self._run}"
        if guard is None:
            self._call("HINCRBY", totals, customer, cents)
        else:
            self._call("EVAL", _COUNT_ONCE, 2, seen, totals, guard, customer, cents)

    @override
    def replace(self, customer: str, name: str, cents: int) -> None:
        """See `Database`."""
        self._call("HSET", f"results{self._run}", customer, f"{name}|{cents}")

    @override
    def look_up(self, name: str) -> None:
        """See `Database`."""
        self._call("SISMEMBER", f"seen{self._run}", name)

    @override
    def mark(self, name: str) -> bool:
        """See `Database`."""
        return bool(self._call("SADD", f"seen{self._run}", name))
