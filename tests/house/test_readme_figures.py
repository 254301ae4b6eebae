"""The README's figures are those of the one release that it names."""

import json

import pytest

import minikafka
from tests.house.tree import ROOT
from tools.readme_figures import STEPS, measured_package, with_figures
from tools.release_check.record import package_digest, read_record
from tools.release_check.steps import all_steps

README = "## How close it is to Apache Kafka\n\nformer figures\n\n## Limits\n\ntext\n"
WIRE = """\
|  | minikafka, 3 replicas | librdkafka's mock |
|---|--:|--:|
| produce 1 KiB, thousand/s | 810 (600 to 900) | 1,000 (900 to 1,200) |
| produce 100 B in batches of 10, thousand/s | 23 (20 to 30) | 100 |"""
START = """\
|  | process start to ready, ms | resident when idle, MiB |
|---|--:|--:|
| minikafka, 3 replicas | 300 | 70 |
| Apache Kafka, 3 brokers | 12,000 | 1,000 |"""


@pytest.fixture
def record():
    figures = {"conformance.drawn": ["3 sequences, 345 requests", "9 sequences, 12345 requests"]}
    for action, count in {"replay": 18, "spread": 17, "harmless": 4}.items():
        figures[f"histories {action}"] = ["state: 20 of 20 agree", f"state and harm: {count} of 20 agree"]
    for suite, count in {"librdkafka": 90, "kafka-python": 50}.items():
        figures[f"client_suites {suite}"] = [f"0 differences in {count} tests"]

    def run(command):
        found = [*lines for words, lines in figures.items() if words in command]
        return {"command": command, "figures": found, "cores": 2, "tables": [WIRE if "wire" in command else START]}

    result = {"outcome": "passed", "version": "1.2.0", "package": "abc"}
    return {step.name: result | {"runs": [*map(run, step.commands)]} for step in all_steps() if step.group == "readme"}


def test_readme_gets_the_recorded_figures_and_names_their_release_once(record):
    readme = with_figures(README, record)
    words = " ".join(readme.split())
    assert readme.count("1.2.0") == 1
    for figure in (
        "12,345 generated requests",
        "In 18 of 20",
        "All 140",
        "40 times as fast",
        "7 % of their memory",
        "1 KiB at 81 % of",
        "small batches at 23 %.",
    ):
        assert figure in words
    assert "former figures" not in readme
    assert readme.endswith(".\n\n## Limits\n\ntext\n")
    assert with_figures(readme, record) == readme


@pytest.mark.parametrize("change", [{"version": "1.3.0"}, {"package": "def"}, {"outcome": "failed"}], ids=json.dumps)
@pytest.mark.parametrize("step", STEPS)
def test_section_stays_until_every_step_has_passed_on_the_same_package(record, step, change):
    record[step] |= change
    assert with_figures(README, record) == README


def test_readme_has_the_section_that_gets_the_figures(record):
    assert "minikafka 1.2.0" in with_figures((ROOT / "README.md").read_text("utf-8"), record)


def test_package_of_a_release_has_not_changed_since_its_figures_were_measured():
    version, digest = measured_package(read_record()) or ("", "")
    if version == minikafka.__version__ and "dev" not in version:
        assert digest == package_digest(), "measure again: make release-check ARGS=--readme"
