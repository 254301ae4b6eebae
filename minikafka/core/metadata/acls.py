"""Validates, creates and deletes ACLs.

Counterpart: org.apache.kafka.controller.AclControlManager, and the checks of kafka.server.AclApis.
"""

from enum import IntEnum

from msgspec import Struct

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_request_error
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.metadata_records import AclCreated, AclRemoved
from minikafka.core.security.acl import WILDCARD, Acl, AclFilter, PatternType, Permission
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.security.host_patterns import check_cidr_range

CHANGES_MAX = 10_000
"""Kafka's limit for the records of one request."""

_RANGES_FROM_LEVEL = 32
"""The level of metadata.version from which hosts can be ranges of addresses."""


class AclDeletion(Struct, frozen=True):
    """The result for one filter."""

    deleted: tuple[Acl, ...] = ()
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


def create_acls(image: MetadataImage, acls: tuple[Acl, ...]) -> Decision[tuple[KafkaError | None, ...]]:
    """Create ACLs, or reject each with an error. An ACL that exists is not created again.

    Raises:
        KafkaError: the request has too many ACLs.
    """
    present = image.acls or ()
    created: dict[Acl, None] = {}
    results: list[KafkaError | None] = []
    for acl in acls:
        try:
            _check_acl(image, acl)
        except KafkaError as error:
            results.append(error)
            continue
        if acl not in present:
            created[acl] = None
        results.append(None)
    if len(created) > CHANGES_MAX:
        raise KafkaError(ErrorCode.POLICY_VIOLATION, "Unable to perform excessively large batch operation.")
    return Decision(tuple(AclCreated(*acl) for acl in created), tuple(results))


def _check_acl(image: MetadataImage, acl: Acl) -> None:
    kind = _enum_or_unknown(ResourceType, acl.resource_type)
    if kind == ResourceType.CLUSTER and acl.resource_name != CLUSTER_NAME:
        raise invalid_request_error(f"The only valid name for the CLUSTER resource is {CLUSTER_NAME}")
    if not acl.resource_name:
        raise invalid_request_error("Invalid empty resource name")
    if kind in (ResourceType.UNKNOWN, ResourceType.ANY):
        raise invalid_request_error(f"Invalid resourceType {kind.name}")
    pattern = _enum_or_unknown(PatternType, acl.pattern_type)
    if pattern not in (PatternType.LITERAL, PatternType.PREFIXED):
        raise invalid_request_error(f"Invalid patternType {pattern.name}")
    operation = _enum_or_unknown(Operation, acl.operation)
    if operation in (Operation.UNKNOWN, Operation.ANY):
        raise invalid_request_error(f"Invalid operation {operation.name}")
    permission = _enum_or_unknown(Permission, acl.permission)
    if permission not in (Permission.ALLOW, Permission.DENY):
        raise invalid_request_error(f"Invalid permissionType {permission.name}")
    if ":" not in acl.principal:
        raise invalid_request_error(
            f"Could not parse principal from `{acl.principal}` (no colon is present separating "
            "the principal type from the principal name)"
        )
    _check_host(image, acl.host)


def _check_host(image: MetadataImage, host: str) -> None:
    if not host:
        raise invalid_request_error("Host pattern cannot be null or empty")
    if host == WILDCARD or "/" not in host:
        return
    if image.feature_level("metadata.version") < _RANGES_FROM_LEVEL:
        raise KafkaError(
            ErrorCode.UNSUPPORTED_VERSION, "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher."
        )
    try:
        check_cidr_range(host)
    except ValueError as error:
        raise invalid_request_error(f"Invalid CIDR notation '{host}': {error}") from error


def delete_acls(image: MetadataImage, filters: tuple[AclFilter, ...]) -> Decision[tuple[AclDeletion, ...]]:
    """Delete the ACLs that at least one filter matches.

    Raises:
        KafkaError: the filters match too many ACLs.
    """
    deleted: dict[Acl, None] = {}
    results = []
    for acl_filter in filters:
        try:
            _check_filter(acl_filter)
        except KafkaError as error:
            results.append(AclDeletion((), error.code, error.message))
            continue
        matching = describe_acls(image, acl_filter)
        deleted.update(dict.fromkeys(matching))
        if len(deleted) > CHANGES_MAX:
            raise invalid_request_error(f"Cannot remove more than {CHANGES_MAX} acls in a single delete operation.")
        results.append(AclDeletion(matching))
    return Decision(tuple(AclRemoved(*acl) for acl in deleted), tuple(results))


def _check_filter(acl_filter: AclFilter) -> None:
    if not (
        _enum_or_unknown(ResourceType, acl_filter.resource_type)
        and _enum_or_unknown(PatternType, acl_filter.pattern_type)
    ):
        raise invalid_request_error("Unknown patternFilter.")
    if not (_enum_or_unknown(Operation, acl_filter.operation) and _enum_or_unknown(Permission, acl_filter.permission)):
        raise invalid_request_error("Unknown entryFilter.")


def describe_acls(image: MetadataImage, acl_filter: AclFilter) -> tuple[Acl, ...]:
    """Return the ACLs that a filter matches, sorted by resource."""
    return tuple(sorted(acl for acl in image.acls or () if acl_filter.matches(acl)))


def _enum_or_unknown[E: IntEnum](enum_class: type[E], code: int) -> E:
    """Return the member with this number; the first one, UNKNOWN, if there is none."""
    try:
        return enum_class(code)
    except ValueError:
        return enum_class(0)
