"""The lines of a summary about where each group began to read. `missed_report.py` has the records that it has missed."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from minikafka.broker.clients.claims import Claim
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.requests.request_journal import RequestJournal, entries_of
from minikafka.broker.requests.request_log import Exchange, RecordedRequest
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.summary import Cause
from minikafka.core.base.ids import Offset
from minikafka.core.base.words import name_some
from minikafka.core.wire.versions import ApiKey

_GROUP_FIELDS: dict[int, str] = {
    ApiKey.ALTER_SHARE_GROUP_OFFSETS: "group_id",
    ApiKey.CONSUMER_GROUP_DESCRIBE: "group_ids",
    ApiKey.DELETE_GROUPS: "groups_names",
    ApiKey.DELETE_SHARE_GROUP_OFFSETS: "group_id",
    ApiKey.DESCRIBE_GROUPS: "groups",
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: "groups",
    ApiKey.OFFSET_DELETE: "group_id",
    ApiKey.SHARE_GROUP_DESCRIBE: "group_ids",
    ApiKey.STREAMS_GROUP_DESCRIBE: "group_ids",
}
"""The requests that only an admin client sends, each with the field that names its groups."""


def latest_starts(history: ClientHistory) -> list[Claim]:
    """Return, for each group and partition, the latest claim since the last restore for which a consumer has asked."""
    asked = (each.asked for group in history.ledger.groups.values() for each in group.progress.values())
    starts = [claim for claim in asked if claim is not None and claim.at_ms > history.restored_ms]
    starts = [claim for claim in starts if not claim.consumer.is_lost_in_crowd]  # it may have fetched
    return sorted(starts, key=lambda claim: (claim.group, claim.partition))


def describe_group_starts(starts: Sequence[Claim]) -> list[str]:
    """Return a line for each way in which a group's latest consumers began; those that name a cause come first."""
    places: defaultdict[tuple[str, str, str], list[str]] = defaultdict(list)
    for claim in starts:
        if claim.possible_takers():
            offset, origin = _explain_start(claim)
            place = str(claim.partition) if offset is None else f"{claim.partition} at offset {offset}"
            verb = "began to read" if claim.consumer.member_id else "was not joined, but used with assign() to read"
            places[claim.group, verb, origin].append(place)
        elif not any(each.connection.is_open for each in claim.former) and not claim.is_served():
            origin = f"{claim.consumer.client_id} asked for the group's offsets, but has not fetched"
            # Tests and monitors only look at the offsets, and no broker can tell them from a consumer with assign().
            verb = "has not read" if claim.consumer.member_id else "was queried for"
            places[claim.group, verb, origin].append(str(claim.partition))
    lines: list[str] = []
    for (group, verb, origin), names in places.items():
        line = f"group {group} {verb} {name_some(names)}: {origin}"
        lines.append(Cause(line, group) if verb == "has not read" else line)
    return sorted(lines, key=lambda line: not isinstance(line, Cause))


def _explain_start(claim: Claim) -> tuple[Offset | None, str]:
    """Return the offset at which a group began, or None if namesakes leave that open, and its origin."""
    assert claim.question is not None
    committed = claim.question.offset
    had = "it had no committed offset" if committed is None else f"it had committed offset {committed}"
    starts = [(claim.takers[each].offset, claim.takers[each].origin) for each in claim.possible_takers()]
    if not claim.is_met() or any(each != starts[0] for each in starts):
        return None, had
    offset, origin = starts[0]
    if offset == committed:
        return offset, "that was its committed offset"
    if origin == "earliest":
        return offset, f"{had}, and asked for the earliest one"
    if origin == "latest":
        return offset, f"{had}, and asked for the latest one (auto.offset.reset, or a seek)"
    return offset, had


def describe_unjoined_groups(
    connections: Sequence[ConnectionActivity], known_groups: Iterable[str], journal: RequestJournal
) -> Iterator[str]:
    """Yield a line for each group whose coordinator a client has looked up, and that none has used."""
    used = {*known_groups, *(group for connection in connections for group in connection.facts.consumers)}
    # An admin client also looks up the coordinator, and then sends its request on another connection.
    latest = (entry for connection in connections for entry in connection.facts.last_exchanges.values())
    administered = set(_administered_groups(map(Exchange._make, (*latest, *entries_of(journal.sections)))))
    for connection in connections:
        for group in connection.looked_up_groups if connection.id else ():
            if group in used or (connection.client_id, group) in administered:
                continue
            if not connection.fetched and connection.transactional_id is None:
                used.add(group)
                yield Cause(
                    f"group {group}: {connection.client_id} found its coordinator, but never joined; "
                    "a consumer joins once it has subscribed to an existing topic, and polls",
                    group,
                )


def _administered_groups(exchanges: Iterable[Exchange]) -> Iterator[tuple[str | None, str]]:
    """Yield the client id and each group of the requests that describe, alter or delete groups."""
    for exchange in exchanges:
        if field := _GROUP_FIELDS.get(exchange.header.api_key):
            named = getattr(RecordedRequest(exchange, lambda _: None).request, field, ())
            for group in [named] if isinstance(named, str) else named:
                yield exchange.header.client_id, getattr(group, "group_id", group)
