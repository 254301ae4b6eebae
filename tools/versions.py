"""`make versions`: runs pytest with the lowest dependencies, and with the newest ones.

    python -m tools.versions [NAME ...] [-- ARGUMENTS OF PYTEST]

Each combination has a virtual environment in build/versions. A Python that is not on PATH comes
from conda-forge if micromamba is installed, and else from uv.
"""

import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
HOME = ROOT / "build" / "versions"
UV = (sys.executable, "-m", "uv", "--quiet")


def combinations(project: Mapping[str, Any]) -> dict[str, tuple[str, str]]:
    """Return the Python and uv's `--resolution` of each combination, by its name."""
    pythons = re.findall(r"Python :: (3\.\d+)", "\n".join(project["classifiers"]))
    return {"lowest": (pythons[0], "lowest-direct"), "newest": (pythons[-1], "highest")}


def find_python(version: str) -> str:
    """Return a Python for uv's `--python`."""
    found = subprocess.run([*UV, "python", "find", "--system", version], capture_output=True, check=False)
    if found.returncode == 0 or shutil.which("micromamba") is None:
        return version
    prefix = HOME / f"python{version}"
    if not (prefix / "bin" / "python").exists():
        create = ["micromamba", "create", "--yes", "--prefix", str(prefix)]
        source = ["--override-channels", "--channel", "conda-forge"]
        subprocess.run([*create, *source, f"python={version}"], check=True, stdout=subprocess.DEVNULL)
    return str(prefix / "bin" / "python")


def run(name: str, version: str, resolution: str, arguments: Sequence[str]) -> str:
    """Make a new environment, run the tests in it, and return the result in words."""
    venv = HOME / name
    python = str(venv / "bin" / "python")
    install = [*UV, "pip", "install", "--python", python, "--resolution", resolution]
    try:
        subprocess.run([*UV, "venv", "--clear", "--python", find_python(version), venv], check=True)
        subprocess.run([*install, "--editable", ".[test]"], cwd=ROOT, check=True)
    except subprocess.CalledProcessError:
        return "cannot be installed"
    frozen = subprocess.check_output([*UV[:3], "pip", "freeze", "--python", python])
    (HOME / f"{name}.txt").write_bytes(frozen)
    tests = subprocess.run([python, "-m", "pytest", *arguments], cwd=ROOT, check=False)
    return "failed" if tests.returncode else "passed"


def main(words: Sequence[str]) -> int:
    """Run the combinations that the words name, or all."""
    known = combinations(tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"])
    end = [*words, "--"].index("--")
    names = words[:end] or list(known)
    if unknown := [name for name in names if name not in known]:
        sys.exit(f"there is no combination {unknown[0]}; choose from {', '.join(known)}")
    results = {name: run(name, *known[name], words[end + 1 :]) for name in names}
    for name, result in results.items():
        print(f"{name}: Python {known[name][0]}, packages in build/versions/{name}.txt: {result}")
    return int(set(results.values()) != {"passed"})


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
