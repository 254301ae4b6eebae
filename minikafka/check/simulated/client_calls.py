"""Watches the calls that an application makes to its aiokafka clients.

The brokers cannot observe which record the application processes, or whether the application
has retrieved an error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import wraps
from typing import Any, NamedTuple

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.admin import AIOKafkaAdminClient, NewTopic

from minikafka.check.simulated.result_topics import created_settings, fitted_topic
from minikafka.check.simulated.step_recorder import StepRecorder
from minikafka.sim.engine.hosts import HOST

__all__ = ["ClientCalls", "Membership"]


class Membership(NamedTuple):
    """The settings with which another consumer can join the application's group.

    Args:
        consumer: the application's consumer.
        options: arguments that all members of the group share.
    """

    consumer: AIOKafkaConsumer
    options: Mapping[str, Any]


_PRODUCER_SETTINGS = ("acks", "enable_idempotence")


class ClientCalls:
    """A recorder of the calls to the clients on a host. Recording does not change the calls.

    Args:
        settings: arguments that replace those of the clients.
        brokers: the number of brokers.

    Attributes:
        membership: the settings of the application's latest consumer with a group, or None.
        waits_for_replicas: True if all producers have acks=all.
        session_s: the longest time for which a killed consumer keeps its partitions.
        created: the topics that the application creates, with their `created_settings`.
    """

    def __init__(
        self, recorder: StepRecorder, host: str, settings: Mapping[str, Any], brokers: int
    ) -> None:
        self._recorder = recorder
        self._host = host
        self._settings = settings
        self._brokers = brokers
        self.membership: Membership | None = None
        self.waits_for_replicas = True
        self.session_s = 0.0
        self.created: dict[str, dict[str, str]] = {}

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Replace the methods of aiokafka's clients during the block."""
        replaced: dict[tuple[type, str], Callable[..., Any]] = {
            (AIOKafkaConsumer, "__init__"): self._new_consumer,
            (AIOKafkaConsumer, "getone"): self._getone,
            (AIOKafkaConsumer, "getmany"): self._getmany,
            (AIOKafkaConsumer, "commit"): self._commit,
            (AIOKafkaConsumer, "seek"): self._seek,
            (AIOKafkaConsumer, "seek_to_beginning"): self._seek_to_limit,
            (AIOKafkaConsumer, "seek_to_end"): self._seek_to_limit,
            (AIOKafkaProducer, "__init__"): self._new_producer,
            (AIOKafkaProducer, "send"): self._send,
            (AIOKafkaAdminClient, "create_topics"): self._create_topics,
        }
        originals = {key: getattr(*key) for key in replaced}
        for (owner, name), call in replaced.items():
            setattr(owner, name, self._on_host(originals[owner, name], call))
        try:
            yield
        finally:
            for (owner, name), original in originals.items():
                setattr(owner, name, original)

    def _on_host(self, original: Any, call: Callable[..., Any]) -> Any:
        """Return a method that runs `call` on the watched host, and `original` on others."""

        @wraps(original)
        def method(client: Any, *args: Any, **options: Any) -> Any:
            if HOST.get().host.name != self._host:
                return original(client, *args, **options)
            return call(original, client, *args, **options)

        return method

    def _replaced(self, *, producer: bool) -> dict[str, Any]:
        return {
            name: value
            for name, value in self._settings.items()
            if (name in _PRODUCER_SETTINGS) == producer
        }

    # --- consumers ---------------------------------------------------------------------------

    def _new_consumer(self, original: Any, client: Any, *topics: str, **options: Any) -> None:
        options |= self._replaced(producer=False)
        original(client, *topics, **options)
        if options.get("group_id") is None:
            return
        self._recorder.commits_automatically = options.get("enable_auto_commit", True)
        self.session_s = max(self.session_s, options.get("session_timeout_ms", 0) / 1000)
        shared = ("group_id", "partition_assignment_strategy")
        common = {name: options[name] for name in shared if name in options}
        self.membership = Membership(client, common)

    async def _getone(self, original: Any, client: Any, *partitions: Any) -> Any:
        record = await original(client, *partitions)
        self._recorder.received([record])
        return record

    async def _getmany(
        self, original: Any, client: Any, *partitions: Any, **options: Any
    ) -> Any:
        found = await original(client, *partitions, **options)
        for records in found.values():
            self._recorder.received(records)
        return found

    async def _commit(self, original: Any, client: Any, *offsets: Any, **options: Any) -> Any:
        self._recorder.commit_requested()
        try:
            return await original(client, *offsets, **options)
        finally:
            self._recorder.committing -= 1

    def _seek(self, original: Any, client: Any, partition: Any, offset: int) -> None:
        original(client, partition, offset)
        self._recorder.sought(partition.topic, partition.partition, offset)

    async def _seek_to_limit(self, original: Any, client: Any, *partitions: Any) -> Any:
        found = await original(client, *partitions)
        for partition in partitions or sorted(client.assignment()):
            if found and partition in client.assignment():
                offset = await client.position(partition)
                self._recorder.sought(partition.topic, partition.partition, offset)
        return found

    # --- producers ---------------------------------------------------------------------------

    def _new_producer(self, original: Any, client: Any, **options: Any) -> None:
        options |= self._replaced(producer=True)
        original(client, **options)
        idempotent = options.get("enable_idempotence") or options.get("transactional_id")
        if not idempotent and options.get("acks") not in ("all", -1):
            self.waits_for_replicas = False

    async def _send(
        self,
        original: Any,
        client: Any,
        topic: str,
        value: Any = None,
        key: Any = None,
        *args: Any,
        **options: Any,
    ) -> Any:
        future = await original(client, topic, value, key, *args, **options)
        headers = [part for _, part in options.get("headers") or ()]
        self._recorder.sent(topic, [key, value, *headers], future)
        return future

    # --- topics ------------------------------------------------------------------------------

    async def _create_topics(
        self, original: Any, client: Any, topics: Iterable[NewTopic], *args: Any, **options: Any
    ) -> Any:
        topics = list(topics)
        self.created |= {topic.name: created_settings(topic) for topic in topics}
        fitted = [fitted_topic(topic, self._brokers) for topic in topics]
        return await original(client, fitted, *args, **options)
