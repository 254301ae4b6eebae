"""Finds the errors that clients have not overcome.

A connection keeps only its last request of each API. A client that follows a new leader or coordinator leaves an error
behind on the connection that it abandons, so each error is compared with what its client has done elsewhere since.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from minikafka.broker.clients.writes import WriteLedger
from minikafka.broker.requests.request_log import RecordedRequest
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.waits.group_view import Group
from minikafka.core.base.errors import RETRIABLE, ErrorCode
from minikafka.core.base.ids import TopicPartition

_RETRY_MS = 5_000
"""A consumer that still needs a request repeats it within this time after an error that can pass."""
_MEMBERSHIP_APIS = ("JoinGroup", "SyncGroup", "Heartbeat", "ConsumerGroupHeartbeat")
_COMMIT_APIS = ("OffsetCommit", "TxnOffsetCommit")
_APIS = ("Produce", "InitProducerId", "AddPartitionsToTxn", "EndTxn", "Fetch", *_COMMIT_APIS, *_MEMBERSHIP_APIS)
_USUAL = (ErrorCode.MEMBER_ID_REQUIRED, ErrorCode.REBALANCE_IN_PROGRESS)
"""Each member of a classic group gets these errors, and continues."""
_PASSING = RETRIABLE | {ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION, ErrorCode.FENCED_MEMBER_EPOCH}
"""After these errors, a client tries again or joins again by itself."""


class FailedRequest(NamedTuple):
    """The last request of an API, with the connections of its client."""

    client: Sequence[ConnectionActivity]
    connection: ConnectionActivity
    request: RecordedRequest
    errors: Sequence[ErrorCode]

    @property
    def can_pass(self) -> bool:
        """True if the client's library deals with these errors by itself."""
        return _PASSING.issuperset(self.errors)

    @property
    def partitions(self) -> list[TopicPartition]:
        """The partitions of the request, of which at least one has failed."""
        return [TopicPartition(each.topic, each.partition) for each in self.request.partitions]

    @property
    def group(self) -> str | None:
        """The group that the request names."""
        return getattr(self.request.request, "group_id", None)


class FailureFinder:
    """Judges the last requests of clients.

    Args:
        namesakes: the connections by their client id.
    """

    def __init__(
        self,
        writes: WriteLedger,
        namesakes: Mapping[str | None, Sequence[ConnectionActivity]],
        groups: Mapping[str, Group],
        wall_ms: int,
    ) -> None:
        self._writes = writes
        self._namesakes = namesakes
        self._groups = groups
        self._wall_ms = wall_ms

    def failures_of(self, client: Sequence[ConnectionActivity]) -> Iterator[FailedRequest]:
        """Yield the requests of a client that have failed, and that nothing has made up for."""
        for connection in client:
            for api, request in connection.last_requests.items():
                if api in _APIS and (errors := [code for code in request.errors if code not in _USUAL]):
                    failure = FailedRequest(client, connection, request, errors)
                    if not self._is_overcome(failure):
                        yield failure

    def _is_overcome(self, failure: FailedRequest) -> bool:
        api = failure.request.api
        if api == "Produce":
            return self._has_written_since(failure)
        if api == "Fetch":
            return self._has_stopped_trying(failure) or self._has_fetched_since(failure)
        if api in _COMMIT_APIS:
            return _has_later_request(failure, (api,)) or self._is_committed(failure)
        if api in _MEMBERSHIP_APIS:
            has_gone_on = _has_later_request(failure, (*_MEMBERSHIP_APIS, "LeaveGroup"))
            return has_gone_on or self._has_stopped_trying(failure) or self._has_succeeded_since(failure)
        return _has_later_request(failure, (api,)) or self._has_succeeded_since(failure)

    def _has_stopped_trying(self, failure: FailedRequest) -> bool:
        """Return True if a consumer has no more use for the request, because it has ended or has lost the partition."""
        is_recent = self._wall_ms - failure.request.time_ms < _RETRY_MS
        return failure.can_pass and not (is_recent and failure.connection.is_open)

    def _successors(self, failure: FailedRequest) -> Iterator[ConnectionActivity]:
        """Yield the other connections on which the client may have gone on."""
        own = failure.connection
        for other in self._namesakes[own.client_id]:
            # A client has one connection to each broker, so a second one that is open belongs to another client.
            is_rival = own.is_open and other.facts.broker == own.facts.broker and not failure.can_pass
            if other is not own and not is_rival:
                yield other

    def _has_succeeded_since(self, failure: FailedRequest) -> bool:
        api = failure.request.api
        return any(
            (later := other.last_requests.get(api)) is not None
            and not later.errors
            and other.order_of(api) > failure.connection.order_of(api)
            and _subject_of(later) == _subject_of(failure.request)
            for other in self._successors(failure)
        )

    def _has_fetched_since(self, failure: FailedRequest) -> bool:
        own, partitions = failure.connection, set(failure.partitions)
        if not partitions.isdisjoint(own.awaited):  # a fetch that fails does not wait
            return True
        return any(
            not partitions.isdisjoint(other.awaited)
            or (
                not partitions.isdisjoint(other.fetched)
                and "Fetch" in other.last_requests
                and other.order_of("Fetch") > own.order_of("Fetch")
            )
            for other in self._successors(failure)
        )

    def _has_written_since(self, failure: FailedRequest) -> bool:
        own, successors = failure.connection, {each.id for each in self._successors(failure)}
        for partition in failure.partitions:
            stored_ms = self._stored_ms.get((own.client_id or "", partition), {})
            since_ms = failure.request.time_ms
            if own.record is not None and own.record.state != "open":
                # A frozen broker refuses a request long after its client has given up the connection.
                since_ms = stored_ms.get(own.id, own.record.opened_ms)
            if any(at_ms >= since_ms for connection, at_ms in stored_ms.items() if connection in successors):
                return True
        return False

    @cached_property
    def _stored_ms(self) -> Mapping[tuple[str, TopicPartition], Mapping[int, int]]:
        """For each client id and partition, the wall time of the last successful write on each connection."""
        stored_ms: defaultdict[tuple[str, TopicPartition], dict[int, int]] = defaultdict(dict)
        for write in self._writes.latest:
            if not write.error_code:
                stored_ms[write.client_id or "", write.partition][write.connection] = write.stored_ms
        return stored_ms

    def _is_committed(self, failure: FailedRequest) -> bool:
        group = self._groups.get(failure.group or "")
        committed = {} if group is None else group.committed
        return all(
            committed.get((each.topic, each.partition), -1) >= (each.start_offset or 0)
            for each in failure.request.partitions
        )


def _has_later_request(failure: FailedRequest, apis: Sequence[str]) -> bool:
    """Return True if the same client has since sent another of these requests, which is judged by itself."""
    order = failure.connection.order_of(failure.request.api)
    return any(each.order_of(api) > order for each in failure.client for api in apis if api in each.last_requests)


def _subject_of(request: RecordedRequest) -> object:
    return getattr(request.request, "group_id", None), getattr(request.request, "transactional_id", None)
