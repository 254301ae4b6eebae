"""`python -m tests.trials one` and `sweep`: verdicts, exit codes and replays."""

import json
import re
from pathlib import Path

import pytest

from minikafka.cli.experiments import engines
from minikafka.core.base.extras import install_instruction
from minikafka.sim.runner.job import Report
from tests.trials import commands
from tests.trials.command_line import main
from tests.trials.profiles import PROFILES

pytestmark = pytest.mark.realtime

TARGETS = "tests.support.trial_targets"
LINE = re.compile(
    r"trial seed=7 verdict=(ok|violation:\S+) hash=[0-9a-f]{16} virtual_s=\d+\.\d "
    r"wall_s=\d+\.\d\d ops=\d+ faults=\d+"
)
SUMMARY = re.compile(r"trials seeds=(\d+) ok=(\d+) violations=(\d+) virtual_h=\d+\.\d wall_s=\d+\.\d")


@pytest.fixture
def quick(monkeypatch: pytest.MonkeyPatch) -> pytest.MonkeyPatch:
    """Make the commands run a cheap target with the options of a trial."""
    monkeypatch.setattr(commands, "TARGET", f"{TARGETS}:quick_trial")
    monkeypatch.setattr(commands, "CHECK", f"{TARGETS}:check_quick_trial")
    monkeypatch.setattr(commands, "CLIENTS", "json")
    return monkeypatch


@pytest.mark.slow
def test_passing_trial_prints_one_line(capsys: pytest.CaptureFixture[str]) -> None:
    """A trial of one virtual second succeeds and prints one line."""
    assert main(["one", "--seed", "7", "--seconds", "1", "--profile", "calm"]) == 0
    printed = capsys.readouterr().out
    match = LINE.fullmatch(printed.rstrip("\n"))
    assert match is not None
    assert match[1] == "ok"


@pytest.mark.slow
def test_violation_is_printed_with_its_replay_command(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["--seed", "7", "--seconds", "5", "--mutate", "M16"]
    assert main(["one", *arguments]) == 1
    *text, replayed, again, versions, last = capsys.readouterr().out.splitlines()
    assert LINE.fullmatch(last)
    assert "verdict=violation:" in last
    assert replayed == "replayed: identical"
    assert again == f"replay with: python -m tests.trials one {' '.join(arguments)}"
    assert versions.startswith("versions: python 3.")
    assert text[0].endswith("(R11)")
    assert text.index("For the last requests and faults, add --timeline 80.") <= 18


@pytest.mark.slow
def test_timeline_option_prints_the_timeline(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["--seed", "7", "--seconds", "5", "--mutate", "M16", "--timeline", "20"]
    assert main(["one", *arguments]) == 1
    printed = capsys.readouterr().out
    assert "  VIOLATION R11 " in printed
    assert "add --timeline" not in printed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("option", "said"),
    [
        ("--profile", "no profile 'nonsense'; there are: default, "),
        ("--mutate", "there is no planted bug 'nonsense': docs/maintainers/mutations.md shows how to list them"),
    ],
)
@pytest.mark.parametrize("how", [[], ["--in-process"]])
def test_unknown_profile_or_mutation_is_a_usage_error(
    option: str, said: str, how: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    """The message says where the valid names are."""
    assert main(["one", "--seed", "7", option, "nonsense", *how]) == 2
    printed = capsys.readouterr()
    assert printed.out == ""
    assert printed.err.startswith(f"python -m tests.trials one: {said}")
    assert printed.err.count("\n") == 1


@pytest.mark.parametrize("seeds", ["", "3", "a:b", "5:5", "5:3", "-1:3", "1:2:3"])
def test_malformed_seed_range_is_a_usage_error(seeds: str, capsys: pytest.CaptureFixture[str]) -> None:
    """The end must be greater than the first seed."""
    assert main(["sweep", f"--seeds={seeds}"]) == 2
    assert capsys.readouterr().err.startswith(
        "python -m tests.trials sweep: --seeds must look like FIRST:END, for example 0:100"
    )


def test_json_option_prints_the_whole_trial_report(
    quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """With `--json` the report is the only output."""
    arguments = ["one", "--seed", "7", "--mutate", "fails-on-sevens", "--json"]
    assert main(arguments) == 1
    report = json.loads(capsys.readouterr().out)
    assert report["seed"] == 7
    assert report["verdict"] == "violation:R1"
    assert report["violations"] == ["R1"]


def test_in_process_option_simulates_in_the_current_process_and_does_not_rerun_a_failure(
    quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """`--in-process` runs in this process, and replays nothing."""
    quick.setattr(commands, "run_seeds", None)
    quick.setattr(commands, "hash_seed_warning", lambda: "hashes are salted")
    arguments = ["one", "--seed", "7", "--mutate", "fails-on-sevens", "--in-process"]
    assert main(arguments) == 1
    printed = capsys.readouterr()
    assert "not replayed: it ran in this process" in printed.out
    assert LINE.fullmatch(printed.out.splitlines()[-1])
    assert printed.err == "note: hashes are salted\n"


def test_trials_list_failing_seeds_with_replay_commands(
    quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    options = ["--seconds", "2.5", "--profile", "calm", "--mutate", "fails-on-sevens"]
    assert main(["sweep", "--seeds", "5:9", "--jobs", "2", *options]) == 1
    printed = capsys.readouterr()
    failed, again, summary = printed.out.splitlines()
    assert LINE.fullmatch(failed)
    assert again == f"    python -m tests.trials one --seed 7 {' '.join(options)}"
    match = SUMMARY.fullmatch(summary)
    assert match is not None
    assert match.groups() == ("4", "3", "1")
    assert printed.err == ""


def test_passing_trials_print_a_one_line_summary(quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """Only the summary, and exit code 0."""
    assert main(["sweep", "--seeds", "0:3"]) == 0
    match = SUMMARY.fullmatch(capsys.readouterr().out.rstrip("\n"))
    assert match is not None
    assert match.groups() == ("3", "3", "0")


def test_trials_can_stop_at_the_first_violation(quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """The remaining seeds do not run."""
    arguments = ["--jobs", "1", "--mutate", "fails-on-sevens", "--stop-at-first"]
    assert main(["sweep", "--seeds", "6:100000", *arguments]) == 1
    match = SUMMARY.fullmatch(capsys.readouterr().out.splitlines()[-1])
    assert match is not None
    assert match.groups() == ("2", "1", "1")


def test_progress_bar_is_shown_on_a_terminal(quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """The bar is on stderr, and failures are on stdout."""
    quick.setattr("sys.stderr.isatty", lambda: True)
    assert main(["sweep", "--seeds", "5:9", "--mutate", "fails-on-sevens"]) == 1
    printed = capsys.readouterr()
    assert len(printed.out.splitlines()) == 3
    assert "seeds, 1 violated" in printed.err


def test_interrupted_trials_print_their_summary(quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    real = commands.iterate_with_progress_bar

    def interrupted(*arguments: object) -> object:
        for report in real(*arguments):  # type: ignore[arg-type]
            yield report
            if report.seed == 7:
                raise KeyboardInterrupt

    quick.setattr(commands, "iterate_with_progress_bar", interrupted)
    arguments = ["--jobs", "1", "--mutate", "fails-on-sevens"]
    assert main(["sweep", "--seeds", "6:100000", *arguments]) == 1
    printed = capsys.readouterr()
    assert SUMMARY.fullmatch(printed.out.splitlines()[-1])
    assert printed.err == "interrupted\n"


@pytest.mark.parametrize("command", [["one", "--seed", "7"], ["sweep", "--seeds", "0:2"]])
def test_missing_client_library_error_has_the_install_command(
    quick: pytest.MonkeyPatch, command: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    quick.setattr(engines, "CLIENTS", "no_such_client")
    assert main(command) == 1
    printed = capsys.readouterr()
    assert printed.out == ""
    assert f"no_such_client is not installed; {install_instruction('sim')}" in printed.err


@pytest.mark.long
def test_worker_startup_failure_prints_a_one_line_error(
    quick: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    quick.setattr(commands, "TARGET", "no_such_module:f")
    assert main(["one", "--seed", "7"]) == 1
    printed = capsys.readouterr()
    assert printed.err.startswith("python -m tests.trials one: cannot load no_such_module:f: ")
    assert printed.err.count("\n") == 1


def test_option_to_write_a_regression_test_is_rejected_together_with_json_output(
    capsys: pytest.CaptureFixture[str],
) -> None:
    """`--write` includes `--shrink`, whose result is for people."""
    assert main(["one", "--seed", "7", "--json", "--write", "test_it.py"]) == 2
    assert "--shrink prints text: leave out --json" in capsys.readouterr().err


@pytest.mark.long
def test_write_option_saves_a_violation_as_a_regression_test(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The time is over at once: the test has the faults of the trial."""
    file = tmp_path / "test_written.py"
    arguments = ["--seed", "5", "--seconds", "6", "--mutate", "M30", "--shrink-seconds", "0"]
    assert main(["one", *arguments, "--write", str(file)]) == 1
    printed = capsys.readouterr().out
    assert "Shrunk from 2 faults to 2" in printed
    assert "s  broker 3 was killed" in printed
    assert f"written as a test: pytest {file}" in printed
    assert "faults.Crash(3))" in file.read_text()
    assert "Without the planted bug, the test passes." in file.read_text()


def test_report_summary_line_has_the_documented_format() -> None:
    report = Report(7, "0123456789abcdef", virtual_s=60.04, wall_s=0.712, ops=2113, faults=34)
    assert commands.summary_line(report) == (
        "trial seed=7 verdict=ok hash=0123456789abcdef virtual_s=60.0 wall_s=0.71 ops=2113 faults=34"
    )


def test_trial_help_lists_every_simulation_profile(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["one", "--help"]) == 0
    words = set(re.findall(r"\w+", capsys.readouterr().out))
    assert set(PROFILES) <= words


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["sweep", "--seeds", f"0:{10**30}"], " sweep: --seeds can span"),
        (["sweep", "--seeds", "0:1", "--scheduler", "localhost"], " sweep: --scheduler must look like HOST:PORT"),
        (["one", "--seed", "0", "--write", "/no such directory/test_a.py"], " one: --write must be a file in an exis"),
        (["one", "--seed", "0", "--seconds", "1e99"], ": Invalid value for '--seconds': it must be at most"),
        (["one"], ": Missing option '--seed'"),
    ],
)
def test_invalid_usage_is_one_line(arguments: list[str], said: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(arguments) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith(f"python -m tests.trials{said}")
