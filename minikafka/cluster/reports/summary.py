"""The summary of a cluster: the findings of all rules, and then its state."""

from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Sequence
from functools import cached_property

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.findings.finding import Finding, Level
from minikafka.cluster.findings.sentences import write_finding
from minikafka.cluster.overview import Overview
from minikafka.cluster.polling import describe_error, lines_or_error
from minikafka.cluster.reports.causes.all_rules import RULES
from minikafka.cluster.reports.client_report import ClientReport
from minikafka.cluster.reports.event_report import EVENTS_HEADING, describe_latest_events
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.reports.group_starts import describe_group_starts
from minikafka.cluster.reports.state_report import format_cluster_summary
from minikafka.cluster.reports.unreadable_records import UnreadableCounter
from minikafka.cluster.waits.log_progress import RecordCounter
from minikafka.cluster.waits.observed_cluster import ObservedCluster
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.words import escape_control_characters, format_count, truncate_lines

SHORT_CAUSES_MAX = 10
"""The likely causes in the report of a failed test."""
ACTIVITY_LINES_MAX = 20
"""The lines about clients, notes and events."""

_HINTS_MAX = 6
_CLIENTS_MAX = 9
_GROUP_STARTS_MAX = 4
_EVENTS_MIN = 3
_EVENTS_MAX = 13


class Summary:
    """A cluster at one moment. Use it without yielding to the brokers, because it reads their state on demand.

    Control characters are escaped in all text that it returns.
    """

    def __init__(self, brokers: Brokers, overview: Overview) -> None:
        self.facts = Facts(brokers)
        self._overview = overview

    # --- findings ---

    @cached_property
    def findings(self) -> list[Finding]:
        """The findings of all rules, in the order of the rules."""
        findings: list[Finding] = []
        failed: defaultdict[str, list[str]] = defaultdict(list)
        for rule in RULES:
            try:
                findings += rule.apply(self.facts)
            except Exception as error:  # noqa: BLE001 - the failure that is being explained matters more
                if self._overview.topics_problem is None or not isinstance(error, KafkaError):
                    failed[describe_error(error)].append(rule.kind)
        for problem, kinds in failed.items():
            findings.append(Finding(t"the causes {kinds} are unknown: {problem}", level=Level.DOUBT, kind="error"))
        return findings

    def causes(self, group: str | None = None) -> list[Finding]:
        """Return all likely causes, or those that concern a group."""
        return [each for each in self._of_level(Level.CAUSE) if group is None or group in each.groups]

    def _of_level(self, level: Level) -> list[Finding]:
        return [each for each in self.findings if each.level is level]

    def describe_doubts(self, group: str | None = None) -> list[str]:
        """Return the reasons for which `causes` may be incomplete."""
        doubts = lines_or_error("groups", self._describe_unknown_state)
        doubts += map(write_finding, self._of_level(Level.DOUBT))
        if group is None:
            doubts += lines_or_error("lost records", self._describe_unsettled_losses)
        return list(map(escape_control_characters, doubts))

    def _describe_unknown_state(self) -> list[str]:
        if self._overview.topics_problem is not None:
            return [f"topics and groups are unknown: {self._overview.topics_problem}"]
        return [] if self.facts.groups_problem is None else [f"groups may be missing: {self.facts.groups_problem}"]

    def _describe_unsettled_losses(self) -> list[str]:
        """Name the first such partition. Without a leader, its records are not searched for other causes either."""
        report = self.facts.brokers.losses.report()
        reasons = [f"{partition} {reason}" for partition, reason in (report.unsettled | report.unknown).items()]
        if len(reasons) > 1:
            return [f"{reasons[0]} (and {format_count(len(reasons) - 1, 'more partition')} likewise)"]
        return reasons

    # --- text ---

    def write(self, *, is_short: bool = False) -> str:
        """Return the whole text, which begins with the likely causes."""
        activity = self.describe_activity()
        parts = self.describe_causes(is_short=is_short), self.describe_state(), activity, self.describe_events(activity)
        return "\n".join(*part for part in parts)

    def describe_causes(self, *, is_short: bool) -> list[str]:
        """Return a line for each likely cause, and then for the first few hints."""
        causes = self.causes()
        shown = _choose_from_each_kind(causes, SHORT_CAUSES_MAX) if is_short else causes
        lines = list(map(write_finding, shown))
        if left_out := len(causes) - len(shown):
            lines.append(f"… {format_count(left_out, 'more likely cause')}, which summary() lists")
        return lines + truncate_lines(list(map(write_finding, self._of_level(Level.HINT))), _HINTS_MAX)

    def describe_state(self) -> list[str]:
        """Return the lines about brokers, topics and groups."""
        facts = self.facts

        def describe() -> list[str]:
            return format_cluster_summary(
                self._overview,
                facts.groups.values(),
                RecordCounter(ObservedCluster(facts.brokers)),
                facts.groups_problem,
                UnreadableCounter(facts.brokers.logs),
                facts.known.subscriptions,
            )

        return lines_or_error("topics and groups", describe)

    def describe_activity(self, shown_reasons: Container[str] = ()) -> list[str]:
        """Return the lines about the clients and the groups' starts, and the notes.

        Args:
            shown_reasons: the reasons for closed connections that the reader has seen already.
        """
        if self.facts.image is None:
            return []

        def describe_clients() -> Iterable[str]:
            yield from ClientReport(self.facts, shown_reasons).lines(_CLIENTS_MAX)
            yield from truncate_lines(describe_group_starts(self.facts.starts), _GROUP_STARTS_MAX)

        lines = lines_or_error("clients", describe_clients)
        lines += map(write_finding, [*self._of_level(Level.DOUBT), *self._of_level(Level.NOTE)])
        return list(map(escape_control_characters, truncate_lines(lines, ACTIVITY_LINES_MAX - _EVENTS_MIN)))

    def describe_events(self, activity: Sequence[str]) -> list[str]:
        """Return as many of the latest events as fit after these lines."""
        if self.facts.image is None:
            return []
        lines_max = min(_EVENTS_MAX, ACTIVITY_LINES_MAX - len(activity))
        lines = lines_or_error(EVENTS_HEADING, lambda: describe_latest_events(self.facts.brokers.events, lines_max))
        return list(map(escape_control_characters, lines))


def _choose_from_each_kind(findings: Sequence[Finding], count: int) -> list[Finding]:
    """Return some findings in their order, so that the many findings of one kind hide no other kind."""
    seen: Counter[str] = Counter()
    ranks = []
    for each in findings:
        ranks.append(seen[each.kind])
        seen[each.kind] += 1
    return [findings[index] for index in sorted(sorted(range(len(findings)), key=ranks.__getitem__)[:count])]
