"""A suite that does not clean up after itself passes in any order."""

import shutil
from pathlib import Path

import pytest

from tests.release.running import run_python

SHUFFLE = """
import random

def pytest_collection_modifyitems(items):
    random.Random({seed}).shuffle(items)
"""


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(1, 6))])
def test_user_tests_that_leave_clients_and_faults_behind_pass_in_random_order(seed: int, tmp_path: Path) -> None:
    shutil.copy(Path(__file__).with_name("untidy_suite.py"), tmp_path / "test_untidy.py")
    (tmp_path / "conftest.py").write_text(SHUFFLE.format(seed=seed), "utf-8")
    plugins = ["--disable-plugin-autoload", "-p", "minikafka.pytest_plugin"]
    done = run_python(["-m", "pytest", "-q", "-x", "--tb=short", *plugins], tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "23 passed" in done.stdout
