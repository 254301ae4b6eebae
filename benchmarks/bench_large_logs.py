"""Can a cluster hold more records than its memory, and how soon is it back after SIGKILL?

Three `minikafka broker` processes store each record three times. The program writes records and
reads them. It kills all brokers at once and starts them again, several times. It waits while they
verify their files, and reads all records again. The brokers run the package of the current
directory, so another checkout can be measured by running this file there.

    python -m benchmarks.bench_large_logs [--megabytes 2000] [--memory 100000000]
"""

import signal
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import click
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

if __package__ in {None, ""}:  # run as a file: make the repository's root importable
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from benchmarks.processes import cpu_seconds, peak_mib, read_bytes, settle
from benchmarks.report import publish, table_of
from benchmarks.systems import free_port, write_bytecode

__all__ = ["main"]

BROKERS = 3
PARTITIONS = 6
RECORD_BYTES = 1_024
TOPIC = "large"
TIMEOUT_S = 600.0
QUIET_S = 3.0
QUIET_BYTES = 1_000_000
"""The verification has ended if no broker reads so much in `QUIET_S`."""


class Cluster:
    """Three brokers with data directories below `root`."""

    def __init__(self, root: Path, memory: int) -> None:
        self._root, self._memory = root, memory
        self._ports = [free_port() for _ in range(2 * BROKERS)]
        self.servers = ",".join(f"127.0.0.1:{port}" for port in self._ports[:BROKERS])
        self.processes: list[subprocess.Popen[str]] = []

    def start(self) -> float:
        """Start all brokers; return the seconds until each of them accepts clients."""
        began = time.monotonic()
        inner = self._ports[BROKERS:]
        voters = ",".join(f"{i}@127.0.0.1:{port}" for i, port in enumerate(inner, start=1))
        self.processes = [
            subprocess.Popen(
                [
                    sys.executable,
                    "-m",
                    "minikafka",
                    "broker",
                    "--node-id",
                    str(i),
                    "--voters",
                    voters,
                    "--listen",
                    f"127.0.0.1:{port}",
                    "--data",
                    str(self._root / str(i)),
                    "--config",
                    f"log.memory.max.bytes={self._memory}",
                ],
                stdout=subprocess.PIPE,
                text=True,
            )
            for i, port in enumerate(self._ports[:BROKERS], start=1)
        ]
        for process in self.processes:
            assert process.stdout is not None
            if not process.stdout.readline().startswith("bootstrap"):
                raise RuntimeError("a broker did not start")
        return time.monotonic() - began

    @property
    def cpu_s(self) -> float:
        """The largest processor time of any broker so far, in seconds."""
        return max(cpu_seconds(process.pid) for process in self.processes)

    @property
    def peak_mib(self) -> float:
        """The largest resident memory of any broker since its start, in MiB."""
        return max(peak_mib(process.pid) for process in self.processes)

    def verified(self) -> tuple[float, float]:
        """Wait until no broker reads files; return the seconds, and the least MB that one read."""
        began = ended = time.monotonic()
        read = [0] * BROKERS
        while time.monotonic() < ended + QUIET_S:
            now = [read_bytes(process.pid) for process in self.processes]
            if sum(now) > sum(read) + QUIET_BYTES:
                read, ended = now, time.monotonic()
            time.sleep(0.1)
        return ended - began, min(read) / 1e6

    def kill(self) -> None:
        """End all brokers at once with SIGKILL."""
        for process in self.processes:
            process.send_signal(signal.SIGKILL)
        for process in self.processes:
            process.wait()

    def close(self) -> None:
        """End all brokers."""
        for process in self.processes:
            settle(process)


def _write(servers: str, count: int) -> float:
    """Write the records with acks=all; return the seconds."""
    admin = AdminClient({"bootstrap.servers": servers})
    admin.create_topics([NewTopic(TOPIC, PARTITIONS, BROKERS)])[TOPIC].result(30)
    failed: list[Any] = []
    producer = Producer({"bootstrap.servers": servers, "acks": "all", "linger.ms": 20})
    began, body = time.monotonic(), bytes(RECORD_BYTES - 8)
    for number in range(count):
        value = number.to_bytes(8) + body
        while True:
            try:
                producer.produce(
                    TOPIC,
                    value,
                    partition=number % PARTITIONS,
                    on_delivery=lambda error, _: failed.append(error) if error else None,
                )
                break
            except BufferError:
                producer.poll(0.1)
        producer.poll(0)
    if producer.flush(TIMEOUT_S) or failed:
        raise RuntimeError(f"{len(failed)} records were not written: {failed[:1]}")
    return time.monotonic() - began


def _read(servers: str, count: int) -> float:
    """Read and check all records; return the seconds."""
    began = time.monotonic()
    reader = Consumer({"bootstrap.servers": servers, "group.id": "reader"})
    reader.assign([TopicPartition(TOPIC, number, 0) for number in range(PARTITIONS)])
    expected = list(range(PARTITIONS))
    left = count
    while left:
        for message in reader.consume(min(left, 10_000), timeout=1):
            if message.error():
                raise KafkaException(message.error())
            partition, value = message.partition(), message.value()
            assert partition is not None
            assert value is not None
            if int.from_bytes(value[:8]) != expected[partition]:
                raise RuntimeError(f"record {expected[partition]} is missing")
            expected[partition] += PARTITIONS
            left -= 1
    reader.close()
    return time.monotonic() - began


@click.command(context_settings={"show_default": True})
@click.option("--megabytes", default=2_000, help="Size of all records.")
@click.option("--memory", default=100_000_000, help="log.memory.max.bytes")
@click.option("--restarts", type=click.IntRange(1), default=3, help="Kills and starts.")
def main(megabytes: int, memory: int, restarts: int) -> None:
    """Write, read, kill, restart, wait for the verification, and read again."""
    count = megabytes * 1_000_000 // RECORD_BYTES
    table = table_of(f"{megabytes:,} MB of records", "seconds", "largest resident memory, MiB")
    starts: list[tuple[float, float]] = []
    write_bytecode()
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="large-logs-")))
        cluster = Cluster(root, memory)
        stack.callback(cluster.close)

        def add(title: str, seconds: float) -> None:
            table.add_row(title, f"{seconds:.1f}", f"{cluster.peak_mib:.0f}")

        cluster.start()
        add("write", _write(cluster.servers, count))
        add("read", _read(cluster.servers, count))
        for _ in range(restarts):
            cluster.kill()
            starts.append((cluster.start(), cluster.cpu_s))
        clock_s, cpu_s = (statistics.median(each) for each in zip(*starts, strict=True))
        add(f"start after SIGKILL, with {cpu_s:.2f} s of processor time for a broker", clock_s)
        seconds, read_mb = cluster.verified()
        add("verify the files in the background", seconds)
        add("read again", _read(cluster.servers, count))
    publish("large-logs", [table], {"starts": starts, "read_from_files_mb": read_mb})


if __name__ == "__main__":
    main()
