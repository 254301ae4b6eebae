"""`make windows`: runs pytest with CPython for Windows under Wine.

    python -m tools.windows [ARGUMENTS OF PYTEST]

The first run installs CPython from conda-forge into build/windows, and the wheels for Windows into
a virtual environment there. docs/reference/systems.md lists what Wine cannot show.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
HOME = ROOT / "build" / "windows"
BASE, VENV = HOME / "python", HOME / "venv"
PYTHON = "3.15"
STAMP = HOME / f".installed-{PYTHON}"
"""Has the version in its name, so that a folder with another Python is made again."""

SOURCE = ("--platform", "win-64", "--override-channels", "--channel", "conda-forge")
PROGRAMS = {"wine": "wine and wine64", "ld": "binutils", "micromamba": ""}
"""The programs that a run needs, with their packages in Debian."""

RANDOM_BYTES = "LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng=advapi32.SystemFunction036\n"
"""Wheels in Rust need this library, which Wine 8 lacks. It forwards to an older function."""


def in_wine(path: Path) -> str:
    """Return the name of a path for programs under Wine."""
    return "Z:" + str(path).replace("/", "\\")


def wine(*command: str) -> int:
    """Run a program under Wine, and return its exit code."""
    folders = (VENV / "Scripts", BASE, BASE / "Library" / "bin")
    variables = {
        "WINEDEBUG": "-all",
        **os.environ,
        "WINEPREFIX": str(HOME / "wine"),
        "WINEPATH": ";".join(map(in_wine, folders)),
        # No downloads, no debugger, and Microsoft's C library: Wine's has other error codes.
        "WINEDLLOVERRIDES": "mscoree,mshtml,winedbg.exe=;ucrtbase=n,b",
        "PYTHONDONTWRITEBYTECODE": "",
    }
    # Python cannot start under Wine if its output is a file.
    with (
        subprocess.Popen(
            ["wine", *command],
            cwd=ROOT,
            env=variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        ) as process,
        subprocess.Popen(["cat"], stdin=process.stdout),
    ):
        try:
            return process.wait()
        finally:
            subprocess.run(["wineserver", "--kill"], env=variables, check=False)


def missing_python() -> str | None:
    """Return why no test can run if conda-forge has no build of our Python for Windows, and otherwise None.

    A search that fails proves nothing, so it returns None too. The run then reports the failure.
    """
    if STAMP.exists() or shutil.which("micromamba") is None:
        return None
    search = subprocess.run(["micromamba", "search", "--json", *SOURCE, "python"], capture_output=True, check=False)
    packages = [] if search.returncode else json.loads(search.stdout)["result"]["pkgs"]
    if not packages or any(package["version"].startswith(f"{PYTHON}.") for package in packages):
        return None
    return f"conda-forge has no CPython {PYTHON} for Windows"


def install_python() -> None:
    """Install CPython, and make the virtual environment."""
    shutil.rmtree(HOME, ignore_errors=True)
    create = ["micromamba", "create", "--yes", "--prefix", str(BASE)]
    subprocess.run([*create, *SOURCE, f"python={PYTHON}"], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(BASE / "lib", ignore_errors=True)  # Wine would take it for `Lib`
    (BASE / "DLLs" / "_wmi.pyd").unlink()  # it ends Wine 8; `platform` works without it
    definition = HOME / "bcryptprimitives.def"
    definition.write_text(RANDOM_BYTES, "ascii")
    link = ["ld", "-m", "i386pep", "--shared", "--entry", "0"]
    subprocess.run([*link, "-o", BASE / "bcryptprimitives.dll", definition], check=True)
    # Expect an obstacle here once there is a build: in CPython 3.14, `venv` calls CopyFile2, which aborts Wine 8. With
    # 3.14, it was enough to delete `_winapi.CopyFile2` before `venv` runs, and again in a .pth file of the environment.
    if wine("winecfg", "-v", "win10") or wine(str(BASE / "python.exe"), "-m", "venv", "--without-pip", in_wine(VENV)):
        sys.exit("Wine cannot run CPython; WINEDEBUG=err+all shows the reason")


def install_packages() -> None:
    """Install this checkout, and what its tests need."""
    packages = VENV / "Lib" / "site-packages"
    install = [sys.executable, "-m", "uv", "pip", "install", "--quiet", "--target", str(packages)]
    target = ["--python-platform", "x86_64-pc-windows-msvc", "--python-version", PYTHON]
    excluded = HOME / "excluded.txt"
    excluded.write_text("lz4", "ascii")  # it has no wheel for this Python, and the portability suite does not use it
    subprocess.run([*install, *target, "--excludes", excluded, "--editable", f"{ROOT}[test]"], check=True)
    for file in packages.glob("*minikafka*.pth"):
        file.unlink()  # it is a hard link into uv's cache, which other environments install from
        file.write_text(in_wine(ROOT), "utf-8")


def main() -> int:
    """Install what is missing, and run the tests."""
    if reason := missing_python():
        sys.exit(f"make windows has run no test, because {reason}")
    for program, package in PROGRAMS.items():
        if shutil.which(program) is None:
            sys.exit(f"make windows needs {program}: install {package or 'it'}")
    if not STAMP.exists():
        install_python()
    if not STAMP.exists() or STAMP.stat().st_mtime < (ROOT / "pyproject.toml").stat().st_mtime:
        install_packages()
        STAMP.touch()
    return wine(str(VENV / "Scripts" / "python.exe"), "-m", "pytest", *sys.argv[1:])


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError:
        sys.exit("make windows cannot install what it needs; the lines above have the reason")
