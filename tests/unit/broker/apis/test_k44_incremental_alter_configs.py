"""IncrementalAlterConfigs: what the asked broker refuses, and what the controller does."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

TOPIC, BROKER, LOGGER, GROUP = 2, 4, 8, 32
SET, DELETE, APPEND = 0, 1, 2
Change = tuple[int, str, list[tuple[str, int, str | None]]]


async def alter(
    stub: BrokerStub, *changes: Change, version: int = 1, validate_only: bool = False
) -> list[tuple[str, ErrorCode]]:
    """Return (resource name, error code) for (type, name, [(config, operation, value)])."""
    resources = [
        {
            "resource_type": kind,
            "resource_name": name,
            "configs": [
                {"name": config, "config_operation": operation, "value": value} for config, operation, value in configs
            ],
        }
        for kind, name, configs in changes
    ]
    answer = await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, version, resources=resources, validate_only=validate_only)
    stub.close()
    return [(each.resource_name, code(each)) for each in answer.responses]


@pytest.mark.parametrize("controller_id", [1, 2])
async def test_each_resource_gets_its_own_result_in_request_order(controller_id: int) -> None:
    stub = BrokerStub(controller_id=controller_id)
    await stub.create("t", [[1]])
    codes = await alter(
        stub,
        (TOPIC, "nope", [("retention.ms", SET, "1")]),
        (TOPIC, "t", [("retention.ms", SET, "7"), ("cleanup.policy", APPEND, "compact")]),
        (GROUP, "g", [("consumer.session.timeout.ms", SET, "1")]),
        (BROKER, "1", [("log.retention.ms", SET, "5")]),
        (TOPIC, "null", [("retention.ms", SET, None)]),
    )
    assert codes == [
        ("nope", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        ("t", ErrorCode.NONE),
        ("g", ErrorCode.INVALID_CONFIG),
        ("1", ErrorCode.NONE),
        ("null", ErrorCode.INVALID_REQUEST),
    ]
    config = stub.image.topic_config("t")
    assert (config.retention_ms, config.cleanup_policy) == (7, ("delete", "compact"))
    assert stub.image.broker_overrides(1)["log.retention.ms"] == "5"


async def test_altered_topic_config_is_applied_to_the_partition_log() -> None:
    """A leader goes by the new config as soon as it is applied."""
    stub = BrokerStub()
    await stub.create("t", [[1]])
    await alter(stub, (TOPIC, "t", [("max.message.bytes", SET, "10")]), version=0)
    assert stub.hosted("t").log.config.max_message_bytes == 10
    await alter(stub, (TOPIC, "t", [("max.message.bytes", DELETE, None)]))
    assert stub.hosted("t").log.config.max_message_bytes == 1048588


@pytest.mark.parametrize("validate_only", [False, True])
async def test_invalid_value_leaves_all_configs_of_its_resource_unchanged(validate_only: bool) -> None:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    bad = (TOPIC, "t", [("segment.ms", SET, "5"), ("retention.ms", SET, "x")])
    codes = await alter(stub, bad, validate_only=validate_only)
    assert codes == [("t", ErrorCode.INVALID_CONFIG)]
    assert stub.image.topic_overrides("t") == {}


async def test_validate_only_changes_no_config() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    good = (TOPIC, "t", [("retention.ms", SET, "5")])
    assert await alter(stub, good, validate_only=True) == [("t", ErrorCode.NONE)]
    assert stub.image.topic_overrides("t") == {}


async def test_duplicate_resource_is_rejected_in_both_entries() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    change = (TOPIC, "t", [("retention.ms", SET, "5")])
    assert await alter(stub, change, change) == [("t", ErrorCode.INVALID_REQUEST)] * 2
    assert stub.image.topic_overrides("t") == {}


@pytest.mark.parametrize("controller_id", [1, 2])
@pytest.mark.parametrize("name", ["2", "9", "x"])
async def test_altering_another_brokers_config_is_rejected(controller_id: int, name: str) -> None:
    stub = BrokerStub(controller_id=controller_id)
    change = (BROKER, name, [("log.retention.ms", SET, "5")])
    assert await alter(stub, change) == [(name, ErrorCode.INVALID_REQUEST)]
    assert stub.forwarded == []


async def test_controller_accepts_a_forwarded_broker_config_change() -> None:
    stub = BrokerStub(node_id=2, controller_id=1)
    change = (BROKER, "2", [("log.retention.ms", SET, "5")])
    assert await alter(stub, change) == [("2", ErrorCode.NONE)]
    assert stub.forwarded == [44]
    assert stub.image.broker_overrides(2)["log.retention.ms"] == "5"


async def test_logger_and_unknown_resource_changes_are_not_forwarded_to_the_controller() -> None:
    stub = BrokerStub(controller_id=2)
    await alter(stub, (99, "m", []), (LOGGER, "1", []))
    assert stub.forwarded == []
