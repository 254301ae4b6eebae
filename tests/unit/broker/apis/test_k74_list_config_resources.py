"""ListConfigResources: what has configs."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

TOPIC, BROKER, LOGGER, METRICS, GROUP = 2, 4, 8, 16, 32


async def _stub() -> BrokerStub:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    resources = [
        {
            "resource_type": kind,
            "resource_name": name,
            "configs": [{"name": config, "config_operation": 0, "value": value}],
        }
        for kind, name, config, value in (
            (METRICS, "s", "interval.ms", "1000"),
            (GROUP, "g", "consumer.session.timeout.ms", "50000"),
        )
    ]
    await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=resources, validate_only=False)
    return stub


async def test_all_resource_types_are_listed_unless_filtered() -> None:
    """Brokers are listed twice: with their configs and with their loggers."""
    stub = await _stub()
    every = await stub.ask(ApiKey.LIST_CONFIG_RESOURCES, 1, resource_types=[])
    chosen = await stub.ask(ApiKey.LIST_CONFIG_RESOURCES, 1, resource_types=[GROUP])
    stub.close()
    brokers = [(kind, str(node)) for kind in (LOGGER, BROKER) for node in (1, 2, 3)]
    assert [(each.resource_type, each.resource_name) for each in every.config_resources] == [
        (GROUP, "g"),
        (METRICS, "s"),
        *brokers,
        (TOPIC, "t"),
    ]
    assert [each.resource_name for each in chosen.config_resources] == ["g"]


async def test_v0_lists_client_metrics_resources_and_unknown_types_are_rejected() -> None:
    """Version 0 has no types."""
    stub = await _stub()
    first = await stub.ask(ApiKey.LIST_CONFIG_RESOURCES, 0)
    odd = await stub.ask(ApiKey.LIST_CONFIG_RESOURCES, 1, resource_types=[GROUP, 99])
    stub.close()
    assert [each.resource_name for each in first.config_resources] == ["s"]
    assert (code(odd), odd.config_resources) == (ErrorCode.UNSUPPORTED_VERSION, ())
