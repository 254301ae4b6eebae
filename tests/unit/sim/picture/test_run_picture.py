"""The page of a run holds its steps, shows a lost record first, and treats all text as text."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.faults import Crash, Heal
from minikafka.sim.picture.run_picture import render_run_as_html
from minikafka.sim.stories.cluster_recorder import ClusterStep, build_fault_step
from tests.support import sim_scenarios
from tests.trials.command_line import main

ORDERS = TopicPartition("orders", 0)
OTHER = TopicPartition("__consumer_offsets", 3)


def model(page: str) -> dict[str, Any]:
    """Return what the page draws."""
    found = re.search(r'<script id="data" type="application/json">(.*?)</script>', page, re.DOTALL)
    assert found is not None
    return json.loads(found[1])


def stored(at_s: float, broker: int, start: int, epoch: int, **more: Any) -> ClusterStep:
    """Return a step in which a leader stored one record."""
    fields = {"partition": ORDERS, "start": start, "end": start + 1, "epoch": epoch}
    return ClusterStep(at_s, "stored", broker, **{**fields, **more})


def test_html_diagram_of_a_run_preselects_the_record_that_was_lost() -> None:
    """It was acknowledged, and a follower of a new leader removed it."""
    steps = [
        stored(1.0, 1, 6, 0),
        ClusterStep(1.1, "acknowledged", 1, ORDERS, 6, 7, text="1"),
        build_fault_step(1.2, Crash(1)),
        ClusterStep(1.9, "led", 2, ORDERS, epoch=1),
        stored(2.0, 2, 6, 1),
        ClusterStep(2.5, "truncated", 1, ORDERS, 6, 7, other=2, text="lost"),
        stored(3.0, 2, 7, 1),
        stored(4.0, 2, 0, 1, partition=OTHER),
    ]
    drawn = model(render_run_as_html(steps, "Lost"))
    assert drawn["partitions"] == ["__consumer_offsets-3", "orders-0"]
    assert drawn["record"] == [1, 6]
    assert drawn["brokers"] == [1, 2]
    words = [step[-2] for step in drawn["steps"]]
    assert len(words) == 7
    assert words[2] == "broker 1 was killed"
    assert model(render_run_as_html(steps, "Lost", record=(ORDERS, 7)))["record"] == [1, 7]
    assert model(render_run_as_html(steps[:1], ""))["record"] == [0, 6]


def test_html_diagram_is_rendered_for_a_run_without_records() -> None:
    assert model(render_run_as_html([], "Empty"))["record"] is None
    assert model(render_run_as_html([build_fault_step(0.0, Heal())], ""))["steps"]


def test_html_diagram_escapes_user_text_and_loads_no_external_resources() -> None:
    evil = "</script><script>alert(1)</script>"
    page = render_run_as_html([build_fault_step(0.0, Crash(evil))], evil, text=evil)
    assert evil not in page
    assert model(page)["title"] == evil
    assert "src=" not in page
    assert "http://www.w3.org/2000/svg" in re.findall(r"https?://[^\s\"'`]+", page)
    assert len(set(re.findall(r"https?://[^\s\"'`]+", page))) == 1


@pytest.mark.long
@pytest.mark.realtime
def test_picture_option_of_trial_command_and_sim_test_writes_an_html_diagram(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    trial = ["one", "--seed=1", "--seconds=1", "--profile=calm"]
    file = tmp_path / "trial.html"
    assert main([*trial, f"--picture={file}"]) == 0
    assert "The picture of seed 1 is in" in capsys.readouterr().err
    assert model(file.read_text("utf-8"))["title"] == "Seed 1"
    assert main([*trial, f"--picture={tmp_path}"]) != 0
    assert "--picture must be a file in an existing directory" in capsys.readouterr().err
    file = tmp_path / "test.html"
    with pytest.raises(AssertionError):
        sim_scenarios.evens_only.simulation.assert_seeds_pass(picture_file=str(file))  # type: ignore[attr-defined]
    assert "is odd" in model(file.read_text("utf-8"))["text"]
