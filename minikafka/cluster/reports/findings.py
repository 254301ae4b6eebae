"""Collects the lines of a summary, for its text and for the views that show only the likely causes."""

from collections.abc import Iterable, Iterator

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.overview import Overview
from minikafka.cluster.polling import Unknown, lines_or_error
from minikafka.cluster.reports.explanation import explain_activity
from minikafka.cluster.reports.state_report import describe_state
from minikafka.cluster.reports.summary import Cause, Omitted
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.core.base.words import escape_control_characters, format_count


class Findings:
    """The summary of a cluster at one time. Control characters are escaped in all that it returns."""

    def __init__(self, brokers: Brokers, overview: Overview) -> None:
        self._brokers = brokers
        clients = KnownClients(brokers)
        lines = lines_or_error("topics and groups", lambda: describe_state(brokers, overview, clients))
        lines += explain_activity(brokers, clients)
        self._lines = [*_describe_blocked_loop(brokers), *sorted(lines, key=lambda line: not isinstance(line, Cause))]

    @property
    def text(self) -> str:
        """The whole summary, which begins with the likely causes."""
        return "\n".join(_escape(filter(None, self._lines)))

    def causes(self, group: str | None = None) -> list[str]:
        """Return the likely causes with which the text begins, or all that concern a group."""
        if group is None:
            return _escape(line for line in self._lines if isinstance(line, Cause))
        return _escape(line for line in _unfold(self._lines) if isinstance(line, Cause) and group in line.groups)

    def doubts(self, group: str | None = None) -> list[str]:
        """Return the reasons for which `causes` may be incomplete."""
        lines = list(_unfold(self._lines))
        doubts: list[str] = [line for line in lines if isinstance(line, Unknown)]
        if group is None:
            doubts += lines_or_error("lost records", self._describe_unsettled_losses)
            if left_out := sum(isinstance(line, Cause) for line in lines) - len(self.causes()):
                doubts.append(f"the summary has no room for {format_count(left_out, 'more likely cause')}")
        return _escape(dict.fromkeys(doubts))

    def _describe_unsettled_losses(self) -> list[str]:
        """Name the first such partition. Without a leader, its records are not searched for other causes either."""
        report = self._brokers.losses.report()
        reasons = [f"{partition} {reason}" for partition, reason in (report.unsettled | report.unknown).items()]
        if len(reasons) > 1:
            return [f"{reasons[0]} (and {format_count(len(reasons) - 1, 'more partition')} likewise)"]
        return reasons


def _describe_blocked_loop(brokers: Brokers) -> list[str]:
    blocked = None if brokers.watch is None else brokers.watch.describe_longest_blocking_call()
    if blocked is None:
        return []
    fact, *advice = blocked.split("\n")
    return [Cause(fact), *advice]


def _unfold(lines: Iterable[str]) -> Iterator[str]:
    """Yield the lines, including those for which the text has no room."""
    for line in lines:
        yield from _unfold(line.lines) if isinstance(line, Omitted) else [line]


def _escape(lines: Iterable[str]) -> list[str]:
    """Return plain strings, because the encoders of the HTTP API refuse subclasses."""
    return [escape_control_characters(str(line)) for line in lines]
