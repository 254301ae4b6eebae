"""Real clients that write at a constant rate."""

from __future__ import annotations

from typing import Any

import pytest

from minikafka import Cluster
from minikafka.bench.loads import Load, SendLog


@pytest.mark.client
def test_producer_whose_sender_has_died_is_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    """A reset connection ends aiokafka's sender task; the load continues with a new producer."""
    client = pytest.importorskip("aiokafka.client").AIOKafkaClient
    send, requests = client.send, iter(range(1_000_000))

    async def sometimes_reset(self: Any, node: int, request: Any, **more: Any) -> Any:
        if type(request).__name__.startswith("Produce") and next(requests) == 5:
            raise ConnectionResetError
        return await send(self, node, request, **more)

    monkeypatch.setattr(client, "send", sometimes_reset)
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("t")
        log = SendLog("t", 0, 0)
        load = Load("aiokafka", cluster.bootstrap_servers, log, 500)
        load.start()
        try:
            cluster.wait_until(lambda: any(each.send.outcome == "info" for each in log.sends))
            heard = len(log.acknowledged)
            cluster.wait_until(lambda: len(log.acknowledged) > heard + 50)
        finally:
            load.stop()
    assert 0 < len(log.acknowledged) < len(log.sends)
