"""The record of a cluster with `--no-project-file` does not get in the way of other commands."""

import os
import sys
import tempfile
from pathlib import Path

import pytest

from minikafka.cli.discovery.project_state import ProjectState, all_projects
from minikafka.cli.terminal.failures import CommandFailed
from tests.support.patience import PATIENCE_S
from tests.support.projects import Project

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs named pipes and the permissions of POSIX")


@pytest.mark.long
def test_commands_do_not_wait_for_a_scratch_cluster_on_free_ports(tmp_path: Path) -> None:
    shop = Project(tmp_path / "shop")
    (shop.folder / "minikafka.toml").write_text("[up]\nbrokers = 1\nport = 0\nhttp-port = 0\ntopic = ['orders']")
    os.mkfifo(shop.folder / "pipe")
    with shop.foreground(), shop.start("up --no-project-file --port 0 --http-port 0 --input copy=@pipe") as scratch:
        with (shop.folder / "pipe").open("w"):  # the scratch cluster now waits for its input
            for line in ("topics list", "status"):
                command = shop.start(f"{line} --timeout {2 * PATIENCE_S}")
                assert "orders" in command.communicate(timeout=PATIENCE_S)[0]
        scratch.kill()


def test_unreadable_state_folder_has_no_projects(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(path: Path) -> None:
        raise PermissionError(path)

    (tmp_path / "minikafka").mkdir()
    with monkeypatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path))
        patch.setattr(Path, "iterdir", refuse)  # permissions would not stop a test that runs as root
        assert all_projects() == []


def test_user_without_a_home_gets_a_private_temporary_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("XDG_STATE_HOME", raising=False)
    monkeypatch.delenv("HOME", raising=False)
    monkeypatch.setattr("pwd.getpwuid", {}.__getitem__)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    root = ProjectState.for_directory(tmp_path / "shop").folder.parent
    assert root.parent == tmp_path
    root.mkdir()
    root.chmod(0o777)
    with pytest.raises(CommandFailed, match="other users have access"):
        all_projects()
