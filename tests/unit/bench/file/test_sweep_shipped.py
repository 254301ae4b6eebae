"""The experiments in examples/ load without a mistake."""

from pathlib import Path

import pytest

from minikafka.bench.file.sweep import parse_and_expand_sweep
from tests.house.tree import ROOT

FILES = sorted(ROOT.glob("examples/experiments/*.toml"))


@pytest.mark.wide
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_example_experiment_is_valid_and_its_title_is_a_question(file: Path) -> None:
    pytest.importorskip("confluent_kafka")
    rows = parse_and_expand_sweep(file.read_text("utf-8"), file, {})
    assert len(rows) > 1
    assert rows[0].experiment.title.endswith("?")
