"""Each function does the same on every system; `make windows` runs these tests, too."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from minikafka import system

WAITS = "import os, time; print(os.getpid(), flush=True); time.sleep(600)"
STARTS = f"""
import subprocess, sys, time
subprocess.Popen([sys.executable, "-c", {WAITS!r}], stdout=1, **{system.detached_popen_options()!r})
time.sleep(float(sys.argv[1]))
"""
WORDS = ["plain", "two words", "a&b", 'say "no"', r"C:\new folder\x", "test[a|b]", ""]


@pytest.mark.parametrize("parent_s", ["0", "600"])
@pytest.mark.realtime
def test_closing_a_process_tree_kills_all_descendants(parent_s: str) -> None:
    family = system.ProcessFamily()
    command = [sys.executable, "-c", STARTS, parent_s]
    with family.start(command, os.environ, stdout=subprocess.PIPE) as first:
        try:
            assert first.stdout is not None
            child = psutil.Process(int(first.stdout.readline()))
            if parent_s == "0":
                first.wait()
            assert child in family.processes()
            assert os.getpid() not in family.known
        finally:
            family.close()
    assert not system.is_alive(child)


@pytest.mark.realtime
def test_permission_error_from_killing_a_process_group_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    """macOS refuses a signal to a group that has only zombies; the others still get theirs."""

    def refuse(*_: object) -> None:
        raise PermissionError

    monkeypatch.setattr(os, "killpg", refuse, raising=False)
    family = system.ProcessFamily()
    with family.start([sys.executable, "-c", WAITS], os.environ, **system.detached_popen_options()) as first:
        family.close()
    assert first.returncode


@pytest.mark.skipif(not system.HAS_SIGTERM, reason="the console of Windows sends the signals")
@pytest.mark.realtime
def test_signal_to_a_process_tree_reaches_its_root_process() -> None:
    """Its exit code names the signal."""
    family = system.ProcessFamily()
    with family.start([sys.executable, "-c", WAITS], os.environ) as first:
        family.send_signal(signal.SIGTERM)
    assert system.describe_exit_code(first.returncode) == "killed by SIGTERM"


@pytest.mark.realtime
def test_quoted_command_line_is_split_by_the_shell_into_the_original_arguments() -> None:
    """The shell of this system, which also runs the commands of `minikafka check`."""
    echo = [sys.executable, "-c", "import json, sys; print(json.dumps(sys.argv[1:]))"]
    line = system.join_shell_command([*echo, *WORDS])
    assert json.loads(subprocess.check_output(line, shell=True)) == WORDS


def test_paths_of_windows_keep_their_backslashes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Elsewhere a backslash escapes the next character."""
    line = r'bin\shop "a b" #1'
    monkeypatch.setattr(system.commands, "IS_WINDOWS", False)
    assert system.split_command(line) == ["binshop", "a b", "#1"]
    monkeypatch.setattr(system.commands, "IS_WINDOWS", True)
    assert system.split_command(line) == [r"bin\shop", "a b", "#1"]


@pytest.mark.realtime
def test_suggested_delete_command_removes_its_files_when_run_in_a_shell(tmp_path: Path) -> None:
    """The name of a topic can begin with a dash."""
    (tmp_path / "-x-0").mkdir()
    for name in ("a.damaged", "b.damaged", "c.log"):
        (tmp_path / "-x-0" / name).touch()
    line = system.shell_command_to_delete(["-x-0/a.damaged", "-x-0/b.damaged"])
    subprocess.run(line, shell=True, cwd=tmp_path, check=True)
    assert [each.name for each in (tmp_path / "-x-0").iterdir()] == ["c.log"]


def test_windows_delete_command_uses_del_and_backslashes(monkeypatch: pytest.MonkeyPatch) -> None:
    """It has the form that cmd.exe and PowerShell share."""
    monkeypatch.setattr(system.commands, "IS_WINDOWS", True)
    assert system.shell_command_to_delete(["x-0/a", "x-0/b"]) == r"del .\x-0\a, .\x-0\b"


def test_windows_changes_the_directory_with_a_separate_command_that_also_changes_the_drive(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(system.commands, "IS_WINDOWS", True)
    advice = system.shell_command_in_directory(r"D:\my shop", "minikafka down")
    assert advice == r'pushd "D:\my shop" and then: minikafka down'


def test_windows_finds_a_program_as_its_shell_does(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """In the folder and on the PATH of the new process. `npm` itself is a script for Unix."""
    monkeypatch.setattr(system.commands, "IS_WINDOWS", True)
    (tmp_path / "bin").mkdir()
    for name in ("bin/npm", "bin/npm.cmd", "shop.exe"):
        (tmp_path / name).touch()
    variables = {"PATH": str(tmp_path / "bin")}
    for typed, name in {"npm": "bin/npm.cmd", "./shop": "shop.exe", "shop.exe": "shop.exe"}.items():
        found = system.resolve_command([typed, "test"], variables, str(tmp_path))
        assert found == [str(tmp_path / name), "test"]
    assert system.resolve_command(["./npm"], variables, str(tmp_path)) == ["./npm"]


def test_file_lock_is_exclusive_until_closed(tmp_path: Path) -> None:
    for _ in range(2):
        lock = system.open_locked(tmp_path / "lock")
        assert lock is not None
        assert system.open_locked(tmp_path / "lock") is None
        system.close_locked(lock)


def test_shared_folder_is_deleted_when_its_last_user_releases_it(tmp_path: Path) -> None:
    """A folder that is gone cannot be held."""
    folder = tmp_path / "shared"
    folder.mkdir()
    for holder in [system.acquire_shared_folder_lock(folder) for _ in range(2)]:
        assert holder is not None
        assert folder.exists()
        system.release_shared_folder_lock(holder, folder)
    assert list(tmp_path.iterdir()) == []
    assert system.acquire_shared_folder_lock(folder) is None


def test_broken_pipe_error_is_distinguished_from_an_invalid_argument_error_on_a_file(tmp_path: Path) -> None:
    """Windows reports it as an invalid argument."""
    reader, writer = os.pipe()
    os.close(reader)
    with pytest.raises(OSError, match="Errno") as caught:
        os.write(writer, b"x")
    os.close(writer)
    assert system.is_closed_pipe(caught.value)
    assert not system.is_closed_pipe(OSError(22, "Invalid argument", str(tmp_path)))


@pytest.mark.skipif(not system.IS_LINUX, reason="only Linux has the resource limit")
@pytest.mark.realtime
def test_daemonized_process_is_tracked_only_by_the_process_tree_that_started_it() -> None:
    """Its parent has ended, it has a session of its own, and its variables are gone."""
    family, other = system.ProcessFamily(), system.ProcessFamily()
    command = ["sh", "-c", "env -i TITLE=server setsid sh -c 'echo $$; exec sleep 600' &"]
    with family.start(command, os.environ, stdout=subprocess.PIPE) as first:
        assert first.stdout is not None
        server = psutil.Process(int(first.stdout.readline()))
    try:
        assert (family.processes(), other.processes()) == ([server], [])
    finally:
        server.kill()


@pytest.mark.skipif(system.IS_WINDOWS, reason="the quotes are those of a POSIX shell")
@pytest.mark.parametrize(
    "form", ["X", "'X'", '"X"', '"$(printf %s X)"', '"$(printf %s "X")"', "'\"'X", '"\\"X"', "\"'\"'X'"]
)
@pytest.mark.realtime
def test_substituted_value_stays_one_shell_argument_inside_any_quotes(form: str) -> None:
    """The shell expands nothing in it."""
    value, (before, after) = "my 'files' $HOME \"*\" `id`", form.split("X")
    word = before + system.quote_for_shell(value, f"printf '%s\\n' {before}") + after
    printed = subprocess.check_output(f"printf '%s\\n' {word}", shell=True, text=True)
    assert printed.lstrip("'\"") == f"{value}\n"


@pytest.mark.skipif(system.IS_WINDOWS, reason="the quotes are those of a POSIX shell")
@pytest.mark.realtime
@pytest.mark.parametrize("form", ["'printf %s: X'", "'printf %s: \"X\"'", "\"printf %s: 'X'\""])
def test_substituted_value_stays_one_argument_in_a_nested_shell(form: str) -> None:
    """The user's quotes enclose a script here, and not a word."""
    before, after = f"sh -c {form}".split("X")
    line = before + system.quote_for_shell("my 'files' $HOME", before) + after
    assert subprocess.check_output(line, shell=True, text=True) == "my 'files' $HOME:"


@pytest.mark.parametrize(
    ("files", "limit"),
    [
        ({"cpu.max": "50000 100000\n"}, 1),
        ({"cpu.max": "150000 100000\n"}, 2),
        ({"cpu.max": "max 100000\n"}, 10_000),
        ({"cpu/cpu.cfs_quota_us": "100000\n", "cpu/cpu.cfs_period_us": "100000\n"}, 1),
        ({"cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n"}, 10_000),
    ],
)
def test_quota_of_a_control_group_limits_the_cores(files, limit, tmp_path):
    unlimited = system.usable_cores(str(tmp_path))
    (tmp_path / "cpu").mkdir()
    for name, text in files.items():
        (tmp_path / name).write_text(text, "utf-8")
    assert system.usable_cores(str(tmp_path)) == min(unlimited, limit)
