"""The examples for Java, Go and Node pass with the commands of their README."""

import os
import shutil
import subprocess
import sysconfig
from pathlib import Path

import pytest

from tests.house.tree import ROOT


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("folder", "command"), [("java", "mvn test"), ("go", "go test"), ("node", "npm install && npm test")]
)
def test_java_go_or_node_example_passes(folder: str, command: str, tmp_path: Path) -> None:
    """The first run downloads the client."""
    examples = ROOT / "examples" / "languages"
    assert f"`{command}`" in (examples / "README.md").read_text("utf-8")
    if not shutil.which(command.split(maxsplit=1)[0]):
        pytest.skip(f"{folder} is not installed")
    copy = shutil.copytree(examples / folder, tmp_path / folder)
    path = f"{sysconfig.get_path('scripts')}{os.pathsep}{os.environ['PATH']}"
    subprocess.run(["sh", "-c", command], cwd=copy, env={**os.environ, "PATH": path}, check=True)
