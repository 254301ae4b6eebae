"""What holds for the declarations of all commands."""

import subprocess
import sys
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules

import click
import pytest

from minikafka.cli import commands
from tests.support.commands import find_command, subcommands, walk_commands


def test_each_option_that_takes_a_value_requires_it() -> None:
    """click makes the value optional for some combinations of attributes, which differ between its releases."""
    for words, command in walk_commands():
        for option in command.params:
            if isinstance(option, click.Option) and not option.is_flag and option.name != "containers":
                with pytest.raises(click.UsageError, match="requires an argument"):
                    command.make_context(" ".join(words), option.opts[:1])


def test_each_declared_command_can_be_called() -> None:
    modules = [import_module(f"{commands.__name__}.{each.name}") for each in iter_modules(commands.__path__)]
    declared = [*module.commands.commands for module in modules if hasattr(module, "commands")]
    assert sorted(declared) == sorted(subcommands(find_command()))


@pytest.mark.realtime
@pytest.mark.parametrize(("line", "module"), [("topics list", "topics"), ("status", "control")])
def test_command_loads_neither_other_commands_nor_brokers(line: str, module: str) -> None:
    address = "-b 127.0.0.1:1" if module == "topics" else "--http http://127.0.0.1:1"
    code = "import sys; from minikafka.cli import main; main(); print(*sys.modules)"
    done = subprocess.run(
        [sys.executable, "-c", code, *f"{line} {address}".split()], capture_output=True, text=True, check=True
    )
    loaded = set(done.stdout.split())
    assert "cannot connect" in done.stderr
    assert {name.rpartition(".")[2] for name in loaded if ".cli.commands." in name} == {module, "shared"}
    assert not loaded & {"minikafka.broker.broker", "minikafka.cli.start", "rich", "aiohttp"}


@pytest.mark.realtime
def test_up_is_ready_before_it_loads_the_code_for_groups(tmp_path: Path) -> None:
    """One careless import can add a tenth to the time of a start."""
    code = """if True:
        import os, sys
        from minikafka.cli import main
        sys.stdout.write = lambda line: (print(line, *sys.modules, file=sys.stderr), os._exit(0))
        main(["up", "--port=0", "--http-port=0"])
    """
    done = subprocess.run([sys.executable, "-c", code], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stderr.startswith("bootstrap.servers=")
    later = (
        "core.groups.group_coordinator",
        "broker.clients.group_ledger",
        "cluster.reports.summary",
        "core.base.passwords",
    )
    assert not {f"minikafka.{name}" for name in later} & set(done.stderr.split())
