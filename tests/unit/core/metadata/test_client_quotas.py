"""Quotas of clients: which are valid, what a change writes, and which a filter finds."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.client_quotas import (
    MATCH_DEFAULT,
    MATCH_EXACT,
    MATCH_SPECIFIED,
    AlterClientQuotas,
    NamedEntity,
    QuotaAlteration,
    QuotaFilter,
    QuotaResult,
    alter_client_quotas,
    describe_client_quotas,
)
from minikafka.core.metadata.image_parts import QuotaEntity
from tests.unit.core.metadata.clusters import Cluster

USER: NamedEntity = (("user", "a"),)
RATE, SHARE = "producer_byte_rate", "request_percentage"


def alter(
    cluster: Cluster, *alterations: tuple[NamedEntity, dict[str, float | None]], validate_only: bool = False
) -> tuple[QuotaResult, ...]:
    """Change quotas, and apply the records."""
    given = tuple(QuotaAlteration(entity, tuple(values.items())) for entity, values in alterations)
    decision = alter_client_quotas(cluster.image, AlterClientQuotas(given, validate_only))
    cluster.records += decision.records
    cluster.controller.replay(decision.records, len(cluster.records))
    return decision.result


def found(cluster: Cluster, *filters: QuotaFilter, strict: bool = False) -> list[QuotaEntity]:
    """Return the entities that the filters find."""
    return [each for each, _ in describe_client_quotas(cluster.image, filters, strict=strict)]


def test_quotas_are_set_changed_and_removed() -> None:
    """An entity without quotas is gone, and nothing is written for an equal value."""
    cluster = Cluster()
    alter(cluster, (USER, {RATE: 1024.0, SHARE: 12.5}))
    assert cluster.image.client_quotas == {QuotaEntity("a"): {RATE: 1024.0, SHARE: 12.5}}
    end = len(cluster.records)
    alter(cluster, (USER, {RATE: 1024.0, "nonsense": None}))
    assert len(cluster.records) == end
    alter(cluster, (USER, {RATE: None, SHARE: 1.0}))
    assert cluster.image.client_quotas == {QuotaEntity("a"): {SHARE: 1.0}}
    alter(cluster, (USER, {SHARE: None}), validate_only=True)
    assert cluster.image.client_quotas
    alter(cluster, (USER, {SHARE: None}))
    assert not cluster.image.client_quotas


@pytest.mark.parametrize(
    ("entity", "values", "message"),
    [
        ((), {RATE: 1.0}, "Invalid empty client quota entity"),
        ((("group", "a"),), {RATE: 1.0}, "Unhandled client quota entity type: group"),
        ((("user", ""),), {RATE: 1.0}, "Empty user not supported"),
        ((("ip", "::1"),), {RATE: 1.0}, f"Invalid configuration key {RATE}"),
        ((("ip", "1.2.3.400"),), {}, "1.2.3.400 is not a valid IP or resolvable host."),
        (USER, {RATE: 0.0}, f"Quota {RATE} must be greater than 0"),
        (USER, {RATE: 1.5}, f"{RATE} cannot be a fractional value."),
        (USER, {RATE: 1e30}, f"Proposed value for {RATE} is too large for a LONG."),
    ],
)
def test_invalid_quota_changes_nothing(entity: NamedEntity, values: dict[str, float | None], message: str) -> None:
    """The error is that of the entity, and others succeed."""
    cluster = Cluster()
    refused, changed = alter(cluster, (entity, values), ((("user", "b"),), {SHARE: 0.5}))
    assert (refused.error, refused.message) == (ErrorCode.INVALID_REQUEST, message)
    assert changed.error is ErrorCode.NONE
    assert list(cluster.image.client_quotas) == [QuotaEntity("b")]


def test_ip_quota_accepts_addresses_host_names_and_the_default() -> None:
    cluster = Cluster()
    names = ("::1", "10.0.0.1", "build-7.example", None)
    results = alter(cluster, *(((("ip", name),), {"connection_creation_rate": 5.0}) for name in names))
    assert {each.error for each in results} == {ErrorCode.NONE}
    assert found(cluster, QuotaFilter("ip", MATCH_DEFAULT, None)) == [QuotaEntity(ip="")]


def test_quota_filters_match_by_entity_name_default_or_type() -> None:
    """A strict filter leaves out entities that have a further type."""
    cluster = Cluster()
    both: NamedEntity = (("user", "a"), ("client-id", None))
    alter(cluster, (USER, {SHARE: 1.0}), (both, {SHARE: 2.0}))
    alone, pair = QuotaEntity("a"), QuotaEntity("a", "")
    user = QuotaFilter("user", MATCH_EXACT, "a")
    assert found(cluster) == [alone, pair]
    assert found(cluster, user) == [alone, pair]
    assert found(cluster, user, strict=True) == [alone]
    assert found(cluster, user, QuotaFilter("client-id", MATCH_DEFAULT, None)) == [pair]
    assert found(cluster, QuotaFilter("client-id", MATCH_SPECIFIED, None)) == [pair]
    assert found(cluster, QuotaFilter("user", MATCH_DEFAULT, None)) == []
    with pytest.raises(KafkaError, match="UNSUPPORTED_VERSION"):
        found(cluster, QuotaFilter("group", MATCH_EXACT, "a"))
