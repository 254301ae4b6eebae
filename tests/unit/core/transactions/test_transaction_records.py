"""The records of the transaction coordinator, byte by byte."""

import pytest
from msgspec.structs import replace

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_records import TransactionRecord, decode_transaction, encode_transaction

KEY = "000000056d792d6964"
EMPTY = TransactionMetadata(7, 60_000, producer_epoch=2, last_update_timestamp_ms=1_000)
ONGOING = replace(
    EMPTY,
    state=TransactionState.ONGOING,
    start_timestamp_ms=900,
    topic_partitions=(TopicPartition("t", 3), TopicPartition("t", 4)),
)
DONE = replace(ONGOING, state=TransactionState.COMPLETE_COMMIT, topic_partitions=())
HEAD = "000000000000000700020000ea60"
TIMES = "00000000000003e80000000000000384"
# Made with TransactionLog of Apache Kafka 4.1.1, the last one with its TransactionLogValue. The
# format is the same in 4.4.
KAFKAS = [
    (0, EMPTY, "0000" + HEAD + "00ffffffff00000000000003e8ffffffffffffffff"),
    (0, ONGOING, "0000" + HEAD + "01000000010001740000000200000003" + "00000004" + TIMES),
    (0, DONE, "0000" + HEAD + "0400000000" + TIMES),
    (1, EMPTY, "0001" + HEAD + "000000000000000003e8ffffffffffffffff00"),
    (
        1,
        replace(ONGOING, client_transaction_version=2),
        "0001" + HEAD + "010202740300000003" + "0000000400" + TIMES + "0102020002",
    ),
    (1, replace(DONE, client_transaction_version=2), "0001" + HEAD + "0401" + TIMES + "0102020002"),
    (
        1,
        replace(
            DONE,
            state=TransactionState.PREPARE_COMMIT,
            previous_producer_id=6,
            next_producer_id=8,
            client_transaction_version=2,
        ),
        "0001" + HEAD + "0201" + TIMES + "03000800000000000000060108000000000000000802020002",
    ),
]


@pytest.mark.parametrize(("version", "known", "value"), KAFKAS)
def test_record_encoding_matches_kafka(version: int, known: TransactionMetadata, value: str) -> None:
    record = TransactionRecord("my-id", known)
    raw = bytes.fromhex(KEY), bytes.fromhex(value)
    assert encode_transaction(record, version) == raw
    assert decode_transaction(*raw) == record


def test_record_with_several_topics_round_trips() -> None:
    partitions = tuple(TopicPartition(topic, index) for topic in "ab" for index in (0, 5))
    record = TransactionRecord("x", replace(ONGOING, topic_partitions=partitions))
    for version in (0, 1):
        assert decode_transaction(*encode_transaction(record, version)) == record


def test_previous_producer_id_is_encoded_even_if_it_equals_the_current_one() -> None:
    """Apache Kafka 4.4 does so, for example when a producer calls `init_transactions`."""
    value = "0001" + HEAD + "000000000000000003e8ffffffffffffffff" + "0100080000000000000007"
    record = TransactionRecord("my-id", replace(EMPTY, previous_producer_id=7))
    assert encode_transaction(record, 1)[1] == bytes.fromhex(value)


def test_expired_transactional_id_is_encoded_as_a_tombstone() -> None:
    record = TransactionRecord("my-id", None)
    assert encode_transaction(record, 1) == (bytes.fromhex(KEY), None)
    assert decode_transaction(bytes.fromhex(KEY), None) == record


def test_unknown_key_version_is_skipped() -> None:
    """A later release may write what is not known here."""
    assert decode_transaction(b"\0\x01", b"") is None


@pytest.mark.parametrize(
    ("key", "value"), [(None, ""), ("00", ""), (KEY[:-2], ""), (KEY, "0002"), (KEY, "0000" + HEAD + "09")]
)
def test_decoding_a_malformed_transaction_state_record_raises_an_internal_error(key: str | None, value: str) -> None:
    with pytest.raises(BrokerBug):
        decode_transaction(None if key is None else bytes.fromhex(key), bytes.fromhex(value))
