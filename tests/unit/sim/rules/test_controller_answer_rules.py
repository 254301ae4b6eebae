"""Violations of the invariants on the controller's responses."""

from types import SimpleNamespace
from typing import Any, cast
from uuid import UUID

import pytest

from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.metadata_history import MetadataHistory
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules import controller_answer_rules
from minikafka.sim.rules.invariants import ABOUT, REGISTERED, ResponseEvent
from tests.unit.sim.rules.test_controller_rules import ID, image, state


def wrong(
    key: ApiKey,
    request: Any,
    response: dict[str, Any],
    *,
    model: ClusterModel | None = None,
    history: MetadataHistory | None = None,
) -> list[str]:
    """Return the names of the rules that an answer breaks."""
    broker = cast("Any", None)
    asked = SimpleNamespace(**request)
    answer = ResponseEvent(
        broker,
        model or ClusterModel(),
        int(key),
        3,
        asked,
        {"error_code": 0, **response},
        True,
        history or MetadataHistory(),
    )
    rules = [
        each
        for each in REGISTERED["answered"]
        if each[1].__module__ == controller_answer_rules.__name__ and answer.api_key in ABOUT[each[1]]
    ]
    return [name for name, rule in rules if rule(answer) is not None]


def accepted(
    before: MetadataImage,
    isr: tuple[tuple[int, int], ...],
    *,
    sender: int = 1,
    leader_epoch: int = 5,
    partition_epoch: int = 8,
    recovering: int = 0,
) -> list[str]:
    """Return the rules that an accepted AlterPartition breaks."""
    history = MetadataHistory()
    history.accepted[ID, 0, 9] = (before.topics["t"].partitions[0], before)
    wanted = SimpleNamespace(
        partition_index=0,
        leader_epoch=leader_epoch,
        partition_epoch=partition_epoch,
        leader_recovery_state=recovering,
        new_isr_with_epochs=[SimpleNamespace(broker_id=b, broker_epoch=e) for b, e in isr],
    )
    topics = [SimpleNamespace(topic_id=ID, partitions=[wanted])]
    told = {"partition_index": 0, "error_code": 0, "partition_epoch": 9, "isr": isr}
    response = {"topics": [{"topic_id": ID, "partitions": [told]}]}
    request = {"topics": topics, "broker_id": sender}
    return wrong(ApiKey.ALTER_PARTITION, request, response, history=history)


BOTH = ((1, 1), (2, 2))


def test_valid_isr_change_violates_no_invariant() -> None:
    assert accepted(image(state(1, (1,))), BOTH) == []
    assert accepted(image(state(1, (1,))), ((1, 1), (2, -1))) == []


@pytest.mark.parametrize(
    ("more", "fenced", "isr"),
    [
        ({"sender": 2}, (), BOTH),
        ({"leader_epoch": 4}, (), BOTH),
        ({"partition_epoch": 7}, (), BOTH),
        ({"recovering": 1}, (), BOTH),
        ({}, (2,), BOTH),
        ({}, (), ((1, 1), (2, 9))),
        ({}, (), ((1, 1), (4, 4))),
        ({}, (), ((2, 2),)),
    ],
)
def test_accepting_an_invalid_isr_change_is_reported_as_violation_c5(
    more: dict[str, Any], fenced: tuple[int, ...], isr: tuple[tuple[int, int], ...]
) -> None:
    assert accepted(image(state(1, (1,)), fenced=fenced), isr, **more) == ["C5"]


@pytest.mark.parametrize(
    ("partition", "previous", "former", "broken"),
    [
        (state(1, (1, 3)), -1, 2, False),
        (state(1, (1, 3), (2,)), 2, 2, False),  # it shut down cleanly
        (state(1, (1, 3), (2,)), -1, 2, True),
        (state(1, (1, 3), (2,)), 1, 2, True),
        (state(1, (1, 2)), -1, None, True),
    ],
)
def test_uncleanly_registered_broker_in_isr_or_elr_is_reported_as_violation_c7(
    partition: PartitionImage, previous: int, former: int | None, broken: bool
) -> None:
    """Without the epoch of the last registration the shutdown was not clean (KIP-966)."""
    history = MetadataHistory()
    history.registrations[50] = (former, image(partition))
    request = {"broker_id": 2, "previous_broker_epoch": previous, "incarnation_id": UUID(int=9)}
    response = {"broker_epoch": 50}
    found = wrong(ApiKey.BROKER_REGISTRATION, request, response, history=history)
    assert found == (["C7"] if broken else [])


def test_acknowledging_an_uncommitted_registration_is_reported_as_violation_c7() -> None:
    request = {"broker_id": 2, "previous_broker_epoch": -1}
    found = wrong(ApiKey.BROKER_REGISTRATION, request, {"broker_epoch": 50})
    assert found == ["C7"]


def test_overlapping_producer_id_blocks_are_reported_as_violation_c10() -> None:
    model = ClusterModel()

    def given(first: int) -> list[str]:
        block = {"producer_id_start": first, "producer_id_len": 1000}
        return wrong(ApiKey.ALLOCATE_PRODUCER_IDS, {}, block, model=model)

    assert given(0) == given(1000) == []
    assert given(1999) == ["C10"]


def test_controller_error_responses_violate_no_invariant() -> None:
    for key in (ApiKey.ALTER_PARTITION, ApiKey.BROKER_REGISTRATION, ApiKey.ALLOCATE_PRODUCER_IDS):
        assert wrong(key, {}, {"error_code": 77}) == []
