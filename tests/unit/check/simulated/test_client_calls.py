"""A simulated check knows what each public method of aiokafka's clients means for it."""

import pytest

pytest.importorskip("aiokafka")

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.producer.message_accumulator import BatchBuilder

from minikafka.check.simulated.client_calls import INTERCEPTED

CALL_AN_INTERCEPTED_METHOD = "__anext__ send_and_wait"
SEEN_BY_THE_BROKERS = """
    __aenter__ __aexit__ start stop assign subscribe unsubscribe flush
    transaction begin_transaction commit_transaction abort_transaction send_offsets_to_transaction
"""
NEITHER_WRITE_NOR_READ_NOR_COMMIT = """
    __aiter__ assignment subscription topics partitions_for partitions_for_topic committed position highwater
    last_stable_offset last_poll_timestamp offsets_for_times beginning_offsets end_offsets pause paused resume
    create_batch close closed size record_count
"""


@pytest.mark.parametrize("kind", [AIOKafkaConsumer, AIOKafkaProducer, BatchBuilder])
def test_every_public_method_of_aiokafka_is_classified(kind):
    """If this fails after an upgrade of aiokafka, intercept the new method, or add it to one of the lists."""
    public = {name for name in dir(kind) if name.startswith("__a") or not name.startswith("_")}
    others = f"{CALL_AN_INTERCEPTED_METHOD} {SEEN_BY_THE_BROKERS} {NEITHER_WRITE_NOR_READ_NOR_COMMIT}".split()
    assert public - {"__annotations__", "__annotate_func__"} - INTERCEPTED[kind].keys() - set(others) == set()
