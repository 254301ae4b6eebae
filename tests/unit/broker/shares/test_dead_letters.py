"""The dead-letter topics of share groups: what goes there, and when nothing can."""

import pytest

from minikafka.core.metadata.image import GROUP_RESOURCE, TOPIC_RESOURCE
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub
from tests.support.share_stub import acknowledge, fetch, join, sharing

pytestmark = pytest.mark.realtime

ACCEPT, REJECT = 1, 3
LETTERS = "dlq.t"


async def configure(stub: BrokerStub, kind: int, name: str, **configs: str) -> None:
    """Set configs of a group or topic, by names with underscores."""
    changes = [
        {"name": each.replace("_", "."), "config_operation": 0, "value": value} for each, value in configs.items()
    ]
    resource = {"resource_type": kind, "resource_name": name, "configs": changes}
    answer = await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=False)
    assert answer.responses[0].error_code == 0, answer.responses[0].error_message


async def rejecting(stub: BrokerStub) -> list[DecodedRecord]:
    """Reject the first of two records, and return the records of the dead-letter topic."""
    await join(stub)
    await fetch(stub, 0)
    stub.append("t", 5, 6)
    await fetch(stub, 1)
    answer = await acknowledge(stub, 2, (0, 1, REJECT, ACCEPT))
    assert answer.responses[0].partitions[0].error_code == 0
    await stub.run_spawned()
    if LETTERS not in stub.image.topics:
        return []
    return [*decode_records(batch) for batch in stub.hosted(LETTERS).log.batches()]


def is_archived(stub: BrokerStub) -> bool:
    """Return True if the group has finished both records."""
    [live] = stub.shares._runners.values()
    assert live.share is not None
    return live.share.start_offset == 2


@pytest.mark.parametrize("copies", [True, False])
async def test_rejected_record_is_written_to_the_dead_letter_topic(copies: bool) -> None:
    """With Kafka's headers, and with key and value if the group copies them."""
    stub = await sharing()
    await stub.create(LETTERS, [[1]])
    await configure(stub, TOPIC_RESOURCE, LETTERS, errors_deadletterqueue_group_enable="true")
    copy = {"errors_deadletterqueue_copy_record_enable": str(copies).lower()}
    await configure(stub, GROUP_RESOURCE, "g", errors_deadletterqueue_topic_name=LETTERS, **copy)
    [letter] = await rejecting(stub)
    done = is_archived(stub)
    source = decode_records(next(iter(stub.hosted("t").log.batches())))[0]
    stub.close()
    assert done
    assert (letter.key, letter.value) == ((source.key, source.value) if copies else (None, None))
    assert dict(letter.headers) == {
        "__dlq.errors.topic": b"t",
        "__dlq.errors.partition": b"0",
        "__dlq.errors.offset": b"0",
        "__dlq.errors.group": b"g",
        "__dlq.errors.delivery.count": b"1",
        "__dlq.errors.message": b"Offset rejected by client.",
    }


async def test_record_is_archived_even_if_the_dead_letter_topic_is_missing() -> None:
    stub = await sharing()
    await configure(stub, GROUP_RESOURCE, "g", errors_deadletterqueue_topic_name=LETTERS)
    letters = await rejecting(stub)
    done = is_archived(stub)
    stub.close()
    assert (done, letters) == (True, [])


@pytest.mark.parametrize("name", ["letters", "dlq.closed"])
async def test_topic_not_enabled_for_dead_letters_receives_none(name: str) -> None:
    """A topic gets no dead letters if its name or its config forbids them."""
    stub = await sharing()
    await stub.create(name, [[1]])
    await configure(stub, GROUP_RESOURCE, "g", errors_deadletterqueue_topic_name=name)
    await rejecting(stub)
    done, end = is_archived(stub), stub.hosted(name).log.log_end_offset
    stub.close()
    assert (done, end) == (True, 0)
