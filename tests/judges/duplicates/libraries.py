"""What each client library can do."""

from typing import NamedTuple


class Library(NamedTuple):
    """The defaults are the abilities of the Java client.

    Args:
        hash: how it chooses the partition of a key.
        limits_retries: it has a setting for the number of retries.
        orders: the harmless orders that its consumer obeys.
        notices_stall: a member that stops polling loses its partitions without a rebalance for another reason.
    """

    hash: str = "murmur2"
    has_idempotence: bool = True
    limits_retries: bool = True
    protocols: tuple[str, ...] = ("classic",)
    orders: tuple[str, ...] = ("pause", "seek", "resubscribe")
    notices_stall: bool = True
    knows_transactions: bool = True


LIBRARIES = {
    "confluent": Library("crc32", protocols=("classic", "consumer")),
    "aiokafka": Library(limits_retries=False),
    "kafka-python": Library(),
    "kafkajs": Library(orders=("pause", "seek")),
    "java": Library(protocols=("classic", "consumer")),
    "sarama": Library("fnv1a", orders=("pause",), notices_stall=False),
    "kafka-go": Library("fnv1a", has_idempotence=False, orders=(), notices_stall=False, knows_transactions=False),
}


def abilities(library):
    """Return what one of these libraries can do, or the simulator's pipelining producer."""
    return LIBRARIES.get(library, Library())
