"""Rules about clients that the brokers refuse, or that never begin their work."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from string.templatelib import Template

from minikafka.broker.requests.request_journal import entries_of
from minikafka.broker.requests.request_log import Exchange, RecordedRequest
from minikafka.cluster.findings.finding import Finding, Level, rule
from minikafka.cluster.findings.sentences import Client
from minikafka.cluster.local_requests import CLIENT_ID
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.reports.failed_requests import FailedRequest
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.events import RaceLost, TransactionalIdExpired
from minikafka.core.base.words import short_member_id
from minikafka.core.wire.versions import ApiKey

_LOGIN_APIS = ("SaslHandshake", "SaslAuthenticate")
_LOGIN_REASONS = ("its login failed", "Authentication failed")
"""Why a connection was closed. Old clients send their tokens without a request, and get no error."""
_GROUP_FIELDS = frozendict[int, str](
    {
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
)
"""The requests that only an admin client sends, each with the field that names its groups."""


@rule("failed-login", "A client's login has failed, and no later connection with its client id has worked.")
def _failed_login(facts: Facts) -> Iterator[Finding]:
    for client_id, connections in facts.namesakes.items():
        problems = {each.id: problem for each in connections if (problem := _find_login_problem(each)) is not None}
        if not problems:
            continue
        last = max(problems)
        times = t"once" if len(problems) == 1 else t"{len(problems):time}"
        evidence = t"{Client(client_id)}: its login failed {times}{problems[last]}"
        later = (each for each in connections if each.id > last)
        if any(each.last_requests.keys() - {"ApiVersions", *_LOGIN_APIS} or each.fetched for each in later):
            # Another client can have the same id, so the line stays.
            yield Finding(t"{evidence}; a later connection with this client id has worked", level=Level.NOTE)
        else:
            yield Finding(evidence)


def _find_login_problem(connection: ConnectionActivity) -> Template | None:
    """Return None unless the connection's login has failed; otherwise the error, if a response has one."""
    for api in _LOGIN_APIS:
        request = connection.last_requests.get(api)
        if request is not None and request.errors:
            message = getattr(request.response, "error_message", None)
            return t", with {request.errors[0].name}" + (t" ({message})" if message else t"")
    record = connection.record
    return t"" if record is not None and record.reason.startswith(_LOGIN_REASONS) else None


@rule("expired-transactional-id", "A producer fails, and its transactional id had expired while it was idle.")
def _expired_transactional_id(facts: Facts) -> Iterator[Finding]:
    for name, event in {event.transactional_id: event for event in facts.events(TransactionalIdExpired)}.items():
        if any(each.connection.transactional_id == name for each in facts.failed_requests):
            yield Finding(t"{event}")


@rule(
    "failed-request",
    "A client's last write, fetch, commit or request to its coordinator has failed, and nothing has made up for it.",
)
def _failed_request(facts: Facts) -> Iterator[Finding]:
    alike: defaultdict[object, list[FailedRequest]] = defaultdict(list)
    for each in facts.failed_requests:
        # The cluster's own client raises its errors in the test.
        if each.connection.id or each.connection.client_id != CLIENT_ID:
            alike[each.connection.client_id, each.request.api, tuple(each.errors), each.group].append(each)
    for failures in alike.values():
        last = failures[-1]
        topics = list(dict.fromkeys(*each.request.topics for each in failures))
        subject = t" for {topics}" if topics and last.request.api in ("Produce", "Fetch") else t""
        groups = [last.group] if last.group else [group for each in last.client for group, _ in each.memberships]
        yield Finding(
            t"{Client(last.connection.client_id)}{_name_role(last)}: its last {last.request.api}{subject} failed with "
            t"{[code.name for code in last.errors]}{_state_offer(last)}",
            groups=tuple(groups),
        )


def _name_role(failure: FailedRequest) -> Template:
    """Return what tells a client from others with its client id."""
    if members := [key for each in failure.client for key, own in each.memberships.items() if own.was_accepted]:
        group, member_id = members[-1]
        return t", member {short_member_id(member_id)} of group {group}"
    if name := failure.connection.transactional_id:
        return t", with the transactional id {name}"
    return t", connection {failure.connection.id}" if failure.connection.id else t""


def _state_offer(failure: FailedRequest) -> Template:
    """Name the assignors of a consumer that its group has refused because of them."""
    if failure.request.api != "JoinGroup" or ErrorCode.INCONSISTENT_GROUP_PROTOCOL not in failure.errors:
        return t""
    names = [protocol.name for protocol in failure.request.request.protocols] or "no assignor"
    return t": it offered {names}, which does not match the members of group {failure.group}"


@rule("never-joined", "A client has looked up a group's coordinator, but has neither joined the group nor fetched.")
def _never_joined(facts: Facts) -> Iterator[Finding]:
    history = facts.brokers.clients
    used = {*history.ledger.groups, *facts.groups, *(*each.facts.consumers for each in facts.connections)}
    unused = [(group, each) for each in facts.connections for group in each.looked_up_groups if group not in used]
    if not unused:
        return
    # An admin client also looks up the coordinator, and then sends its request on another connection.
    latest = (*each.facts.last_exchanges.values() for each in facts.connections)
    entries = (*latest, *entries_of(facts.brokers.traffic.journal.sections))
    administered = set(_find_administered_groups(map(Exchange._make, entries)))
    for group, connection in unused:
        client_id = connection.client_id
        # A consumer with assign() fetches on other connections, which belong to no known group.
        may_read = any(each.fetched and each.facts.consumer is None for each in facts.namesakes[client_id])
        is_other = connection.fetched or connection.transactional_id or (client_id, group) in administered
        if connection.id and group not in used and not (may_read or is_other):
            used.add(group)
            yield Finding(
                t"group {group}: {client_id} found its coordinator, but never joined or fetched. A consumer joins once "
                t"it has subscribed to an existing topic, and polls; with assign(), it only fetches",
                groups=(group,),
            )


def _find_administered_groups(exchanges: Iterable[Exchange]) -> Iterator[tuple[str | None, str]]:
    """Yield the client id and each group of the requests that describe, alter or delete groups."""
    for exchange in exchanges:
        if field := _GROUP_FIELDS.get(exchange.header.api_key):
            named = getattr(RecordedRequest(exchange, lambda _: None).request, field, ())
            for group in [named] if isinstance(named, str) else named:
                yield exchange.header.client_id, getattr(group, "group_id", group)


@rule(
    "race",
    "With `races=True`, a client got an outdated response. The brokers cannot see whether it has coped with that.",
    level=Level.HINT,
)
def _race(facts: Facts) -> Iterator[Finding]:
    # The lines of events would soon push a race out of the report.
    latest = {event.reason: event for event in facts.events(RaceLost)}
    for event in sorted(latest.values(), key=lambda event: event.time_ms):
        yield Finding(t"{event}. Kafka has this race, too: {event.cure}.")
