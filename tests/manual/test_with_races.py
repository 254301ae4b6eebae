"""The tests of the manual and the recipes pass with `--kafka-races`, so a reader who copies one copies no race."""

import re
from pathlib import Path

import pytest

from tests.manual.fixture_tests import RECIPES, outcomes_of, problems_in, write_tests_of_the_manual

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(3600)]

HAS_CLUSTER_OF_PLUGIN = re.compile(
    r"def \w+\([^)]*\b(?:async_kafka|kafka|kafka_session)\b(?s:.*)def test_"
    r"|def test_\w+\([^)]*\b(?:async_kafka|kafka|kafka_session)\b"
    r"|^from testcontainers\b(?s:.*)def test_",
    re.MULTILINE,
)
"""Tests that the option reaches: through a fixture of the block, a fixture of the plugin, or testcontainers."""


def assert_same_outcomes_with_races(tests: Path, reports: Path, *options: str) -> None:
    usual = outcomes_of(tests, reports / f"{tests.stem}-usual.xml", *options)
    assert set(usual.values()) == {"passed"}, problems_in(usual)
    with_races = outcomes_of(tests, reports / f"{tests.stem}-races.xml", "--kafka-races", *options)
    assert with_races == usual, problems_in(with_races)


def test_recipes_pass_with_races(tmp_path: Path) -> None:
    assert_same_outcomes_with_races(RECIPES, tmp_path)


def test_tests_of_the_manual_pass_with_races(tmp_path: Path, subtests: pytest.Subtests) -> None:
    """Each block gets a run of its own, because their session fixtures share topic names."""
    files = write_tests_of_the_manual(tmp_path, HAS_CLUSTER_OF_PLUGIN)
    assert files
    for file in files:
        with subtests.test(str(file.relative_to(tmp_path))):
            assert_same_outcomes_with_races(file, file.parent, "--kafka-testcontainers", "-c", f"{file.stem}.ini")
