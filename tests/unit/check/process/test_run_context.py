"""The user's commands in a run."""

import sys

import pytest

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.process.run_context import open_run_context
from minikafka.core.base.placeholders import expand_placeholders
from minikafka.system import join_shell_command

pytestmark = pytest.mark.realtime


@pytest.mark.long
@pytest.mark.parametrize("line", ["'row'", "'x' * 100_000"])
async def test_results_command_with_endless_output_aborts_the_check(line: str) -> None:
    """Both the number of lines and their size have a limit."""
    endless = join_shell_command([sys.executable, "-c", f"while True: print({line})"])
    async with open_run_context(CheckOptions(program=("worker",)), "1") as context:
        with pytest.raises(CheckImpossible, match="more than 200,000 lines or 32 MiB"):
            await context.run_command("results", endless)


async def test_proxy_address_placeholders_for_the_same_server_expand_to_the_same_port() -> None:
    """The user's commands reach the server at a port that no fault disturbs."""
    program = ("worker", "{via:5432}", "{via_port:localhost:5432}", "{{via:6379}}")
    async with open_run_context(CheckOptions(program=program), "1") as context:
        (relay,) = set(context.relays.values())
        second, command = context.placeholder_values(1), context.placeholder_values(None)
    assert [expand_placeholders(word, second, has_own_braces=True) for word in (*program[1:], "{instance}")] == [
        f"127.0.0.1:{relay.port}",
        str(relay.port),
        "{via:6379}",
        "1",
    ]
    assert command["via:5432"] == f"127.0.0.1:{relay.command_port}"
