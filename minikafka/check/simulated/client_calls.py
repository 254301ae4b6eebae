"""Watches the calls that an application makes to its aiokafka clients.

The brokers cannot observe which record the application processes, or whether the application
has retrieved an error.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial, wraps
from types import SimpleNamespace
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary, WeakSet

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.admin import AIOKafkaAdminClient, NewTopic
from aiokafka.producer.message_accumulator import BatchBuilder

from minikafka.advice.cure import Setting
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.simulated.result_topics import limit_replicas_to_broker_count, new_topic_durability_settings
from minikafka.sim.engine.hosts import HOST


class Membership(NamedTuple):
    """The settings with which another consumer can join the application's group.

    Args:
        consumer: the application's consumer.
        options: arguments that all members of the group share.
    """

    consumer: AIOKafkaConsumer
    options: Mapping[str, Any]


_PRODUCER_SETTINGS = ("acks", "enable_idempotence")

INTERCEPTED: Mapping[type, Mapping[str, str]] = {
    AIOKafkaConsumer: {
        "__init__": "_intercept_consumer_init",
        "getone": "_intercept_getone",
        "getmany": "_intercept_getmany",
        "commit": "_intercept_commit",
        "seek": "_intercept_seek",
        "seek_to_beginning": "_intercept_seek_to_beginning_or_end",
        "seek_to_end": "_intercept_seek_to_beginning_or_end",
        "seek_to_committed": "_intercept_seek_to_committed",
    },
    AIOKafkaProducer: {
        "__init__": "_intercept_producer_init",
        "send": "_intercept_send",
        "send_batch": "_intercept_send_batch",
    },
    BatchBuilder: {"append": "_intercept_append"},
    AIOKafkaAdminClient: {"create_topics": "_intercept_create_topics"},
}
"""For each class, its watched methods and ours that replace them. A test classifies all other methods."""


class ClientCallInterceptor:
    """A recorder of the calls to the clients on a host. Recording does not change the calls.

    Args:
        settings: arguments that replace those of the clients.
        brokers: the number of brokers.

    Attributes:
        membership: the settings of the application's latest consumer with a group, or None.
        consumers: all that the application has created.
        session_s: the longest time for which a killed consumer keeps its partitions.
        leaders: the broker that last acknowledged a produce request, by partition.
    """

    def __init__(self, recorder: StepRecorder, host: str, settings: Mapping[str, Any], brokers: int) -> None:
        self._recorder = recorder
        self._host = host
        self._settings = settings
        self._brokers = brokers
        self.membership: Membership | None = None
        self._futures: dict[int, Any] = {}
        self._batches: WeakKeyDictionary[BatchBuilder, list[SimpleNamespace]] = WeakKeyDictionary()
        self._transactional_producers: WeakSet[AIOKafkaProducer] = WeakSet()
        self.leaders: dict[tuple[str, int], int] = {}
        self.session_s = 0.0
        self.consumers: list[AIOKafkaConsumer] = []

    def leader_name(self, topic: str, partition: int) -> str:
        """Return the broker that last acknowledged a produce request for the partition."""
        leader = self.leaders.get((topic, partition))
        return "a broker" if leader is None else f"broker {leader}"

    def sends_with_unchecked_errors(self) -> list[int]:
        """Return the numbers of the results whose error the application has not retrieved."""
        return [number for number, future in self._futures.items() if future._log_traceback]

    @contextmanager
    def patch_clients(self) -> Iterator[None]:
        """Replace the methods of aiokafka's clients during the block."""
        replaced = {
            (owner, name): getattr(self, replacement)
            for owner, methods in INTERCEPTED.items()
            for name, replacement in methods.items()
        }
        originals = {key: getattr(*key) for key in replaced}
        for (owner, name), call in replaced.items():
            setattr(owner, name, self._wrap_for_application_host(originals[owner, name], call))
        try:
            yield
        finally:
            for (owner, name), original in originals.items():
                setattr(owner, name, original)

    def _wrap_for_application_host(self, original: Any, call: Callable[..., Any]) -> Any:
        """Return a method that runs `call` on the watched host, and `original` on others."""

        @wraps(original)
        def dispatch_by_host(client: Any, *args: Any, **options: Any) -> Any:
            if HOST.get().host.name != self._host:
                return original(client, *args, **options)
            return call(original, client, *args, **options)

        return dispatch_by_host

    def _setting_overrides(self, *, producer: bool) -> dict[str, Any]:
        return {name: value for name, value in self._settings.items() if (name in _PRODUCER_SETTINGS) == producer}

    # --- consumers ---------------------------------------------------------------------------

    def _intercept_consumer_init(self, original: Any, client: Any, *topics: str, **options: Any) -> None:
        options |= self._setting_overrides(producer=False)
        original(client, *topics, **options)
        self.consumers.append(client)
        usage = self._recorder.usage
        usage.note_setting(Setting.READ_COMMITTED, options.get("isolation_level") == "read_committed")
        usage.note_setting(Setting.EARLIEST, options.get("auto_offset_reset") == "earliest")
        usage.note_setting(Setting.MANUAL_COMMITS, not options.get("enable_auto_commit", True))
        if options.get("group_id") is None:
            return
        if options["group_id"] not in usage.groups:
            usage.groups.append(options["group_id"])
        self._recorder.commits_automatically = options.get("enable_auto_commit", True)
        self.session_s = max(self.session_s, options.get("session_timeout_ms", 0) / 1000)
        shared = ("group_id", "partition_assignment_strategy")
        common = {name: options[name] for name in shared if name in options}
        self.membership = Membership(client, common)

    def _record_received(self, records: Iterable[Any]) -> None:
        for record in records:
            if self._recorder.is_input_topic(record.topic):
                position = Position(record.topic, record.partition, record.offset)
                self._recorder.add_step("received", position=position)

    async def _intercept_getone(self, original: Any, client: Any, *partitions: Any) -> Any:
        record = await original(client, *partitions)
        self._record_received([record])
        return record

    async def _intercept_getmany(self, original: Any, client: Any, *partitions: Any, **options: Any) -> Any:
        by_partition = await original(client, *partitions, **options)
        for records in by_partition.values():
            self._record_received(records)
        return by_partition

    async def _intercept_commit(self, original: Any, client: Any, *offsets: Any, **options: Any) -> Any:
        self._recorder.note_commit_request()
        try:
            return await original(client, *offsets, **options)
        finally:
            self._recorder.committing -= 1

    def _intercept_seek(self, original: Any, client: Any, partition: Any, offset: int) -> None:
        original(client, partition, offset)
        self._recorder.add_seek(partition.topic, partition.partition, offset)

    async def _intercept_seek_to_beginning_or_end(self, original: Any, client: Any, *partitions: Any) -> Any:
        result = await original(client, *partitions)
        for partition in partitions or sorted(client.assignment()):
            if result and partition in client.assignment():
                offset = await client.position(partition)
                self._recorder.add_seek(partition.topic, partition.partition, offset)
        return result

    async def _intercept_seek_to_committed(self, original: Any, client: Any, *partitions: Any) -> Any:
        offsets = await original(client, *partitions)
        for partition, offset in sorted(offsets.items()):
            if offset:  # otherwise aiokafka keeps its position
                self._recorder.add_seek(partition.topic, partition.partition, offset)
        return offsets

    # --- producers ---------------------------------------------------------------------------

    def _intercept_producer_init(self, original: Any, client: Any, **options: Any) -> None:
        options |= self._setting_overrides(producer=True)
        original(client, **options)
        idempotent = options.get("enable_idempotence") or options.get("transactional_id")
        usage = self._recorder.usage
        if not idempotent and options.get("acks") not in ("all", -1):
            usage.waits_for_replicas = False
        usage.note_setting(Setting.ACKS_ALL, usage.waits_for_replicas)
        usage.note_setting(Setting.IDEMPOTENCE, bool(idempotent))
        if options.get("transactional_id"):
            self._transactional_producers.add(client)

    async def _intercept_send(
        self,
        original: Any,
        client: Any,
        topic: str,
        value: Any = None,
        key: Any = None,
        partition: int | None = None,
        timestamp_ms: int | None = None,
        headers: Any = None,
        **options: Any,
    ) -> Any:
        future = await original(client, topic, value, key, partition, timestamp_ms, headers, **options)
        self._record_sent(client, topic, [SimpleNamespace(key=key, value=value, headers=headers or ())], future)
        return future

    def _intercept_append(self, original: Any, batch: BatchBuilder, **fields: Any) -> Any:
        metadata = original(batch, **fields)
        if metadata is not None:  # otherwise the batch is full
            record = SimpleNamespace(key=fields["key"], value=fields["value"], headers=fields.get("headers") or ())
            self._batches.setdefault(batch, []).append(record)
        return metadata

    async def _intercept_send_batch(
        self, original: Any, client: Any, batch: BatchBuilder, topic: str, **options: Any
    ) -> Any:
        future = await original(client, batch, topic, **options)
        self._record_sent(client, topic, self._batches.get(batch, []), future)
        return future

    def _record_sent(self, client: Any, topic: str, records: list[SimpleNamespace], future: Any) -> None:
        """Add the results of one call. `future` gets the offset of the first."""
        self._recorder.note_written_topic(topic)
        if client in self._transactional_producers:
            self._recorder.usage.note_transactional_topic(topic)
        for index, record in enumerate(records):
            number = self._recorder.add_sent_result(topic, record)
            self._futures[number] = future
            future.add_done_callback(partial(self._on_send_done, number, index))

    def _on_send_done(self, send_number: int, index_in_batch: int, future: Any) -> None:
        if future.cancelled():
            return
        # `exception()` would mark the error as retrieved by the application.
        error = future._exception
        if error is not None:
            self._recorder.add_step("refused", text=type(error).__name__, number=send_number)
        elif (result := future.result()) is None:
            self._recorder.add_step("unconfirmed", number=send_number)
        else:
            position = Position(result.topic, result.partition, result.offset + index_in_batch)
            self._recorder.add_step("acknowledged", (), position, self.leader_name(*position[:2]), send_number)

    # --- topics ------------------------------------------------------------------------------

    async def _intercept_create_topics(
        self, original: Any, client: Any, new_topics: Iterable[NewTopic], *args: Any, **options: Any
    ) -> Any:
        topics = list(new_topics)
        self._recorder.usage.created |= {topic.name: new_topic_durability_settings(topic) for topic in topics}
        for topic in topics:
            has_two = new_topic_durability_settings(topic).get("min.insync.replicas") == "2"
            self._recorder.usage.note_setting(Setting.TWO_IN_SYNC, has_two)
        fitted = [limit_replicas_to_broker_count(topic, self._brokers) for topic in topics]
        return await original(client, fitted, *args, **options)
