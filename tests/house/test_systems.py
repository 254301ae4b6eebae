"""Only `minikafka/system/` asks which system runs it."""

import re
from pathlib import Path

import pytest

from tests.house.tree import ROOT, modules, plant

OF_A_SYSTEM = re.compile(
    r"\b(?:sys\.platform|os\.name|platform\.system)\b"
    r"|^ *(?:import|from) (?:fcntl|grp|msvcrt|pty|pwd|resource|termios|tty|winreg)\b",
    re.MULTILINE,
)


def questions_about_the_system(root: Path) -> list[str]:
    """Return what other modules of the package should get from `minikafka/system/`."""
    return [
        f"{path.relative_to(root)}: {found.strip()}"
        for path in modules(root, "minikafka")
        if path.parent != root / "minikafka" / "system"
        for found in OF_A_SYSTEM.findall(path.read_text("utf-8"))
    ]


def test_only_the_system_module_checks_the_platform() -> None:
    """mypy finds the other names that a system lacks."""
    assert questions_about_the_system(ROOT) == []


@pytest.mark.parametrize("text", ["    import fcntl\n", "linux = sys.platform == 'linux'\n"])
def test_platform_check_outside_the_system_module_is_reported(text: str, tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/system/files.py", text)
    assert len(questions_about_the_system(plant(tmp_path, "minikafka/a.py", text))) == 1


def test_files_of_the_cross_platform_suite_exist() -> None:
    """The gate does not run it as a whole, and so would not notice a renamed file."""
    names = (ROOT / "tests" / "systems" / "suite.txt").read_text("utf-8").split()
    assert [name for name in names if not (ROOT / name.partition("::")[0]).exists()] == []
