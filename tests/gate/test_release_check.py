"""`make release-check` resumes, and never takes an old or missing result for a pass."""

import json
import subprocess

import pytest

from benchmarks.page import RESULT_KEYS
from tests.house.tree import plant
from tools import windows
from tools.release_check.__main__ import report
from tools.release_check.record import RECORD, current_commit, read_record
from tools.release_check.running import run_steps, states_of
from tools.release_check.steps import Step, all_steps


def commit(root, name, text):
    plant(root, name, text)
    git = ["git", "-C", root, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for arguments in (["init", "-q"], ["add", "."], ["commit", "-qm", name]):
        subprocess.run([*git, *arguments], check=True)


def step(name, command="echo 3 passed in 0.1s", **options):
    return Step(name, [f"echo {name} >> build/ran; {command}"], **options)


def steps_that_ran(root):
    return (root / "build" / "ran").read_text().split()


@pytest.fixture
def root(tmp_path):
    plant(tmp_path, ".gitignore", "build/\n")
    plant(tmp_path, str(RECORD), "{}")
    commit(tmp_path, "minikafka/version.py", '__version__ = "1.dev0"\n')
    return tmp_path


def test_second_run_repeats_only_the_steps_that_have_not_passed(root):
    steps = [step("bad", "echo 1 failed in 0.1s; false"), step("good")]
    run_steps(steps, root)
    run_steps(steps, root)
    assert steps_that_ran(root) == ["bad", "good", "bad"]
    assert states_of(steps, root) == {"bad": "failed", "good": "passed"}
    result = read_record(root)["good"]
    assert (result["commit"], result["version"]) == (current_commit(root), "1.dev0")
    assert result["runs"][0]["figures"] == ["3 passed in 0.1s"]


@pytest.mark.parametrize(
    ("name", "text", "state"),
    [
        ("minikafka/log.py", "", "outdated"),
        ("pyproject.toml", "", "outdated"),
        ("minikafka/version.py", '__version__ = "1"\n', "passed"),
        ("README.md", "", "passed"),
    ],
)
def test_result_holds_until_the_package_changes(root, name, text, state):
    run_steps([step("one")], root)
    commit(root, name, text)
    assert states_of([step("one")], root) == {"one": state}


def test_step_runs_all_its_commands_and_passes_only_if_each_does(root):
    commands = ["echo 1 failed in 0.1s; false", "echo 3 passed in 0.1s"]
    run_steps([Step("two", commands)], root)
    assert [run["outcome"] for run in read_record(root)["two"]["runs"]] == ["failed", "passed"]
    assert states_of([Step("two", commands)], root) == {"two": "failed"}
    assert states_of([Step("two", commands[1:])], root) == {"two": "outdated"}


def test_result_that_the_readme_quotes_holds_only_for_its_version_number(root):
    steps = [step("quoted", group="readme")]
    run_steps(steps, root)
    assert states_of(steps, root) == {"quoted": "passed"}
    commit(root, "minikafka/version.py", '__version__ = "1"\n')
    assert states_of(steps, root) == {"quoted": "outdated"}


def test_recorded_release_steps_exist_and_required_steps_take_at_most_two_hours():
    groups = {step.name: step.group for step in all_steps()}
    record = read_record()
    assert record.keys() <= groups.keys()
    assert sum(result["seconds"] for name, result in record.items() if groups[name] == "required") <= 2 * 3600


def test_step_that_has_shown_nothing_does_not_pass(root):
    steps = [
        step("silent", "true"),
        step("skipping", "echo 4 skipped in 0.1s"),
        step("lacking", needs=("git", "no-such-program|git", "no-such-program", "$NO_SUCH_VARIABLE")),
    ]
    run_steps(steps, root)
    assert list(states_of(steps, root).values()) == ["failed", "skipped", "needs no-such-program, $NO_SUCH_VARIABLE"]


def test_release_step_that_no_machine_can_run_is_reported_as_not_run_and_does_not_fail(root, capsys):
    blocked = step("blocked", needs=("no-such-program",), obstacle=lambda: "there is no build")
    assert report([blocked], 1, root) == 1  # the check has not looked for the build yet
    run_steps([blocked, step("good")], root)
    assert steps_that_ran(root) == ["good"]
    assert report([blocked, step("good")], 2, root) == 0
    assert (
        f"not run    blocked (not run at {current_commit(root)}, because there is no build)" in capsys.readouterr().out
    )
    assert report([blocked, step("never")], 2, root) == 1


def test_step_runs_as_soon_as_its_obstacle_is_gone(root):
    run_steps([step("one", "false", obstacle=lambda: "there is no build")], root)
    steps = [step("one", "false", obstacle=lambda: None)]
    run_steps(steps, root)
    assert states_of(steps, root) == {"one": "failed"}


@pytest.mark.parametrize(
    ("versions", "exit_code", "is_missing"),
    [(["3.14.7"], 0, True), (["3.14.7", f"{windows.PYTHON}.0"], 0, False), ([], 0, False), (["3.14.7"], 1, False)],
)
def test_python_for_windows_is_missing_only_if_a_search_has_found_other_versions(
    versions, exit_code, is_missing, tmp_path, monkeypatch
):
    found = json.dumps({"result": {"pkgs": [{"version": version} for version in versions]}})
    plant(tmp_path, "micromamba", f"#!/bin/sh\necho '{found}'\nexit {exit_code}\n")
    (tmp_path / "micromamba").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(windows, "STAMP", tmp_path / "not-installed")
    assert (windows.missing_python() is not None) is is_missing


def test_uncommitted_code_gets_no_result(root):
    with pytest.raises(SystemExit, match="the code changed during the step 'editing'"):
        run_steps([step("editing", "touch minikafka/log.py", figures=None)], root)
    with pytest.raises(SystemExit, match="commit your changes first"):
        run_steps([step("one")], root)
    assert read_record(root) == {}


def test_record_gets_the_tables_of_the_file_that_the_benchmark_has_written(root):
    plant(root, "build/new.json", json.dumps(dict.fromkeys(RESULT_KEYS, "new")))
    run_steps([step("benchmark", 'echo "written: $PWD/build/new.json"', figures=None)], root)
    assert read_record(root)["benchmark"]["runs"][0]["tables"] == "new"


def test_options_of_make_do_not_reach_the_steps(root, monkeypatch):
    monkeypatch.setenv("ARGS", "browser")
    run_steps([step("one", 'test -z "$ARGS"', figures=None)], root)
    assert read_record(root)["one"]["outcome"] == "passed"
