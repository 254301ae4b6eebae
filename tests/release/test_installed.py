"""The README and the examples work as printed, outside the checkout: `make installed`.

Each test has an empty virtual environment and the examples that its page uses. It needs a package
index.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import tomllib
from itertools import islice
from pathlib import Path

import pytest

from tests.house.markdown import prose
from tests.house.tree import ROOT, tracked
from tests.manual.blocks import blocks, matches
from tests.release.documented import documented_types, exporting_module

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(3600)]

PAGES = [
    "README.md",
    "docs/start/replication-from-python.md",
    "examples/README.md",
    "examples/shop/README.md",
    "examples/payments/README.md",
]
NOT_INHERITED = ("MAKE", "MFLAGS", "MINIKAFKA_", "PYTEST_", "PYTHONPATH", "VIRTUAL_ENV")


def environment(venv: Path | None = None, **more: str) -> dict[str, str]:
    """Return the variables of a user's shell, without the environment of these tests."""
    found = {key: text for key, text in os.environ.items() if not key.startswith(NOT_INHERITED)}
    path = [each for each in found["PATH"].split(os.pathsep) if Path(each).parent != Path(sys.prefix)]
    return {**found, "PATH": os.pathsep.join([f"{venv}/bin", *path] if venv else path), **more}


def run(command: str, folder: Path, variables: dict[str, str], code: int = 0) -> str:
    """Run a line of the shell, and return all its output."""
    done = subprocess.run(
        command,
        shell=True,
        cwd=folder,
        env=variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    print(f"$ {command}\n{done.stdout}")
    assert done.returncode == code, command
    return done.stdout.rstrip("\n")


def new_venv(folder: Path) -> dict[str, str]:
    """Create an empty environment, and return the variables that activate it."""
    subprocess.run([sys.executable, "-m", "venv", folder / "venv"], check=True)
    # pip would spend most of its time on the bytecode of modules that no command imports.
    return environment(folder / "venv", PIP_COMPILE="false")


def printed_commands(page: str) -> list[tuple[str, str]]:
    """Return each command of a page with its output: first those of pip in the sentences."""
    text = (ROOT / page).read_text("utf-8")
    found = [(command, "") for command in re.findall(r"`(pip install [^`]+)`", prose(text))]
    for block in blocks(text):
        if block.language == "console":
            for part in re.split(r"^\$ ", block.code, flags=re.MULTILINE)[1:]:
                command, _, shown = part.partition("\n")
                found.append((block.command_to_run(command), shown.rstrip("\n")))
    return found


@pytest.fixture(scope="module")
def repository(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A git repository with the current files of the project, committed or not."""
    folder = tmp_path_factory.mktemp("repository")
    for path in tracked(ROOT):
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    author = "-c user.name=test -c user.email=test@example.com"
    run(f"git init -q && git add . && git {author} commit -qm all", folder, environment())
    return folder


@pytest.fixture(scope="module")
def dist(repository: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the sdist, and the wheel that is built from it."""
    folder = tmp_path_factory.mktemp("dist")
    build = f"pip install -q build && python -m build -o . {shlex.quote(str(repository))}"
    run(build, folder, new_venv(folder))
    return folder


@pytest.fixture(params=["wheel", "git"])
def source(request: pytest.FixtureRequest, repository: Path) -> str:
    """What a user gives to pip in place of /path/to/minikafka."""
    if request.param == "git":
        return f"git+{repository.as_uri()}"
    (wheel,) = request.getfixturevalue("dist").glob("*.whl")
    return str(wheel)


@pytest.mark.parametrize("page", PAGES)
def test_documented_commands_work_after_a_fresh_install(
    page: str, source: str, repository: Path, tmp_path: Path
) -> None:
    """A command fails only if the page shows that it has found a lost or missed record."""
    variables = new_venv(tmp_path)
    if page.startswith("examples/"):
        shutil.copytree(repository / "examples", tmp_path / "examples")
    elif page == "README.md":
        (tmp_path / "examples").mkdir()
        shutil.copy(repository / "examples" / "billing.py", tmp_path / "examples")
    folder = (tmp_path / page).parent
    folder.mkdir(parents=True, exist_ok=True)
    for block in blocks((ROOT / page).read_text("utf-8")):
        if block.name:
            (folder / block.name).write_text(block.code, "utf-8")
    commands = [each for each in printed_commands(page) if not each[0].startswith("make ")]
    assert commands[0][0].startswith("pip install")
    for command, shown in commands:
        command = command.replace("/path/to/minikafka", shlex.quote(source))
        has_finding = "\nLost: " in shown or command.startswith("minikafka lost")
        output = run(command, folder, variables, code=int(has_finding))
        assert not shown or matches(shown, output), f"{page} shows for {command}:\n{shown}"
    if page == "README.md":
        # The reader's own test run must not stumble over the files that the README added.
        assert " 1 passed" in run("pytest", folder, variables)


def test_make_up_and_make_test_work_in_a_fresh_clone(repository: Path, tmp_path: Path) -> None:
    """`make up` has free ports here, and `make test` runs one file of the gate."""
    run(f"git clone -q {shlex.quote(repository.as_uri())} .", tmp_path, environment())
    (up, shown), (test, _) = (e for e in printed_commands("README.md") if e[0].startswith("make "))
    variables = environment(ARGS="--port 0 --http-port 0")
    with subprocess.Popen(
        shlex.split(up, comments=True), cwd=tmp_path, env=variables, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            assert process.stdout is not None
            assert matches(shown, "".join(islice(process.stdout, 2)).rstrip("\n"))
        finally:
            process.terminate()
    assert " passed" in run(test, tmp_path, environment(T="tests/release/test_surface.py", ARGS=""))


def test_sdist_has_the_examples(repository: Path, dist: Path) -> None:
    """With every file, also those that are not Python."""
    (sdist,) = dist.glob("*.tar.gz")
    with tarfile.open(sdist) as archive:
        packed = {name.partition("/")[2] for name in archive.getnames()}
    files = {path.relative_to(repository).as_posix() for path in tracked(repository)}
    examples = {name for name in files if name.startswith("examples/")}
    assert "examples/shop/order.avsc" in examples
    assert examples <= packed


def test_wheel_builds_from_the_sdist_with_the_lowest_declared_backend(dist: Path, tmp_path: Path) -> None:
    """Linux distributions build without isolation, with the backend that they have."""
    (sdist,) = dist.glob("*.tar.gz")
    (backend,) = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["build-system"]["requires"]
    variables = new_venv(tmp_path)
    run(f"pip install -q {backend.replace('>=', '==')}", tmp_path, variables)
    run(f"pip wheel -q --no-deps --no-build-isolation {shlex.quote(str(sdist))}", tmp_path, variables)
    assert [wheel.name for wheel in tmp_path.glob("*.whl")] == [wheel.name for wheel in dist.glob("*.whl")]


def test_note_on_dependencies_names_each_package_of_an_installation(dist: Path, tmp_path: Path) -> None:
    """An open range of versions lets a dependency add requirements of its own."""
    (wheel,) = dist.glob("*.whl")
    resolve = f"pip install -q --dry-run --ignore-installed --report report.json {shlex.quote(str(wheel))}"
    run(resolve, tmp_path, new_venv(tmp_path))
    packages = json.loads((tmp_path / "report.json").read_text("utf-8"))["install"]
    installed = {package["metadata"]["name"].lower().replace("_", "-") for package in packages}
    note = (ROOT / "docs" / "maintainers" / "design" / "0008-dependencies.md").read_text("utf-8")
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in note.splitlines() if line.startswith("| ")]
    # The first table has the packages in its first column, and the second table in its last one.
    cells = (row[-1] if len(row) == 2 else row[0] for row in rows)
    known = {name.split()[0].lower() for cell in cells for name in cell.split(", ")}
    assert "kio" in installed
    assert installed - known == {"minikafka"}


def test_module_with_every_documented_type_runs_and_passes_strict_type_checkers(dist: Path, tmp_path: Path) -> None:
    variables = new_venv(tmp_path)
    (wheel,) = dist.glob("*.whl")
    run(f"pip install -q {shlex.quote(str(wheel))} mypy 'pyright[nodejs]'", tmp_path, variables)
    names = sorted({*documented_types("cluster"), *documented_types("simulation")})
    lines = []
    for name in names:
        package = exporting_module(name)
        annotation = f"{name}[int]" if getattr(getattr(package, name), "__parameters__", ()) else name
        lines += [
            f"from {package.__name__} import {name}",
            f"def use_{name}(it: {annotation}) -> {annotation}: return it",
        ]
    (tmp_path / "helpers.py").write_text("\n".join(lines))
    (tmp_path / "typos.py").write_text("from minikafka import Clustr\nfrom minikafka.sim import Simulaton\n")
    (tmp_path / "pyrightconfig.json").write_text('{"typeCheckingMode": "strict"}')
    run("python helpers.py", tmp_path, variables)
    variables["PYRIGHT_PYTHON_IGNORE_WARNINGS"] = "1"  # it would look for a newer release
    for checker, complaint in {"mypy --strict": "has no attribute", "pyright": "is unknown import symbol"}.items():
        run(f"{checker} helpers.py", tmp_path, variables)
        assert run(f"{checker} typos.py", tmp_path, variables, code=1).count(complaint) == 2
