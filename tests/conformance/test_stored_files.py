"""Apache Kafka reads the partition directories that a broker of minikafka writes."""

import asyncio
import re
import shutil
from pathlib import Path
from typing import Any

import pytest

from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from minikafka.core.log.files.offset_checkpoints import decode_offset_checkpoint, encode_offset_checkpoint
from tests.conformance.java_tools import Tools
from tests.conformance.kafka import missing_tools
from tests.conformance.kafka_files import CONFIG, RestartableKafka, contents, create_topics, fill
from tests.support.processes import HOST, free_ports

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]
LITTLE_MEMORY = {"log.memory.max.bytes": 1000}
"""With more memory, a broker writes no `.snapshot` files for logs as small as these."""
LABEL = "partition.metadata"
LOG_STARTS = "log-start-offset-checkpoint"
GAP = re.compile(r"Non-consecutive offsets in |  -?\d+ is followed by \d+$")
"""What the tool prints of compacted logs, and of each file that does not begin with offset 0."""
KNOWN = (".log", ".index", ".timeindex", ".txnindex", ".snapshot")
"""The suffixes of the files in a partition directory that `kafka-dump-log` reads."""


async def _write(data: Path) -> Any:
    """Run a broker with a data directory, and return what clients found in it."""
    broker = StandaloneBroker(
        StandaloneOptions(
            1,
            {1: (HOST, free_ports(1)[0])},
            listen=(HOST, 0),
            data=data,
            config={name: str(value) for name, value in (CONFIG | LITTLE_MEMORY).items()},
        )
    )
    await broker.start()
    try:
        await broker.ready()
        await create_topics(broker.address)
        await fill(broker.address)
        return await contents(broker.address)
    finally:
        await broker.stop()


@pytest.fixture(scope="module")
def written(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Any]:
    """The data directory of a broker that has shut down, and its contents."""
    data = tmp_path_factory.mktemp("data")
    return data, asyncio.run(_write(data))


def test_kafka_dump_log_reads_every_file_written_by_minikafka(written: tuple[Path, Any]) -> None:
    """It finds no damage, and no index that contradicts the log."""
    data, stored = written
    files = [str(path) for path in sorted(data.rglob("*")) if path.name.endswith(KNOWN)]
    assert {Path(name).suffix for name in files} == set(KNOWN)
    with Tools() as tools:
        dumped = tools.run("DumpLogSegments", "--deep-iteration", "--files", ",".join(files))
    complaints = [line for line in dumped.err.splitlines() if not GAP.match(line)]
    assert (dumped.status, complaints) == (0, [])
    assert dumped.out.count("Dumping ") == len(files)
    records = sum(len(each["records"]) for each in stored["partitions"].values())
    assert dumped.out.count("| offset:") > records


def test_apache_kafka_serves_partition_files_written_by_minikafka(written: tuple[Path, Any]) -> None:
    """A broker with topics of the same names gets the files instead of its own."""
    data, stored = written
    with RestartableKafka(config=CONFIG) as kafka:
        asyncio.run(create_topics(kafka.bootstrap_servers))
        asyncio.run(contents(kafka.bootstrap_servers))  # this creates __consumer_offsets
        kafka.shut_down()
        starts = {}
        for own in kafka.data.glob("*-[0-9]"):
            ours = data / own.name
            if own.name.startswith("__cluster_metadata") or not ours.exists():
                continue
            label = (own / LABEL).read_bytes()
            shutil.rmtree(own)
            shutil.copytree(ours, own)
            (own / LABEL).write_bytes(label)
            if (ours / LOG_STARTS).exists():
                starts |= decode_offset_checkpoint((ours / LOG_STARTS).read_text(), own.name)
        (kafka.data / LOG_STARTS).write_text(encode_offset_checkpoint(starts))
        kafka.start_again()
        assert asyncio.run(contents(kafka.bootstrap_servers)) == stored
