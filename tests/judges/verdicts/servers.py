"""A PostgreSQL and a Redis server of the measurement's own, and the options that use them."""

import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.judges.verdicts.design import Design

START_S = 60
_TOTALS = (
    "local all, lines = redis.call('HGETALL', KEYS[1]), {} "
    "for n = 1, #all, 2 do lines[#lines + 1] = all[n] .. '|' .. all[n + 1] end return lines"
)


class Servers(NamedTuple):
    """The ports of the two servers on 127.0.0.1."""

    postgres: int
    redis: int


def _program(name: str) -> str:
    """Return the path of a program. Debian's own `psql` is a slow wrapper in Perl."""
    folders = [*map(str, sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True))]
    path = shutil.which(name, path=os.pathsep.join([*folders, os.environ["PATH"]]))
    return path or sys.exit(f"{name} is missing: install PostgreSQL, Redis and SQLite")


def _free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


def _psql(port: int) -> list[str]:
    return [_program("psql"), "-XAtq", f"postgresql://judge@127.0.0.1:{port}/postgres"]


def _redis_cli(port: int) -> list[str]:
    return [_program("redis-cli"), "-p", str(port)]


@contextmanager
def _server(command: Sequence[str], probe: Sequence[str], folder: str, user: str | None) -> Iterator[None]:
    with subprocess.Popen(
        command, cwd=folder, user=user, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        try:
            end_s = time.monotonic() + START_S
            while subprocess.run(probe, capture_output=True, check=False).returncode:
                if process.poll() is not None or time.monotonic() > end_s:
                    sys.exit(f"{shlex.join(command)} did not start")
                time.sleep(0.1)
            yield
        finally:
            process.send_signal(signal.SIGINT)


@contextmanager
def running_servers() -> Iterator[Servers]:
    """Run both servers in a temporary folder."""
    servers = Servers(_free_port(), _free_port())
    user = None if os.geteuid() else "nobody"  # PostgreSQL refuses to run as root
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="judge-"))
        if user:
            shutil.chown(folder, user)
        create = [_program("initdb"), "--no-sync", "-U", "judge", "-A", "trust", "data"]
        subprocess.run(create, cwd=folder, user=user, check=True, stdout=subprocess.DEVNULL)
        postgres = [_program("postgres"), "-D", "data", "-F", "-k", "", "-h", "127.0.0.1"]
        postgres += ["-p", str(servers.postgres), "-N", "300", "--autovacuum=off"]
        stack.enter_context(_server(postgres, [*_psql(servers.postgres), "-c", ""], folder, user))
        redis = [_program("redis-server"), "--bind", "127.0.0.1", "--save", ""]
        redis += ["--port", str(servers.redis)]
        stack.enter_context(_server(redis, [*_redis_cli(servers.redis), "ping"], folder, user))
        yield servers


def store_options(design: Design, servers: Servers) -> list[str]:
    """Return the options of the check that prepare, name and read the stores of a service."""
    options = ["--env", "OUTBOX={dir}/outbox.db"] if design.state == "outbox" else []
    if design.sink == "redis" or (design.state == "marks-first" and design.sink in ("topic", "http")):
        options += ["--env", f"REDIS_PORT={{via_port:127.0.0.1:{servers.redis}}}"]
    if design.sink == "http":
        options += ["--env", "URL={http}", "--results", "http"]
    elif design.sink == "redis":
        query = "SMEMBERS results{run}" if design.write == "upsert" else "LRANGE results{run} 0 -1"
        if design.has_totals or design.write == "latest":
            query = f'EVAL "{_TOTALS}" 1 results{{run}}'
        options += ["--results", f"{shlex.join(_redis_cli(servers.redis))} {query}"]
    elif design.sink != "topic":
        options += _sql_options(design, servers)
    return options


def _sql_options(design: Design, servers: Servers) -> list[str]:
    if design.sink == "sqlite":
        address = "SQLITE={dir}/shop.db"
        client = f"{shlex.quote(_program('sqlite3'))} -cmd '.timeout 5000' {{dir}}/shop.db"
    else:
        address = f"POSTGRES=postgresql://judge@{{via:127.0.0.1:{servers.postgres}}}/postgres"
        client = shlex.join([*_psql(servers.postgres), "-c"])
    key = " PRIMARY KEY" * (design.write == "upsert" or design.has_totals)
    customer = ", customer TEXT UNIQUE" * (design.write == "latest")
    tables = (
        f"CREATE TABLE results{{run}} (id TEXT{key}, cents INTEGER{customer}); "
        "CREATE TABLE seen{run} (id TEXT PRIMARY KEY)"
    )
    if design.write == "function":
        tables += (
            "; CREATE FUNCTION pay{run}(id TEXT, cents INTEGER) RETURNS void "
            "BEGIN ATOMIC INSERT INTO results{run} VALUES (id, cents); END"
        )
    return [
        *("--env", address, "--before", f"{client} '{tables}'"),
        *("--results", f"{client} 'SELECT * FROM results{{run}}'"),
    ]
