"""Each emulated release lists the APIs, versions and features of the real broker."""

from typing import Any

import pytest

from minikafka import Cluster
from minikafka.core.wire.releases import RELEASES, get_release
from minikafka.core.wire.versions import ApiKey
from tests.conformance.kafka import KAFKA_VERSION, ApacheKafka, missing_tools
from tests.conformance.oracle import FAST_START
from tests.conformance.raw_client import RawClient
from tests.conformance.zookeeper_kafka import ZooKeeperKafka

pytestmark = pytest.mark.conformance

PATCHES = {
    "2.8": "2.8.2",
    "3.0": "3.0.2",
    "3.1": "3.1.2",
    "3.2": "3.2.3",
    "3.3": "3.3.2",
    "3.4": "3.4.1",
    "3.5": "3.5.2",
    "3.6": "3.6.2",
    "3.7": "3.7.2",
    "3.8": "3.8.1",
    "3.9": "3.9.2",
    "4.0": "4.0.2",
    "4.1": "4.1.2",
    "4.2": "4.2.2",
    "4.3": "4.3.2",
    "4.4": KAFKA_VERSION,
}


def _listed(bootstrap_servers: str, version: int) -> dict[str, Any]:
    """Return what a broker lists, without the order of the features, which is that of a hash map."""
    with RawClient.to(bootstrap_servers) as client:
        answer = client.send(
            ApiKey.API_VERSIONS, version, client_software_name="conformance", client_software_version="1"
        )
    return {
        "apis": [(each.api_key, each.min_version, each.max_version) for each in answer.api_keys],
        "supported": {each.name: (each.min_version, each.max_version) for each in answer.supported_features},
        "finalized": {each.name: each.max_version_level for each in answer.finalized_features},
    }


@pytest.mark.parametrize("name", RELEASES)
def test_emulated_release_advertises_the_same_apis_and_features_as_the_real_broker(name: str) -> None:
    """Fetches the jars of the release on first use."""
    lacking = missing_tools()
    if lacking is not None:
        pytest.skip(f"{lacking} is not installed")
    version = min(4, get_release(name).served[18][-1])
    patch = PATCHES[name]
    real = (
        ZooKeeperKafka(java_options=FAST_START, version=patch)
        if name < "3.3"
        else ApacheKafka(java_options=FAST_START, version=patch)
    )
    with real as kafka:
        expected = _listed(kafka.bootstrap_servers, version)
    with Cluster(brokers=1, version=name) as cluster:
        assert _listed(cluster.bootstrap_servers, version) == expected
