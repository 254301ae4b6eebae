"""ACLs, filters for them, and the ACLs of a cluster by resource.

An authorizer looks up the few ACLs that apply to a resource, so its time does not depend on the
number of ACLs. Counterparts: StandardAcl, AclBindingFilter, AclCache; KIP-290.
"""

from collections.abc import Iterator, Mapping
from enum import IntEnum
from typing import NamedTuple, TypeAlias

from msgspec import Struct

from minikafka.core.security.authorization import Operation, ResourceType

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
        pattern = self.pattern_type
        name = self.resource_name
        if pattern not in (PatternType.ANY, PatternType.MATCH, acl.pattern_type):
            return False
        if name is None or name == acl.resource_name:
            return True
        if pattern != PatternType.MATCH:
            return False
        if acl.pattern_type == PatternType.PREFIXED:
            return name.startswith(acl.resource_name)
        return acl.resource_name == WILDCARD


UserAcls: TypeAlias = Mapping[str, Mapping[Acl, None]]
"""The ACLs of one pattern by principal. The inner mapping is used as an ordered set."""


class AclIndex(Struct, frozen=True):
    """An immutable set of ACLs: by type of resource and pattern, by name, and by principal."""

    patterns: Mapping[tuple[int, int], Mapping[str, UserAcls]] = {}

    def __bool__(self) -> bool:
        return bool(self.patterns)

    def __iter__(self) -> Iterator[Acl]:
        for names in self.patterns.values():
            for users in names.values():
                for acls in users.values():
                    yield from acls

    def __contains__(self, acl: Acl) -> bool:
        names = self.patterns.get((acl.resource_type, acl.pattern_type), {})
        return acl in names.get(acl.resource_name, {}).get(acl.principal, {})

    def with_changes(self, is_present_by_acl: Mapping[Acl, bool]) -> AclIndex:
        """Return the set after changes.

        Args:
            is_present_by_acl: True for each ACL to add, and False for each one to remove. An added ACL is
                not in the set yet, and a removed one is.
        """
        patterns = dict(self.patterns)
        copied: dict[tuple[int, int], dict[str, UserAcls]] = {}
        for acl, present in is_present_by_acl.items():
            key = (acl.resource_type, acl.pattern_type)
            names = copied.get(key)
            if names is None:
                names = copied[key] = patterns[key] = dict(patterns.get(key, {}))
            users = dict(names.get(acl.resource_name, {}))
            acls = dict(users.get(acl.principal, {}))
            if present:
                acls[acl] = None
            else:
                del acls[acl]
            _set_or_remove_if_empty(users, acl.principal, acls)
            _set_or_remove_if_empty(names, acl.resource_name, users)
        return AclIndex({key: names for key, names in patterns.items() if names})

    def acls_for_resource(self, resource_type: int, name: str) -> list[UserAcls]:
        """Return the ACLs that apply to a resource."""
        matching = []
        literal = self.patterns.get((resource_type, PatternType.LITERAL))
        if literal:
            if name in literal:
                matching.append(literal[name])
            # As in Kafka, wildcard ACLs are skipped if the name itself begins with `*`.
            if WILDCARD in literal and not name.startswith(WILDCARD):
                matching.append(literal[WILDCARD])
        prefixed = self.patterns.get((resource_type, PatternType.PREFIXED))
        if prefixed:
            for length in range(1, len(name) + 1):
                users = prefixed.get(name[:length])
                if users:
                    matching.append(users)
        return matching

    def acls_for_resource_type(self, resource_type: int) -> Iterator[Acl]:
        """Return the ACLs of all resources of a type."""
        for pattern_type in (PatternType.LITERAL, PatternType.PREFIXED):
            for users in self.patterns.get((resource_type, pattern_type), {}).values():
                for acls in users.values():
                    yield from acls


def _set_or_remove_if_empty(parent: dict[str, Mapping], key: str, child: Mapping) -> None:  # type: ignore[type-arg]
    if child:
        parent[key] = child
    else:
        parent.pop(key, None)
