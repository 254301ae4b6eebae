"""`minikafka lost --group`: the ranges that a group has missed."""

from collections.abc import Sequence
from urllib.parse import quote, urlencode

from minikafka.cli.data.missed_notes import show_note
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cli.terminal.output import is_stdout_terminal, show_table, show_text, show_verdict
from minikafka.cli.terminal.text import Harm
from minikafka.core.base.words import escape_control_characters, format_count, format_list, format_offsets
from minikafka.http.routes.missed_routes import MissedBody, MissedRangeBody
from minikafka.http.routes.views import TopicBody

_NAMED_MAX = 3


def show_missed_records(command: str, api: ApiClient, group: str, topic: str | None) -> int:
    """Show the ranges that a group has missed, and the uncertain ones apart. Return 1 if there are any."""
    if topic is not None:
        api.get(
            f"/v1/topics/{quote(topic, safe='', errors='surrogateescape')}", TopicBody
        )  # a typo must not pass as no miss
    answer = api.get(f"/v1/groups/missed?{urlencode({'group': group}, errors='surrogateescape')}", MissedBody)
    missed, uncertain = (
        [each for each in ranges if topic in (None, each.topic)] for ranges in (answer.missed, answer.uncertain)
    )
    offline = [name for name in answer.offline if topic in (None, name.rpartition("-")[0])]
    name = escape_control_characters(group)
    if is_stdout_terminal():
        _show_ranges(f"Group {name} has missed", missed)
        if missed and uncertain:
            show_text("")
        _show_ranges(f"Group {name} may have missed", uncertain)
    elif missed or uncertain:
        show_verdict("\n".join([*map(_format_range, missed), *(f"uncertain: {_format_range(r)}" for r in uncertain)]))
    if answer.uncertainty and not answer.uncertain:  # the cluster has dropped the group's history
        raise CommandFailed(command, escape_control_characters(answer.uncertainty))
    if uncertain:
        show_note(escape_control_characters(f"This is uncertain: {answer.uncertainty}"))
    if offline:
        places = format_list(offline) if len(offline) <= _NAMED_MAX else format_count(len(offline), "partition")
        first_topic, _, partition = offline[0].rpartition("-")
        fix = f"try again after `minikafka wait for-leader {first_topic} {partition}`"
        raise CommandFailed(command, f"the list is not final, because there is no running leader for {places}; {fix}")
    if not (missed or uncertain):
        subject = "record" if topic is None else f"record of {topic}"
        show_note(f"The brokers know of no {subject} that group {name} has missed since the cluster started.")
    return 1 if missed or uncertain else 0


def _show_ranges(subject: str, ranges: Sequence[MissedRangeBody]) -> None:
    if not ranges:
        return
    show_text(Harm(f"{subject} {format_count(sum(map(_count, ranges)), 'record')}"))
    rows = [
        (
            f"{each.topic}-{each.partition}",
            str(each.start_offset),
            str(each.end_offset - 1),
            f"{_count(each):,}",
            each.reason,
            "yes" if each.was_sent else "no",
        )
        for each in ranges
    ]
    show_table(None, ("partition", "first offset", "last offset", "records", "reason", "was sent"), rows, keys=2)
    causes = {each.reason: each.cause for each in ranges}
    for reason, cause in causes.items():
        show_text(f"Why ({reason}): {cause}." if len(causes) > 1 else f"Why: {cause}.")


def _count(missed: MissedRangeBody) -> int:
    return missed.end_offset - missed.start_offset


def _format_range(missed: MissedRangeBody) -> str:
    offsets = format_offsets(missed.start_offset, missed.end_offset)
    return f"{missed.topic}-{missed.partition} ({offsets}): {missed.cause}"
