"""Which records of aborted and committed transactions each isolation level returns."""

import gc

import pytest

from tests.support.transaction_reads import ABORTED, CLIENTS, COMMITTED, ISOLATIONS
lazy from minikafka import Cluster
lazy from tests.support.external import ExternalCluster

pytestmark = [pytest.mark.client, pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")]
SILENCE_S = 0.2


@pytest.mark.wide
@pytest.mark.parametrize("client", CLIENTS)
def test_only_read_uncommitted_returns_aborted_records(
    client: str, cluster: Cluster | ExternalCluster, topic: str
) -> None:
    chosen = CLIENTS[client]
    pytest.importorskip(chosen.module)
    servers = cluster.bootstrap_servers
    chosen.write(servers, topic)
    handed = {isolation: chosen.read(servers, topic, isolation, SILENCE_S) for isolation in ISOLATIONS}
    gc.collect()
    assert handed == {"read_committed": [COMMITTED], "read_uncommitted": [ABORTED, COMMITTED]}
