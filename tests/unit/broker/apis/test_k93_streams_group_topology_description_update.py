"""StreamsGroupTopologyDescriptionUpdate: refused, as by a Kafka without the plugin."""

from __future__ import annotations

from minikafka.core.base.errors import ErrorCode
from tests.support.broker_stub import BrokerStub, code


async def test_descriptions_are_refused() -> None:
    """Members send them only if a heartbeat response asks for it, which it never does."""
    stub = BrokerStub()
    description = {"subtopologies": [], "global_stores": []}
    answer = await stub.ask(93, 0, group_id="g", topology_description=description)
    stub.close()
    assert code(answer) is ErrorCode.UNSUPPORTED_VERSION
    assert "no streams group topology description plugin" in answer.error_message
