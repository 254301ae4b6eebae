"""The output of `minikafka duplicates`, whose length does not depend on the number of duplicates."""

from collections.abc import Sequence

from minikafka.cli.control.record_preview import preview
from minikafka.cli.data.missed_notes import show_note
from minikafka.cli.terminal.failures import CommandFailed, suppress_closed_pipe
from minikafka.cli.terminal.output import is_stdout_terminal, show_lines, show_table, show_text
from minikafka.cli.terminal.text import Harm
from minikafka.core.base.words import format_count, format_list, name_some
from minikafka.core.metadata.names import is_internal_topic
from minikafka.http.duplicate_causes import REASONS, DuplicateBody, DuplicatesBody

COMMAND = "minikafka duplicates"
_DETAILED_TOPICS_MAX = 3
_NO_HISTORY = "the records were read over Kafka's protocol, and only the HTTP API of `minikafka up` knows the causes"


class Findings:
    """What the command has learned.

    Args:
        topic: None for all topics.

    Attributes:
        answers: a response of the route for each topic that was compared.
        problems: why a topic was not compared, by its name.
        is_from_api: False if the records were read over Kafka's protocol.
    """

    def __init__(self, topic: str | None, is_by_key: bool) -> None:
        self.topic = topic
        self.is_by_key = is_by_key
        self.answers: list[DuplicatesBody] = []
        self.problems: dict[str, str] = {}
        self.is_from_api = True


def is_application_topic(name: str) -> bool:
    """Return False for Kafka's topics and that of a schema registry, which repeat records on purpose."""
    return not is_internal_topic(name) and name != "_schemas"


def show_findings(findings: Findings) -> int:
    """Show the duplicates and what was not compared, and return the exit code.

    Raises:
        CommandFailed: a topic could not be read.
    """
    affected = [answer for answer in findings.answers if answer.count]
    affected.sort(key=lambda answer: REASONS.index(answer.causes[0].reason))
    with suppress_closed_pipe():
        _show_topics(affected, findings)
        _show_scope(findings)
    if findings.problems:
        first = next(iter(findings.problems.values()))
        raise CommandFailed(COMMAND, f"cannot compare the records of {name_some(list(findings.problems))}: {first}")
    return 1 if affected else 0


def _show_topics(affected: Sequence[DuplicatesBody], findings: Findings) -> None:
    for answer in affected[:_DETAILED_TOPICS_MAX]:
        for group in answer.causes:
            cause = group.cause if findings.is_from_api else _NO_HISTORY
            count = format_count(group.count, "duplicate")
            show_text(Harm(f"{answer.topic} has {count} ({group.reason})"))
            show_text(f"Why: {cause}.")
            _show_examples(answer.topic, group.examples, findings.is_by_key)
            if hidden := group.count - len(group.examples):
                show_text(f"… and {hidden:,} more")
            if is_stdout_terminal():
                show_text("")
    for answer in affected[_DETAILED_TOPICS_MAX:]:
        reasons = format_list(dict.fromkeys(group.reason for group in answer.causes))
        show_text(Harm(f"{answer.topic} has {format_count(answer.count, 'duplicate')} ({reasons})"))
    if others := affected[_DETAILED_TOPICS_MAX:]:
        show_note(f"To see the records and causes of {name_some([each.topic for each in others])}, name one topic.")


def _show_examples(topic: str, examples: Sequence[DuplicateBody], is_by_key: bool) -> None:
    rows = [
        (
            f"{topic}-{each.record.partition} offset {each.record.offset}",
            f"{topic}-{each.first.partition} offset {each.first.offset}",
            preview(each.record.key),
            preview(each.record.value),
            "unknown" if each.client_id is None else preview(each.client_id),
        )
        for each in examples
    ]
    if is_stdout_terminal():
        show_table(None, ("copy", "first", "key", "value", "written by"), rows)
        return
    verb = "repeats the key of" if is_by_key else "repeats"
    show_lines(
        f"  {copy} {verb} {first}: key {key}, value {value}" + ("" if each.client_id is None else f", by {writer}")
        for each, (copy, first, key, value, writer) in zip(examples, rows, strict=True)
    )


def _show_scope(findings: Findings) -> None:
    answers = findings.answers
    if answers or not findings.problems:
        records = format_count(sum(answer.compared for answer in answers), "record")
        scope = f"{records} of {findings.topic or format_count(len(answers), 'topic')}"
        compared = f"Compared {scope} by {'key' if findings.is_by_key else 'key and value'}"
        total = sum(answer.count for answer in answers)
        show_note(f"{compared}, and found {format_count(total, 'duplicate') if total else 'no duplicates'}.")
    if keyless := sum(answer.keyless for answer in answers):
        show_note(f"Left out {format_count(keyless, 'record')} without a key.")
    if findings.is_from_api and any(each.count > len(each.examples) for one in answers for each in one.causes):
        by = "&by=key" if findings.is_by_key else ""
        show_note(f"The HTTP API lists them all at /v1/duplicates?topic={findings.topic or 'NAME'}{by}")
