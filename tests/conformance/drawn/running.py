"""Both servers of the comparison, each in a process of its own."""

import multiprocessing
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from multiprocessing.connection import Connection

from minikafka import Cluster
from tests.conformance.drawn.applied import AppliedMetadata
from tests.conformance.drawn.play import Pair
from tests.conformance.drawn.server import Server
from tests.conformance.kafka import ApacheKafka
from tests.conformance.oracle import AT_ONCE, FAST_START, KAFKAS

__all__ = ["running_pairs"]

CONFIG = {
    **KAFKAS,
    **AT_ONCE,
    # No broker and no member of a group is given up because the machine is busy.
    **{
        f"group.{kind}.{name}session.timeout.ms": 1_800_000
        for kind in ("consumer", "share", "streams")
        for name in ("max.", "")
    },
    "group.share.max.record.lock.duration.ms": 3_600_000,
    "group.share.record.lock.duration.ms": 3_600_000,
    "broker.session.timeout.ms": 60_000,
    "controller.quorum.fetch.timeout.ms": 20_000,
    # Coordinators of few partitions need less time for each change of the metadata.
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "share.coordinator.state.topic.num.partitions": 3,
    # The records are old; nothing is removed while a program runs.
    "log.retention.ms": -1,
    "log.cleaner.backoff.ms": 36_000_000,
    # An empty record that often proves that the ones before it are applied.
    "metadata.max.idle.interval.ms": 100,
    "max.incremental.fetch.session.cache.slots": 100_000,
    # The names of topics begin with that of their sequence.
    "errors.deadletterqueue.topic.name.prefix": "",
    # Some connections are used rarely.
    "connections.max.idle.ms": 36_000_000,
}

# One thread for each kind of work: a small machine has few processors.
KAFKAS_ONLY = {
    "num.network.threads": 1,
    "num.io.threads": 3,
    "group.coordinator.threads": 1,
    "share.coordinator.threads": 1,
    "metric.reporters": "",
}


def _serve(pipe: Connection, brokers: int) -> None:
    """Run minikafka until the other end of the pipe is closed."""
    with Cluster(brokers=brokers, config=CONFIG) as cluster:
        pipe.send(cluster.bootstrap_servers)
        try:
            pipe.recv()
        except EOFError:
            return


@contextmanager
def running_pairs(brokers: int = 1, kafka: str | None = None, count: int = 1) -> Iterator[list[Pair]]:
    """Start both servers, each in a process of its own; Apache Kafka can run already.

    Yields so many pairs of connections to them.
    """
    with ExitStack() as stack:
        if kafka is None:
            made = ApacheKafka(brokers=brokers, config=CONFIG | KAFKAS_ONLY, java_options=FAST_START)
            kafka = stack.enter_context(made).bootstrap_servers
        near, far = multiprocessing.get_context("spawn").Pipe()
        process = multiprocessing.get_context("spawn").Process(target=_serve, args=(far, brokers), daemon=True)
        process.start()
        far.close()
        stack.callback(process.join, 10)
        stack.callback(near.close)
        ours = near.recv()
        # Apache Kafka shows metadata before it has applied it.
        clusters = [(kafka, AppliedMetadata(shows_first=True)), (ours, AppliedMetadata(shows_first=False))]
        yield [Pair(*(stack.enter_context(closing(Server(*each))) for each in clusters)) for _ in range(count)]
