"""Matches regular expressions in linear time, whatever their syntax.

A parser builds an expression from fragments, which `ProgramBuilder` turns into steps. The matcher
follows all alternatives at the same time, so its time is proportional to the length of the text
times the length of the program.
"""

from collections.abc import Callable, Iterable
from typing import TypeAlias

from msgspec import Struct

from minikafka.core.base.regex.char_masks import ASCII_SIZE


class RegexError(Exception):
    """The expression is invalid, or exceeds a limit."""


class Step(Struct):
    """One instruction of a program.

    Attributes:
        mask: the characters that this step accepts, as a bit set.
        reads: whether the step reads a character.
        check: an assertion about the position in the text, or None.
        to: the next steps, which are followed together. If empty, the text matches if it ends here.
    """

    reads: bool = False
    mask: int = 0
    check: Assertion | None = None
    to: tuple[int, ...] = ()


Assertion: TypeAlias = Callable[[str, int], bool]


type _States = tuple[int, ...]

_KEPT_MAX = 100_000
"""The maximum number of steps in a program's transition cache."""


class Program:
    """A compiled expression. It begins at step `start`."""

    def __init__(self, steps: list[Step], start: int) -> None:
        self._steps = steps
        self._start = start
        self._looks_back = any(step.check is not None for step in steps)
        # Topic names often share a prefix, so the same transitions are needed repeatedly.
        self._moves: dict[tuple[_States, str, str], _States] = {}
        self._kept = 0

    @property
    def initial_states(self) -> _States:
        """The steps before the first character."""
        return (self._start,)

    def __len__(self) -> int:
        return len(self._steps)

    def matches(self, text: str) -> bool:
        """Return whether the whole text matches."""
        states = self.initial_states
        for position, char in enumerate(text):
            # An assertion of RE2 depends on the characters before and after its position.
            before = text[position - 1] if self._looks_back and position else ""
            move = (states, before, char)
            following = self._moves.get(move)
            if following is None:
                following = self.advance_one_char(states, text, position)[0]
                self._cache_transition(move, following)
            if not following:
                return False
            states = following
        return self.advance_one_char(states, text, len(text))[1]

    def _cache_transition(self, move: tuple[_States, str, str], following: _States) -> None:
        self._kept += len(following) + 1
        if self._kept > _KEPT_MAX:
            self._moves, self._kept = {}, len(following)
        self._moves[move] = following

    def advance_one_char(self, states: _States, text: str, position: int) -> tuple[_States, bool]:
        """Return the steps after the character at a position, and whether a match ends before it."""
        bit = 1 << min(ord(text[position]), ASCII_SIZE) if position < len(text) else 0
        steps = [self._steps[number] for number in self._epsilon_closure(states, text, position)]
        following = {step.to[0] for step in steps if step.mask & bit}
        return tuple(sorted(following)), any(not step.reads for step in steps)

    def _epsilon_closure(self, begin: Iterable[int], text: str, position: int) -> list[int]:
        """Return the steps that read a character or end, and are reached without reading."""
        seen = bytearray(len(self._steps))
        waiting = list(begin)
        reached = []
        while waiting:
            number = waiting.pop()
            if seen[number]:
                continue
            seen[number] = 1
            step = self._steps[number]
            if step.reads or not step.to:
                reached.append(number)
            elif step.check is None or step.check(text, position):
                waiting += step.to
        return reached


LENGTH_MAX = 100_000
"""The limit of an expression's characters, and of a program's steps."""
_BRANCHES_MAX = 10_000
"""The limit of the alternatives in a program, which the matcher follows for each character."""
_EXPANSION_MAX = 500_000
"""The limit of parts after the expansion of repetitions, empty parts included."""
NEST_MAX = 100
"""The limit of nested groups and repetitions, because the compiler is recursive."""
TOO_DEEP = "expression nests too deeply"

type RegexFragment = Callable[[int], int]
"""Adds the steps of a part of an expression before a given step, and returns the first one."""


def too_large_error(limit: int, unit_name: str) -> RegexError:
    """Return the error for an expression that exceeds a limit."""
    return RegexError(f"expression too large: the limit is {limit:,} {unit_name}")


class ProgramBuilder:
    """Makes the parts of an expression, and the program of one part."""

    def __init__(self) -> None:
        self._steps: list[Step] = []
        self._branches = 0
        self._expanded = 0
        self._depth = 0

    def build_program(self, part: RegexFragment) -> Program:
        """Return the program of a whole expression; raises RegexError if it exceeds a limit."""
        self._steps = []
        start = part(self._add_step(Step()))
        return Program(self._steps, start)

    def _add_step(self, step: Step, branches: int = 0) -> int:
        self._branches += branches
        if self._branches > _BRANCHES_MAX:
            raise too_large_error(_BRANCHES_MAX, "alternatives and repetitions")
        if len(self._steps) > LENGTH_MAX:
            raise too_large_error(LENGTH_MAX, "characters after the expansion of repetitions")
        self._steps.append(step)
        return len(self._steps) - 1

    def char_class_fragment(self, mask: int) -> RegexFragment:
        """Return a part that reads one of some characters."""
        return lambda next_step: self._add_step(Step(reads=True, mask=mask, to=(next_step,)))

    def assertion_fragment(self, check: Assertion) -> RegexFragment:
        """Return a part that matches without reading, if an assertion holds."""
        return lambda next_step: self._add_step(Step(check=check, to=(next_step,)))

    def sequence_fragment(self, parts: list[RegexFragment]) -> RegexFragment:
        """Return a part that matches one part after the other."""

        def emit_steps(next_step: int) -> int:
            for part in reversed(parts):
                next_step = self._emit_fragment(part, next_step)
            return next_step

        return emit_steps

    def alternation_fragment(self, parts: list[RegexFragment]) -> RegexFragment:
        """Return a part that matches if one of the parts does."""
        if len(parts) == 1:
            return parts[0]
        return lambda next_step: self._add_step(Step(to=tuple(part(next_step) for part in parts)), len(parts))

    def repetition_fragment(self, part: RegexFragment, low: int, high: int | None) -> RegexFragment:
        """Return a part that matches `low` to `high` times; None means no limit."""

        def emit_steps(next_step: int) -> int:
            first = next_step
            if high is None:
                loop = Step()
                first = self._add_step(loop, 1)
                loop.to = (self._emit_fragment(part, first), next_step)
            for _ in range(0 if high is None else high - low):
                first = self._add_step(Step(to=(self._emit_fragment(part, first), next_step)), 1)
            for _ in range(low):
                first = self._emit_fragment(part, first)
            return first

        return emit_steps

    def _emit_fragment(self, part: RegexFragment, next_step: int) -> int:
        self._expanded += 1
        if self._expanded > _EXPANSION_MAX:
            raise too_large_error(_EXPANSION_MAX, "parts after the expansion of repetitions")
        if self._depth > 2 * NEST_MAX:  # each group can have a repetition
            raise RegexError(TOO_DEEP)
        self._depth += 1
        first = part(next_step)
        self._depth -= 1
        return first
