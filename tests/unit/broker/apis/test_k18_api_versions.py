"""ApiVersions: version ranges, features and request validation."""

import pytest

from minikafka.broker.apis.k18_api_versions import unsupported_version_response
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.releases import get_release
from minikafka.core.wire.shapes import build_response
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import CLUSTER_ID, BrokerStub, code


@pytest.mark.parametrize("version", [0, 2, 3, 4, 5])
async def test_api_versions_lists_the_client_apis_of_the_release(version: int) -> None:
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.API_VERSIONS, version, client_software_name="a", client_software_version="1")
    stub.close()
    listed = [(each.api_key, each.min_version, each.max_version) for each in answer.api_keys]
    assert code(answer) == ErrorCode.NONE
    assert listed == list(get_release().listed)
    assert (0, 0, 13) in listed, "Produce is listed from 0 on for librdkafka before 2.11"
    assert 63 not in [key for key, _, _ in listed]


@pytest.mark.parametrize("version", [3, 4])
async def test_api_versions_reports_the_default_feature_levels(version: int) -> None:
    """Features with the lowest level 0 are listed for newer clients only (KAFKA-17492)."""
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.API_VERSIONS, version, client_software_name="a", client_software_version="1")
    stub.close()
    supported = {f.name: (f.min_version, f.max_version) for f in answer.supported_features}
    finalized = {f.name: f.max_version_level for f in answer.finalized_features}
    assert supported.pop("metadata.version") == (7, 33)
    assert supported.get("transaction.version") == (None if version == 3 else (0, 2))
    assert finalized["metadata.version"] == 33
    assert finalized["transaction.version"] == 2
    assert answer.finalized_features_epoch == stub.image.offset - 1


async def test_api_versions_reports_no_feature_levels_when_emulating_kafka_2_8() -> None:
    """Kafka 2.8 with ZooKeeper has no epoch either."""
    stub = BrokerStub(release="2.8")
    answer = await stub.ask(ApiKey.API_VERSIONS, 3, client_software_name="a", client_software_version="1")
    stub.close()
    assert (answer.supported_features, answer.finalized_features) == ((), ())
    assert answer.finalized_features_epoch == 0
    assert [(e.min_version, e.max_version) for e in answer.api_keys if e.api_key == 18] == [(0, 3)]


@pytest.mark.parametrize(
    ("name", "software_version", "want"),
    [
        ("apache-kafka-java", "4.1.1", ErrorCode.NONE),
        ("a", "1", ErrorCode.NONE),
        ("", "1", ErrorCode.INVALID_REQUEST),
        ("a", "", ErrorCode.INVALID_REQUEST),
        ("-a", "1", ErrorCode.INVALID_REQUEST),
        ("a", "1.", ErrorCode.INVALID_REQUEST),
        ("a b", "1", ErrorCode.INVALID_REQUEST),
        ("a\n", "1", ErrorCode.INVALID_REQUEST),
        ("ä", "1", ErrorCode.INVALID_REQUEST),
    ],
)
async def test_invalid_client_software_name_or_version_is_rejected(
    name: str, software_version: str, want: ErrorCode
) -> None:
    """Name and version consist of letters, digits, dots and dashes, with neither at an end."""
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.API_VERSIONS, 3, client_software_name=name, client_software_version=software_version)
    stub.close()
    assert code(answer) == want
    assert bool(answer.api_keys) == (want is ErrorCode.NONE)


def test_unsupported_version_response_lists_the_supported_range() -> None:
    answer = build_response(ApiKey.API_VERSIONS, 0, unsupported_version_response(get_release("4.3")))
    assert code(answer) == ErrorCode.UNSUPPORTED_VERSION
    assert [(e.api_key, e.min_version, e.max_version) for e in answer.api_keys] == [(18, 0, 4)]


@pytest.mark.parametrize(
    ("cluster_id", "node_id", "want"),
    [
        (None, -1, ErrorCode.NONE),
        (CLUSTER_ID, 1, ErrorCode.NONE),
        (CLUSTER_ID, 2, ErrorCode.REBOOTSTRAP_REQUIRED),
        ("other", 1, ErrorCode.REBOOTSTRAP_REQUIRED),
        (CLUSTER_ID, -1, ErrorCode.INVALID_REQUEST),
        (None, 1, ErrorCode.INVALID_REQUEST),
    ],
)
async def test_wrong_cluster_or_node_id_gets_rebootstrap_required(
    cluster_id: str | None, node_id: int, want: ErrorCode
) -> None:
    """An address can belong to another cluster after a while (KIP-1242)."""
    stub = BrokerStub()
    names = {"client_software_name": "a", "client_software_version": "1"}
    answer = await stub.ask(ApiKey.API_VERSIONS, 5, cluster_id=cluster_id, node_id=node_id, **names)
    stub.close()
    assert code(answer) == want
