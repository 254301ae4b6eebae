"""ConsumerGroupDescribe (api key 69).

Behaviour
    Each group has its own error; an unknown or classic group is GROUP_ID_NOT_FOUND.
    Each member has its current and its target assignment, without deleted topics.

Versions
    0   groups of the consumer protocol (KIP-848)
    1   the protocol of each member (KIP-1099)
"""

from minikafka.broker.apis.group_requests import (
    build_assignment_fields,
    describe_groups,
    group_describe_error_response,
    require_rebalance_protocol,
)
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.groups.assignable_topics import NO_PARTITIONS
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ConsumerGroupDescribeRequest

_CLASSIC_MEMBER = 0
_CONSUMER_MEMBER = 1


@api_handler(ApiKey.CONSUMER_GROUP_DESCRIBE, on_error=group_describe_error_response)
def handle_consumer_group_describe(request: ConsumerGroupDescribeRequest, context: RequestContext) -> Shape:
    """Return the state and the members of consumer groups."""
    require_rebalance_protocol(context, "consumer")
    return describe_groups(request, context, GroupCoordinator.describe_consumer_group, _member_fields)


def _member_fields(group: ConsumerGroup, member: ConsumerMember, image: MetadataImage) -> Shape:
    target = group.targets.get(member.member_id, NO_PARTITIONS)
    return {
        "instance_id": member.instance_id,
        "subscribed_topic_regex": member.regex,
        "target_assignment": build_assignment_fields(target, image),
        "member_type": _CONSUMER_MEMBER if member.classic is None else _CLASSIC_MEMBER,
    }
