"""StreamsGroupTopologyDescriptionUpdate: refused, as by a Kafka without the plugin."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


async def test_topology_description_update_is_unsupported() -> None:
    """Members send them only if a heartbeat response asks for it, which it never does."""
    stub = BrokerStub()
    description = {"subtopologies": [], "global_stores": []}
    answer = await stub.ask(
        ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, 0, group_id="g", topology_description=description
    )
    stub.close()
    assert code(answer) is ErrorCode.UNSUPPORTED_VERSION
    assert "no streams group topology description plugin" in answer.error_message
