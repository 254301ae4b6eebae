"""A refused batch is overtaken only by later records of its own producer."""

from types import SimpleNamespace
from uuid import UUID

import pytest

from minikafka.broker.clients.refused_batches import COMPARED_RECORDS_MAX, Refusals
from minikafka.broker.clients.write import Write
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord

LOG = SimpleNamespace(epochs=SimpleNamespace(epoch_of=lambda offset: 0))


def play(script, **producer):
    """Return the first overtaking record of each event.

    Each letter is a record, whose timestamp follows the alphabet. `-` refuses a batch, and `?` stores it without an
    acknowledgement. `2` selects a second connection, and `/` another partition.
    """
    refusals, log, found = Refusals(), [], []
    for now_ms, step in enumerate(script.split()):
        letters = [each for each in step if each.isalpha()]
        batch = build_batch(
            [DecodedRecord(0, ord(each), None, each.encode()) for each in letters], base_offset=len(log), **producer
        )
        partition, connection = TopicPartition("orders", int("/" in step)), 2 if "2" in step else 1
        if "-" in step:
            refusals.on_refused(partition, batch, ErrorCode.NOT_ENOUGH_REPLICAS, "shop", connection, now_ms)
            continue
        write = Write(
            partition, UUID(int=1), len(log), batch.next_offset, 0, "shop", 1, connection, False, -1, now_ms, now_ms
        )
        log += letters
        found += [log[each.event.offset] for each in refusals.on_stored(LOG, batch, write)]
        if "?" in step:
            refusals.on_unacknowledged(write, batch)
    return "".join(found)


@pytest.mark.parametrize(
    ("script", "overtakers"),
    [
        ("-a b a", "b"),
        ("-a b", "b"),
        ("-a ba", "b"),
        ("-a -b b a", "b"),
        ("-a 2b 2a", "b"),
        ("-a a b", ""),
        ("-ab abc", ""),
        ("-ab -cd a b c d", ""),
        ("-a -ab -abc abc d", ""),
        ("?a -b a b", ""),
        ("?a -a b a", ""),
        ("-b a b", ""),
        ("-a 2b a", ""),
        ("-a /b a", ""),
        ("-a /a b", ""),
    ],
)
def test_overtaking_is_told_from_a_retry(script, overtakers):
    assert play(script) == overtakers


@pytest.mark.parametrize(("script", "overtakers"), [("-a b", "b"), ("-a /a b", "")])
def test_idempotent_retry_may_go_to_another_partition(script, overtakers):
    """kafkajs gives the sequence number of a refused batch to the next one."""
    assert play(script, producer_id=7, producer_epoch=0, base_sequence=0) == overtakers


def test_comparison_ends_if_the_refused_records_never_come():
    others = " ".join(["2" + "b" * 1_000] * (COMPARED_RECORDS_MAX // 1_000))
    assert play(f"-a {others} 2a") == ""
