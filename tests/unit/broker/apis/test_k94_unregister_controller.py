"""UnregisterController: rejected requests."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


async def test_active_or_unknown_controller_cannot_be_unregistered() -> None:
    """The messages are Kafka's."""
    stub = BrokerStub()
    own = await stub.ask(ApiKey.UNREGISTER_CONTROLLER, 0, controller_id=1)
    unknown = await stub.ask(ApiKey.UNREGISTER_CONTROLLER, 0, controller_id=9)
    stub.close()
    assert code(own) is ErrorCode.INVALID_REQUEST
    assert own.error_message == "Controller cannot unregister itself while it is active."
    assert code(unknown) is ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    assert unknown.error_message == "Controller ID 9 is not currently registered."
