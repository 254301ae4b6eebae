"""AlterConfigs: the configs of a resource are replaced as a whole."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

TOPIC, BROKER, LOGGER, METRICS = 2, 4, 8, 16


async def _alter(
    stub: BrokerStub, *resources: tuple[int, str, dict[str, str | None]], version: int = 2, validate_only: bool = False
) -> list[ErrorCode]:
    asked = [
        {
            "resource_type": kind,
            "resource_name": name,
            "configs": [{"name": each, "value": value} for each, value in configs.items()],
        }
        for kind, name, configs in resources
    ]
    answer = await stub.ask(ApiKey.ALTER_CONFIGS, version, resources=asked, validate_only=validate_only)
    return [code(each) for each in answer.responses]


@pytest.mark.parametrize("controller_id", [1, 2])
async def test_alter_configs_resets_omitted_configs(controller_id: int) -> None:
    stub = BrokerStub(controller_id=controller_id)
    await stub.create("t", [[1]], retention_ms="5")
    assert await _alter(stub, (TOPIC, "t", {"segment.ms": "7"}), version=0) == [ErrorCode.NONE]
    assert dict(stub.image.topic_overrides("t")) == {"segment.ms": "7"}
    assert await _alter(stub, (TOPIC, "t", {}), validate_only=True) == [ErrorCode.NONE]
    assert dict(stub.image.topic_overrides("t")) == {"segment.ms": "7"}
    stub.close()


async def test_alter_configs_rejects_invalid_resources_and_still_alters_the_valid_one() -> None:
    """Loggers cannot be replaced, and min.insync.replicas of all brokers cannot be removed."""
    stub = BrokerStub()
    await stub.create("t", [[1]])
    codes = await _alter(
        stub,
        (TOPIC, "nope", {}),
        (LOGGER, "1", {"root": "INFO"}),
        (BROKER, "", {"log.retention.ms": "5"}),
        (BROKER, "1", {"num.partitions": "5"}),
        (METRICS, "s", {"interval.ms": "1000"}),
        (TOPIC, "t", {"retention.ms": None}),
    )
    stub.close()
    assert codes == [
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.INVALID_CONFIG,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.NONE,
        ErrorCode.INVALID_REQUEST,
    ]
    assert stub.image.configs[METRICS, "s"] == {"interval.ms": "1000"}
