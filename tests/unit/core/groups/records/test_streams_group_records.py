"""The records of streams groups, byte by byte."""

import pytest

from minikafka.core.groups.records.group_records import decode_record, encode_record
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.records.streams_group_records import (
    NO_TASKS,
    AssignedTasks,
    CopartitionGroup,
    InternalTopic,
    StoredStreamsAssignment,
    StoredStreamsEpoch,
    StoredStreamsMember,
    StreamsAssignment,
    StreamsGroupEpoch,
    StreamsGroupTopology,
    StreamsMemberMetadata,
    StreamsRecord,
    StreamsTargetAssignment,
    StreamsTargetEpoch,
    Subtopology,
    TargetTasks,
    TaskId,
    Topology,
)

HOST = "/127.0.0.1"
ONE, TWO, STATE = TaskId("0", 1), TaskId("1", 1), TaskId("1", 0)
STANDBYS = (("num.standby.replicas", "1"),)
CONFIGS = "02156e756d2e7374616e6462792e7265706c69636173023100"
GOT_ONE, GOT_TWO = "023002000000010100050200000004", "023102000000010100050200000004"
CHANGELOG = "02027300000000ffff020f636c65616e75702e706f6c69637908636f6d706163740000"
KEY, MEMBER_KEY = "000167", "00016700016d"
# The values are those that Apache Kafka 4.4.0 wrote for a word count, but for the names in them.
KAFKAS: list[tuple[StreamsRecord, str, str]] = [
    (
        StreamsGroupEpoch("g", StoredStreamsEpoch(2, -8383667228787559720, -1, STANDBYS)),
        f"0011{KEY}",
        f"0000000000028ba73b12f108b2d8010119{CONFIGS}",
    ),
    (
        StreamsGroupEpoch("g", StoredStreamsEpoch(4, -8081696433986838164, 0, STANDBYS)),
        f"0011{KEY}",
        f"0000000000048fd80be975ac616c020004000000000119{CONFIGS}",
    ),
    (
        StreamsMemberMetadata(
            "g", "m", StoredStreamsMember(None, None, "c", HOST, 300_000, 0, "p", ("localhost", 8080), ())
        ),
        f"0013{MEMBER_KEY}",
        "0000000002630b2f3132372e302e302e31000493e0000000000270010a6c6f63616c686f73741f90000100",
    ),
    (
        StreamsMemberMetadata(
            "g", "m", StoredStreamsMember(None, None, "c", HOST, 300_000, 0, "p", None, (("zone", "x"),))
        ),
        f"0013{MEMBER_KEY}",
        "0000000002630b2f3132372e302e302e31000493e0000000000270ff02057a6f6e6502780000",
    ),
    (StreamsTargetEpoch("g", StoredTarget(4, 1797756712007)), f"0014{KEY}", "000000000004010008000001a292a67447"),
    (StreamsTargetEpoch("g", StoredTarget(6, 0)), f"0014{KEY}", "00000000000600"),
    (
        StreamsTargetAssignment("g", "m", TargetTasks(frozenset({ONE, TWO}), frozenset({STATE}))),
        f"0015{MEMBER_KEY}",
        "000003023002000000010002310200000001000202310200000000000100",
    ),
    (
        StreamsAssignment(
            "g", "m", StoredStreamsAssignment(4, 1, 1, AssignedTasks({ONE: 4, TWO: 4}, frozenset({STATE})), NO_TASKS)
        ),
        f"0016{MEMBER_KEY}",
        f"000000000004000000010103{GOT_ONE}{GOT_TWO}0202310200000000000101010100",
    ),
    (
        StreamsGroupTopology(
            "g",
            Topology(
                0,
                (
                    Subtopology(
                        "1", state_changelog_topics=(InternalTopic("s", 0, -1, (("cleanup.policy", "compact"),)),)
                    ),
                ),
            ),
        ),
        f"0017{KEY}",
        f"0000000000000202310101{CHANGELOG}0101010000",
    ),
]


@pytest.mark.parametrize(("record", "key", "value"), KAFKAS)
def test_record_encoding_matches_kafka(record: StreamsRecord, key: str, value: str) -> None:
    raw = bytes.fromhex(key), bytes.fromhex(value)
    found_key, found_value = encode_record(record)
    assert (found_key.hex(), found_value.hex() if found_value else None) == (key, value)
    assert decode_record(*raw) == record


@pytest.mark.parametrize("key", dict.fromkeys(key for _, key, _ in KAFKAS))
def test_tombstone_round_trips(key: str) -> None:
    record = decode_record(bytes.fromhex(key), None)
    assert record is not None
    assert record.value is None
    assert encode_record(record) == (bytes.fromhex(key), None)


def test_topology_with_copartition_groups_and_regexes_round_trips() -> None:
    part = Subtopology(
        "0",
        ("a", "b"),
        ("c.*",),
        (InternalTopic("s"),),
        ("r",),
        (InternalTopic("q", 3),),
        (CopartitionGroup((0, 1), (0,), (0,)),),
    )
    record = StreamsGroupTopology("g", Topology(7, (part, part)))
    assert decode_record(*encode_record(record)) == record
