"""The end of a summary: what the clients did, where the groups began, and the latest events."""

from contextlib import suppress
from itertools import dropwhile

from minikafka.broker.event_history import EventHistory
from minikafka.broker.event_text import format_timeline, join_deletions, merge_events
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.polling import lines_or_error
from minikafka.cluster.reports.client_report import ClientReport
from minikafka.cluster.reports.connection_activity import read_clients
from minikafka.cluster.reports.duplicate_report import describe_duplicates, describe_overtakings
from minikafka.cluster.reports.group_starts import describe_group_starts, describe_unjoined_groups, latest_starts
from minikafka.cluster.reports.key_report import describe_split_keys
from minikafka.cluster.reports.likely_causes import (
    describe_delayed_elections,
    describe_expiries,
    describe_failed_logins,
    describe_losses,
    describe_short_isrs,
)
from minikafka.cluster.reports.missed_report import describe_missed_records
from minikafka.cluster.reports.repeated_delivery import RepeatReport, describe_stuck_readers
from minikafka.cluster.reports.summary import EVENTS_HEADING, Cause, truncate_lines
from minikafka.cluster.waits.group_view import list_groups
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.events import Event, LeaderChanged, PartitionAdded, RaceLost, RebalanceStarted, RecordsLost
from minikafka.core.base.words import format_count
from minikafka.core.metadata.names import is_internal_topic

LINES_MAX = 20

_CLIENTS_MAX = 9
_GROUP_STARTS_MAX = 4
_EVENTS_MIN = 3
_EVENTS_MAX = 13
_START_REASONS = ("start", "registered", "unfenced")


def explain_activity(brokers: Brokers, clients: KnownClients) -> list[str]:
    """Return at most `LINES_MAX` lines about likely causes, clients, groups and events."""
    image = brokers.view.commits.newest_image()
    if image is None:
        return []
    lines = lines_or_error("lost records", lambda: describe_losses(brokers.losses))
    missed = lines_or_error("missed records", lambda: describe_missed_records(brokers, _group_names(brokers)))
    found = [*missed, *_describe_repeats_and_order(brokers)]
    lines += [line for line in found if isinstance(line, Cause)]
    lines += [*describe_delayed_elections(image), *describe_short_isrs(image)] if brokers.nodes else []
    lines += lines_or_error("clients", lambda: _describe_clients(brokers, clients))
    lines += [line for line in found if not isinstance(line, Cause)]
    lines += _describe_races(brokers.events)
    lines = truncate_lines(lines, LINES_MAX - _EVENTS_MIN)
    lines += lines_or_error(
        EVENTS_HEADING, lambda: _format_latest_events(brokers.events, min(_EVENTS_MAX, LINES_MAX - len(lines)))
    )
    return lines


def _describe_repeats_and_order(brokers: Brokers) -> list[str]:
    if brokers.view.image_if_known() is None:
        return []  # the summary says that the topics are unknown
    return [
        *lines_or_error("duplicates", lambda: describe_duplicates(brokers)),
        *lines_or_error("overtaken batches", lambda: describe_overtakings(brokers)),
        *lines_or_error("repeated deliveries", lambda: RepeatReport(brokers).lines()),
        *lines_or_error("keys", lambda: describe_split_keys(brokers)),
    ]


def _group_names(brokers: Brokers) -> list[str]:
    """Return the groups of the running coordinators."""
    source = LocalGroups(brokers.logs)
    names: set[str] = set()
    for broker in brokers.nodes:
        with suppress(KafkaError):  # the summary says that groups may be missing
            names.update(entry.group_id for entry in list_groups(source, broker))
    return sorted(names)


def _describe_clients(brokers: Brokers, clients: KnownClients) -> list[str]:
    image = brokers.view.commits.newest_image()
    all_clients = read_clients(brokers.clients, clients.records, {} if image is None else image.topic_names)
    connections = [*client for client in all_clients]
    members = {
        *runner.coordinator.group_and_member_ids()
        for node in brokers.nodes.values()
        for runner in node.broker.groups.all_runners()
    }
    # A member whose coordinator is down or loading has not been removed.
    members.update(key for key, _ in clients.history.members() if clients.runner_of(key[0]) is None)
    removals = {
        (event.group, event.member_id): event.reason
        for event in tuple(brokers.events.events)
        if isinstance(event, RebalanceStarted) and event.group is not None and event.member_id is not None
    }
    starts, now_ms = latest_starts(brokers.clients), brokers.hosting.clock.unadvanced_monotonic_ms()
    about_groups = describe_group_starts(starts)
    about_groups += describe_unjoined_groups(
        connections, [*brokers.clients.ledger.groups, *(group for group, _ in members)], brokers.traffic.journal
    )
    about_clients = ClientReport(all_clients, starts, members, removals, now_ms).lines(_CLIENTS_MAX)
    expiries = describe_expiries(tuple(brokers.events.events), starts, connections)
    return [
        *describe_failed_logins(connections),
        *expiries,
        *describe_stuck_readers(connections),
        *about_clients,
        *truncate_lines(about_groups, _GROUP_STARTS_MAX),
    ]


def _describe_races(history: EventHistory) -> list[str]:
    """Return the latest race of each kind. The lines of events would soon push it out of the report."""
    latest = {event.reason: event for event in tuple(history.events) if isinstance(event, RaceLost)}
    races = sorted(latest.values(), key=lambda event: event.time_ms)
    return [Cause(f"{event}. Kafka has this race, too: {event.cure}.") for event in races]


def _format_latest_events(history: EventHistory, lines_max: int) -> list[str]:
    since_start = dropwhile(lambda event: event.reason in _START_REASONS, tuple(history.events))
    merged = merge_events(join_deletions(filter(_may_explain_failure, since_start)))
    shown = merged[1 - lines_max :]
    if all(event.kind == "topic_created" for events in merged for event in events):
        return []  # the summary lists the topics already
    hidden = history.dropped + sum(map(len, merged[: len(merged) - len(shown)]))
    heading = f"{EVENTS_HEADING}, after {format_count(hidden, 'earlier one')}:" if hidden else f"{EVENTS_HEADING}:"
    return [heading, *(f"  {line}" for line in format_timeline(shown, history.start_ms or 0))]


def _may_explain_failure(event: Event) -> bool:
    if event.topic is not None and is_internal_topic(event.topic):
        is_offline = isinstance(event, LeaderChanged) and None in (event.leader, event.previous)
        return is_offline or event.kind in ("truncation", "loss")
    # Races and the current losses have lines of their own.
    return event.reason == "returned" or not isinstance(event, PartitionAdded | RaceLost | RecordsLost)
