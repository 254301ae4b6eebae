"""After an admin request, clients still see the former topics, partitions, configs and ACLs.

Kafka's controller responds when the change is committed, and each broker applies it a little later.
Here a request gets the former image, as with the fault `freeze_metadata`. The brokers themselves
have applied the change, so the methods of the cluster show it.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, override

from minikafka.broker.races.race import HOLD_MS, Race
from minikafka.broker.requests.request_parts import resources_named_in
from minikafka.core.base.principal import Principal
from minikafka.core.base.words import format_count
from minikafka.core.metadata.image import TOPIC_RESOURCE, MetadataImage
from minikafka.core.security.acl import AclIndex
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.security.standard_authorizer import StandardAuthorizer
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.context import RequestContext

_CHANGES = (
    ApiKey.CREATE_TOPICS,
    ApiKey.DELETE_TOPICS,
    ApiKey.CREATE_PARTITIONS,
    ApiKey.ALTER_CONFIGS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    ApiKey.CREATE_ACLS,
    ApiKey.DELETE_ACLS,
)
_TOPIC_LISTS = (ApiKey.METADATA, ApiKey.DESCRIBE_TOPIC_PARTITIONS)
_COMMITS = (ApiKey.OFFSET_COMMIT, ApiKey.TXN_OFFSET_COMMIT)
_ASSIGNMENTS = (ApiKey.CONSUMER_GROUP_HEARTBEAT, ApiKey.SHARE_GROUP_HEARTBEAT)


class MetadataRace(Race):
    """Keeps each broker's image from before the oldest admin request that no client has looked at.

    Args:
        images: returns the applied metadata of each running broker.
    """

    reason = "metadata"

    def __init__(self, now_ms: Callable[[], int], images: Callable[[], Mapping[int, MetadataImage]]) -> None:
        super().__init__(now_ms)
        self._images = images
        self._former: Mapping[int, MetadataImage] = {}
        self._acknowledged_offset: int | None = None  # None while the admin request has no response
        self._deadline_ms = 0

    @override
    def on_request(self, key: ApiKey, request: Any, context: RequestContext) -> None:
        """Begin a race for an admin request, or give any other request the former image."""
        if self._former and self._is_over():
            self.end()
        if key in _CHANGES:
            self._former = self._former or self._images()
            self._acknowledged_offset = None
            self._deadline_ms = self._now_ms() + HOLD_MS
            return
        broker = context.broker
        former = self._former.get(broker.node_id)
        if former is None or former is broker.image or broker.metadata.frozen is not None:
            return
        context.former_image = former
        if context.authorizer is not None and former.acls is not broker.image.acls:
            context.authorizer = _FormerAuthorizer(
                context.authorizer, former.acls or AclIndex(), lambda: self._lose(key, context, "the former ACLs")
            )
        difference = next(_visible_differences(key, request, former, broker.image), None)
        if difference is not None:
            self._lose(key, context, *difference)
        elif key not in _TOPIC_LISTS and any(_differences_of_topics(_topics_in(request), former, broker.image)):
            context.former_image = None
            self.end()  # the replicas and the coordinators serve the current topics

    @override
    def on_response(self, key: ApiKey, request: Any, response: Any, image: MetadataImage) -> None:
        """Start the time limit when the admin request has its response."""
        if key in _CHANGES and self._former:
            self._acknowledged_offset = self._newest_offset()
            self._deadline_ms = self._now_ms() + HOLD_MS
        elif key in _ASSIGNMENTS and getattr(response, "assignment", None) is not None:
            self.end()  # the coordinator assigns the current partitions

    @override
    def end(self) -> None:
        """Show clients the current metadata."""
        self._former = {}

    def _is_over(self) -> bool:
        """Return True after the time limit, or after another change, such as an election, that clients must see."""
        has_moved_on = self._acknowledged_offset is not None and self._newest_offset() > self._acknowledged_offset
        return has_moved_on or self._now_ms() >= self._deadline_ms

    def _newest_offset(self) -> int:
        return max((image.offset for image in self._images().values()), default=0)

    def _lose(self, key: ApiKey, context: RequestContext, seen: str, topic: str | None = None) -> None:
        # A request that overlaps the admin request may see the former state, and the race is yet to come.
        if self._former and self._acknowledged_offset is not None:
            self._record_loss(key, context, seen, topic=topic)
            self.end()


class _FormerAuthorizer(StandardAuthorizer):
    """Decides by the former ACLs, and reports when the current ones would decide otherwise."""

    def __init__(self, present: StandardAuthorizer, acls: AclIndex, on_difference: Callable[[], None]) -> None:
        super().__init__(present.config, lambda: acls)
        self._present = present
        self._on_difference = on_difference

    @override
    def allows(
        self, principal: Principal, host: str, operation: Operation, resource_type: ResourceType, name: str
    ) -> bool:
        """Return True if the former ACLs allow the operation."""
        is_allowed = super().allows(principal, host, operation, resource_type, name)
        if is_allowed != self._present.allows(principal, host, operation, resource_type, name):
            self._on_difference()
        return is_allowed


def _visible_differences(
    key: ApiKey, request: Any, former: MetadataImage, present: MetadataImage
) -> Iterator[tuple[str, str | None]]:
    """Yield what the response to a request shows of the former image, with the topic that this is about."""
    if key in _TOPIC_LISTS:
        asks_for_all = request.topics is None or (key == ApiKey.DESCRIBE_TOPIC_PARTITIONS and not request.topics)
        topics = {**former.topics, **present.topics} if asks_for_all else _topics_in(request)
        yield from _differences_of_topics(topics, former, present)
    elif key in _COMMITS:
        yield from _differences_of_topics(_topics_in(request), former, present)
    elif key == ApiKey.DESCRIBE_CONFIGS:
        for resource in request.resources:
            name = resource.resource_name
            topic = name if resource.resource_type == TOPIC_RESOURCE else None
            if topic is not None and (topic in former.topics) != (topic in present.topics):
                yield from _differences_of_topics([topic], former, present)
            elif former.configs.get((resource.resource_type, name)) != present.configs.get(
                (resource.resource_type, name)
            ):
                yield f"the former configs of {name or 'all brokers'}", topic
    elif key == ApiKey.DESCRIBE_ACLS and former.acls is not present.acls:
        yield "the former ACLs", None


def _topics_in(request: Any) -> list[Any]:
    """Return the name, or else the id, of each topic that a request names."""
    return [part.topic or part.topic_id for part in resources_named_in(request) if part.topic or part.topic_id]


def _differences_of_topics(
    topics: Iterable[Any], former: MetadataImage, present: MetadataImage
) -> Iterator[tuple[str, str | None]]:
    for topic in topics:
        name = present.topic_names.get(topic) or former.topic_names.get(topic) or topic
        before = former.topics.get(name)
        now = present.topics.get(name)
        if before is None:
            if now is not None:
                yield f"no topic {name}, although it had been created", name
        elif now is None or now.topic_id != before.topic_id:
            yield f"the topic {name}, although it had been deleted", name
        elif len(now.partitions) != len(before.partitions):
            count = format_count(len(before.partitions), "partition")
            yield f"{count} of {name}, although it had been given {len(now.partitions)}", name
