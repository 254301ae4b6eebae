"""The connections of an `ExistingCluster`."""

import pytest

from minikafka import Cluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster

pytestmark = pytest.mark.realtime


def test_external_cluster_client_reconnects_after_a_lost_connection() -> None:
    """A lost connection fails one request, and is not used for the next one."""
    with Cluster(2) as own, ExistingCluster(own.bootstrap_servers, pytest.fail) as existing:
        existing.create_topic("orders", replication_factor=1)
        own.reassign("orders", 0, [2])
        existing.wait_until(lambda: existing.produce("orders", "tea"))
        own.lose_response("Produce")
        with pytest.raises(ConnectionError, match="closed the connection"):
            existing.produce("orders", "milk")
        assert existing.produce("orders", "bread")[0].offset == 2
