"""The lines of a report that say what each client did, and whether it is still connected."""

from collections import defaultdict
from collections.abc import Container, Hashable, Iterator, Sequence
from typing import NamedTuple, TypeAlias

from minikafka.broker.clients.connections import MemberKey, Membership, PartitionFetcher
from minikafka.broker.clients.handovers import CLOSING_MS
from minikafka.broker.net.connection_log import was_closed_by_client
from minikafka.cluster.local_requests import CLIENT_ID, HTTP_CLIENT_ID
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.facts import Facts
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count, name_some, short_member_id

Client: TypeAlias = Sequence[ConnectionActivity]

_FACTS_MAX = 3
_MEMBERSHIPS_MAX = 2
_REMOVALS = {
    "session_timeout": "was removed from the group because its heartbeats stopped",
    "rebalance_timeout": "was removed from the group because it did not finish a rebalance in time",
}


class _Line(NamedTuple):
    """A line about one client, or about connections that did the same. Lines are sorted by the first fields."""

    is_idle: bool
    is_disconnected: bool
    age: int
    text: str


class _State(NamedTuple):
    """The state of a client's connections, and why a broker or a fault has caused it."""

    name: str
    reason: str = ""


class ClientReport:
    """Describes the clients of a cluster.

    Args:
        shown_reasons: the reasons for closed connections that the reader has seen already.
    """

    def __init__(self, facts: Facts, shown_reasons: Container[str]) -> None:
        clients, starts = facts.clients, facts.starts
        self._now_ms = facts.steady_ms
        self._shown_reasons = shown_reasons
        self._members = _find_current_members(facts)
        self._removals = {(event.group, event.member_id): event.reason for event in facts.events(RebalanceStarted)}
        self._resumed = {
            fetcher
            for expected in starts
            for fetcher in expected.started_fetchers
            if expected.offset_request is not None and fetcher.first_offset == expected.offset_request.offset
        }
        self._transactional_topics = {
            *connection.written_topics
            for client in clients
            for connection in client
            if connection.transactional_id is not None
        }
        # The cluster's own client needs no connection, and raises its errors in the test.
        own = [client[0] for client in clients if client[0].client_id == CLIENT_ID and not client[0].id]
        self._test_plays_client = any(connection.last_requests.keys() - {"Produce", "Metadata"} for connection in own)
        self._clients = [client for client in clients if client[0] not in own or "Fetch" in client[0].last_requests]

    def lines(self, lines_max: int) -> list[str]:
        """Return the lines: first the clients that did something, and among those the connected ones."""
        if not self._clients:
            return [] if self._test_plays_client else ["no client has connected"]
        lines = sorted(self._describe_all())
        if len(lines) <= lines_max:
            return [line.text for line in lines]
        hidden = lines[lines_max - 1 :]
        connected = sum(not line.is_disconnected for line in hidden)
        rest = f"… {len(hidden)} more lines about clients, {connected} of them connected"
        return [*(line.text for line in lines[: lines_max - 1]), rest]

    def _describe_all(self) -> Iterator[_Line]:
        alike: defaultdict[Hashable, list[list[ConnectionActivity]]] = defaultdict(list)
        idle: defaultdict[str | None, list[ConnectionActivity]] = defaultdict(list)
        for client in self._clients:
            connection = client[0]
            if role := self._name_role(client):
                yield self._describe(client, role)
            elif self._facts(client):
                _add_to_disjoint_list(alike[_likeness(connection)], connection)
            else:
                idle[connection.client_id].append(connection)
        for lists in alike.values():
            for connections in lists:
                yield self._describe(connections, _name_connections(connections))
        for connections in idle.values():
            yield from self._describe_idle(connections)

    def _name_role(self, client: Client) -> str | None:
        """Return what identifies a client besides its client id, if anything does."""
        if memberships := self._memberships(client):
            group, member_id = list(memberships)[-1]
            return f"member {short_member_id(member_id)} of group {group}"
        producers = [*connection.producers for connection in client]
        if producers:
            producer_id, epoch = max(producers)
            name = next((connection.transactional_id for connection in client if connection.transactional_id), None)
            return f"producer {producer_id}" + (f" (transactional id {name}, epoch {epoch})" if name else "")
        return _name_connections(client) if len(client) > 1 else None

    def _memberships(self, client: Client) -> dict[MemberKey, Membership]:
        """Return the members that a client has been; a current one comes last."""
        merged = {
            key: membership
            for connection in client
            for key, membership in connection.memberships.items()
            if membership.was_accepted or key in self._members
        }
        return dict(sorted(merged.items(), key=lambda item: item[0] in self._members))

    def _describe(self, client: Client, role: str) -> _Line:
        facts = self._facts(client)
        if self._memberships(client) and not any(connection.commits for connection in client):
            facts += [] if any(each.facts.is_share_consumer for each in client) else ["completed no OffsetCommit"]
        elif not facts:
            facts.append("completed no Produce")
        return self._line(client, role, "; ".join(facts), is_idle=False)

    def _describe_idle(self, connections: Sequence[ConnectionActivity]) -> Iterator[_Line]:
        """Describe the connections of one client id that have only prepared for work, if that can matter."""
        client_id = connections[0].client_id
        related = [connection for client in self._clients for connection in client if connection.client_id == client_id]
        used = {*_topics_used_by(connection) for connection in related}
        opened = [connection for connection in connections if connection.is_open]
        closed = [connection for connection in connections if not connection.is_open]
        if len(related) > len(closed):
            # Most clients close their bootstrap connection, which tells nothing.
            closed = [connection for connection in closed if connection.facts.described_topics.keys() - used]
        for alike in filter(None, (opened, closed)):
            unused = list(
                dict.fromkeys(topic for each in alike for topic in each.facts.described_topics if topic not in used)
            )
            if client_id is None:
                fact = "no request could be read yet"
            elif unused:
                fact = f"asked for the metadata of {name_some(unused)}, but completed no Produce or Fetch"
            elif len(related) > len(connections):
                continue  # most clients have further connections, for metadata
            else:
                fact = "completed no Produce or Fetch"
            yield self._line(alike, _name_connections(alike), fact, is_idle=not unused)

    def _facts(self, client: Client) -> list[str]:
        facts = []
        if count := sum(connection.facts.produce_count for connection in client):
            topics = dict.fromkeys(topic for connection in client for topic in connection.written_topics)
            facts.append(f"sent {format_count(count, 'Produce request')} for {name_some(list(topics))}")
        if any(connection.facts.is_share_consumer for connection in client):
            facts.append("read as a share consumer")
        else:
            facts += self._describe_fetches(client)
        facts += self._describe_commits(client)
        facts += self._describe_departures(client)
        return facts

    def _describe_fetches(self, client: Client) -> list[str]:
        places: defaultdict[str, list[str]] = defaultdict(list)
        fetched = ((partition, each) for each in client for partition in dict.fromkeys((*each.fetchers, *each.fetched)))
        for partition, connection in sorted(fetched, key=lambda item: item[0]):
            fetcher = connection.fetchers.get(partition)
            outcome = " with read_committed" if connection.facts.is_read_committed else ""
            if not outcome and partition.topic in self._transactional_topics:
                outcome = " with read_uncommitted, which includes open and aborted transactions"
            if fetcher is not None and self._has_skipped(fetcher):
                outcome += ", which was the end of the log, so it skipped the earlier records"
            outcome += ", and got data" if fetcher is not None and any(fetcher.all_runs()) else ", and got no data"
            places[outcome].append(
                _describe_offsets(partition, fetcher, connection.facts.refused_offsets.get(partition))
            )
        # The history has no offsets of a call in this process, or of a fetch that a fault rule has refused.
        others = [
            *each.last_requests["Fetch"].topics for each in client if not places and "Fetch" in each.last_requests
        ]
        return [
            f"fetched {name_some(list(dict.fromkeys(names)))}{outcome}"
            for outcome, names in ({"": others} if others else places).items()
        ]

    def _has_skipped(self, fetcher: PartitionFetcher) -> bool:
        # Sarama and kafka-go look up both edges on each new connection, wherever they go on.
        is_at_end = fetcher.origin == "latest" and (fetcher.partition, "earliest") not in fetcher.connection.lookups
        return bool(fetcher.first_offset) and is_at_end and fetcher not in self._resumed

    def _describe_commits(self, client: Client) -> list[str]:
        commits: defaultdict[str, dict[TopicPartition, int]] = defaultdict(dict)
        for connection in client:
            for group, offsets in connection.commits.items():
                commits[group].update(offsets)
        own = {group for group, _ in self._memberships(client)}
        facts = []
        for group, offsets in list(commits.items())[-_FACTS_MAX:]:
            places = name_some([f"{partition} at offset {offset}" for partition, offset in sorted(offsets.items())])
            facts.append(
                f"committed {places}" + ("" if group in own else f" for group {group}, without being a member")
            )
        return facts

    def _describe_departures(self, client: Client) -> Iterator[str]:
        memberships = list(self._memberships(client).items())
        for key, membership in memberships[-_MEMBERSHIPS_MAX:]:
            is_last = key == memberships[-1][0]
            if membership.leave_reason:
                fact = f"left the group, with the reason {membership.leave_reason!r}"
            elif membership.leave_reason is not None:
                fact = "left the group"
                lifetime = membership.lifetime
                may_be_closing = lifetime is not None and self._now_ms - lifetime.departed_ms <= CLOSING_MS
                if lifetime is not None and lifetime.has_exceeded_poll_interval(self._now_ms):
                    fact += " after it had held records for its rebalance timeout"
                elif not is_last or (not may_be_closing and any(connection.is_open for connection in client)):
                    fact += " but stayed connected, as a consumer does if it unsubscribes or stops polling"
            elif key in self._members:
                continue
            else:
                fact = _REMOVALS.get(self._removals.get(key, ""), "is no longer in the group")
            yield fact if is_last else f"earlier, as member {short_member_id(key[1])}, {fact}"

    def _line(self, connections: Client, role: str, facts: str, *, is_idle: bool) -> _Line:
        client_id = connections[0].client_id
        name = "with an unknown id" if client_id is None else client_id or "without an id"
        is_connected = any(connection.is_open for connection in connections)
        if connections[0].id:
            text = f"client {name}, {role} ({self._describe_state(_find_state(connections))}): {facts}"
        elif client_id == HTTP_CLIENT_ID:
            text = f"an HTTP client: {facts}"
        else:
            text = f"client {name} (a call in this process, without a connection): {facts}"
        return _Line(is_idle, not is_connected, -connections[-1].id, text)

    def _describe_state(self, state: _State) -> str:
        if state.name == "silent":
            return f"connected, but silent: {state.reason}"
        if state.name == "open" or not state.reason:
            return "connected" if state.name == "open" else "disconnected"
        return "disconnected, see above" if state.reason in self._shown_reasons else f"disconnected: {state.reason}"


def _find_current_members(facts: Facts) -> set[MemberKey]:
    runners = (*node.broker.groups.all_runners() for node in facts.brokers.nodes.values())
    members = {*runner.coordinator.group_and_member_ids() for runner in runners}
    # A member whose coordinator is down or loading has not been removed.
    return members | {key for key, _ in facts.brokers.clients.members() if facts.known.runner_of(key[0]) is None}


def _find_state(connections: Client) -> _State:
    records = [connection.record for connection in connections if connection.record is not None]
    if any(record.state == "open" for record in records):
        return _State("open")
    if silent := [record for record in records if record.state == "silent"]:
        return _State("silent", silent[-1].reason)
    last = max(records, key=lambda record: record.closed_ms or 0, default=None)
    return _State("closed", "" if last is None or was_closed_by_client(last) else last.reason)


def _name_connections(connections: Client) -> str:
    ids = [str(connection.id) for connection in connections]
    return f"connection{'s' if len(ids) > 1 else ''} {name_some(ids)}"


def _likeness(connection: ConnectionActivity) -> Hashable:
    """Return a value that is equal for connections that can share a line."""
    return (
        connection.client_id,
        _find_state([connection]),
        frozenset(connection.written_topics),
        frozenset(partition.topic for partition in connection.fetched),
        frozenset(connection.commits),
        connection.facts.is_read_committed,
    )


def _add_to_disjoint_list(lists: list[list[ConnectionActivity]], connection: ConnectionActivity) -> None:
    """Add a connection to the last list, unless that has one for the same broker or partition."""

    def overlaps(other: ConnectionActivity) -> bool:
        if connection.record is None or other.record is None or connection.commits:
            return True
        return other.record.broker == connection.record.broker or not other.fetchers.keys().isdisjoint(
            connection.fetchers
        )

    if lists and not any(map(overlaps, lists[-1])):
        lists[-1].append(connection)
    else:
        lists.append([connection])


def _topics_used_by(connection: ConnectionActivity) -> Iterator[str]:
    yield from connection.written_topics
    yield from (partition.topic for partition in connection.fetched)


def _describe_offsets(partition: TopicPartition, fetcher: PartitionFetcher | None, refused_offset: int | None) -> str:
    text = str(partition) if fetcher is None else f"{partition} from offset {fetcher.first_offset}"
    if fetcher is not None and fetcher.end != fetcher.first_offset:
        text += f" (now at offset {fetcher.end})"
    if refused_offset is not None:
        text += f" (offset {refused_offset} was out of range)"
    return text
