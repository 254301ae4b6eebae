"""Kafka's own authorizer: decides by the ACLs in the cluster's metadata.

A matching DENY has precedence over every ALLOW. Without a matching ACL the operation is denied,
unless `allow.everyone.if.no.acl.found` is set and the resource has no ACL at all. Counterpart:
org.apache.kafka.metadata.authorizer.StandardAuthorizerData,
org.apache.kafka.server.authorizer.Authorizer; KIP-801.
"""

from collections.abc import Callable, Mapping

from minikafka.core.base.principal import Principal
from minikafka.core.config.authorizer import AuthorizerConfig, authorizer_config
from minikafka.core.security.acl import EVERYONE, WILDCARD, Acl, AclIndex, PatternType, Permission
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.security.host_patterns import format_address_like_java, host_matches

_O = Operation
_IMPLIED_BY: Mapping[int, tuple[Operation, ...]] = frozendict(
    {
        _O.DESCRIBE: (_O.ALL, _O.DESCRIBE, _O.READ, _O.WRITE, _O.DELETE, _O.ALTER),
        _O.DESCRIBE_CONFIGS: (_O.ALL, _O.DESCRIBE_CONFIGS, _O.ALTER_CONFIGS),
    }
)
"""For each operation, the operations whose ALLOW implies it; a DENY implies nothing."""


class StandardAuthorizer:
    """An authorizer that allows or denies the operations of users by ACLs.

    Args:
        acls: returns the current ACLs.
    """

    def __init__(self, config: AuthorizerConfig, acls: Callable[[], AclIndex]) -> None:
        self.config = config
        self._super_users = config.super_users
        self._allows_without_acl = config.allow_everyone_if_no_acl_found
        self._acls = acls

    def allows(
        self, principal: Principal, host: str, operation: Operation, resource_type: ResourceType, name: str
    ) -> bool:
        """Return True if the user may do the operation on the resource, from this address."""
        user = str(principal)
        if user in self._super_users:
            return True
        applying = self._acls().acls_for_resource(resource_type, name)
        if not applying:
            return self._allows_without_acl
        host = format_address_like_java(host)
        denied_by = (_O.ALL, operation)
        allowed_by = _IMPLIED_BY.get(operation, denied_by)
        allowed = False
        for users in applying:
            for acl in (*users.get(user, ()), *users.get(EVERYONE, ())):
                if acl.permission == Permission.DENY:
                    if acl.operation in denied_by and host_matches(host, acl.host):
                        return False
                elif not allowed and acl.operation in allowed_by:
                    allowed = host_matches(host, acl.host)
        return allowed

    def allows_any_resource_of_type(
        self, principal: Principal, host: str, operation: Operation, resource_type: ResourceType
    ) -> bool:
        """Return True if the user may do the operation on some resource of the type (KIP-679).

        Implied operations do not count here.
        """
        # As in Kafka, first try an arbitrary name: one allowed resource is enough.
        if self.allows(principal, host, operation, resource_type, "hardcode"):
            return True
        users = (str(principal), EVERYONE)
        host = format_address_like_java(host)
        allowed: dict[Acl, None] = {}
        denied: set[tuple[int, str]] = set()
        for acl in self._acls().acls_for_resource_type(resource_type):
            if (
                acl.principal not in users
                or acl.operation not in (operation, _O.ALL)
                or not host_matches(host, acl.host)
            ):
                continue
            if acl.permission == Permission.ALLOW:
                allowed[acl] = None
            else:
                denied.add((acl.pattern_type, acl.resource_name))
        if (PatternType.LITERAL, WILDCARD) in denied:
            return False
        return any(not _is_covered_by_deny(acl, denied) for acl in allowed)


def configured_authorizer(broker_configs: Mapping[str, str], acls: Callable[[], AclIndex]) -> StandardAuthorizer | None:
    """Return the authorizer of a broker, or None if its configs name none.

    Args:
        broker_configs: the configs that are set, by Kafka's names.
        acls: returns the current ACLs.
    """
    config = authorizer_config(broker_configs)
    return None if config is None else StandardAuthorizer(config, acls)


def _is_covered_by_deny(acl: Acl, denied: set[tuple[int, str]]) -> bool:
    """Return True if denials cover everything that an ACL allows."""
    name = acl.resource_name
    pattern_type = acl.pattern_type
    if pattern_type == PatternType.LITERAL:
        if name == WILDCARD:
            return False
        if (PatternType.LITERAL, name) in denied:
            return True
    return any((PatternType.PREFIXED, name[:end]) in denied for end in range(1, len(name) + 1))
