"""Records the steps of a program from its requests and their responses.

The brokers do not see when the program works on a record. A consumer fetches records in advance,
so `received` means that a broker sent the record to the program. `sent` is the time at which the
brokers got the result.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, override

from minikafka.advice.cure import Setting
from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from minikafka.broker.requests.request_journal import RequestJournal
from minikafka.check.check_options import RELEASE
from minikafka.check.observation.application_run import KafkaUsage, Position
from minikafka.check.observation.results import is_internal_topic
from minikafka.check.observation.step_recorder import OFFSET_APIS, StepRecorder, error_code
from minikafka.check.process.program_feed import input_start_offset
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, metadata_image_of
from minikafka.cluster.views.fetched_records import parse_complete_batches
from minikafka.core.base.errors import RETRIABLE, ErrorCode
from minikafka.core.records.batch import Batch, split_batches
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.wire.codec import RequestHeader
from minikafka.core.wire.fetch import FetchRequest, FetchResponse
from minikafka.core.wire.produce import ProducePartitionResult, ProduceRequest, ProduceResponse
from minikafka.core.wire.shapes import field_or_default
from minikafka.core.wire.versions import ApiKey

PartitionKey = tuple[str, int]

SESSION_S = 46.0
"""Longer than the session of a member with the consumer protocol, which the broker chooses."""
DELIVERIES_MAX = 12
"""Further deliveries of a record to one process are not steps: a retry loop would flood the run."""
SLOW_FETCH_MS = 1_000  # most clients wait for 500 ms, but kafka-go waits for 10 s
_CLOUD_STREAM_HEADERS = frozenset({"contentType", "spring_json_header_types"})
"""Spring Cloud Stream adds these to each result. Its clients have the same names as any other in Java."""


class _Write(NamedTuple):
    """A record in a produce request.

    Args:
        sequence: the id, the epoch and the sequence number of an idempotent producer; otherwise None.
    """

    record: DecodedRecord
    sequence: tuple[int, int, int] | None

    def may_retry(self, earlier: _Write) -> bool:
        """Return False if the application has sent an equal record anew, which only idempotence can show."""
        is_same = self.sequence == earlier.sequence or self.record.timestamp_ms == earlier.record.timestamp_ms
        return self.sequence is None or is_same


class ClientRequestObserver(RequestJournal):
    """Adds the requests of a program to the steps of its run. `cluster.requests` stays empty.

    Attributes:
        connected_s: when the program sent its first request.
        active_s: when it last did something that may lead to a result.
        awaits_retries: True if a program that fetches a record again and again is still at work.
            It may wait for a lock that its killed process had.
        unserved: a request that only another release of Kafka serves, and the fix; or "".
        timeout_s: the longest session or transaction that its clients asked for.
        missing: the topics that it asked for and that do not exist, with the time of that request.
        subscribed: the topics whose committed offsets it asked for.
        fetched: the topics whose records or offsets it asked for.
        described: True if it has asked for the metadata of a topic by name.
        group_offsets: the offset that a group of the program has committed, or -1, for each
            partition that such a group reads. Unlike the steps, these cover all topics.
        members: the ids that its consumers had in their groups.
        joins: how often a consumer of the program has joined its group.
        rebalance_notices: the number of heartbeats that were answered with a rebalance.
        produced: the number of its produce requests, by topic.
        located: the input partitions that the running process has begun to fetch.
        ever_located: the input partitions that any of its processes has fetched.
        positions: the offset up to which the running process has got each input partition.
        received: how often the running process got each record of an input topic.
    """

    def __init__(self, recorder: StepRecorder) -> None:
        super().__init__()
        self._recorder = recorder
        self._broker = ""
        self._unanswered: dict[tuple[object, ...], dict[int, _Write]] = {}
        self._resumed: dict[PartitionKey, int] = {}
        self._fetch_offsets: dict[PartitionKey, int] = {}
        # A consumer that has not found its topic may not look again for minutes. So the topic
        # stays missing, even if a producer of the program then creates it by writing to it.
        self._awaited: set[str] = set()
        self._watching: list[ActiveFault] = []
        self._has_plain_producer = False
        self._transactional_ids: set[str] = set()
        self._readers: Mapping[int, Callable[[Any, Any], None]] = {
            ApiKey.FETCH: self._on_fetch,
            ApiKey.LIST_OFFSETS: self._on_list_offsets,
            ApiKey.METADATA: self._on_metadata,
            ApiKey.CREATE_TOPICS: self._on_create_topics,
            ApiKey.HEARTBEAT: self._on_heartbeat,
            ApiKey.JOIN_GROUP: self._on_group_join,
            ApiKey.CONSUMER_GROUP_HEARTBEAT: self._on_group_join,
            ApiKey.STREAMS_GROUP_HEARTBEAT: self._on_group_join,
            ApiKey.INIT_PRODUCER_ID: self._on_init_producer_id,
        }
        self.connected_s: float | None = None
        self.active_s = 0.0
        self.awaits_retries = True
        self.unserved = ""
        self.timeout_s = SESSION_S
        self.missing: dict[str, float] = {}
        self.subscribed: dict[str, None] = {}
        self.fetched: dict[str, None] = {}
        self.described = False
        self.group_offsets: dict[PartitionKey, int] = {}
        self.members: set[str] = set()
        self.joins = 0
        self.rebalance_notices = 0
        self.produced: Counter[str] = Counter()
        self.located: set[PartitionKey] = set()
        self.ever_located: set[PartitionKey] = set()
        self.positions: dict[PartitionKey, int] = {}
        self.received: Counter[Position] = Counter()

    def reset_for_new_process(self, cluster: AsyncCluster, partitions: Iterable[PartitionKey]) -> None:
        """Prepare for a new process of the program, which is to fetch these partitions."""
        self._unanswered.clear()
        self._transactional_ids.clear()
        self._resumed.clear()
        self.subscribed = {}
        self.fetched = {}
        self.located = set()
        self.positions = {}
        self.received = Counter()
        for fault in self._watching:
            fault.remove()
        self._watching = [self._watch_first_fetch(cluster, partition) for partition in partitions]

    def _watch_first_fetch(self, cluster: AsyncCluster, partition: PartitionKey) -> ActiveFault:
        """Note the first fetch of a partition when it arrives; its response may take seconds."""

        def on_first_fetch() -> bool:
            self.located.add(partition)
            self.ever_located.add(partition)
            self.mark_program_active()
            fault.remove()
            return False

        rule = FaultRule("Fetch", topic=partition[0], partition=partition[1], hold=True, when=on_first_fetch)
        fault = cluster.faults.add(rule)
        return fault

    def mark_program_active(self) -> None:
        """Note that the program is still at work."""
        self.active_s = self._recorder.now()

    @override
    def add_in_process_request(self, *_: object, **__: object) -> None:
        """Ignore the requests of this process, which writes the input records."""

    # No step depends on the reason for a closed connection.
    add_connection_close = add_in_process_request

    @override
    def add_unsupported_request(self, problem: str, release: str) -> None:
        """Note a request whose version the brokers do not serve."""
        self.unserved = f"{problem}; upgrade its client, or add --config {RELEASE}={release}"

    @override
    def add_socket_request(
        self,
        broker: int,
        header: RequestHeader,
        frame: memoryview,
        request: Any,
        answer: object,
        response: Any,
        faults: Sequence[ActiveFault] = (),
        *_: object,
        **__: object,
    ) -> None:
        """Add the steps that a request and its response show."""
        self._broker = f"broker {broker}"
        api = header.api_key
        if self.connected_s is None:
            self.connected_s = self._recorder.now()
        self._note_client(field_or_default(request, "client_software_name", None) or header.client_id or "")
        if api == ApiKey.PRODUCE:
            self._on_produce(request, response, faults)
        elif response is None:
            return
        elif api in OFFSET_APIS:
            self._on_offsets_response(api, request, response)
        elif api in self._readers:
            self._readers[api](request, response)

    def _note_client(self, name: str) -> None:
        """Add a name by which the cures recognize the program's library."""
        usage = self._recorder.usage
        if name not in usage.client and len(usage.client) < 1_000:
            usage.client += f"{name} "

    # --- groups and topics ---------------------------------------------------------------------

    def _on_offsets_response(self, api: int, request: Any, response: Any) -> None:
        recorder = self._recorder
        if api in (ApiKey.OFFSET_COMMIT, ApiKey.TXN_OFFSET_COMMIT):
            for position in recorder.successfully_committed_offsets(request, response):
                self.group_offsets[position[:2]] = position.offset
        if api != ApiKey.OFFSET_FETCH:
            recorder.add_offsets_response(api, request, response)
            return
        committed = {position[:2]: position.offset for position in recorder.parse_offset_fetch_response(response)}
        self.group_offsets |= committed
        # If its topic was missing at the join, kafka-go names the topic without any partition.
        groups = field_or_default(request, "groups", None) or [request]
        named = [recorder.resolve_topic_name(topic) for group in groups for topic in group.topics or ()]
        self.subscribed |= dict.fromkeys([*named, *(topic for topic, _ in committed)])
        # A program may ask again and again, to measure its lag.
        if committed.keys() - self._resumed.keys():
            self._resumed |= committed
            recorder.add_offsets_response(api, request, response)

    def _on_group_join(self, request: Any, response: Any) -> None:
        self._track_longest_client_timeout(request, response)
        groups = self._recorder.usage.groups
        if request.group_id not in groups:
            groups.append(request.group_id)
        is_classic = hasattr(response, "generation_id")
        usage = self._recorder.usage
        usage.has_classic_group |= is_classic
        usage.has_consumer_protocol |= not is_classic
        # kafkajs sends no software name, but no other client has this assignor.
        is_kafkajs = field_or_default(response, "protocol_name", None) == "RoundRobinAssigner"
        if is_kafkajs:
            self._note_client("kafkajs")
        is_assigned = field_or_default(response, "assignment", None) or field_or_default(response, "active_tasks", None)
        if error_code(response) == ErrorCode.NONE and (is_classic or is_assigned):
            self.joins += 1
            self.members.add(response.member_id)
            self._resumed.clear()
            self.mark_program_active()

    def _on_init_producer_id(self, request: Any, response: Any) -> None:
        self._track_longest_client_timeout(request, response)
        # A new epoch aborts the open transaction without an EndTxn request.
        if request.transactional_id in self._transactional_ids and error_code(response) == ErrorCode.NONE:
            self._recorder.add_transaction_end(is_committed=False)

    def _on_heartbeat(self, _: Any, response: Any) -> None:
        if error_code(response) == ErrorCode.REBALANCE_IN_PROGRESS:
            self.rebalance_notices += 1

    def _track_longest_client_timeout(self, request: Any, _: Any) -> None:
        name = "session_timeout" if hasattr(request, "group_id") else "transaction_timeout"
        timeout = field_or_default(request, name, None)
        if timeout is not None and (name == "session_timeout" or request.transactional_id):
            self.timeout_s = max(self.timeout_s, timeout.total_seconds() + 1)

    def _on_list_offsets(self, _: Any, response: Any) -> None:
        self.fetched |= dict.fromkeys(topic.name for topic in response.topics)

    def _on_metadata(self, request: Any, response: Any) -> None:
        self.described |= bool(request.topics)
        # kafka-go gives up a write, even if its own request has just begun to create the topic.
        asks_once = "segmentio/kafka-go" in self._recorder.usage.client
        for topic in response.topics:
            if error_code(topic) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION and topic.name:
                if not is_internal_topic(topic.name):
                    self.missing.setdefault(topic.name, self._recorder.now())
                    if asks_once or not field_or_default(request, "allow_auto_topic_creation", True):
                        self._awaited.add(topic.name)
            elif topic.name not in self._awaited:
                self.missing.pop(topic.name, None)

    def _on_create_topics(self, request: Any, response: Any) -> None:
        for topic, answer in zip(request.topics, response.topics, strict=False):
            if error_code(answer) == ErrorCode.NONE:
                self.missing.pop(topic.name, None)
                replicas = next((len(assignment.broker_ids) for assignment in topic.assignments), None)
                count = str(replicas or topic.replication_factor)
                self._recorder.usage.created[topic.name] = {"replication.factor": count}
                has_two = any((each.name, each.value) == ("min.insync.replicas", "2") for each in topic.configs)
                self._recorder.usage.note_setting(Setting.TWO_IN_SYNC, has_two)

    # --- records -------------------------------------------------------------------------------

    def _on_fetch(self, request: FetchRequest, response: FetchResponse) -> None:
        recorder = self._recorder
        usage = recorder.usage
        if request.min_bytes > 1 and request.max_wait_ms > SLOW_FETCH_MS:
            usage.fetch_wait_s = max(usage.fetch_wait_s, request.max_wait_ms / 1000)
        offsets = {
            (recorder.resolve_topic_name(topic), partition.index): partition.fetch_offset
            for topic in request.topics
            for partition in topic.partitions
        }
        self._fetch_offsets |= offsets  # a fetch session repeats only the offsets that change
        for topic_partition, offset in offsets.items():
            self.fetched[topic_partition[0]] = None
            recorder.note_fetched_topic(topic_partition[0])
            if recorder.is_input_topic(topic_partition[0]):
                usage.note_setting(Setting.READ_COMMITTED, request.isolation_level == 1)
                if topic_partition not in self.positions and self._resumed.get(topic_partition, 0) < 0:
                    self._note_start_without_offset(Position(*topic_partition, offset))
                usual = (0, input_start_offset(topic_partition[1]), self._resumed.get(topic_partition))
                if topic_partition not in self.positions and offset not in usual:
                    recorder.add_step("began", position=Position(*topic_partition, offset))
                self.positions[topic_partition] = offset
        for topic in response.topics:
            name = recorder.resolve_topic_name(topic)
            for partition in topic.partitions:
                views = [memoryview(chunk.view) for chunk in partition.batches]
                topic_partition = name, partition.index
                for batch in (part for view in views for part in split_batches(view)):
                    # The broker sends whole batches, and the client skips the earlier records.
                    first = max(batch.base_offset, self._fetch_offsets.get(topic_partition, 0))
                    self._record_fetched_offset_range(topic_partition, first, batch.last_offset)

    def _note_start_without_offset(self, start: Position) -> None:
        """Note where a group without an offset begins. In an empty partition, both ends are the same."""
        offsets = [position.offset for position in self._recorder.inputs.values() if position[:2] == start[:2]]
        if offsets:
            self._recorder.usage.note_setting(Setting.EARLIEST, start.offset <= min(offsets))

    def _record_fetched_offset_range(self, partition: PartitionKey, first: int, last: int) -> None:
        recorder = self._recorder
        if not recorder.is_input_topic(partition[0]):
            if partition[0] not in recorder.usage.read:
                recorder.usage.read.append(partition[0])
            self.mark_program_active()
            return
        self.positions[partition] = last + 1
        for offset in range(first, last + 1):
            position = Position(*partition, offset)
            self.received[position] += 1
            if self.received[position] <= DELIVERIES_MAX:
                recorder.add_step("received", position=position, text=self._broker)
            elif self.awaits_retries:
                self.mark_program_active()

    def _on_produce(
        self, request: ProduceRequest, response: ProduceResponse | None, faults: Sequence[ActiveFault]
    ) -> None:
        recorder = self._recorder
        usage = recorder.usage
        answers = {
            (recorder.resolve_topic_name(topic), partition.index): partition
            for topic in (response.topics if response is not None else ())
            for partition in topic.partitions
        }
        for topic in request.topics:
            name = recorder.resolve_topic_name(topic)
            self.produced[name] += 1
            if recorder.is_input_topic(name):
                continue
            recorder.note_written_topic(name)
            usage.awaits_acks &= request.acks != 0
            usage.waits_for_replicas &= request.acks == -1
            usage.note_setting(Setting.ACKS_ALL, request.acks == -1)
            if request.transactional_id:
                self._transactional_ids.add(request.transactional_id)
                usage.note_transactional_topic(name)
            if is_internal_topic(name):
                self.mark_program_active()
            for partition in topic.partitions:
                batches = parse_complete_batches(partition.records)
                self._has_plain_producer |= any(batch.producer_id < 0 for batch in batches)
                usage.idempotent = not self._has_plain_producer
                usage.note_setting(Setting.IDEMPOTENCE, usage.idempotent)
                writes = [*_writes_in(batch) for batch in batches]
                if writes and _CLOUD_STREAM_HEADERS.issubset(key for key, _ in writes[0].record.headers):
                    self._note_client("spring-cloud-stream")
                self._record_sent_results(name, writes, answers.get((name, partition.index)))
            if any(fault.rule.drop and fault.rule.after for fault in faults):
                recorder.add_step("fault", text=f"the response of a produce request to {name} was lost")

    def _record_sent_results(self, topic: str, writes: Sequence[_Write], answer: ProducePartitionResult | None) -> None:
        """Add the results for one partition, and the response to them.

        A result that is equal to an unanswered one is its retry, unless the request shows otherwise.
        """
        recorder = self._recorder
        numbers = []
        is_new = False
        for write in writes:
            waiting = self._unanswered.get((topic, write.record.key, write.record.value), {})
            retried = next((number for number, earlier in waiting.items() if write.may_retry(earlier)), 0)
            waiting.pop(retried, None)
            is_new |= not retried
            numbers.append(retried or recorder.add_sent_result(topic, write.record))
        code = None if answer is None else ErrorCode(answer.error_code)
        is_open = code is None or code in RETRIABLE
        for index, (number, write) in enumerate(zip(numbers, writes, strict=True)):
            if is_open:
                self._unanswered.setdefault((topic, write.record.key, write.record.value), {})[number] = write
            elif answer is not None and code == ErrorCode.NONE:
                position = Position(topic, answer.index, answer.base_offset + index)
                recorder.add_step("acknowledged", (), position, self._broker, number)
            elif code is not None:
                recorder.add_step("refused", text=code.name, number=number)
        if is_open and is_new and code is not None:
            recorder.add_step("fault", text=f"{self._broker} answered {code.name}, which producers retry")


def _writes_in(batch: Batch) -> Iterator[_Write]:
    for index, record in enumerate(decode_records(batch)):
        sequence = batch.producer_id, batch.producer_epoch, batch.base_sequence + index
        yield _Write(record, sequence if batch.producer_id >= 0 else None)


def start_recording_requests(
    cluster: AsyncCluster, topics: Collection[str] = ()
) -> tuple[StepRecorder, ClientRequestObserver]:
    """Begin to record each request that comes over a socket of the cluster.

    Args:
        topics: the input topics.
    """
    loop = asyncio.get_running_loop()
    began_s = loop.time()
    recorder = StepRecorder(
        lambda: loop.time() - began_s,
        topics,
        lambda topic_id: metadata_image_of(cluster).topic_names.get(topic_id),  # noqa: PLW0108 - the image changes
        KafkaUsage(sees_calls=False),
    )
    view = brokers_of(cluster).traffic.journal = ClientRequestObserver(recorder)
    return recorder, view
