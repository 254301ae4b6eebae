"""AllocateProducerIds: blocks that never overlap."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


async def test_producer_id_blocks_are_consecutive_across_brokers() -> None:
    stub = BrokerStub()
    blocks = []
    for broker_id in (1, 2):
        epoch = stub.image.brokers[broker_id].broker_epoch
        answer = await stub.ask(ApiKey.ALLOCATE_PRODUCER_IDS, 0, broker_id=broker_id, broker_epoch=epoch)
        assert code(answer) == ErrorCode.NONE
        blocks.append((answer.producer_id_start, answer.producer_id_len))
    stub.close()
    assert blocks == [(0, 1000), (1000, 1000)]


async def test_stale_broker_epoch_gets_no_producer_id_block() -> None:
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.ALLOCATE_PRODUCER_IDS, 0, broker_id=1, broker_epoch=999)
    stub.close()
    assert (code(answer), answer.producer_id_len) == (ErrorCode.STALE_BROKER_EPOCH, 0)
