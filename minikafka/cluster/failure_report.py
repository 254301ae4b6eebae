"""The report of a failed test: a short summary, with the cluster's fault rules and failed requests."""

from collections.abc import Container, Iterable, Iterator, Sequence

from minikafka.broker.requests.request_log import RecordedRequest, RequestLog
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import reports_of
from minikafka.cluster.polling import lines_or_error
from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.words import escape_control_characters, truncate_lines

_LINES_MAX = 38
"""The lines about fault rules, brokers, topics, groups and failed requests."""
_FAULTS_MAX = 6
_REQUESTS_MAX = 6
_EXAMINED_MAX = 1_000
# Every consumer of the classic protocol gets this error once, and continues.
_USUAL = frozenset({ErrorCode.MEMBER_ID_REQUIRED})


def failure_report(cluster: Cluster | AsyncCluster, notes: Sequence[str] = ()) -> str:
    """Return the report of a cluster, in a bounded number of lines.

    Args:
        notes: one more line, or none. It comes before the events, which end the report.
    """
    if isinstance(cluster, Cluster):
        inner, thread = async_cluster_and_thread_of(cluster)
        return thread.call(failure_report, inner, notes)
    summary = reports_of(cluster).summarize()
    faults = truncate_lines(lines_or_error("fault rules", lambda: _format_fault_rules(cluster)), _FAULTS_MAX)
    closes: set[str] = set()

    def format_failed_requests() -> list[str]:
        requests = list(_last_failed_requests(cluster.requests))
        closes.update(each.closed for each in requests if each.closed)
        return ["last requests that failed:", *(f"  {each!r}" for each in requests)] if requests else []

    failed = lines_or_error("failed requests", format_failed_requests)
    state = truncate_lines(summary.describe_state(), _LINES_MAX - len(faults) - len(failed))
    activity = summary.describe_activity(closes)
    causes, events = summary.describe_causes(is_short=True), summary.describe_events(activity)
    return "\n".join(map(escape_control_characters, [*causes, *faults, *state, *failed, *activity, *notes, *events]))


def without_shown_lines(report: str, shown: Container[str]) -> str:
    """Return the lines of a report that are new, with the line under which each is indented.

    Args:
        shown: the lines that the reader has seen, without their indentation.
    """
    kept: list[str] = []
    heading = None
    for line in report.split("\n"):
        is_indented = line.startswith(" ")
        if line.strip() in shown:
            heading = heading if is_indented else line
            continue
        kept += [heading, line] if is_indented and heading is not None else [line]
        heading = None
    return "\n".join(kept)


def _format_fault_rules(cluster: AsyncCluster) -> Iterator[str]:
    for fault in cluster.faults:
        fired = "once" if fault.firings == 1 else f"{fault.firings} times"
        yield f"fault rule: {fault.rule!r}, applied {fired}"


def _last_failed_requests(requests: RequestLog) -> Iterable[RecordedRequest]:
    """Return the newest requests with an error, oldest first.

    A refused client connects again and again, so each reason for a close appears once.
    """
    failures: dict[object, RecordedRequest] = {}
    for request in filter(_has_failed, reversed(requests[-_EXAMINED_MAX:])):
        failures.setdefault(request if request.closed is None else (request.client_id, request.closed), request)
        if len(failures) == _REQUESTS_MAX:
            break
    return reversed(failures.values())


def _has_failed(request: RecordedRequest) -> bool:
    """Return False for a request that a fault rule has only delayed or throttled."""
    was_refused = any(rule.drop or rule.error for rule in request.faults)
    return was_refused or bool(request.closed) or not _USUAL.issuperset(request.errors)
