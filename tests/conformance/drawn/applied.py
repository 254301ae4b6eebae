"""Waits until all brokers have applied the metadata of a moment.

ApiVersions contains the offset of the last metadata record that a broker shows. Apache Kafka shows
records first and then applies them, so the proof is a later record.

Kafka counterpart: none.
"""

import struct
import time
from collections.abc import Callable, Sequence
from threading import Lock
from typing import Final

from tests.conformance.raw_client import NoAnswerError, RawClient, build, decode_response, encode_request

__all__ = ["PAUSES_S", "AppliedMetadata"]

PAUSES_S: Final = (0.005, 0.01, 0.02, 0.05, *(0.1,) * 600)
"""Between two looks at something that comes later; short at first, and cheap after that."""
EPOCH_TAG: Final = 1
METADATA_LOG: Final = {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
WATERMARK: Final = encode_request(build(55, 0, topics=[METADATA_LOG]))
VERSIONS: Final = encode_request(build(18, 3, client_software_name="drawn", client_software_version="1"))


class AppliedMetadata:
    """The metadata of one cluster; shared by all connections to it.

    Args:
        shows_first: whether a broker shows metadata before it has applied it. Otherwise the broker
            that gets a request responds after it has applied the records.
    """

    def __init__(self, *, shows_first: bool) -> None:
        self._shows_first = shows_first
        self._counting = Lock()
        self._lock = Lock()
        self._asked = 0
        self._covered = 0

    def wait(self, nodes: Sequence[int], client: Callable[[int], RawClient]) -> None:
        """Wait until each broker has applied all records that are committed now.

        A thread that waits for another one often finds its own records applied as well.

        Args:
            nodes: all brokers.
            client: returns the connection of the calling thread to a broker.
        """
        if len(nodes) == 1 and not self._shows_first:
            return
        with self._counting:
            self._asked += 1
            mine = self._asked
        with self._lock:
            if self._covered >= mine:
                return
            begun = self._asked
            last = _last_offset(client(nodes[0]))
            for node in nodes:
                shown = _await_offset(client(node), last)
                if self._shows_first:
                    _await_offset(client(node), shown + 1)
            self._covered = begun


def _last_offset(client: RawClient) -> int:
    answer = decode_response(55, 0, client.exchange(WATERMARK))
    return int(answer.topics[0].partitions[0].high_watermark) - 1


def _await_offset(client: RawClient, offset: int) -> int:
    """Wait until a broker shows the metadata up to an offset; return its last offset."""
    for pause_s in PAUSES_S:
        shown = shown_offset(client.exchange(VERSIONS))
        if shown >= offset:
            return shown
        time.sleep(pause_s)
    raise NoAnswerError(f"no broker applies metadata record {offset}")


def shown_offset(answer: bytes) -> int:
    """Return the epoch of the features in an ApiVersions response, version 3.

    Read by hand, because the list of APIs before it is long.
    """
    # Correlation id, error code, length of the list plus one, and a tag section in each row.
    at = 4 + 2 + 1 + 7 * (answer[6] - 1) + 4
    count, at = answer[at], at + 1
    for _ in range(count):
        tag, size, at = answer[at], answer[at + 1], at + 2
        if size > 127:
            size, at = size - 128 + (answer[at] << 7), at + 1
        if tag == EPOCH_TAG:
            return int(struct.unpack_from(">q", answer, at)[0])
        at += size
    return -1
