"""One ACL, and filters for ACLs.

Counterpart: org.apache.kafka.metadata.authorizer.StandardAcl,
org.apache.kafka.common.acl.AclBindingFilter; KIP-290.
"""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple

from minikafka.core.security.authorization import Operation, ResourceType

__all__ = ["EVERYONE", "WILDCARD", "Acl", "AclFilter", "PatternType", "Permission"]

WILDCARD = "*"
"""Matches every host, and every resource name if the pattern is literal."""

EVERYONE = "User:*"


class PatternType(IntEnum):
    """How the name in an ACL or filter is compared, with Kafka's numbers.

    MATCH is for filters only: it selects all ACLs that apply to a name.
    """

    UNKNOWN = 0
    ANY = 1
    MATCH = 2
    LITERAL = 3
    PREFIXED = 4


class Permission(IntEnum):
    """The effect of an ACL, numbered as Kafka's AclPermissionType; ANY is for filters only."""

    UNKNOWN = 0
    ANY = 1
    DENY = 2
    ALLOW = 3


class Acl(NamedTuple):
    """A rule: the users, hosts and operations that a resource allows or denies.

    `principal` is a type and a name, `User:alice`. `host` is an address, a range of addresses in
    CIDR notation, or `*`.
    """

    resource_type: int
    resource_name: str
    pattern_type: int
    principal: str
    host: str
    operation: int
    permission: int


class AclFilter(NamedTuple):
    """Selects ACLs; None and ANY match everything."""

    resource_type: int = ResourceType.ANY
    resource_name: str | None = None
    pattern_type: int = PatternType.ANY
    principal: str | None = None
    host: str | None = None
    operation: int = Operation.ANY
    permission: int = Permission.ANY

    def matches(self, acl: Acl) -> bool:
        """Return True if the filter selects the ACL."""
        return (
            self.resource_type in (ResourceType.ANY, acl.resource_type)
            and self._matches_name(acl)
            and self.principal in (None, acl.principal)
            and self.host in (None, acl.host)
            and self.operation in (Operation.ANY, acl.operation)
            and self.permission in (Permission.ANY, acl.permission)
        )

    def _matches_name(self, acl: Acl) -> bool:
        pattern, name = self.pattern_type, self.resource_name
        if pattern not in (PatternType.ANY, PatternType.MATCH, acl.pattern_type):
            return False
        if name is None or name == acl.resource_name:
            return True
        if pattern != PatternType.MATCH:
            return False
        if acl.pattern_type == PatternType.PREFIXED:
            return name.startswith(acl.resource_name)
        return acl.resource_name == WILDCARD
