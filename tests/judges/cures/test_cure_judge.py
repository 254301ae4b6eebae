"""Each cure with each client library, and a cure that the judge must reject."""

import sys

import pytest

from tests.judges.cures import reader, trial
from tests.judges.cures.libraries import LIBRARIES, PYTHON_LIBRARIES
from tests.judges.cures.trial import CURED, possible_trials, try_cure

OTHER_LIBRARIES = [name for name in LIBRARIES if name not in PYTHON_LIBRARIES]
pytestmark = [pytest.mark.timeout(300), pytest.mark.skipif(sys.platform == "win32", reason="needs SIGSTOP")]


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("library", "symptom"),
    [
        *(pytest.param(*pair, marks=pytest.mark.long) for pair in possible_trials(PYTHON_LIBRARIES)),
        *(pytest.param(*pair, marks=pytest.mark.nightly) for pair in possible_trials(OTHER_LIBRARIES)),
    ],
)
def test_cure_works_as_it_is_printed(library, symptom):
    trials = list(try_cure(library, symptom))
    assert {each.result for each in trials} == {CURED}, trials


@pytest.mark.long
def test_judge_rejects_idempotence_without_the_setting_that_it_needs(monkeypatch):
    follow = trial.follow
    monkeypatch.setattr(trial, "follow", lambda text, setup: follow(text.replace("acks=all", ""), setup))
    (only,) = try_cure("confluent-classic", "duplicate")
    assert only.result.startswith("the program does not start")


@pytest.mark.long
def test_judge_rejects_a_cure_that_harms_only_the_similar_correct_program(monkeypatch):
    """A commit before closing ends the repeats of a forgetful program, but skips the record on which a handler has failed."""
    monkeypatch.setitem(reader._INSTRUCTIONS, "last processed record plus 1", {"commit": "at-close"})
    (only,) = try_cure("confluent-classic", "no-commit")
    assert only.result == "the similar correct program loses records: ['last']"
