"""The authorizer, compared with a simple reference model of the ACL rules."""

import random

import pytest

from minikafka.core.base.principal import Principal
from minikafka.core.security.acl import Acl, AclIndex, PatternType, Permission
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.security.standard_authorizer import configured_authorizer
from tests.support.drawn_acls import CONFIG, answer, authorizer_of, draw_world, plain_answer

ALICE = Principal("alice")


@pytest.mark.long
def test_authorizer_agrees_with_the_reference_model() -> None:
    """Allowed and denied cases must both be frequent for the comparison to mean anything."""
    chance = random.Random(25)
    answers = []
    for _ in range(150):
        world = draw_world(chance, 25)
        authorizer = authorizer_of(world)
        for question in world.questions:
            if question.name is not None:
                expected = plain_answer(world, question)
                assert answer(authorizer, question) == expected, (world, question)
                answers.append(expected)
    assert 0.2 < sum(answers) / len(answers) < 0.8


def acl(name: str, pattern: PatternType, permission: Permission) -> Acl:
    """Return an ACL for alice, who writes to topics."""
    kind, operation = ResourceType.TOPIC, Operation.WRITE
    return Acl(kind, name, pattern, "User:alice", "*", operation, permission)


@pytest.mark.parametrize(
    ("acls", "expected"),
    [
        ([], False),
        ([acl("a", PatternType.LITERAL, Permission.ALLOW)], True),
        ([acl("ab", PatternType.PREFIXED, Permission.ALLOW), acl("a", PatternType.PREFIXED, Permission.DENY)], False),
        ([acl("a", PatternType.PREFIXED, Permission.ALLOW), acl("ab", PatternType.PREFIXED, Permission.DENY)], True),
        ([acl("*", PatternType.LITERAL, Permission.DENY), acl("a", PatternType.LITERAL, Permission.ALLOW)], False),
    ],
)
def test_authorize_by_resource_type_needs_an_allow_acl_that_no_deny_acl_covers(acls: list[Acl], expected: bool) -> None:
    """Idempotent producers need it (KIP-679)."""
    index = AclIndex().with_changes(dict.fromkeys(acls, True))
    authorizer = configured_authorizer(CONFIG, lambda: index)
    assert authorizer is not None
    kind = ResourceType.TOPIC
    assert authorizer.allows_any_resource_of_type(ALICE, "10.0.0.1", Operation.WRITE, kind) is expected


def test_lookup_does_not_walk_over_all_acls() -> None:
    """The ACLs of a resource are found by its name."""
    index = AclIndex().with_changes(
        {acl(f"topic-{n}", PatternType(3 + n % 2), Permission.ALLOW): True for n in range(1000)}
    )
    found = index.acls_for_resource(ResourceType.TOPIC, "topic-77")
    assert [list(users["User:alice"]) for users in found] == [
        [acl("topic-7", PatternType.PREFIXED, Permission.ALLOW)],
        [acl("topic-77", PatternType.PREFIXED, Permission.ALLOW)],
    ]


def test_acl_index_equality_ignores_the_order_of_changes() -> None:
    first, second = (acl(name, PatternType.LITERAL, Permission.ALLOW) for name in "ab")
    both = AclIndex().with_changes({first: True, second: True})
    assert both == AclIndex().with_changes({second: True}).with_changes({first: True})
    assert list(both.with_changes({first: False})) == [second]
    assert both.with_changes({first: False, second: False}) == AclIndex()
