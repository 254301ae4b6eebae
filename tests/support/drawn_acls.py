"""Drawn ACLs and requests, and the answers by a plain reading of Kafka's rules.

Names, users and addresses come from small pools, so that many ACLs apply to a request.
"""

import random
from collections.abc import Sequence
from ipaddress import ip_address, ip_network
from typing import NamedTuple

from minikafka.core.base.principal import Principal
from minikafka.core.security.acl import Acl, AclIndex, PatternType, Permission
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.security.standard_authorizer import StandardAuthorizer, configured_authorizer

__all__ = ["CONFIG", "Question", "World", "answer", "authorizer_of", "draw_world", "plain_answer"]

CONFIG = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}

NAMES = ("*", "a", "ab", "abc", "abd", "b", "ba", "*a", "!", "kafka-cluster", "hardcode", "Ab")
USERS = ("User:alice", "User:bob", "Group:alice", "User:a:b", "User:ANONYMOUS")
ADDRESSES = ("10.0.0.1", "10.0.0.200", "192.168.1.1", "0.0.0.0", "::1", "fe80::1:2")
HOSTS = (
    *("*", "*", "*", "10.0.0.1", "192.168.1.1", "::1", "0:0:0:0:0:0:0:1"),
    *("10.0.0.0/25", "10.0.0.7/8", "0.0.0.0/0", "::/0", "fe80::/16", "192.168.1.1/32", "10.0.0/8"),
)
OPERATIONS = tuple(each for each in Operation if each > Operation.ANY)
TYPES = tuple(each for each in ResourceType if each > ResourceType.ANY)
IMPLIED = {
    Operation.DESCRIBE: (Operation.READ, Operation.WRITE, Operation.DELETE, Operation.ALTER),
    Operation.DESCRIBE_CONFIGS: (Operation.ALTER_CONFIGS,),
}


class Question(NamedTuple):
    """May a user do something, from an address? Without a name: with any resource of the type."""

    user: str
    address: str
    operation: Operation
    resource_type: ResourceType
    name: str | None


class World(NamedTuple):
    """A set of ACLs, the configs of the authorizer, and questions."""

    super_users: str
    allows_without_acl: bool
    acls: tuple[Acl, ...]
    questions: tuple[Question, ...]


def draw_world(chance: random.Random, question_count: int) -> World:
    """Draw everything; a few resource types and operations, so that rules meet."""
    types = chance.sample(TYPES, chance.choice((1, 2, len(TYPES))))
    operations = chance.sample(OPERATIONS, chance.choice((2, 5, len(OPERATIONS))))
    acls = {
        Acl(
            chance.choice(types),
            chance.choice(NAMES),
            chance.choice((PatternType.LITERAL, PatternType.PREFIXED)),
            chance.choice((*USERS, "User:*")),
            chance.choice(HOSTS),
            chance.choice(operations),
            chance.choice((Permission.ALLOW, Permission.ALLOW, Permission.DENY)),
        ): None
        for _ in range(chance.choice((0, 2, 5, 20, 60)))
    }
    questions = tuple(
        Question(
            chance.choice(USERS),
            chance.choice(ADDRESSES),
            chance.choice(operations if chance.random() < 0.7 else OPERATIONS),
            chance.choice(types),
            chance.choice(NAMES) if chance.random() < 0.9 else None,
        )
        for _ in range(question_count)
    )
    super_users = chance.choice(("", "", "User:bob; User:x"))
    return World(super_users, chance.random() < 0.3, tuple(acls), questions)


def plain_answer(world: World, question: Question) -> bool:
    """Answer a question with a name, by a walk over all ACLs."""
    user, address, operation, kind, name = question
    assert name is not None
    if user in (each.strip() for each in world.super_users.split(";")):
        return True
    applying = [acl for acl in world.acls if acl.resource_type == kind and _applies_to(acl, name)]
    if not applying:
        return world.allows_without_acl
    of_user = [acl for acl in applying if acl.principal in (user, "User:*") and _includes(acl.host, address)]
    if _has(of_user, Permission.DENY, (Operation.ALL, operation)):
        return False
    enough = (Operation.ALL, operation, *IMPLIED.get(operation, ()))
    return _has(of_user, Permission.ALLOW, enough)


def _has(acls: Sequence[Acl], permission: Permission, operations: Sequence[Operation]) -> bool:
    return any(acl.permission == permission and acl.operation in operations for acl in acls)


def _applies_to(acl: Acl, name: str) -> bool:
    if acl.pattern_type == PatternType.PREFIXED:
        return name.startswith(acl.resource_name)
    return acl.resource_name == name or (acl.resource_name == "*" and not name.startswith("*"))


def _includes(host: str, address: str) -> bool:
    """Compare addresses as Java writes them."""
    parsed = ip_address(address)
    if parsed.version == 6:
        address = ":".join(f"{int(each, 16):x}" for each in parsed.exploded.split(":"))
    if host in ("*", address):
        return True
    if "/" not in host or address == "0.0.0.0":
        return False
    try:
        return parsed in ip_network(host, strict=False)
    except ValueError:
        return False


def authorizer_of(world: World) -> StandardAuthorizer:
    """Return the authorizer of a drawn world."""
    config = {
        **CONFIG,
        "super.users": world.super_users,
        "allow.everyone.if.no.acl.found": str(world.allows_without_acl),
    }
    acls = AclIndex().with_changes(dict.fromkeys(world.acls, True))
    authorizer = configured_authorizer(config, lambda: acls)
    assert authorizer is not None
    return authorizer


def answer(authorizer: StandardAuthorizer, question: Question) -> bool:
    """Ask the authorizer."""
    kind, _, name = question.user.partition(":")
    principal = Principal(name, kind)
    if question.name is None:
        return authorizer.allows_any_resource_of_type(
            principal, question.address, question.operation, question.resource_type
        )
    return authorizer.allows(principal, question.address, question.operation, question.resource_type, question.name)
