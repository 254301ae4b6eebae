"""Clients find the records and offsets of an imported log directory of Apache Kafka."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from minikafka.cluster.importing.segment_files import ImportRefused
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from tests.conformance.kafka_files import contents
from tests.support.kafka_data import CLEAN, RUNNING, kafka_contents, unpack_kafka_data
from tests.support.processes import HOST, free_ports

CONFIG = {"offsets.retention.minutes": "2147483647"}


@asynccontextmanager
async def brokers(root: Path, count: int, source: Path | None) -> AsyncIterator[str]:
    """Run voters, each with a data directory, and yield their addresses."""
    ports = [int(each) for each in (root / "ports").read_text().split()]
    voters = {number: (HOST, port) for number, port in enumerate(ports[:count], 1)}
    running = [
        StandaloneBroker(
            StandaloneOptions(
                node_id,
                voters,
                listen=(HOST, 0),
                data=root / f"data-{node_id}",
                config=CONFIG,
                import_from=() if source is None else (source,),
            )
        )
        for node_id in voters
    ]
    try:
        await asyncio.gather(*(broker.start() for broker in running))
        await asyncio.gather(*(broker.ready() for broker in running))
        yield ",".join(broker.address for broker in running)
    finally:
        await asyncio.gather(*(broker.stop() for broker in running))


def without_open_transactions(found: Any) -> Any:
    """Leave out the last stable offsets: a transaction that Kafka had open ends after the import."""
    for partition in found["partitions"].values():
        del partition["stable"]
    return found


@pytest.mark.long
@pytest.mark.parametrize(
    ("count", "copy"),
    # The last of three voters that stops waits for a session timeout.
    [(1, RUNNING), pytest.param(3, CLEAN, marks=pytest.mark.long)],
)
@pytest.mark.sampled(2)
async def test_disk_backed_brokers_keep_imported_topics_across_restarts(tmp_path: Path, count: int, copy: str) -> None:
    """They keep them after a restart, also if the option is given again."""
    unpack_kafka_data(tmp_path)
    (tmp_path / "ports").write_text(" ".join(map(str, free_ports(count))))
    stored = without_open_transactions(kafka_contents())
    for source in (tmp_path / copy, tmp_path / copy, None):
        async with brokers(tmp_path, count, source) as bootstrap:
            assert without_open_transactions(await contents(bootstrap)) == stored


async def test_broker_can_import_other_data_after_refusing_to_import_a_damaged_segment(tmp_path: Path) -> None:
    """The next start can import something else."""
    unpack_kafka_data(tmp_path)
    segment = tmp_path / CLEAN / "orders-0" / f"{4:020}.log"
    segment.write_bytes(b"damaged" * 20)
    (tmp_path / "ports").write_text(str(free_ports(1)[0]))
    with pytest.raises(ImportRefused, match="is damaged"):
        async with brokers(tmp_path, 1, tmp_path / CLEAN):
            pass
    async with brokers(tmp_path, 1, tmp_path / RUNNING) as bootstrap:
        assert (await contents(bootstrap))["committed"] == [10, 11]
