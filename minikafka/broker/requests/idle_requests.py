"""Recognizes the requests that a client repeats while nothing happens."""

from collections.abc import Hashable
from typing import Any

from minikafka.core.wire.codec import RequestHeader
from minikafka.core.wire.message_fields import error_codes_in
from minikafka.core.wire.versions import ApiKey

CLIENTS_MAX = 10_000
"""The connections whose last commit or failed refresh is remembered. For another one, the next is not idle."""

_WITH_ONE_ERROR = frozenset(
    (
        ApiKey.API_VERSIONS,
        ApiKey.HEARTBEAT,
        ApiKey.CONSUMER_GROUP_HEARTBEAT,
        ApiKey.SHARE_GROUP_HEARTBEAT,
        ApiKey.STREAMS_GROUP_HEARTBEAT,
        ApiKey.GET_TELEMETRY_SUBSCRIPTIONS,
        ApiKey.PUSH_TELEMETRY,
    )
)
_LOOKUPS = frozenset((ApiKey.FIND_COORDINATOR, ApiKey.LIST_OFFSETS, ApiKey.OFFSET_FETCH))


class IdleRequests:
    """The requests that change nothing and bring no news.

    These are heartbeats, lookups and empty fetches without an error, commits of the same offsets as before, and
    metadata refreshes without a new error.
    """

    __slots__ = ("_previous",)

    def __init__(self) -> None:
        self._previous: dict[int, int] = {}  # hashes, so that the size does not depend on the requests

    def includes(self, header: RequestHeader, request: Any, response: Any, connection: int) -> bool:
        """Return True if a request is idle, and remember it for the next one of its connection."""
        key = header.api_key
        if key == ApiKey.OFFSET_COMMIT:
            has_failed = response is None or _has_failed_commit(response)
            offsets = None if has_failed else _committed_offsets(request)
            return self._repeats(header, connection, request.group_id, offsets) and not has_failed
        if response is None:
            return False
        if key == ApiKey.FETCH:
            return _is_empty_fetch(response)
        if key in _WITH_ONE_ERROR:
            return not response.error_code
        if key == ApiKey.METADATA:
            # A consumer asks about a missing topic several times a second.
            errors = _metadata_errors(response)
            return not errors or self._repeats(header, connection, None, errors)
        is_lookup = key in _LOOKUPS or (key == ApiKey.SHARE_FETCH and _is_empty_share_fetch(request, response))
        return is_lookup and next(error_codes_in(response), None) is None

    def _repeats(self, header: RequestHeader, connection: int, group: str | None, content: Hashable) -> bool:
        sender, digest = hash((connection, header.client_id, header.api_key, group)), hash(content)
        previous = self._previous.pop(sender, None)
        self._previous[sender] = digest
        if len(self._previous) > CLIENTS_MAX:
            del self._previous[next(iter(self._previous))]
        return previous == digest


# These three run for each fetch or commit, where a generator would take twice as long as a loop.


def _is_empty_fetch(response: Any) -> bool:
    for topic in response.topics:
        for each in topic.partitions:
            if each.size or each.error_code:
                return False
    return not response.error_code


def _has_failed_commit(response: Any) -> bool:
    for topic in response.topics:
        for each in topic.partitions:
            if each.error_code:
                return True
    return False


def _committed_offsets(request: Any) -> Hashable:
    offsets = []
    for topic in request.topics:
        label = getattr(topic, "name", None) or getattr(getattr(topic, "topic_id", None), "int", 0)
        offsets += [(label, each.partition_index, each.committed_offset) for each in topic.partitions]
    return frozenset(offsets)


def _metadata_errors(response: Any) -> frozenset[tuple[str | None, int]]:
    errors = {
        (topic.name, each.error_code)
        for topic in response.topics
        for each in (topic, *topic.partitions)
        if each.error_code
    }
    if code := getattr(response, "error_code", 0):
        errors.add((None, code))
    return frozenset(errors)


def _is_empty_share_fetch(request: Any, response: Any) -> bool:
    acknowledges = any(each.acknowledgement_batches for topic in request.topics for each in topic.partitions)
    return not acknowledges and not any(each.acquired_records for t in response.responses for each in t.partitions)
