"""Validates, changes and describes the quotas of clients (KIP-546).

Counterpart: org.apache.kafka.controller.ClientQuotaControlManager, ClientQuotasImage.
Brokers apply the quotas in `core/quotas/`.
"""

import ipaddress
import re
from collections.abc import Iterable, Mapping, Sequence

from msgspec import Struct

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_request_error
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import QuotaEntity
from minikafka.core.metadata.metadata_records import ClientQuotaChanged, MetadataRecord

MATCH_EXACT = 0
MATCH_DEFAULT = 1
MATCH_SPECIFIED = 2

NamedEntity = tuple[tuple[str, str | None], ...]
"""An entity as in requests: pairs of type and name. The name None is the default entity."""


class QuotaAlteration(Struct, frozen=True):
    """Quotas of one entity to set, or to remove if the value is None."""

    entity: NamedEntity
    values: tuple[tuple[str, float | None], ...]


class AlterClientQuotas(Struct, frozen=True):
    """Change quotas; with `validate_only` only validate the changes."""

    alterations: tuple[QuotaAlteration, ...]
    validate_only: bool = False


class QuotaResult(Struct, frozen=True):
    """The result for one entity."""

    entity: NamedEntity
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


class QuotaFilter(Struct, frozen=True):
    """A condition for one type of entity; `match_type` is Kafka's number."""

    entity_type: str
    match_type: int
    match: str | None


class _Quota(Struct, frozen=True):
    type_name: str
    limit: float

    def check_value(self, name: str, value: float) -> None:
        """Raise KafkaError if the quota cannot have this value."""
        if value <= 0:
            raise invalid_request_error(f"Quota {name} must be greater than 0")
        if self.type_name == "DOUBLE":
            return
        if value > self.limit:
            article = "an" if self.type_name == "INT" else "a"
            raise invalid_request_error(f"Proposed value for {name} is too large for {article} {self.type_name}.")
        if value % 1 > _WHOLE_WITHIN:
            raise invalid_request_error(f"{name} cannot be a fractional value.")


_WHOLE_WITHIN = 1e-6
_LONG = _Quota("LONG", 2**63 - 1)
_DOUBLE = _Quota("DOUBLE", 0)
_OF_USERS: Mapping[str, _Quota] = frozendict(
    {
        "producer_byte_rate": _LONG,
        "consumer_byte_rate": _LONG,
        "request_percentage": _DOUBLE,
        "controller_mutation_rate": _DOUBLE,
    }
)
_OF_ADDRESSES: Mapping[str, _Quota] = frozendict({"connection_creation_rate": _Quota("INT", 2**31 - 1)})
_ENTITY_TYPES: Mapping[str, str] = frozendict({"client-id": "client_id", "user": "user", "ip": "ip"})
_HOST = re.compile(r"(?=.*[A-Za-z])[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?")


def entity_names_by_type(entity: QuotaEntity) -> dict[str, str | None]:
    """Return the types and names of an entity as in responses."""
    return {
        kind: getattr(entity, attribute) or None
        for kind, attribute in _ENTITY_TYPES.items()
        if getattr(entity, attribute) is not None
    }


# --- changes ---------------------------------------------------------------------------------


def alter_client_quotas(image: MetadataImage, command: AlterClientQuotas) -> Decision[tuple[QuotaResult, ...]]:
    """Change the quotas of each entity as a whole, or reject them."""
    records: list[MetadataRecord] = []
    results: dict[NamedEntity, QuotaResult] = {}
    for alteration in command.alterations:
        # As in Kafka, the last name counts if a type is named twice.
        entity = tuple(sorted(dict(alteration.entity).items(), key=lambda item: item[0]))
        try:
            values = dict(alteration.values)
            if entity in results or len(values) < len(alteration.values):
                raise invalid_request_error(f"Ignoring duplicate entity {_format_entity(entity)}")
            records += _quota_change_records(image, dict(entity), values)
        except KafkaError as error:
            results[entity] = QuotaResult(entity, error.code, error.message)
        else:
            results[entity] = QuotaResult(entity)
    return Decision(() if command.validate_only else tuple(records), tuple(results.values()))


def _format_entity(entity: NamedEntity) -> str:
    """Return an entity as Kafka's messages show it."""
    names = ", ".join(f"{kind}={'null' if name is None else name}" for kind, name in entity)
    return f"ClientQuotaEntity(entries={{{names}}})"


def _quota_change_records(
    image: MetadataImage, names: Mapping[str, str | None], values: Mapping[str, float | None]
) -> Iterable[ClientQuotaChanged]:
    entity = _parse_entity(names)
    quotas = _OF_USERS if entity.ip is None else _OF_ADDRESSES
    present = image.client_quotas.get(entity, {})
    changes = []
    for name, value in values.items():
        if value is not None:
            quota = quotas.get(name)
            if quota is None:
                raise invalid_request_error(f"Invalid configuration key {name}")
            quota.check_value(name, value)
        if value != present.get(name):
            changes.append(ClientQuotaChanged(*entity, name, value))
    return changes


def _parse_entity(names: Mapping[str, str | None]) -> QuotaEntity:
    """Return the entity; raise KafkaError if it is invalid."""
    if not names:
        raise invalid_request_error("Invalid empty client quota entity")
    for kind, name in names.items():
        if kind not in _ENTITY_TYPES:
            raise invalid_request_error(f"Unhandled client quota entity type: {kind}")
        if name == "":
            raise invalid_request_error(f"Empty {kind} not supported")
    entity = QuotaEntity(**{_ENTITY_TYPES[kind]: name or "" for kind, name in names.items()})
    if entity.ip is not None:
        if len(names) > 1:
            # The missing space is Kafka's.
            raise invalid_request_error(
                "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId"
            )
        if entity.ip and not _is_ip_or_host_name(entity.ip):
            raise invalid_request_error(f"{entity.ip} is not a valid IP or resolvable host.")
    return entity


def _is_ip_or_host_name(text: str) -> bool:
    """Return True for an IP address or the form of a host name; no name is looked up."""
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return _HOST.fullmatch(text) is not None
    return True


# --- descriptions ----------------------------------------------------------------------------


def describe_client_quotas(
    image: MetadataImage, filters: Sequence[QuotaFilter], *, strict: bool
) -> list[tuple[QuotaEntity, Mapping[str, float]]]:
    """Return the quotas of the entities that fulfil all filters.

    Args:
        strict: leave out entities that have another type as well.

    Raises:
        KafkaError: INVALID_REQUEST or UNSUPPORTED_VERSION if a filter is invalid.
    """
    wanted: dict[str, str | None] = {}
    for quota_filter in filters:
        _check_filter(quota_filter, wanted)
        wanted[quota_filter.entity_type] = (
            None if quota_filter.match_type == MATCH_SPECIFIED else quota_filter.match or ""
        )
    if "ip" in wanted and len(wanted) > 1:
        raise invalid_request_error(
            "Invalid entity filter component combination. IP filter component should not be "
            "used with user or clientId filter component."
        )
    return [
        (entity, quotas)
        for entity, quotas in image.client_quotas.items()
        if _matches_filters(entity, wanted, strict=strict)
    ]


def _check_filter(quota_filter: QuotaFilter, earlier_filters: Mapping[str, str | None]) -> None:
    kind = quota_filter.entity_type
    match = quota_filter.match
    if not kind:
        raise invalid_request_error("Invalid empty entity type.")
    if kind in earlier_filters:
        raise invalid_request_error(f"Entity type {kind} cannot appear more than once in the filter.")
    if kind not in _ENTITY_TYPES:
        raise KafkaError(ErrorCode.UNSUPPORTED_VERSION, f"Unsupported entity type {kind}")
    if quota_filter.match_type == MATCH_EXACT:
        if match is None:
            raise invalid_request_error("Request specified MATCH_TYPE_EXACT, but set match string to null.")
    elif quota_filter.match_type in (MATCH_DEFAULT, MATCH_SPECIFIED):
        name = "DEFAULT" if quota_filter.match_type == MATCH_DEFAULT else "SPECIFIED"
        if match is not None:
            raise invalid_request_error(f"Request specified MATCH_TYPE_{name}, but also specified a match string.")
    else:
        raise invalid_request_error(f"Unknown match type {quota_filter.match_type}")


def _matches_filters(entity: QuotaEntity, filters: Mapping[str, str | None], *, strict: bool) -> bool:
    """Return True if the entity has all wanted types, with the names that are not None."""
    names = {
        kind: name for kind, attribute in _ENTITY_TYPES.items() if (name := getattr(entity, attribute)) is not None
    }
    if strict and len(names) != len(filters):
        return False
    return all(kind in names and (name is None or names[kind] == name) for kind, name in filters.items())
