"""GetTelemetrySubscriptions and PushTelemetry, and when clients learn of them."""

from datetime import timedelta

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

METRICS = 16
SUBSCRIPTION = {
    "resource_type": METRICS,
    "resource_name": "s",
    "configs": [{"name": "metrics", "value": "a."}, {"name": "interval.ms", "value": "1000"}],
}


async def test_broker_advertises_telemetry_apis_and_accepts_metrics_once_a_subscription_exists() -> None:
    """A broker without subscriptions does not list the requests, and asks for nothing."""
    stub = BrokerStub()
    before = await stub.ask(ApiKey.API_VERSIONS, 4, client_software_name="x", client_software_version="1")
    empty = await stub.ask(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, 0, client_instance_id=None)
    assert (empty.requested_metrics, empty.push_interval) == ((), timedelta(minutes=5))
    await stub.ask(ApiKey.ALTER_CONFIGS, 2, resources=[SUBSCRIPTION], validate_only=False)
    after = await stub.ask(ApiKey.API_VERSIONS, 4, client_software_name="x", client_software_version="1")
    new = {each.api_key for each in after.api_keys} - {each.api_key for each in before.api_keys}
    assert new == {71, 72}
    found = await stub.ask(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, 0, client_instance_id=None)
    assert (found.requested_metrics, found.push_interval) == (("a.",), timedelta(seconds=1))
    pushed = await stub.ask(
        ApiKey.PUSH_TELEMETRY,
        0,
        client_instance_id=found.client_instance_id,
        subscription_id=found.subscription_id,
        terminating=False,
        compression_type=0,
        metrics=b"x",
    )
    refused = await stub.ask(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, 0, client_instance_id=found.client_instance_id)
    stub.close()
    assert code(pushed) is ErrorCode.NONE
    assert [each.payload for each in stub.telemetry.pushed] == [b"x"]
    assert code(refused) is ErrorCode.THROTTLING_QUOTA_EXCEEDED
