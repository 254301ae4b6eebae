"""A shell that has installed the completion offers commands, options and files."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from minikafka.cli import main


@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("to", ["plain,top", "plain,topics"]),
        ("cra", ["plain,crash"]),
        ("kil", []),
        ("topics de", ["plain,delete", "plain,describe"]),
        ("wait for-l", ["plain,for-leader"]),
        ("up --brokers x --ra", ["plain,--races", "plain,--racks"]),
        ("up --data d", ["file,d"]),
        ("up --brokers ", []),
        ("check shop -- python w", ["file,w"]),
        ("nonsense --vers", ["plain,--version"]),
        ("--install-completion sta", ["plain,status", "plain,start", "plain,start-schema-registry"]),
    ],
)
def test_completions_of_a_command_line(
    typed: str, offered: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("_MINIKAFKA_COMPLETE", "bash_complete")
    monkeypatch.setenv("COMP_WORDS", f"minikafka {typed}")
    monkeypatch.setenv("COMP_CWORD", str(typed.count(" ") + 1))
    assert main([]) == 0
    assert capsys.readouterr().out.split() == offered


@pytest.mark.realtime
@pytest.mark.skipif(sys.platform != "linux" or not shutil.which("bash"), reason="needs bash 4.4 or newer")
def test_bash_completes_after_a_repeated_installation(tmp_path: Path) -> None:
    (tmp_path / ".bashrc").write_bytes(b"# caf\xe9")
    script = """
        minikafka --install-completion && minikafka --install-completion && source ~/.bashrc
        COMP_WORDS=(minikafka topics cr) COMP_CWORD=2
        _minikafka_completion minikafka && echo "${COMPREPLY[@]}"
    """
    variables = {**os.environ, "HOME": str(tmp_path), "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    assert subprocess.check_output(["bash", "-c", script], env=variables, text=True).splitlines()[-1] == "create"
    assert (tmp_path / ".bashrc").read_bytes() == b"# caf\xe9\nsource ~/.bash_completions/minikafka.sh\n"
