"""The argument `hosts` lets clients reach a cluster's schema registry under other names."""

from contextlib import closing
from http.client import HTTPConnection

import pytest

from minikafka import Cluster


@pytest.mark.kafka(brokers=1, schema_registry=True, hosts=["Registry.example"])
@pytest.mark.realtime
def test_registry_serves_only_the_allowed_host_names(kafka: Cluster) -> None:
    """Host names ignore the letter case."""

    def status(host: str) -> int:
        address = kafka.schema_registry_url.removeprefix("http://")
        with closing(HTTPConnection(address)) as connection:
            connection.request("GET", "/subjects", headers={"Host": host})
            return connection.getresponse().status

    assert (status("registry.example:8081"), status("other.example:8081")) == (200, 403)


@pytest.mark.parametrize(
    ("hosts", "has_registry", "error", "message"),
    [
        (["registry"], False, ValueError, "add schema_registry=True"),
        (["registry:8081"], True, ValueError, "without a port"),
        ("registry", True, TypeError, "hosts must be a list of strings"),
    ],
)
def test_allowed_hosts_list_is_rejected_if_malformed_or_if_the_schema_registry_is_disabled(
    hosts, has_registry, error, message
) -> None:
    """The message names the fix."""
    with pytest.raises(error, match=message):
        Cluster(schema_registry=has_registry, hosts=hosts)
