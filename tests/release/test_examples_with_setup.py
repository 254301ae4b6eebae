"""The examples that the latest release records as `not run` work once they get what their page provides."""

import shlex
import shutil
from pathlib import Path

import pytest

from minikafka import Cluster
from tests.house.tree import ROOT
from tests.release.breaks import assert_intended
from tests.release.examples import Example
from tests.release.test_examples import MANUAL
from tests.release.test_installed import new_venv, run


def examples_that_need_a_command() -> list[Example]:
    """Return the examples that do not run by themselves, except the programs that a passing example uses."""
    passing_code = "".join(each.code for each in MANUAL if each.outcome == "passes")
    return [
        each
        for each in MANUAL
        if each.outcome == "not run"
        and f'"{each.file}"' not in passing_code
        and f"import {Path(each.file).stem}\n" not in passing_code
    ]


EXAMPLES = examples_that_need_a_command()
DJANGO = (
    "-o DJANGO_SETTINGS_MODULE=settings -o 'kafka_env=KAFKA_SERVERS={addresses}' -o 'kafka_options=topics=[\"orders\"]'"
)
QUIX_EXAMPLE = "coming_from_other_tools_157.py"
COMMANDS = {
    ("invoices.py",): ("minikafka check --episode kill-after-commit -- python invoices.py", 1, "\nLost: "),
    ("coming_from_other_tools_95.py",): ("pytest coming_from_other_tools_95.py", 0, " 1 passed"),
    ("stored_data_257.py",): ("python stored_data_257.py && echo imported", 0, "imported"),
    ("settings.py", "test_shop.py"): (f"python -m pytest {DJANGO} test_shop.py", 0, " 1 passed"),
}
"""By the files that it runs: a command, its exit code, and a part of its output."""


def test_each_example_that_is_recorded_as_not_run_has_a_command() -> None:
    assert {each.file for each in EXAMPLES} == {QUIX_EXAMPLE, *(file for files in COMMANDS for file in files)}


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, dict[str, str]]:
    """A folder with the examples and a broker's log directory, and an environment with their libraries."""
    folder = tmp_path_factory.mktemp("examples")
    variables = new_venv(folder)
    libraries = "pytest pytest-asyncio pytest-django django confluent-kafka 'faststream[kafka]' fastapi httpx"
    run(f"pip install -q {shlex.quote(str(ROOT))} {libraries}", folder, variables)
    for each in EXAMPLES:
        (folder / each.file).write_text(each.code, "utf-8")
    with Cluster(1, data=folder / "data", topics=["orders"]) as cluster:
        cluster.produce("orders", b"one coffee")
    shutil.copytree(folder / "data" / "broker-1", folder / "kafka-logs")
    return folder, variables


@pytest.mark.nightly
@pytest.mark.timeout(1800)
def test_examples_work_with_what_their_pages_provide(project: tuple[Path, dict[str, str]]) -> None:
    failures, reports = {}, []
    for files, (command, exit_code, shown) in COMMANDS.items():
        try:
            assert shown in run(command, *project, code=exit_code)
        except AssertionError as error:
            failures[files[-1]] = f"`{command}` has another result"
            reports.append(str(error))
    assert_intended("examples with setup", failures, "\n".join(reports))


@pytest.mark.nightly
@pytest.mark.timeout(1800)
def test_example_with_quix_streams_works(project: tuple[Path, dict[str, str]]) -> None:
    try:
        run("pip install -q --only-binary :all: 'quixstreams>=3.28'", *project)
    except AssertionError:
        pytest.skip("Quix Streams cannot be installed on this Python, as its page says")
    assert " 1 passed" in run(f"pytest {QUIX_EXAMPLE}", *project)
