"""Metadata records and their bytes."""

import uuid

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.errors import BrokerBug
from minikafka.core.metadata.metadata_records import (
    AclCreated,
    AclRemoved,
    BrokerFenced,
    BrokerRegistered,
    BrokerShuttingDown,
    BrokerUnfenced,
    BrokerUnregistered,
    ClientQuotaChanged,
    ConfigChanged,
    DelegationTokenRemoved,
    DelegationTokenSet,
    FeatureChanged,
    ListenerRegistered,
    MetadataRecord,
    PartitionChanged,
    PartitionCreated,
    ProducerIdsAllocated,
    ScramCredentialRemoved,
    ScramCredentialSet,
    TopicCreated,
    TopicRemoved,
    decode_record,
    encode_record,
)

_ID = uuid.UUID(int=7)

_SAMPLES: list[MetadataRecord] = [
    BrokerRegistered(1, 12, _ID, "localhost", 9092, None, True),
    BrokerRegistered(1, 12, _ID, "localhost", 9092, "r", False, "inside", 9193),
    BrokerFenced(1, 12),
    BrokerUnfenced(1, 12),
    BrokerShuttingDown(1, 12),
    BrokerUnregistered(1, 12),
    TopicCreated("t", _ID),
    TopicRemoved(_ID),
    PartitionCreated(_ID, 0, (1, 2), (1,), 1, 0, 0),
    PartitionChanged(_ID, 0, (2,), -1, 1, 1, True),
    ConfigChanged(2, "t", "retention.ms", None),
    ProducerIdsAllocated(1, 12, 2**63 - 1),
    ListenerRegistered(1, 12, "EXTERNAL", "localhost", 19092),
    ClientQuotaChanged("u", "", None, "request_percentage", 12.5),
    ScramCredentialSet("u", 1, 4096, b"salt", b"stored", b"server"),
    ScramCredentialRemoved("u", 1),
    FeatureChanged("share.version", 0),
    DelegationTokenSet("id", "User:a", "User:b", ("User:c",), 1, 2, 3),
    DelegationTokenRemoved("id"),
    AclCreated(2, "orders", 3, "User:a", "*", 3, 3),
    AclRemoved(2, "orders", 3, "User:a", "*", 3, 3),
]


@pytest.mark.parametrize("record", _SAMPLES, ids=lambda record: type(record).__name__)
def test_metadata_record_round_trips(record: MetadataRecord) -> None:
    assert decode_record(encode_record(record)) == record


def test_record_type_ids_are_stable() -> None:
    """Old logs must stay readable."""
    numbers = {type(record).__name__: msgpack.unpackb(encode_record(record))[0] for record in _SAMPLES}
    assert numbers == {
        "BrokerRegistered": 0,
        "BrokerFenced": 1,
        "BrokerUnfenced": 2,
        "BrokerShuttingDown": 3,
        "BrokerUnregistered": 4,
        "TopicCreated": 5,
        "TopicRemoved": 6,
        "PartitionCreated": 7,
        "PartitionChanged": 8,
        "ConfigChanged": 9,
        "ProducerIdsAllocated": 10,
        "ListenerRegistered": 11,
        "ClientQuotaChanged": 12,
        "ScramCredentialSet": 13,
        "ScramCredentialRemoved": 14,
        "FeatureChanged": 15,
        "DelegationTokenSet": 16,
        "DelegationTokenRemoved": 17,
        "AclCreated": 18,
        "AclRemoved": 19,
    }


@given(st.binary(max_size=40))
def test_arbitrary_bytes_decode_as_a_metadata_record_or_raise_an_internal_error(data: bytes) -> None:
    try:
        decode_record(data)
    except BrokerBug:
        return
    assert data  # the empty string is never a record


@pytest.mark.parametrize("array", [[1, 1, 1, 12], [99, 0, 1, 12], [1, 0, 1], 5, [5, 0, "t", "x"]])
def test_metadata_record_with_an_unknown_version_type_or_layout_fails_to_decode(array: object) -> None:
    with pytest.raises(BrokerBug):
        decode_record(msgpack.packb(array))
