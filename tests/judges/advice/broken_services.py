"""Services with one ordinary mistake each."""

from collections.abc import Mapping
from typing import NamedTuple


class Service(NamedTuple):
    """How a service copies orders to a topic or to an HTTP server. The defaults describe a right service.

    Args:
        auto_commit: the client commits by itself. With kafka-go, the service calls `ReadMessage`.
        commit: the service commits `before` or `after` it writes a result, or `never`.
        commit_interval_s: the `CommitInterval` of kafka-go.
        offset_step: what the service adds to the offset of a record when it commits.
        waits: the service waits for each write. With confluent-kafka, it calls `flush(5)`.
        checks: the service exits if a write that it waits for has failed.
        delays_rebalance: with aiokafka, `on_partitions_revoked` waits for the running order.
    """

    client: str
    sink: str
    has_group: bool = True
    start: str = "earliest"
    auto_commit: bool = False
    commit: str = "after"
    commit_interval_s: int = 0
    offset_step: int = 1
    waits: bool = True
    checks: bool = True
    acks: str = "all"
    delays_rebalance: bool = True


SERVICES: Mapping[str, Service] = {
    "confluent-ignores-reports": Service("confluent-kafka", "topic", checks=False),
    "confluent-auto-commits": Service("confluent-kafka", "http", auto_commit=True, commit="never"),
    "confluent-never-flushes": Service("confluent-kafka", "topic", waits=False, checks=False),
    "kafka-python-has-no-group": Service(
        "kafka-python", "http", has_group=False, start="latest", auto_commit=True, commit="never"
    ),
    "kafka-python-commits-first": Service("kafka-python", "http", commit="before"),
    "kafka-python-drops-futures": Service("kafka-python", "topic", waits=False),
    "aiokafka-has-no-group": Service(
        "aiokafka", "http", has_group=False, start="latest", auto_commit=True, commit="never", delays_rebalance=False
    ),
    "aiokafka-swallows-errors": Service("aiokafka", "topic", checks=False),
    "aiokafka-commits-one-behind": Service("aiokafka", "http", offset_step=0),
    "kafkajs-forgets-await": Service("kafkajs", "http", auto_commit=True, commit="never", waits=False),
    "kafkajs-commits-first": Service("kafkajs", "http", commit="before"),
    "kafka-go-reads-messages": Service("kafka-go", "http", auto_commit=True, commit="never"),
    "kafka-go-commits-each-second": Service("kafka-go", "http", auto_commit=True, commit="never", commit_interval_s=1),
    "kafka-go-needs-no-acks": Service("kafka-go", "topic", acks="0"),
}
