"""The transactional applications of a trial.

Each application has a transactional id and runs on its own host, which faults may kill or
pause. Its next process fences the previous one. Writers commit or abort at random. Appliers
read a topic, write each record to another topic and commit their offsets, all in one
transaction: exactly once.

The applications have to handle two quirks of aiokafka 0.14. aiokafka commits a transaction
without the records whose send has failed. Its producer does not close after a fatal error.
"""

import asyncio
from collections.abc import Iterator, Mapping
from random import Random
from typing import Any, override

lazy import aiokafka
lazy import aiokafka.errors

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.cluster.polling import cancel_and_wait
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.shapes import Shape
from minikafka.sim.clients.coordinator_link import CoordinatorLink
from minikafka.sim.clients.own_producer import ProducerBatch
from minikafka.sim.rules.read_committed_rules import scan_transactions
from minikafka.sim.rules.subjects import Problem, Subject
from minikafka.sim.simulation import Simulation
from tests.trials.faults.transaction import APPLICATION_HOST
from tests.trials.profiles import APPLIED, LEDGER, TransactionPlan
from tests.trials.rules.final_checks import first_unfinished_transaction
from tests.trials.workloads.client_workload import (
    close_client_or_restart_its_process,
    close_consumer,
    fail_run_on_error,
)
from tests.trials.workloads.transaction_ledger import Attempt, TransactionLedger, committed_values
from tests.trials.workloads.trial_producer import TrialProducer, fetch_stable_offsets

APPLIER_GROUP = "appliers"
_RETRY_S = 0.5
_ABORTS = 0.25
_DAWDLES = 0.1
"""The probability of a pause within a transaction, which may exceed the transaction timeout."""
_AT_ONCE = 20
_REPEATS = 0.3
_OFFSETS = 0.4
_NO_MEMBER = (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION, ErrorCode.GROUP_ID_NOT_FOUND)
_RECHECK_S = 1.0
_COORDINATORS = (OFFSETS_TOPIC, TRANSACTIONS_TOPIC)


class TransactionWorkload:
    """Applications that write to two topics of their own, and one read_committed consumer.

    Args:
        inputs: topics that appliers read, with their numbers of partitions.
        end_s: virtual time, in seconds of the run, after which writers start no new
            transaction.
    """

    def __init__(
        self, simulation: Simulation, inputs: Mapping[str, int], plan: TransactionPlan | None, end_s: float
    ) -> None:
        self.simulation = simulation
        self.ledger = TransactionLedger()
        self._plan = plan
        self._end_s = end_s
        self._inputs = [TopicPartition(name, p) for name, n in inputs.items() for p in range(n)]
        self._hosts: list[str] = []
        self._tasks: list[asyncio.Task[Any]] = []
        self._reader: asyncio.Task[Any] | None = None

    # --- interface for applications ----------------------------------------------------------

    @property
    def is_ending(self) -> bool:
        """True if writers start no new transaction."""
        return self.simulation.now >= self._end_s

    @property
    def plan(self) -> TransactionPlan:
        """The applications of the trial."""
        assert self._plan is not None
        return self._plan

    @property
    def output_partitions(self) -> list[TopicPartition]:
        """The partitions that transactions write to."""
        count = self.plan.partitions
        return [TopicPartition(topic, p) for topic in (LEDGER, APPLIED) for p in range(count)]

    def input_partitions_of(self, application_index: int) -> list[TopicPartition]:
        """Return the partitions that one applier reads. No other applier reads them."""
        return self._inputs[application_index :: max(1, self.plan.appliers)]

    # --- start, stop and convergence ---------------------------------------------------------

    def start(self) -> None:
        """Start every application."""
        if self._plan is None:
            return
        for number in range(self._plan.writers):
            self._start_application(Writer(self, f"{APPLICATION_HOST}w{number}"))
        for number in range(self._plan.own_writers):
            self._start_application(RawProtocolWriter(self, f"{APPLICATION_HOST}o{number}"))
        for number in range(self._plan.appliers):
            self._start_application(ExactlyOnceProcessor(self, f"{APPLICATION_HOST}a{number}", number))
        host = self.simulation.host("read-committed")
        self._reader = host.spawn(self._run_read_committed_consumer(), name="read-committed")

    def _start_application(self, application: _Application) -> None:
        self._hosts.append(application.name)
        host = self.simulation.host(application.name)
        self._tasks.append(host.start(application.run))

    async def stop(self) -> None:
        """Stop every application."""
        for name in self._hosts:
            host = self.simulation.host(name)
            host.program = None
            host.crash()
        await cancel_and_wait(self._reader)

    async def wait_until_converged(self, timeout: float) -> None:
        """Wait until all transactions have ended and the appliers have processed all records.

        Raises:
            Violation: L6, after `timeout` virtual seconds.
        """
        if self._plan is None:
            return
        deadline = self.simulation.now + timeout
        while (missing := self.convergence_problem()) is not None:
            if self.simulation.now >= deadline:
                stuck = first_unfinished_transaction(self.simulation.invariants.model.transactions)
                name = None if stuck is None else stuck.rpartition(": ")[0]
                text = f"{missing}, after {timeout:g} s of waiting"
                self.simulation.violated("L6", text, Subject(transactional_id=name))
            await self.simulation.sleep(_RECHECK_S)

    def convergence_problem(self) -> str | None:
        """Return the first reason why the transactions have not converged, or None."""
        model = self.simulation.invariants.model
        if model.transactions.may_have_lost and self.may_have_lost_records:
            return None
        # If only an uncommitted tail of the transaction log is lost, the model cannot tell which transactions are
        # open. The logs still can, and `find_violation` still demands every result.
        undecided = None if model.transactions.may_have_lost else first_unfinished_transaction(model.transactions)
        if undecided is not None:
            return undecided
        for topic_partition in self.output_partitions:
            partition = model.leader_replica(topic_partition)
            if partition is None:
                return f"{topic_partition} has no leader"
            log = partition.log
            if model.get_or_create_partition(log).may_have_lost:
                continue  # a marker may be lost, and no coordinator writes it again
            if log.last_stable_offset < log.high_watermark:
                return (
                    f"the last stable offset of {topic_partition} is {log.last_stable_offset}: {scan_transactions(log)}"
                )
        return None if self.may_have_lost_records else self._describe_lag()

    def _describe_lag(self) -> str | None:
        if not self.plan.appliers:
            return None
        applied = self._processed_input_offsets()
        for topic_partition in self._inputs:
            partition = self.simulation.invariants.model.leader_replica(topic_partition)
            if partition is None:
                return f"{topic_partition} has no leader"
            stored = [offset for offset, _ in committed_values(partition.log)]
            processed = applied.get(topic_partition, [])
            if len(processed) < len(stored):
                return f"{topic_partition}: {len(processed)} of {len(stored)} records are processed"
        return None

    # --- checks ------------------------------------------------------------------------------

    @property
    def may_have_lost_records(self) -> bool:
        """True if a partition that these applications use may have had a permitted loss."""
        used = [*(topic_partition.topic for topic_partition in self._inputs), LEDGER, APPLIED, *_COORDINATORS]
        return any(
            partition.may_have_lost and partition.name.rpartition("-")[0] in used
            for partition in self.simulation.invariants.model.partitions.values()
        )

    def find_violation(self) -> tuple[str, str | Problem] | None:
        """Return the rule that the transactions violate at the end, with a text, or None."""
        if self._plan is None or self.may_have_lost_records:
            return None
        text = self.ledger.find_violation_in_final_logs(self._output_logs())
        if text is not None:
            return "atomicity", text
        applied = self._processed_input_offsets()
        for topic_partition in self._inputs if self._plan.appliers else ():
            partition = self.simulation.invariants.model.leader_replica(topic_partition)
            assert partition is not None
            stored = [offset for offset, _ in committed_values(partition.log)]
            processed = applied.get(topic_partition, [])
            if processed != stored:
                return ("exactly-once", f"{topic_partition} has {stored}, but {processed} were processed")
        return None

    def _processed_input_offsets(self) -> dict[TopicPartition, list[int]]:
        """Return the applied offsets of each input partition, in the order of the output."""
        offsets: dict[TopicPartition, list[int]] = {}
        for log in self._output_logs():
            if log.partition.topic == APPLIED:
                for _, value in committed_values(log):
                    topic, index, offset = value.decode().split("|")[1:]
                    offsets.setdefault(TopicPartition(topic, int(index)), []).append(int(offset))
        return offsets

    def _output_logs(self) -> Iterator[PartitionLog]:
        for topic_partition in self.output_partitions:
            partition = self.simulation.invariants.model.leader_replica(topic_partition)
            if partition is not None:
                yield partition.log

    # --- the reader --------------------------------------------------------------------------

    async def _run_read_committed_consumer(self) -> None:
        """Read committed records until cancelled. Start again at offset 0 after an error."""
        while True:
            consumer = _create_read_committed_consumer(self.simulation, "read-committed")
            try:
                await consumer.start()
                partitions = [aiokafka.TopicPartition(*topic_partition) for topic_partition in self.output_partitions]
                consumer.assign(partitions)
                for topic_partition in partitions:
                    consumer.seek(topic_partition, 0)
                while not consumer._fetcher.error_future.done():
                    try:
                        batches = await consumer.getmany(timeout_ms=1_000, max_records=200)
                    except aiokafka.errors.OffsetOutOfRangeError as error:
                        for topic_partition in error.args[0]:
                            consumer.seek(topic_partition, 0)
                        continue
                    self._check_polled_records(batches)
            except aiokafka.errors.KafkaError, OSError, KeyError:
                await asyncio.sleep(1.0)
            await close_consumer(consumer)

    def _check_polled_records(self, batches: Mapping[Any, Any]) -> None:
        for topic_partition, records in batches.items():
            self.simulation.operations += 1
            pairs = [(record.offset, bytes(record.value)) for record in records]
            wrong = self.ledger.record_read_and_find_violation(TopicPartition(*topic_partition), pairs)
            if wrong is not None and not self.may_have_lost_records:
                self.simulation.violated("read-committed", wrong.text, wrong.subject)


def _create_read_committed_consumer(simulation: Simulation, name: str, group: str | None = None) -> Any:
    """Return a read_committed consumer that neither commits nor resets its positions."""
    return aiokafka.AIOKafkaConsumer(
        bootstrap_servers=simulation.bootstrap_servers,
        client_id=name,
        group_id=group,
        isolation_level="read_committed",
        enable_auto_commit=False,
        auto_offset_reset="none",
        fetch_max_wait_ms=1_000,
        request_timeout_ms=8_000,
        retry_backoff_ms=500,
        metadata_max_age_ms=5_000,
    )


class _Application:
    """One application. It creates a new producer after each restart or error.

    Args:
        name: the name of its host, and also its transactional id.
    """

    def __init__(self, work: TransactionWorkload, name: str) -> None:
        self.name = name
        self._work = work
        self._lives = 0
        self._count = 0
        self._offset = 0
        self._last: Shape | None = None

    async def run(self) -> None:
        """Write transactions until cancelled. An unexpected error ends the run."""
        with fail_run_on_error(self._work.simulation, self.name):
            while True:
                self._lives += 1
                seed = self._work.simulation.seed
                draws = Random(f"{seed}:{self.name}:{self._lives}")  # noqa: S311 - reproducible
                await self._run_until_error(draws)
                await asyncio.sleep(draws.uniform(_RETRY_S, 2 * _RETRY_S))

    async def _run_until_error(self, draws: Random) -> None:
        producer = self._create_producer(draws)
        try:
            await producer.start()
            await self._write_transactions(producer, draws)
        except (aiokafka.errors.KafkaError, OSError, KeyError, AssertionError) as error:
            # aiokafka 0.14 raises AssertionError if a producer is fenced while it sends.
            self._work.simulation.note(f"{self.name} begins anew: {error!r}")
        await close_client_or_restart_its_process(self._work.simulation, self.name, producer, AssertionError)

    def _create_producer(self, draws: Random) -> Any:
        return aiokafka.AIOKafkaProducer(
            bootstrap_servers=self._work.simulation.bootstrap_servers,
            client_id=self.name,
            transactional_id=self.name,
            transaction_timeout_ms=draws.choice((3_000, 6_000, 12_000)),
            linger_ms=draws.choice((0, 5, 20)),
            request_timeout_ms=8_000,
            retry_backoff_ms=draws.choice((100, 500)),
        )

    async def _write_transactions(self, producer: Any, draws: Random) -> None:
        raise NotImplementedError

    def _new_transaction_attempt(self) -> Attempt:
        self._count += 1
        return Attempt(f"{self.name}:{self._count}")

    async def _send_records(self, producer: Any, attempt: Attempt, records: list[Any]) -> None:
        """Send records as (topic, partition, value) and wait for all; raises KafkaError."""
        futures = []
        for topic, index, value in records:
            self._work.ledger.record_send(attempt, value, TopicPartition(topic, index))
            futures.append(await producer.send(topic, value, partition=index))
        for future in futures:
            await future

    async def _end_transaction(self, producer: Any, attempt: Attempt, *, commits: bool) -> None:
        """Commit or abort; raises KafkaError."""
        if commits:
            attempt.asked = True
            await producer.commit_transaction()
            attempt.confirmed = True
        else:
            await producer.abort_transaction()
        self._work.simulation.operations += 1


def _draw_record_values(attempt: Attempt, part: int, draws: Random) -> list[bytes]:
    count = draws.choice((1, 1, 2, 5))
    return [f"{attempt.name}:{part}:{number}".encode() for number in range(count)]


class Writer(_Application):
    """An application that writes a few records to some partitions, and commits or aborts."""

    @override
    async def _write_transactions(self, producer: Any, draws: Random) -> None:
        while True:
            await asyncio.sleep(draws.expovariate(1 / self._work.plan.gap_s))
            if self._work.is_ending:
                continue
            attempt = self._new_transaction_attempt()
            await producer.begin_transaction()
            for part in range(draws.choice((1, 1, 2, 3))):
                records = [
                    (LEDGER, draws.randrange(self._work.plan.partitions), value)
                    for value in _draw_record_values(attempt, part, draws)
                ]
                await self._send_records(producer, attempt, records)
                dawdles = draws.random() < _DAWDLES
                await asyncio.sleep(draws.uniform(2, 9) if dawdles else draws.uniform(0, 0.2))
            await self._end_transaction(producer, attempt, commits=draws.random() >= _ABORTS)


class ExactlyOnceProcessor(_Application):
    """An application that reads some partitions and processes each record exactly once."""

    def __init__(self, work: TransactionWorkload, name: str, number: int) -> None:
        super().__init__(work, name)
        self._inputs = work.input_partitions_of(number)

    @override
    async def _write_transactions(self, producer: Any, draws: Random) -> None:
        consumer = _create_read_committed_consumer(self._work.simulation, self.name, APPLIER_GROUP)
        try:
            await consumer.start()
            await self._seek_to_committed(consumer, draws)
            while not consumer._fetcher.error_future.done():
                batches = await consumer.getmany(timeout_ms=1_500, max_records=_AT_ONCE)
                if batches:
                    await self._process_in_transaction(producer, batches)
        finally:
            await close_client_or_restart_its_process(self._work.simulation, self.name, consumer, AssertionError)

    async def _seek_to_committed(self, consumer: Any, draws: Random) -> None:
        """Seek to the offsets of the last committed transaction.

        aiokafka 0.14 mistakes a refused OffsetFetch for a group without committed offsets, so
        this method fetches the offsets itself.
        """
        bootstrap = self._work.simulation.bootstrap_servers
        known = await fetch_stable_offsets(
            CoordinatorLink(bootstrap, APPLIER_GROUP, self.name, draws), APPLIER_GROUP, self._inputs, draws
        )
        consumer.assign([aiokafka.TopicPartition(*topic_partition) for topic_partition in self._inputs])
        for topic_partition in self._inputs:
            consumer.seek(aiokafka.TopicPartition(*topic_partition), known.get(topic_partition, 0))

    async def _process_in_transaction(self, producer: Any, batches: dict[Any, list[Any]]) -> None:
        """Write the results of these records and commit their offsets, in one transaction."""
        attempt = self._new_transaction_attempt()
        count = self._work.plan.partitions
        await producer.begin_transaction()
        records = [
            (
                APPLIED,
                topic_partition.partition % count,
                f"{attempt.name}|{topic_partition.topic}|{topic_partition.partition}|{record.offset}".encode(),
            )
            for topic_partition, read in batches.items()
            for record in read
        ]
        await self._send_records(producer, attempt, records)
        offsets = {topic_partition: read[-1].offset + 1 for topic_partition, read in batches.items()}
        await producer.send_offsets_to_transaction(offsets, APPLIER_GROUP)
        await self._end_transaction(producer, attempt, commits=True)


class RawProtocolWriter(_Application):
    """A writer for both transaction versions.

    It repeats and delays requests, as a network may do.
    """

    @override
    async def _run_until_error(self, draws: Random) -> None:
        simulation = self._work.simulation
        topics = [topic_partition.topic for topic_partition in self._work.output_partitions]
        version = draws.choice((0, V2, V2))
        servers = simulation.bootstrap_servers
        wall_ms = simulation.loop.wall_ms
        producer = TrialProducer(servers, self.name, topics, draws, version, wall_ms)
        try:
            await producer.init_producer_id(draws.choice((3_000, 6_000, 12_000)))
            while True:
                await asyncio.sleep(draws.expovariate(1 / self._work.plan.gap_s))
                if not self._work.is_ending:
                    await self._write_one_transaction(producer, draws)
        except (KafkaError, ConnectionLost) as error:
            simulation.note(f"{self.name} begins anew: {error!r}")
        await producer.close()

    async def _write_one_transaction(self, producer: TrialProducer, draws: Random) -> None:
        """Write one transaction; raises KafkaError, ConnectionLost."""
        attempt = self._new_transaction_attempt()
        for part in range(draws.choice((1, 2, 3))):
            await producer.send_with_retries(self._build_batch(producer, attempt, part, draws))
            if not part and self._last is not None and draws.random() < _REPEATS:
                await producer.resend_end_txn(self._last)
            if draws.random() < _OFFSETS:
                await self._commit_offsets(producer, attempt, draws)
            dawdles = draws.random() < _DAWDLES
            await asyncio.sleep(draws.uniform(2, 9) if dawdles else draws.uniform(0, 0.2))
        late = None
        commits = draws.random() >= _ABORTS
        if not commits and draws.random() < _REPEATS:
            late = self._build_batch(producer, attempt, -1, draws)
            producer.rewind_sequence_to(late)
        await self._send_end_txn(producer, attempt, commits=commits)
        if late is not None:
            # This batch was in transit when the transaction was aborted. The leader may accept
            # it until the marker is written, and it is then aborted like the rest.
            await producer.send_once(late)
            producer.advance_sequence(late)

    def _build_batch(self, producer: TrialProducer, attempt: Attempt, part: int, draws: Random) -> ProducerBatch:
        topic_partition = TopicPartition(LEDGER, draws.randrange(self._work.plan.partitions))
        values = _draw_record_values(attempt, part, draws)
        for value in values:
            self._work.ledger.record_send(attempt, value, topic_partition)
        return producer.build_next_batch(topic_partition, values)

    async def _commit_offsets(self, producer: TrialProducer, attempt: Attempt, draws: Random) -> None:
        """Commit an offset in the transaction, and sometimes others outside of it."""
        topic_partition = TopicPartition(LEDGER, 0)
        self._offset += 1
        if draws.random() < _REPEATS:
            try:
                await producer.commit_offset(topic_partition, self._offset, 7, "nobody")
            except KafkaError as error:
                if error.code not in _NO_MEMBER:
                    raise
            else:
                self._work.simulation.violated("T13", f"{self.name} commits as nobody")
        if draws.random() < _REPEATS:
            await producer.commit_offset_outside_transaction(topic_partition, self._offset)
            self._offset += 1
        await producer.commit_offset(topic_partition, self._offset)
        self._offset += 1
        if draws.random() < _REPEATS:
            await producer.commit_offset_outside_transaction(topic_partition, self._offset)

    async def _send_end_txn(self, producer: TrialProducer, attempt: Attempt, *, commits: bool) -> None:
        self._last = None
        attempt.asked = commits
        ended = await producer.end_transaction(committed=commits)
        attempt.confirmed = commits
        self._work.simulation.operations += 1
        if producer.version >= V2:
            # Before version 2, a repeated EndTxn would end the next transaction, as in Kafka.
            self._last = ended
