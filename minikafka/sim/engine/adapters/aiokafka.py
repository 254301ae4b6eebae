"""Adapter for aiokafka: replaces four of its names while a run lasts.

Tested with aiokafka 0.12 to 0.15. The tests of this module fail if a release moves a name.
"""

import gc
import sys
import zlib
from functools import partial
from types import ModuleType
from typing import Any, override

lazy import aiokafka
lazy import aiokafka.conn

from minikafka.sim.engine.import_watch import adapt_module_once_loaded
lazy from minikafka.sim.engine.loop import SimLoop
lazy from minikafka.sim.engine.plugs import Patches


def make_aiokafka_deterministic(loop: SimLoop, patches: Patches) -> None:
    """Give records virtual timestamps, and give sets of aiokafka's tuples a fixed order."""
    adapt_module_once_loaded(
        "aiokafka.producer.message_accumulator", partial(_patch_record_timestamps, loop, patches), patches
    )
    adapt_module_once_loaded("aiokafka.structs", partial(_patch_hashes, patches), patches)
    adapt_module_once_loaded("aiokafka.producer.producer", partial(_count_client_ids, patches), patches)


def _patch_hashes(patches: Patches, structs: ModuleType) -> None:
    if sys.flags.hash_randomization:
        # Sets of partitions iterate in the order of salted string hashes. Without salt, as
        # in a worker, the order is fixed already, and the built-in hash is faster.
        patches.patch_function_in_run(structs.TopicPartition, "__hash__", _partition_hash)
    # `ClusterMetadata.brokers()` is a set of these tuples. A fixed order also keeps
    # the seeds that users have noted.
    patches.patch_function_in_run(structs.BrokerMetadata, "__hash__", _broker_hash)


def _count_client_ids(patches: Patches, producer: ModuleType) -> None:
    _ClientIdCounter(producer.AIOKafkaProducer, patches)


class _ClientIdCounter:
    """Replaces the number from which aiokafka builds client ids, so that each run counts from 0."""

    def __init__(self, producer_class: Any, patches: Patches) -> None:
        self._patches = patches
        self._counts = {True: 0, False: producer_class._PRODUCER_CLIENT_ID_SEQUENCE}  # by `is_in_run`
        producer_class._PRODUCER_CLIENT_ID_SEQUENCE = self
        patches.add_undo_callback(lambda: setattr(producer_class, "_PRODUCER_CLIENT_ID_SEQUENCE", self._counts[False]))

    def __iadd__(self, step: int) -> _ClientIdCounter:
        self._counts[self._patches.is_in_run()] += step
        return self

    @override
    def __str__(self) -> str:
        return str(self._counts[self._patches.is_in_run()])


def mark_clients_closed(loop: SimLoop) -> None:
    """Mark the clients of a run that has ended as closed.

    The result of a run can refer to its clients, for example in a traceback. The clients would
    warn that they are unclosed when the result is freed, perhaps in another test.
    """
    if "aiokafka" not in sys.modules:
        return
    kinds: list[type] = [aiokafka.conn.AIOKafkaConnection, aiokafka.AIOKafkaConsumer, aiokafka.AIOKafkaProducer]
    for kind in kinds:  # the list grows meanwhile
        kinds += kind.__subclasses__()
    # An instance refers to its class. Objects from before the run are omitted, because they are frozen.
    # The references of `get_objects` would break a tuple that another thread is building.
    for client in gc.get_referrers(*kinds):
        # `isinstance` would run the code of proxies.
        if type(client) in kinds and getattr(client, "_loop", None) is loop:
            # Clients check `_closed`, and connections check `_reader`.
            client._closed = True
            client._reader = None


def _patch_record_timestamps(loop: SimLoop, patches: Patches, module: ModuleType) -> None:
    """Pass a virtual timestamp to the compiled record builders, which read the C clock."""
    real = module.BatchBuilder.append

    def append_with_virtual_timestamp(self: Any, *, timestamp: int | None, **kw: Any) -> Any:
        if timestamp is None:
            timestamp = loop.wall_ns() // 1_000_000
        return real(self, timestamp=timestamp, **kw)

    patches.patch_function_in_run(module.BatchBuilder, "append", append_with_virtual_timestamp)


_topic_hashes: dict[str, int] = {}


def _partition_hash(partition: Any) -> int:
    topic, number = partition
    known = _topic_hashes.get(topic)
    if known is None:
        known = _topic_hashes[topic] = zlib.crc32(topic.encode()) * 1_000_003
    return known + int(number)


def _broker_hash(broker: Any) -> int:
    return zlib.crc32(repr(tuple(broker)).encode())
