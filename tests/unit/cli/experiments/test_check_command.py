"""`minikafka check`: what it prints and how it exits."""

import json
import re
import signal
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.check.simulated import application_check
from minikafka.cli import main
from minikafka.cli.experiments import check_command

pytestmark = pytest.mark.realtime


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    """Run stand-ins instead of simulations."""
    monkeypatch.setattr(application_check, "TRIAL", "tests.support.check_targets")
    monkeypatch.setattr(application_check, "CLIENTS", "json")


def test_finding_is_printed_with_its_replay_command(capsys: pytest.CaptureFixture[str]) -> None:
    """Runs with the same cause are one finding."""
    arguments = ["check", "shop:main", "--topic", "orders:2", "--output", "invoices"]
    assert main([*arguments, "--runs", "4"]) == 1
    basis, summary, *rest = capsys.readouterr().out.splitlines()
    assert basis == "Without faults, 47 of 47 records have a result in the topic invoices"
    assert re.fullmatch(r"4 runs in \d+ s: 4 records lost in 2 runs", summary)
    assert rest == [
        "",
        "Lost: order-1 (seed 1)",
        "           it was",
        "           and is not",
        "Why: the offset was committed before a result was written.",
        "Fix: one",
        "  or: another",
        "Again: minikafka check shop:main --topic orders:2 --output invoices --seed 1",
        "",
        "Covered: a kill",
        "Not covered:",
        "- SIGTERM: no run drew it",
        "- a lost response: no run drew it",
        "- a refused result: no run drew it",
        "- another member of the group: no run drew it",
        "- a leader that loses power: no run needed it, because the application's producers wait for all replicas",
        "The check failed.",
    ]


@pytest.mark.parametrize(("given", "dropped"), [("A=3", ["B"]), ("C=3", ["A, B"]), ("", [])])
def test_env_option_warns_that_variables_configured_in_pyproject_will_no_longer_be_set(
    given: str, dropped: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """An option replaces the whole table, and the program would fail without a visible cause."""
    table = 'application = "shop:main"\ntopic = "orders"\nenv = { A = 1, B = 2 }'
    (tmp_path / "pyproject.toml").write_text(f"[tool.minikafka.check.shop]\n{table}", "utf-8")
    monkeypatch.chdir(tmp_path)
    main(["check", "shop", "--runs", "1", *["--env", given] * bool(given)])
    assert re.findall(r"so (.+) will not be set", capsys.readouterr().err) == dropped


def test_json_option_prints_the_verdict_as_one_object(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", "shop:main", "--seed", "3", "--json"]) == 1
    assert json.loads(capsys.readouterr().out) == {
        "basis": "Without faults, 47 of 47 records have a result in the topic invoices",
        "accepted": [],
        "remarks": [],
        "covered": {"a kill": [3]},
        "not_covered": {},
        "runs": 1,
        "findings": [
            {
                "kind": "lost",
                "record": "order-3",
                "seed": 3,
                "story": ["           it was", "           and is not"],
                "cause": "the offset was committed before a result was written.",
                "cures": ["one", "another"],
                "records": 2,
                "seeds": [3],
                "tried": None,
            }
        ],
    }


@pytest.mark.long
def test_check_reports_a_client_setting_that_made_the_bug_disappear(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["check", "shop:reader", "--topic", "orders"]
    assert main([*arguments, "--runs", "30"]) == 1
    printed = capsys.readouterr().out
    assert '\nTried: with isolation_level="read_committed", it did not happen in 20 runs\n' in printed
    assert re.search(r"\n2\d runs in ", printed), "25 runs after the first finding are enough"
    assert main([*arguments, "--runs", "3"]) == 1
    assert "it did not happen in 3 runs" in capsys.readouterr().out


@pytest.mark.long
def test_setting_that_trades_a_loss_for_an_avoidable_repeat_is_not_reported(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", "shop:skipper", "--topic", "orders", "--runs", "2", "--json"]) == 1
    assert [finding["tried"] for finding in json.loads(capsys.readouterr().out)["findings"]] == [None]


@pytest.mark.long
def test_at_least_once_option_accepts_duplicates(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["check", "shop:repeater", "--topic", "orders", "--runs", "2"]
    assert main(arguments) == 1
    assert "1 record repeated" in capsys.readouterr().out
    assert main([*arguments, "--at-least-once"]) == 0
    assert "nothing lost; --at-least-once accepts 1 record repeated" in capsys.readouterr().out


def test_check_without_findings_exits_with_0(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", "shop:clean", "--runs", "2"]) == 0
    assert "s: nothing lost, nothing repeated\n" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["shop:wrong"], "wrong is wrong"),
        (["shop:idle"], "the application reads no topic as a group: name its input topics"),
        (["shop:mute"], "the application processed nothing without faults: it wrote to no topic"),
        (["shop:broken"], "the application cannot be simulated: Leak: a thread"),
        (["shop:main", "--topic", "a:0"], "--topic must look like NAME or NAME:PARTITIONS"),
        (["shop:main", "--topic", "a", "--output", "a"], "--output a is also an input topic"),
    ],
)
def test_check_exits_with_2_for_invalid_options_or_an_application_that_it_cannot_test(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """Exit code 1 is for findings alone."""
    assert main(["check", *arguments]) == 2
    assert complaint in capsys.readouterr().err


@pytest.mark.parametrize(
    ("application", "summary"), [("shop:main", "2 records lost in 1 run"), ("shop:clean", "no finding so far")]
)
def test_check_interrupted_by_sigint_prints_a_partial_summary_and_exits_with_130(
    application: str, summary: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The exit code names the signal, and the JUnit file has an error."""
    in_order = application_check._in_seed_order

    def until_the_signal(seeds: Iterable[int], reports: Iterable[Any]) -> Iterator[Any]:
        yield from in_order([0, 1], reports)
        signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr(application_check, "_in_seed_order", until_the_signal)
    junit = tmp_path / "check.xml"
    assert main(["check", application, "--topic", "orders", "--junit", str(junit)]) == 130
    assert f"\nInterrupted after 2 runs: {summary}\n" in capsys.readouterr().out
    assert 'errors="1"' in junit.read_text()


def test_check_logs_its_progress_at_most_every_two_seconds(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Runs that end within two seconds of the last line get no line of their own."""
    times = iter([0.0, 1.0, 2.5, 3.0, 9.0])
    monkeypatch.setattr(check_command, "time", SimpleNamespace(monotonic=lambda: next(times)))
    with check_command._show_progress(24) as progress:
        for stage, ended in [("", 1), ("", 1), ("", 1), ("SIGTERM", 0)]:
            progress.advance(stage, ended)
    assert capsys.readouterr().err.splitlines() == [
        "minikafka check: 2 of 24 runs done",
        "minikafka check: 3 of 24 runs done; now: SIGTERM",
    ]
