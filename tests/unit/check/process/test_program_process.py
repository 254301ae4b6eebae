"""A command ends with every process that it has started."""

import asyncio
import shutil
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.process.program_process import ProcessTree

pytestmark = pytest.mark.realtime

CHILD = "sh -c 'echo $$; exec sleep 600'"


def runs(process: psutil.Process) -> bool:
    """Return True if a process has not ended."""
    with suppress(psutil.NoSuchProcess):
        return bool(process.is_running() and process.status() != psutil.STATUS_ZOMBIE)
    return False


@pytest.mark.skipif(not (shutil.which("setsid") and shutil.which("timeout")), reason="needs setsid and timeout")
@pytest.mark.parametrize("ending", ["wait", "exit"])
async def test_kill_ends_the_whole_process_tree(tmp_path: Path, ending: str) -> None:
    """The kill reaches orphans and children in another session or process group."""
    lines: asyncio.Queue[str] = asyncio.Queue()
    command = f"setsid {CHILD} & timeout 600 {CHILD} & {CHILD} & (setsid {CHILD} &); {ending}"
    tree = ProcessTree(command, {}, str(tmp_path), lambda _, line: lines.put_nowait(line), (1, 2), True)
    await tree.start()
    try:
        children = [psutil.Process(int(await lines.get())) for _ in range(4)]
        assert all(map(runs, children))
    finally:
        await tree.kill()
    left = list(filter(runs, children))
    for each in left:
        each.kill()
    assert not left
    assert tree.exit_code is not None


async def test_missing_program_is_named_in_the_error(tmp_path: Path) -> None:
    with pytest.raises(CheckImpossible, match=r"cannot start \./missing"):
        await ProcessTree(["./missing"], {}, str(tmp_path)).start()
