"""Lines of a summary about lost records, delayed elections, short ISRs, failed logins and expired state."""

from collections.abc import Iterable, Iterator, Sequence

from minikafka.broker.clients.claims import Claim
from minikafka.broker.event_text import describe_merged, merge_events
from minikafka.cluster.losses.cluster_losses import ClusterLosses
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.summary import Cause, Omitted
from minikafka.core.base.events import Event, OffsetsExpired, TransactionalIdExpired
from minikafka.core.base.words import format_count, name_some
from minikafka.core.metadata.elections import unclean_election_records
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.replication.isr import effective_min_isr

_LINES_MAX = 2
"""The most lines about one kind of cause."""
_LOGIN_APIS = ("SaslHandshake", "SaslAuthenticate")
_LOGIN_REASONS = ("its login failed", "Authentication failed")
"""Why a connection was closed. Old clients send their tokens without a request, and get no error."""


def describe_losses(losses: ClusterLosses) -> list[str]:
    """Return the records that the clients' topics lack now, with their causes and the settings that are still lacking."""
    events = [loss.event for loss in losses.report().losses]
    lines = merge_events(events)
    shown: list[str] = [Cause(describe_merged(line)) for line in lines[:_LINES_MAX]]
    if len(lines) > _LINES_MAX:
        total = format_count(sum(event.count for event in events), "record")
        shown.append(Cause(f"in all, {total} of {name_some(sorted({str(event.topic) for event in events}))} are lost"))
    return shown


def describe_delayed_elections(image: MetadataImage) -> list[str]:
    """Name the partitions that will get a leader only when the controller's timer for unclean elections fires."""
    places = [(image.topic_names[change.topic_id], change.partition) for change in unclean_election_records(image)]
    if not places:
        return []
    names = name_some([f"{topic}-{number}" for topic, number in places])
    timer = f"unclean.leader.election.interval.ms={image.static_config.unclean_leader_election_interval_ms}"
    topic, number = places[0]
    others = ", and likewise for the other partitions" if len(places) > 1 else ""
    return [
        Cause(
            f"{names}: unclean elections are enabled, but the controller waits for its timer, as in Kafka ({timer}). "
            f"To elect a leader now, call elect_leader({topic!r}, {number}, unclean=True){others}"
        )
    ]


def describe_short_isrs(image: MetadataImage) -> list[str]:
    """Name the topics with a leader that refuses acks=all, wherever `min.insync.replicas` is set."""
    topics: dict[tuple[bool, int], list[str]] = {}
    for name, topic in sorted(image.topics.items()):
        configured = image.topic_config(name).min_insync_replicas
        is_capped = image.static_config.rules.caps_min_isr
        short = [
            number
            for number, state in enumerate(topic.partitions)
            if state.has_leader
            and len(state.isr) < (effective_min_isr(configured, len(state.replicas)) if is_capped else configured)
        ]
        if short:
            place = f"{name}-{short[0]}" if len(short) == 1 else f"{len(short):,} partitions of {name}"
            topics.setdefault((is_internal_topic(name), configured), []).append(place)
    lines: list[str] = []
    for (is_internal, configured), places in sorted(topics.items()):
        effect = "their coordinators cannot write" if is_internal else "writes with acks=all fail"
        problem = f"fewer replicas are in sync than min.insync.replicas={configured} requires"
        lines.append(Cause(f"{name_some(places)}: {problem}, so {effect}"))
    return lines if len(lines) <= _LINES_MAX else [lines[0], lines[-1]]


def describe_failed_logins(connections: Iterable[ConnectionActivity]) -> list[str]:
    """Return a line for each of the latest client ids whose logins have failed."""
    failures: dict[str | None, list[tuple[ConnectionActivity, str]]] = {}
    last_success: dict[str | None, int] = {}
    for connection in sorted(connections, key=lambda connection: connection.id):
        if (problem := _login_problem(connection)) is not None:
            failures[connection.client_id] = [*failures.pop(connection.client_id, ()), (connection, problem)]
        elif connection.last_requests.keys() - {"ApiVersions", *_LOGIN_APIS} or connection.fetched:
            last_success[connection.client_id] = connection.id
    lines: list[str] = []
    for client_id, failed in list(failures.items())[-_LINES_MAX:]:
        connection, problem = failed[-1]
        times = "once" if len(failed) == 1 else f"{len(failed):,} times"
        line = f"client {client_id or 'without an id'}: its login failed {times}{problem}"
        # Another client can have the same id, so the line stays.
        has_recovered = last_success.get(client_id, 0) > connection.id
        lines.append(f"{line}; a later connection with this client id has worked" if has_recovered else Cause(line))
    return lines


def _login_problem(connection: ConnectionActivity) -> str | None:
    """Return None unless the connection's login has failed; otherwise the error, if a response has one."""
    for api in _LOGIN_APIS:
        request = connection.last_requests.get(api)
        if request is not None and request.errors:
            message = getattr(request.response, "error_message", None)
            return f", with {request.errors[0].name}" + (f" ({message})" if message else "")
    record = connection.record
    return "" if record is not None and record.reason.startswith(_LOGIN_REASONS) else None


def describe_expiries(
    events: Iterable[Event], starts: Sequence[Claim], connections: Iterable[ConnectionActivity]
) -> list[str]:
    """Return the latest expiries of what a client has then missed."""
    lines = list(dict.fromkeys(_missed_expiries(events, starts, connections)))
    earlier = lines[:-_LINES_MAX]
    return [*lines[-_LINES_MAX:], Omitted(f"… {len(earlier)} more lines about expiries", earlier)] if earlier else lines


def _missed_expiries(
    events: Iterable[Event], starts: Sequence[Claim], connections: Iterable[ConnectionActivity]
) -> Iterator[str]:
    uncommitted = {(each.group, each.partition) for each in starts if each.question and each.question.offset is None}
    refused = {
        connection.transactional_id
        for connection in connections
        if connection.transactional_id and any(request.errors for request in connection.last_requests.values())
    }
    for event in events:
        if isinstance(event, OffsetsExpired):
            if any((event.group, partition) in uncommitted for partition in event.partitions):
                yield Cause(event, event.group)
        elif isinstance(event, TransactionalIdExpired) and event.transactional_id in refused:
            yield Cause(event)
