"""`minikafka matrix`: its choices, and what it prints of results."""

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from minikafka.bench.matrix.all_tables import find_cell_by_row_and_column
from minikafka.bench.matrix.results import results_from_json
from minikafka.cli.command_line import run_command_line
from minikafka.cli.experiments import matrix_command
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.sim.runner.job import Job, Report


def expected_runs(job: Job, numbers: Sequence[int], **_: Any) -> Iterator[Report]:
    """Report for each run what its cell must show."""
    cells = job.options["cells"]
    for number in numbers:
        row, column = cells[number % len(cells)]
        cell = find_cell_by_row_and_column((row, column))
        letters = cell.required_outcome_codes + (cell.outcome_codes_on_kafka or "")
        outcome = {"examples": dict.fromkeys(letters, "order-1"), "counts": {}, "story": []}
        yield Report(number, text=json.dumps(outcome))


@pytest.fixture(autouse=True)
def _without_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(matrix_command, "run_seeds", expected_runs)


def test_piped_output_has_one_sentence_per_matrix_cell(capsys: pytest.CaptureFixture[str]) -> None:
    """The exit code is 0 if each cell is as Kafka's rules say."""
    assert run_command_line(["matrix", "--row", "acks=0", "--fault", "leader-killed", "--seeds", "2"]) == 0
    first, *_ = capsys.readouterr().out.splitlines()
    assert first.endswith("is killed: records are lost (in 2 of 2 runs).")


def test_matrix_json_lists_each_cells_settings_and_first_seed_per_outcome(capsys: pytest.CaptureFixture[str]) -> None:
    """Programs get Kafka's names of the settings."""
    assert run_command_line(["matrix", "--row", "acks=1", "--fault", "last-replica-lost", "--json"]) == 0
    cell = json.loads(capsys.readouterr().out)["cells"][0]
    assert cell["settings"]["min.insync.replicas"] == "1"
    assert cell["outcomes"] == {"unavailable": {"runs": 5, "first_seed": 0}}


def test_unexpected_outcome_fails_the_matrix_command(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It is named on stderr, and the exit code is 1."""
    text = json.dumps({"examples": {}})
    monkeypatch.setattr(matrix_command, "run_seeds", lambda job, numbers, **_: (Report(n, text=text) for n in numbers))
    assert run_command_line(["matrix", "--row", "acks=0", "--fault", "leader-killed"]) == 1
    assert "no run shows that records are lost, and some must (25 runs)" in capsys.readouterr().err


def test_interrupted_matrix_shows_finished_cells(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Ctrl-C loses no result. The page is written only if each cell has run."""

    def interrupted(job: Job, numbers: Sequence[int], **_: Any) -> Iterator[Report]:
        yield from expected_runs(job, numbers[:2])
        raise KeyboardInterrupt

    monkeypatch.setattr(matrix_command, "run_seeds", interrupted)
    assert run_command_line(["matrix"]) == 0
    assert len(capsys.readouterr().out.splitlines()) == 2
    path = tmp_path / "page.md"
    run_command_line(["matrix", "--write", str(path)])
    assert not path.exists()


def test_write_option_saves_the_matrix_page_and_its_results(tmp_path: Path) -> None:
    path = tmp_path / "page.md"
    assert run_command_line(["matrix", "--seeds", "1", "--write", str(path)]) == 0
    assert "### Further settings" in path.read_text("utf-8")
    assert len(results_from_json((tmp_path / "page.json").read_text("utf-8"))) > 200


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--row", "acks=3"], "acks is 0 or 1 or all"),
        (["--seed", "3"], "add --row and --fault"),
        (["--write", "page.md", "--row", "acks=0"], "leave out --row and --fault"),
    ],
)
def test_invalid_matrix_options_are_usage_errors(arguments: list[str], message: str) -> None:
    """The error names the fix."""
    with pytest.raises(UsageFailed, match=message):
        run_command_line(["matrix", *arguments])
