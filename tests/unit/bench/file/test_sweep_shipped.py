"""The experiments in examples/ load without a mistake."""

from __future__ import annotations

from pathlib import Path

import pytest

from minikafka.bench.file.sweep import read_sweep
from tests.house.tree import ROOT

FILES = sorted(ROOT.glob("examples/experiments/*.toml"))


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_file_asks_a_question_and_has_no_mistake(file: Path) -> None:
    """Each row of its sweep passes the checks before a run."""
    pytest.importorskip("confluent_kafka")
    rows = read_sweep(file.read_text("utf-8"), file, {})
    assert len(rows) > 1
    assert rows[0].experiment.title.endswith("?")
