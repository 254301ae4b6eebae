"""`minikafka lost`: the acknowledged records that a running cluster has lost, and why."""

import json
from collections.abc import Mapping, Sequence
from contextlib import closing
from urllib.parse import urlencode

from minikafka.cli.arguments.parsing import parse_choice
from minikafka.cli.control.missed_command import show_missed_records
from minikafka.cli.control.record_preview import preview
from minikafka.cli.control.replay_advice import ReplayAddress, describe_left_out, show_groups, show_replay
from minikafka.cli.data.missed_notes import mention_missed_records
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.terminal.failures import (
    ClusterUnreachable,
    CommandFailed,
    ProjectStopped,
    UsageFailed,
    translate_errors,
)
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr, show_table, show_text, show_verdict
from minikafka.cli.terminal.text import Harm
from minikafka.core.base.words import format_count, format_offsets
from minikafka.http.routes.loss_routes import LossBody, LossesBody
from minikafka.http.struct_parts import RecordBody, encode_bytes_for_json
lazy from minikafka.cli.data.record_lines import print_lines

COMMAND = "minikafka lost"
_SHOWN_RECORDS_MAX = 10
_ONLY_UP_KNOWS = (
    "Only a cluster of `minikafka up` knows its lost records, because it compares the logs of all brokers in one "
    "process. The brokers of `minikafka broker` and of Apache Kafka cannot do that."
)


def print_losses(
    topic: str | None, group: str | None, form: str, url: str | None, servers: str | None, timeout_s: float
) -> int:
    """Show each loss with its cause and return 1 if there is any, or print the records as JSON."""
    with translate_errors(COMMAND):
        is_json = parse_choice("--format", form, ("text", "json")) == "json"
    if is_json and group is not None:
        problem = "--format json prints lost records, but the cluster keeps only the offsets of missed ones"
        raise UsageFailed(COMMAND, f"{problem}; for these as JSON, use GET /v1/groups/missed")
    if is_json and topic is None:
        # `produce` would write the records of all topics to one.
        raise UsageFailed(COMMAND, "--format json needs a topic, as in: minikafka lost orders --format json")
    query = {} if topic is None else {"topic": topic}
    try:
        with closing(find_cluster_http_api(COMMAND, url, timeout_s, servers=servers)) as api:
            address = ReplayAddress.from_options(url, servers, api.describe_cluster().bootstrap_servers)
            if group is not None:
                return show_missed_records(COMMAND, api, group, topic)
            if is_json:
                return _print_records(api, query)
            code = _show_losses(api, query, address)
            mention_missed_records(api, ["--http", api.url] if url or servers else [], topic=topic)
            return code
    except ProjectStopped:
        raise
    except ClusterUnreachable as error:
        raise ClusterUnreachable(COMMAND, f"cannot know what was lost. {_ONLY_UP_KNOWS} Here, {error}") from error


def _get_losses(api: ApiClient, query: Mapping[str, object]) -> LossesBody:
    return api.get(f"/v1/losses?{urlencode(query, errors='surrogateescape')}", LossesBody)


def _show_losses(api: ApiClient, query: Mapping[str, str], address: ReplayAddress) -> int:
    answer = _get_losses(api, {**query, "limit": _SHOWN_RECORDS_MAX if is_stdout_terminal() else 0})
    losses = answer.losses
    if not losses:
        _require_final(answer)
        subject = f"record of {query['topic']}" if query else "record"
        text = f"No acknowledged {subject} has been lost since the cluster started."
        (show_text if is_stdout_terminal() else print_to_stderr)(text)
    elif is_stdout_terminal():
        _show_on_terminal(losses)
        _require_final(answer)  # a replay now, and another of the final list, would write records twice
        for topic in dict.fromkeys(loss.topic for loss in losses):
            of_topic = answer if query else _get_losses(api, {"topic": topic, "limit": 0})
            if replay := of_topic.replay:
                show_replay(topic, replay, address)
    else:
        show_verdict("\n".join(loss.text for loss in losses))
    _require_final(answer)
    return 1 if losses else 0


def _show_on_terminal(losses: Sequence[LossBody]) -> None:
    for loss in losses:
        offsets = format_offsets(loss.start_offset, loss.end_offset)
        show_text(Harm(f"{loss.topic}-{loss.partition} lost {format_count(loss.count, 'record')} at {offsets}"))
        show_text(f"Why: {loss.cause}.")
        if loss.setting is not None:
            show_text(f"Fix: use {loss.setting}.")
        rows = [(str(each.offset), preview(each.key), preview(each.value)) for each in loss.records]
        show_table(None, ("offset", "key", "value"), rows)
        if rows and (hidden := loss.count - loss.not_kept - len(rows)):
            show_text(f"… and {hidden:,} more")
        if loss.not_kept:
            show_text(f"The content of {format_count(loss.not_kept, 'record')} is unknown.")
        show_groups(loss.committed_by)
        show_text("")


def _print_records(api: ApiClient, query: Mapping[str, str]) -> int:
    """Print the records as `consume --format json` does, one page of the API at a time."""
    first = answer = _get_losses(api, query)
    replay = first.replay
    left_out = {*replay.superseded, *replay.keyless} if replay else set()
    skip = 0
    while True:
        page = ((loss, record) for loss in answer.losses for record in loss.records)
        print_lines(_format_record(*each) for index, each in enumerate(page, skip) if index not in left_out)
        if answer.next_skip is None:
            break
        skip = answer.next_skip
        answer = _get_losses(api, {**query, "skip": skip})
        if [loss.text for loss in answer.losses] != [loss.text for loss in first.losses]:
            raise CommandFailed(COMMAND, "the output is incomplete, because the losses have changed; try again")
    for note in describe_left_out(query["topic"], replay) if replay else ():
        print_to_stderr(note)
    _require_final(answer)
    if not_kept := sum(loss.not_kept for loss in answer.losses):
        missing = format_count(not_kept, "lost record")
        raise CommandFailed(COMMAND, f"the output lacks {missing}, whose content the cluster has not kept")
    return 0


def _format_record(loss: LossBody, record: RecordBody) -> bytes:
    shown = {
        "topic": loss.topic,
        "partition": loss.partition,
        **{name: getattr(record, name) for name in ("offset", "timestamp_ms", "key", "value")},
        "headers": [[header.key, header.value] for header in record.headers],
    }
    return json.dumps(shown, ensure_ascii=False, default=encode_bytes_for_json).encode()


def _require_final(answer: LossesBody) -> None:
    if problem := answer.problem:
        raise CommandFailed(COMMAND, f"cannot list the lost records: {problem}")
    if reasons := answer.doubts:
        others = f" (and {format_count(len(reasons) - 1, 'more partition')} likewise)" if len(reasons) > 1 else ""
        fix = "Restart any replica that it needs, and try again after `minikafka wait for-leader TOPIC`"
        raise CommandFailed(COMMAND, f"the list of losses is not final: {reasons[0]}{others}. {fix}")
