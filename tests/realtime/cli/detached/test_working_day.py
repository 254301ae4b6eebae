"""A working day with a detached cluster, after an installation by `uv tool` from a git URL."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.release.test_installed import environment, repository, run

__all__ = ["repository"]

pytestmark = pytest.mark.nightly

SCRIPT = Path(__file__).with_name("working_day") / "day.sh"


def test_script_of_everyday_cli_commands_passes_after_a_uv_tool_install(repository: Path, tmp_path: Path) -> None:
    """The script uses the default ports, so it gets a network of its own."""
    pytest.importorskip("uv", reason="uv is not installed: make installed installs it")
    isolated = "unshare --map-root-user --net"
    if subprocess.run(f"{isolated} true", shell=True, check=False).returncode:
        pytest.skip("this machine does not allow network namespaces")
    variables = environment(
        tmp_path,
        UV_TOOL_DIR=str(tmp_path / "tools"),
        UV_TOOL_BIN_DIR=str(tmp_path / "bin"),
        XDG_STATE_HOME=str(tmp_path / "state"),
        PYTHON=sys.executable,
        SCRIPT=str(SCRIPT),
    )
    install = f'"$PYTHON" -m uv tool install --python "$PYTHON" git+{repository.as_uri()}'
    run(install, tmp_path, variables)
    run(f"""{isolated} sh -c 'ip link set lo up && sh "$SCRIPT"' """, tmp_path, variables)
    with_tls = "minikafka run --port 0 --security ssl -- true"
    advice = run(with_tls, tmp_path, variables, code=2).partition("command with: ")[2]
    run(f"{install} {advice} && {with_tls}", tmp_path, variables)
