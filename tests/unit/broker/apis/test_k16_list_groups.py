"""ListGroups: the groups that are coordinated here."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.group_stub import coordinating, stable


@pytest.mark.parametrize("version", registered(ApiKey.LIST_GROUPS))
async def test_groups_are_listed_in_every_version(version: int) -> None:
    """From 4 on with states (KIP-518), from 5 on with types."""
    stub = await coordinating()
    await stable(stub)
    answer = await stub.ask(ApiKey.LIST_GROUPS, version)
    stub.close()
    [group] = answer.groups
    assert (code(answer), group.group_id, group.protocol_type) == (0, "g", "consumer")
    if version >= 4:
        assert group.group_state == "Stable"
    if version >= 5:
        assert group.group_type == "classic"


@pytest.mark.parametrize(
    ("filters", "found"),
    [
        ({"states_filter": ["STABLE", "Dead"]}, 1),
        ({"states_filter": ["Empty"]}, 0),
        ({"types_filter": ["Classic"]}, 1),
        ({"types_filter": ["consumer"]}, 0),
    ],
)
async def test_state_and_type_filters_match_case_insensitively(filters: Any, found: int) -> None:
    stub = await coordinating()
    await stable(stub)
    answer = await stub.ask(ApiKey.LIST_GROUPS, 5, **filters)
    stub.close()
    assert len(answer.groups) == found


async def test_list_groups_fails_while_the_coordinator_is_loading() -> None:
    """Otherwise the list would silently be incomplete."""
    stub = await coordinating()
    stub.groups.runner_for("g").loading = True
    answer = await stub.ask(ApiKey.LIST_GROUPS, 5)
    stub.close()
    assert (code(answer), answer.groups) == (ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ())
