"""Decides which topics and groups of an existing cluster belong to a test, and deletes them."""

import asyncio
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field

from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.remote.remote_catch_up import RemoteCatchUp
from minikafka.cluster.remote.remote_reader import RemoteReader
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.waits.group_view import Group
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

_GROUP_ATTEMPTS_MAX = 20
"""How often the members of a group are removed; one that is still joining shows up a moment later."""
_GROUP_RETRY_S = 0.1
_TOPIC_ATTEMPTS_MAX = 3
_RETURN_S = 0.2
"""How long the clean-up watches for the return of a deleted topic."""
_HEARTBEATS: Mapping[str, ApiKey] = {
    "consumer": ApiKey.CONSUMER_GROUP_HEARTBEAT,
    "share": ApiKey.SHARE_GROUP_HEARTBEAT,
    "streams": ApiKey.STREAMS_GROUP_HEARTBEAT,
}


@dataclass
class Usage:
    """What a test, or the session around it, has done through the methods of the cluster.

    Args:
        topics_before, groups_before: what existed when it began, and is never deleted.
        created: the topics that it has created with `create_topic`.
        groups: the groups that it has passed to `group` or to a wait.
    """

    topics_before: frozenset[str] = frozenset()
    groups_before: frozenset[str] = frozenset()
    created: set[str] = field(default_factory=set)
    groups: set[str] = field(default_factory=set)

    def take_over(self, other: Usage, topics: set[str], groups: set[str]) -> None:
        """Add what `other` has done to these topics and groups."""
        self.created |= other.created & topics
        self.groups |= other.groups & groups


@dataclass
class CleanupLog:
    """What the clean-ups of a test run have done with topics.

    Args:
        in_use: the topics that the run has created, and whose clean-up is still to come.
        left: the topics of tests that are still on the cluster, each with the reason.
        other_topics, other_groups: they appeared during the run, and stay because they may belong to other programs.
    """

    in_use: set[str] = field(default_factory=set)
    left: dict[str, str] = field(default_factory=dict)
    other_topics: set[str] = field(default_factory=set)
    other_groups: set[str] = field(default_factory=set)


class Cleanup:
    """One clean-up. It goes on after an error, so that a busy group keeps no topic alive.

    Args:
        delete_topic: deletes a topic, and waits until each broker has dropped it.

    Attributes:
        errors: what went wrong, in order.
    """

    def __init__(
        self,
        cluster: RemoteCluster,
        reader: RemoteReader,
        catch_up: RemoteCatchUp,
        thread: LoopThread,
        delete_topic: Callable[[str], None],
    ) -> None:
        self.errors: list[Exception] = []
        self._cluster = cluster
        self._reader = reader
        self._catch_up = catch_up
        self._run = thread.run
        self._delete_topic = delete_topic

    def run(self, usage: Usage, session_topics: set[str], log: CleanupLog) -> None:
        """Delete the groups and the topics of a test, and note the outcome in `log`."""
        try:
            new = self._reader.topic_names() - usage.topics_before
        except (KafkaError, ConnectionLost) as error:
            self.errors.append(error)
            new = usage.created - usage.topics_before
        own = new & usage.created
        log.in_use -= usage.created - usage.topics_before
        log.other_topics |= {name for name in new - own - log.in_use - log.left.keys() if not name.startswith("__")}
        try:
            # The groups come first, because their offsets show whose they are, and vanish with the topics.
            with self._collect_error():
                self._delete_groups(usage, own | session_topics, log)
        finally:
            self._delete_topics(own, log)

    @contextmanager
    def _collect_error(self) -> Iterator[None]:
        try:
            yield
        except (KafkaError, ConnectionLost, TimeoutError) as error:
            self.errors.append(error)

    def _delete_topics(self, topics: set[str], log: CleanupLog) -> None:
        for _ in range(_TOPIC_ATTEMPTS_MAX):
            deleted = {topic for topic in sorted(topics) if self._try_to_delete_topic(topic, log)}
            topics = set()
            if deleted:
                with self._collect_error():
                    topics = self._topics_that_return(deleted)
        log.left |= dict.fromkeys(sorted(topics), "a client that is still running creates it again")

    def _try_to_delete_topic(self, topic: str, log: CleanupLog) -> bool:
        """Return True if the topic existed, and is deleted now."""
        log.left.pop(topic, None)
        try:
            self._delete_topic(topic)
        except (KafkaError, ConnectionLost, TimeoutError) as error:
            if getattr(error, "code", None) != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                self.errors.append(error)
                log.left[topic] = f"its deletion failed with {str(error).splitlines()[0]}"
            return False
        return True

    def _topics_that_return(self, deleted: set[str]) -> set[str]:
        """Return the deleted topics that exist again a moment later.

        Even a consumer that was closed can cause that. Kafka handles the requests of a connection in
        order, so a Metadata request may still wait behind a fetch. The deletion ends that fetch, and
        the Metadata request then creates the topic automatically.
        """
        self._run(asyncio.sleep(_RETURN_S))
        self._run(self._catch_up.wait())
        return deleted & self._reader.topic_names()

    def _delete_groups(self, usage: Usage, own_topics: set[str], log: CleanupLog) -> None:
        for name in sorted(self._reader.group_names() - usage.groups_before):
            with self._collect_error():
                group = self._reader.group(name)
                topics = {partition.topic for partition in group.offsets}
                # A group without members and offsets has nothing that another program could miss.
                is_own = topics <= own_topics and (topics or not group.members)
                if name in usage.groups or is_own:
                    self._delete_group(group)
                    log.other_groups.discard(name)
                elif topics:
                    log.other_groups.add(name)

    def _delete_group(self, group: Group) -> None:
        for attempt in range(1, _GROUP_ATTEMPTS_MAX + 1):
            self._remove_members(group)
            try:
                self._run(self._cluster.admin.delete_group(group.name))
            except KafkaError as error:
                if error.code == ErrorCode.GROUP_ID_NOT_FOUND:
                    return
                if error.code != ErrorCode.NON_EMPTY_GROUP or attempt == _GROUP_ATTEMPTS_MAX:
                    raise KafkaError(error.code, f"group {group.name!r} of the test cannot be deleted") from None
            else:
                return
            self._run(asyncio.sleep(_GROUP_RETRY_S))
            group = self._reader.group(group.name, offsets=False)

    def _remove_members(self, group: Group) -> None:
        """Remove members that the test has left behind, which would keep the group alive."""
        if not group.members:
            return
        assert group.coordinator is not None
        if group.kind == "classic":
            members = [
                {"member_id": member.member_id, "group_instance_id": member.instance_id} for member in group.members
            ]
            shape: Shape = {"group_id": group.name, "members": members}
            self._reader.send_request(group.coordinator, ApiKey.LEAVE_GROUP, shape)
            return
        for member in group.members:
            shape = {"group_id": group.name, "member_id": member.member_id, "member_epoch": -1}
            self._reader.send_request(group.coordinator, _HEARTBEATS[group.kind], shape)
