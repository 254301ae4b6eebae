"""Terminals and reports use the usual titles of figures, except where a user has chosen one."""

import pytest

from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.report.labels import shown_title
from minikafka.bench.results import ExperimentResults

FAILOVER = built_in_experiment_files()["failover"].read_text("utf-8")
OWN_TITLE = '[figures]\n"stored twice" = "duplicated"\n'


@pytest.mark.parametrize(
    ("name", "source", "changes", "shown"),
    [
        ("failover", FAILOVER, [], "duplicates"),
        ("shop", "seconds = 5  # is anything stored twice?\n", [], "duplicates"),
        ("shop", OWN_TITLE, [], "stored twice"),
        ("failover", OWN_TITLE, [], "stored twice"),
        ("shop", "seconds = 5\n", ["figures.stored twice=duplicated"], "stored twice"),
    ],
    ids=["built-in file", "default column", "own file", "own file with a built-in name", "--set"],
)
def test_title_is_replaced_unless_the_user_wrote_it(name, source, changes, shown):
    results = ExperimentResults("What is lost?", name, [], source=source, changes=changes)
    assert shown_title("stored twice", results) == shown
