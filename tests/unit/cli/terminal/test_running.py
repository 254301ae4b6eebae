"""A signal ends a command cleanly; with `hurry` a second one ends it at once."""

import asyncio
import logging
import os
import signal
import subprocess
import sys

import pytest

from minikafka.cli.terminal.running import run_until_signal

pytestmark = pytest.mark.realtime


async def lingering(more: int) -> int:
    """Receive a signal, and more signals during the clean-up."""
    try:
        signal.raise_signal(signal.SIGTERM)
        await asyncio.get_running_loop().create_future()
    finally:
        for _ in range(more):
            signal.raise_signal(signal.SIGTERM)
            await asyncio.sleep(0)
            await asyncio.sleep(0)
    return 1


def test_command_that_shuts_down_cleanly_on_a_signal_exits_with_0() -> None:
    """A clean end by a signal gives exit code 0."""
    assert run_until_signal(lingering(0)) == 0
    assert run_until_signal(lingering(0), exit_on_second_signal=True) == 0


def test_second_signal_exits_immediately_if_forced_exit_is_enabled(monkeypatch: pytest.MonkeyPatch) -> None:
    codes: list[int] = []
    monkeypatch.setattr(os, "_exit", codes.append)
    run_until_signal(lingering(1))
    assert codes == []
    run_until_signal(lingering(1), exit_on_second_signal=True)
    assert codes == [128 + signal.SIGTERM]


def test_log_messages_cannot_control_the_terminal(capfd: pytest.CaptureFixture[str]) -> None:
    """They hold names and errors of clients."""

    async def work() -> int:
        record = logging.makeLogRecord({"msg": "no topic %r %s", "args": ("a\x1b", "\x1b[2J\nb")})
        assert logging.lastResort is not None
        sys.stderr.write(logging.lastResort.format(record))
        return 0

    assert run_until_signal(work()) == 0
    assert capfd.readouterr().err == "no topic 'a\\x1b' \\x1b[2J\\nb"


@pytest.mark.long
def test_log_message_can_be_written_without_a_free_descriptor() -> None:
    """The message that there is none left is often the first one, so it must not import anything."""
    program = """
import asyncio, logging, os, resource
from minikafka.cli.terminal.running import run_until_signal

async def work():
    try:
        while True:
            os.open(os.devnull, os.O_RDONLY)
    except OSError:
        logging.getLogger("minikafka").warning("none is left")

resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
run_until_signal(work())
os._exit(0)
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, check=True)
    assert done.stderr.decode().splitlines() == ["none is left"]
