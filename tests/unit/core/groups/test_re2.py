"""Regex matching takes linear time."""

import pytest

from minikafka.core.base.regex.machine import Program
from minikafka.core.groups.re2 import compile_regex


@pytest.mark.parametrize("regex", ["(a+)+b", "(a|aa)+b", "(a*)*b", "(.*a){20}b", "(a?){50}a{50}b"])
def test_nested_repetitions_take_no_exponential_time(regex: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A text of 249 characters, the longest a name of a topic can be, is read once."""
    program = compile_regex(regex)
    turns = 0
    original = Program._epsilon_closure

    def counted(self: Program, begin: list[int], text: str, position: int) -> list[int]:
        nonlocal turns
        turns += 1
        return original(self, begin, text, position)

    monkeypatch.setattr(Program, "_epsilon_closure", counted)
    assert not program.matches("a" * 249)
    assert turns <= 250


def test_regex_matcher_tracks_no_duplicate_states_for_repeated_identical_alternatives() -> None:
    program = compile_regex("(a|a|a|a)*")
    assert len(program._epsilon_closure([program._start], "", 0)) == 5
    assert program.matches("a" * 1000)
