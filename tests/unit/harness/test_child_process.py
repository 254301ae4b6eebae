"""A command's lines, its input and its end."""

import sys

import pytest

from minikafka.harness.child_process import ChildProcess

pytestmark = pytest.mark.realtime

ECHO = "import sys; print(sys.stdin.read(), end='rest'); sys.exit('a\\nb\\nc\\nd')"


async def test_child_stdout_goes_to_the_callback_and_its_last_stderr_lines_to_the_failure_message() -> None:
    """The last line needs no line break."""
    lines: list[str] = []
    command = [sys.executable, "-c", ECHO]
    process = ChildProcess(command, {}, ".", lambda _, line: lines.append(line), (1,))
    await process.start()
    process.write_stdin_line(b"first")
    assert not await process.wait(0.01)
    process.write_stdin_line(None)
    assert await process.wait()
    assert lines == ["first", "rest"]
    assert process.failure == "exit code 1; its last output: b | c | d"


async def test_exception_in_the_output_callback_is_raised_when_waiting_for_the_child() -> None:
    """An experiment must not go on with events that it could not count."""
    process = ChildProcess("echo word", {}, ".", lambda _, line: int(line), (1,))
    await process.start()
    with pytest.raises(ValueError, match="word"):
        await process.wait()
