"""The quorum's control records: leader changes, voters, and the ends of snapshots.

Encoded as in Kafka, so that its tools can read them. Counterparts: ControlRecordType,
LeaderChangeMessage.json, VotersRecord.json, KRaftVersionRecord.json, SnapshotHeaderRecord.json,
SnapshotFooterRecord.json. KIP-595, KIP-630, KIP-853.
"""

import struct
from collections.abc import Iterator, Sequence
from enum import IntEnum

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.quorum.voters import Endpoint, Voter, VoterSet
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.wire.field_codecs import ID, INT, LONG, PORT, SHORT, STRING, array_of, converting_codec, tuple_of
from minikafka.core.wire.primitives import FrameError
from minikafka.core.wire.record_reader import RecordReader

_KEY = struct.Struct(">hh")
_VOTER_IDS = array_of(tuple_of(INT))
_ENDPOINT = converting_codec(tuple_of(STRING, STRING, PORT), tuple, Endpoint._make)
_VOTER = converting_codec(
    tuple_of(INT, ID, array_of(_ENDPOINT), tuple_of(SHORT, SHORT)),
    lambda voter: (*voter, (0, 1)),  # the supported versions of kraft.version
    lambda fields: Voter._make(fields[:3]),
)
# Each value begins with its version, which is 0.
_LEADER_CHANGE = tuple_of(SHORT, INT, _VOTER_IDS, _VOTER_IDS)
_KRAFT_VERSION = tuple_of(SHORT, SHORT)
_VOTERS = tuple_of(SHORT, array_of(_VOTER))
_SNAPSHOT_HEADER = tuple_of(SHORT, LONG)
_SNAPSHOT_FOOTER = tuple_of(SHORT)


class ControlType(IntEnum):
    """The types of control records in the metadata log."""

    LEADER_CHANGE = 2
    SNAPSHOT_HEADER = 3
    SNAPSHOT_FOOTER = 4
    KRAFT_VERSION = 5
    KRAFT_VOTERS = 6


def build_control_batch(records: Sequence[DecodedRecord]) -> Batch:
    """Return a batch of control records; not yet in any log."""
    return build_batch(records, control=True)


def leader_change_record(
    leader_id: BrokerId, voters: Sequence[BrokerId], granting_voters: Sequence[BrokerId], timestamp_ms: int
) -> DecodedRecord:
    """Return the first record of a leader's epoch: LeaderChangeMessage version 0."""
    ids = [[(member,) for member in members] for members in (voters, granting_voters)]
    value = _LEADER_CHANGE.write((0, leader_id, *ids))
    return _control_record(ControlType.LEADER_CHANGE, value, timestamp_ms)


def kraft_version_record(version: int, timestamp_ms: int) -> DecodedRecord:
    """Return a record that sets kraft.version; from version 1 on, voters can change."""
    return _control_record(ControlType.KRAFT_VERSION, _KRAFT_VERSION.write((0, version)), timestamp_ms)


def voters_record(voters: VoterSet, timestamp_ms: int) -> DecodedRecord:
    """Return a record that makes `voters` the voters of the quorum."""
    return _control_record(ControlType.KRAFT_VOTERS, _VOTERS.write((0, voters)), timestamp_ms)


def snapshot_header_or_footer(control_type: ControlType, last_timestamp_ms: int) -> DecodedRecord:
    """Return the header or footer of a snapshot."""
    if control_type is ControlType.SNAPSHOT_HEADER:
        return _control_record(control_type, _SNAPSHOT_HEADER.write((0, last_timestamp_ms)), last_timestamp_ms)
    return _control_record(control_type, _SNAPSHOT_FOOTER.write((0,)), last_timestamp_ms)


def control_types(batch: Batch) -> list[int]:
    """Return the types of the control records in a batch; empty for a batch of metadata."""
    if not batch.is_control:
        return []
    return [_KEY.unpack_from(record.key or b"")[1] for record in decode_records(batch)]


def voter_sets(batch: Batch) -> Iterator[tuple[Offset, VoterSet]]:
    """Yield (offset, voters) for each voters record in a batch.

    Raises:
        BrokerBug: the record is malformed.
    """
    if not batch.is_control:
        return
    for record in decode_records(batch):
        if _KEY.unpack_from(record.key or b"")[1] == ControlType.KRAFT_VOTERS:
            yield record.offset, _decode_voters(record.value or b"")


def _decode_voters(data: bytes) -> VoterSet:
    try:
        _, voters = _VOTERS.read(RecordReader(data))
    except (struct.error, IndexError, ValueError, FrameError) as error:
        raise BrokerBug(f"malformed voters record: {data[:40]!r}") from error
    return VoterSet(voters)


def _control_record(control_type: ControlType, value: bytes, timestamp_ms: int) -> DecodedRecord:
    return DecodedRecord(-1, timestamp_ms, _KEY.pack(0, control_type), value)
