"""The batches in the response to the fetch of a follower."""

from collections.abc import Sequence

from minikafka.core.records.batch import Batch, check_crc, split_batches
from minikafka.core.wire.fetch import FetchPartitionResponse


def received_batches(fetched: FetchPartitionResponse) -> Sequence[Batch]:
    """Return the batches of a response. Batches that came as bytes are split and checked.

    Raises:
        KafkaError: CORRUPT_MESSAGE.
    """
    if fetched.batches or fetched.records is None or not len(fetched.records):
        return fetched.batches  # type: ignore[return-value]  # in-process they are instances of Batch
    batches = split_batches(fetched.records)
    for batch in batches:
        check_crc(batch)
    return batches
