"""The lines with which a command names a group that has missed records."""

from collections.abc import Sequence
from urllib.parse import urlencode

from minikafka.cli.discovery.api_client import ApiClient, Unavailable
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr, show_text
from minikafka.cli.terminal.text import Harm
from minikafka.core.base.words import escape_control_characters, format_count, name_some
from minikafka.http.routes.missed_routes import MissedTotalsBody
from minikafka.system import join_shell_command

_NOTES_MAX = 10


def mention_missed_records(
    api: ApiClient, options: Sequence[str], *, group: str | None = None, topic: str | None = None
) -> None:
    """Name the groups that have missed records, with the causes and the command that lists them.

    Args:
        options: the words with which that command finds the same cluster.
        group, topic: None for all.
    """
    query = "" if group is None else f"?{urlencode({'group': group}, errors='surrogateescape')}"
    try:
        answer = api.get(f"/v1/groups/missed-totals{query}", MissedTotalsBody)
    except Unavailable as error:
        print_to_stderr(f"Whether a group has missed records is unknown: {error}")
        return
    if offline := [name for name in answer.offline if topic in (None, name.rpartition("-")[0])]:
        print_to_stderr(f"Missed records are unknown in {name_some(offline)}, for lack of a running leader.")
    # `lost` without a group reports only what is certain.
    found = [*answer.totals, *(() if group is None else answer.uncertain)]
    totals = [(total.group_id, total.text) for total in found if topic in (None, total.topic)]
    for doubt in () if group is None else answer.doubts:
        if doubt.uncertainty:
            print_to_stderr(escape_control_characters(f"Missed records are uncertain: {doubt.uncertainty}."))
    if not totals:
        return
    if is_stdout_terminal():
        show_text("")
    for _, text in totals[:_NOTES_MAX]:
        show_note(Harm(f"{text[0].upper()}{text[1:]}."))
    if hidden := totals[_NOTES_MAX:]:
        show_note(f"… and {len(hidden):,} more, of {format_count(len({name for name, _ in hidden}), 'group')}")
    # An escaped name would be that of another group.
    name = totals[0][0] if totals[0][0].isprintable() else "NAME"
    words = ["minikafka", "lost", *filter(None, [topic]), "--group", name, *options]
    show_note(f"To list the missed records, run: {join_shell_command(words)}")


def show_note(text: str) -> None:
    """Keep the text out of a pipe, whose reader expects only the command's own lines."""
    (show_text if is_stdout_terminal() else print_to_stderr)(text)
