"""The errors that end a check or a run without a verdict."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from minikafka.harness.user_files import InvalidInput, read_text

OWN_INPUT = (
    "give it records in its own format with --input, --schema or --feed, "
    """for example --input '{"order_id": "{id}", "cents": {n}}'"""
)
FIXED_COUNT = (
    "If the program sends for a fixed time, let it send a fixed number of records for the check. If it already does, "
    "let it flush its producer before it exits"
)
_UNKNOWN_TOPIC = re.compile("unknown.?topic", re.IGNORECASE)
_UNREADABLE = re.compile(
    r"KeyError|(decode|parse|validation|serialization|mapping|zod)(Error|Exception)|unmarshal"
    r"|not valid JSON|Unexpected token|invalid character|magic byte|missing field|not.null constraint",
    re.IGNORECASE,
)


class CheckImpossible(ValueError):
    """The application cannot be checked. The message gives the reason and the fix.

    Attributes:
        output: the last lines that the application or a command wrote.
        episode: the name of the episode in which a run failed, or "".
    """

    def __init__(self, message: str, output: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.output = list(output)
        self.episode = ""


class SharedState(CheckImpossible):
    """A run sees the results or the state of another run."""


class ResultsVary(CheckImpossible):
    """A finished record has a result in one run without faults, and none in another."""


class TopicsMissing(Exception):
    """The program needs topics that it does not create. The argument has their names."""


@contextmanager
def reraise_invalid_input_as_check_impossible() -> Iterator[None]:
    """Report an invalid file, record or schema as `CheckImpossible`."""
    try:
        yield
    except InvalidInput as error:
        raise CheckImpossible(str(error)) from error


read_user_file = reraise_invalid_input_as_check_impossible()(read_text)


def suggest_fix_for_unknown_topic(output: Sequence[str]) -> str:
    """Return the fix if a program has printed that a topic is unknown, and otherwise "".

    The Writer of kafka-go never names a missing topic to the brokers, so the check cannot create it unasked.
    """
    if not any(map(_UNKNOWN_TOPIC.search, output)):
        return ""
    return "it reports an unknown topic; name the topic of its results with --output, so that the check creates it"


def suggest_fix_for_program_errors(output: Sequence[str]) -> str:
    """Return the fix for the errors that a program printed for its input.

    The input is blamed only if an error is that of a parser or of a missing field.
    """
    seen = next(filter(_UNREADABLE.search, reversed(output)), None)
    if seen is None:
        # Java's client warns of an unknown topic and recovers, so only the program's last words count.
        other = "correct the error in its last output" if output else "it printed no reason"
        return suggest_fix_for_unknown_topic(output[-1:]) or other
    return f"its output has `{seen.strip()[:200]}`, so {OWN_INPUT}"
