"""The topics, the offsets and the batches of a checked program's input."""

import sys

import pytest

from minikafka.check.check_options import CheckOptions
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.program_feed import ProgramFeed, advance_log_start_to_input_offset
from minikafka.check.process.program_input import discover_input_topics
from minikafka.cluster.cluster import AsyncCluster
from minikafka.harness.record_reader import InputRecord


@pytest.mark.parametrize(("policy", "offsets"), [("delete", [95, 295, 0]), ("compact", [0, 0, 0])])
async def test_check_writes_input_records_in_batches_from_each_partitions_log_start_offset(
    policy: str, offsets: list[int]
) -> None:
    """A consumer that reads from the start gets the input, and nothing else."""
    records = [InputRecord(f"order-{n}", "orders", n % 3, b"key", b"value") for n in range(12)]
    recorder = StepRecorder(lambda: 0.0, ["orders"])
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders", partitions=3, config={"cleanup.policy": policy})
        for partition in range(3):
            await advance_log_start_to_input_offset(cluster, "orders", partition)
        await ProgramFeed(cluster, recorder, records, ()).write_next_records(len(records))
        assert [recorder.inputs[f"order-{n}"].offset for n in range(3)] == offsets
        assert [each.value for each in cluster.records("orders")] == [b"value"] * 12
        for partition, offset in enumerate(offsets):
            # A broker returns one whole batch, however small the limit is.
            fetched = await cluster.client().fetch("orders", partition, offset, max_bytes=1)
            assert len(fetched.records) == 4


BRIEF = """
import os, sys
from confluent_kafka import Consumer, TopicPartition
with open(sys.argv[1], "a") as starts:
    starts.write("x")
orders = Consumer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "group.id": "g"})
orders.list_topics("orders")
if os.path.getsize(sys.argv[1]) == 4:
    orders.committed([TopicPartition("orders", 0)])
"""


@pytest.mark.long
@pytest.mark.client
async def test_check_discovers_the_input_topic_of_a_program_that_exits_when_idle() -> None:
    """Such a program may end before it asks for its offsets, or directly afterwards."""
    pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")
    options = CheckOptions(program=(sys.executable, "-c", BRIEF, "{dir}/starts"))
    assert await discover_input_topics(options, "1") == {"orders": 3}
