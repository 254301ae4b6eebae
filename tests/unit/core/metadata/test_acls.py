"""ACLs in the metadata: creation, deletion, descriptions, and Kafka's messages."""

import pytest

from minikafka.core.base.errors import BrokerBug, ErrorCode
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.acls import create_acls, delete_acls, describe_acls
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.metadata_records import AclCreated, AclRemoved
from minikafka.core.metadata.snapshot import image_records
from minikafka.core.security.acl import Acl, AclFilter, PatternType, Permission
from minikafka.core.security.authorization import Operation, ResourceType

READER = Acl(ResourceType.TOPIC, "orders", PatternType.LITERAL, "User:alice", "*", Operation.READ, Permission.ALLOW)
PREFIXED = READER._replace(resource_name="ord", pattern_type=PatternType.PREFIXED)
WILDCARD = READER._replace(resource_name="*", principal="User:bob")
GROUP = READER._replace(resource_type=ResourceType.GROUP)
ALL = (READER, PREFIXED, WILDCARD, GROUP)


def image_with(*acls: Acl, release: str = "4.4") -> MetadataImage:
    """Return an image with these ACLs."""
    empty = MetadataImage.empty(BrokerConfig.parse(1, release=release))
    decision = create_acls(empty, acls)
    return empty.apply(decision.records, len(decision.records))[0]


def test_creating_a_duplicate_acl_succeeds_without_writing_a_metadata_record() -> None:
    image = image_with(READER)
    decision = create_acls(image, (READER, GROUP, GROUP))
    assert decision.records == (AclCreated(*GROUP),)
    assert decision.result == (None, None, None)


def test_snapshot_restores_acls() -> None:
    image = image_with(*ALL)
    restored, _ = MetadataImage.empty(image.static_config).apply(image_records(image), 4)
    assert restored.acls == image.acls
    assert sorted(restored.acls) == sorted(ALL)


@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ((AclCreated(*GROUP), AclRemoved(*GROUP)), [READER]),
        ((AclRemoved(*READER), AclCreated(*READER)), [READER]),
        ((AclRemoved(*READER), AclCreated(*GROUP)), [GROUP]),
    ],
)
def test_acl_records_in_one_batch_are_applied_in_order(
    records: tuple[AclCreated | AclRemoved, ...], expected: list[Acl]
) -> None:
    image, _ = image_with(READER).apply(records, 3)
    assert list(image.acls) == expected


@pytest.mark.parametrize("record", [AclCreated(*READER), AclRemoved(*GROUP)])
def test_replaying_the_creation_of_an_existing_acl_or_removal_of_a_missing_one_raises(
    record: AclCreated | AclRemoved,
) -> None:
    with pytest.raises(BrokerBug, match="exist"):
        image_with(READER).apply([record], 2)


@pytest.mark.parametrize(
    ("wanted", "expected"),
    [
        (AclFilter(), ALL),
        (AclFilter(ResourceType.GROUP), [GROUP]),
        (AclFilter(resource_name="orders"), [READER, GROUP]),
        (AclFilter(resource_name="orders", pattern_type=PatternType.LITERAL), [READER, GROUP]),
        (AclFilter(resource_name="orders", pattern_type=PatternType.MATCH), ALL),
        (AclFilter(resource_name="orphan", pattern_type=PatternType.MATCH), [WILDCARD]),
        (AclFilter(pattern_type=PatternType.PREFIXED), [PREFIXED]),
        (AclFilter(principal="User:bob"), [WILDCARD]),
        (AclFilter(host="10.0.0.1"), []),
        (AclFilter(operation=Operation.WRITE), []),
        (AclFilter(permission=Permission.ALLOW), ALL),
    ],
)
def test_describe_and_delete_acls_select_exactly_the_acls_that_match_the_filter(
    wanted: AclFilter, expected: list[Acl]
) -> None:
    """DescribeAcls returns those that DeleteAcls would delete."""
    image = image_with(*ALL)
    assert describe_acls(image, wanted) == tuple(sorted(expected))
    decision = delete_acls(image, (wanted,))
    assert decision.result[0].deleted == tuple(sorted(expected))
    assert len(decision.records) == len(expected)


def test_acl_matching_several_delete_filters_is_removed_once_and_listed_for_each_filter() -> None:
    """Each filter has it in its result; an unknown filter deletes nothing."""
    wanted = (AclFilter(ResourceType.TOPIC), AclFilter(), AclFilter(99), AclFilter(operation=0))
    decision = delete_acls(image_with(READER), wanted)
    assert decision.records == (AclRemoved(*READER),)
    assert [each.deleted for each in decision.result] == [(READER,), (READER,), (), ()]
    assert [each.message for each in decision.result] == [None, None, "Unknown patternFilter.", "Unknown entryFilter."]


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"resource_type": 99}, "Invalid resourceType UNKNOWN"),
        ({"resource_type": 1}, "Invalid resourceType ANY"),
        ({"resource_type": ResourceType.CLUSTER}, "The only valid name for the CLUSTER resource is kafka-cluster"),
        ({"resource_name": ""}, "Invalid empty resource name"),
        ({"pattern_type": PatternType.MATCH}, "Invalid patternType MATCH"),
        ({"operation": Operation.ANY}, "Invalid operation ANY"),
        ({"permission": Permission.ANY}, "Invalid permissionType ANY"),
        (
            {"principal": "alice"},
            (
                "Could not parse principal from `alice` (no colon is present separating the "
                "principal type from the principal name)"
            ),
        ),
        ({"host": ""}, "Host pattern cannot be null or empty"),
        ({"host": "10.0.0.0/99"}, "Invalid CIDR notation '10.0.0.0/99': Value [99] not in range [0,32]"),
    ],
)
def test_invalid_acl_is_rejected_with_kafkas_message_while_valid_ones_are_created(
    changes: dict[str, object], message: str
) -> None:
    """The others of the request are created."""
    invalid = READER._replace(**changes)  # type: ignore[arg-type]
    decision = create_acls(image_with(), (invalid, READER))
    error, created = decision.result
    assert error is not None
    assert (error.code, error.message) == (ErrorCode.INVALID_REQUEST, message)
    assert created is None
    assert len(decision.records) == 1


def test_cidr_host_patterns_need_kafka_4_4() -> None:
    """Older releases would compare the text."""
    ranged = READER._replace(host="10.0.0.0/8")
    assert create_acls(image_with(), (ranged,)).result == (None,)
    (error,) = create_acls(image_with(release="4.3"), (ranged,)).result
    assert error is not None
    assert error.code == ErrorCode.UNSUPPORTED_VERSION
