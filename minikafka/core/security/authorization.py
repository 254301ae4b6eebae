"""The terms of authorization: Kafka's operations, resource types and errors.

Counterpart: org.apache.kafka.common.acl.AclOperation, org.apache.kafka.common.resource.ResourceType,
org.apache.kafka.security.authorizer.AclEntry.
"""

from collections.abc import Mapping
from enum import IntEnum

from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message

CLUSTER_NAME = "kafka-cluster"
"""The name of the only resource with the type CLUSTER."""


class Operation(IntEnum):
    """An operation on a resource, with Kafka's numbers."""

    UNKNOWN = 0
    ANY = 1
    ALL = 2
    READ = 3
    WRITE = 4
    CREATE = 5
    DELETE = 6
    ALTER = 7
    DESCRIBE = 8
    CLUSTER_ACTION = 9
    DESCRIBE_CONFIGS = 10
    ALTER_CONFIGS = 11
    IDEMPOTENT_WRITE = 12
    CREATE_TOKENS = 13
    DESCRIBE_TOKENS = 14
    TWO_PHASE_COMMIT = 15


class ResourceType(IntEnum):
    """The type of a resource, with Kafka's numbers."""

    UNKNOWN = 0
    ANY = 1
    TOPIC = 2
    GROUP = 3
    CLUSTER = 4
    TRANSACTIONAL_ID = 5
    DELEGATION_TOKEN = 6
    USER = 7


_O = Operation
_T = ResourceType

SUPPORTED_OPERATIONS: Mapping[ResourceType, tuple[Operation, ...]] = frozendict(
    {
        _T.TOPIC: (
            _O.READ,
            _O.WRITE,
            _O.CREATE,
            _O.DELETE,
            _O.ALTER,
            _O.DESCRIBE,
            _O.DESCRIBE_CONFIGS,
            _O.ALTER_CONFIGS,
        ),
        _T.GROUP: (_O.READ, _O.DELETE, _O.DESCRIBE, _O.DESCRIBE_CONFIGS, _O.ALTER_CONFIGS),
        _T.CLUSTER: (
            _O.CREATE,
            _O.ALTER,
            _O.DESCRIBE,
            _O.CLUSTER_ACTION,
            _O.DESCRIBE_CONFIGS,
            _O.ALTER_CONFIGS,
            _O.IDEMPOTENT_WRITE,
        ),
        _T.TRANSACTIONAL_ID: (_O.WRITE, _O.DESCRIBE, _O.TWO_PHASE_COMMIT),
        _T.DELEGATION_TOKEN: (_O.DESCRIBE,),
        _T.USER: (_O.CREATE_TOKENS, _O.DESCRIBE_TOKENS),
    }
)
"""The operations that have a meaning for a resource of each type."""

_ERRORS: Mapping[ResourceType, ErrorCode] = frozendict(
    {
        _T.TOPIC: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        _T.GROUP: ErrorCode.GROUP_AUTHORIZATION_FAILED,
        _T.CLUSTER: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        _T.TRANSACTIONAL_ID: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        _T.DELEGATION_TOKEN: ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
        _T.USER: ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
    }
)


def authorization_failed_error(resource_type: ResourceType) -> KafkaError:
    """Return the error of a user without the permission for a resource of this type."""
    return error_with_default_message(_ERRORS[resource_type])


def operations_to_bit_field(operations: tuple[Operation, ...]) -> int:
    """Return the bit field of operations as in responses (KIP-430)."""
    return sum(1 << operation for operation in operations)


ALL_OPERATIONS: Mapping[ResourceType, int] = frozendict(
    {kind: operations_to_bit_field(operations) for kind, operations in SUPPORTED_OPERATIONS.items()}
)
"""The bit field of all operations on a resource of each type."""
