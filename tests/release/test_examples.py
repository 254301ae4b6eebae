"""The Python examples in the manual of the latest release work with the current code."""

from pathlib import Path

import pytest

from tests.release.breaks import assert_intended
from tests.release.examples import Example, examples_text, read_examples, run_examples
from tests.release.releases import LATEST

MANUAL = read_examples((LATEST / "examples.txt").read_text("utf-8"))


def test_examples_of_the_latest_release_still_work(tmp_path: Path) -> None:
    """Each example passes, or fails with the exception that its page shows."""
    chosen = [each for each in MANUAL if each.outcome != "not run"]
    outcomes, report = run_examples(chosen, MANUAL, tmp_path)
    changed = [each for each in chosen if outcomes[each.place] != each.outcome]
    assert_intended("examples", {e.place: f"was {e.outcome!r}, is {outcomes[e.place]!r}" for e in changed}, report)


def test_example_runner_detects_failing_scripts_tests_and_imports(tmp_path: Path) -> None:
    """A failing script, a failing test and a missing import each change the outcome."""
    codes = ["x = 1\n", "1 / 0\n", "def test_a(): assert 0\n", "import gone\ndef test_a(): ...\n"]
    examples = [Example(f"a.md:{n}", f"a_{n}.py", "passes", code) for n, code in enumerate(codes)]
    assert read_examples(examples_text(examples)) == examples
    outcomes, _ = run_examples(examples, examples, tmp_path)
    wanted = ["passes", "raises ZeroDivisionError", "raises AssertionError", "not run"]
    assert list(outcomes.values()) == wanted


def test_examples_whose_files_have_the_same_name_each_get_their_own_outcome(tmp_path: Path) -> None:
    examples = [
        Example("a.md:1", "test_a.py", "raises AssertionError", "def test_a(): assert 0\n"),
        Example("b.md:1", "test_a.py", "passes", "def test_a(): ...\n"),
        Example("c.md:1", "a.py", "raises ZeroDivisionError", "1 / 0\n"),
    ]
    outcomes, _ = run_examples(examples, examples, tmp_path)
    assert outcomes == {each.place: each.outcome for each in examples}


def test_programs_whose_files_have_the_same_name_are_refused(tmp_path: Path) -> None:
    examples = [Example(place, "a.py", "passes", "x = 1\n") for place in ("a.md:1", "b.md:1")]
    with pytest.raises(ValueError, match=r"a\.md:1 and b\.md:1 are both saved as a\.py"):
        run_examples(examples, examples, tmp_path)
