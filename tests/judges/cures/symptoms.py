"""The symptoms that a cure must end, each with the most similar correct program, which the cure must not harm."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from minikafka import Cluster
from minikafka.advice import cures
from minikafka.advice.cure import Cure
from tests.judges.cures import consumer_runs as consumers
from tests.judges.cures import producer_runs as producers
from tests.judges.cures.libraries import Library, Settings
from tests.judges.cures.outcome import Outcome
from tests.judges.cures.reader import SHORT_MS
from tests.judges.cures.running import Setup

type Run = Callable[[Cluster, Setup], Outcome]

_DEAD_SESSION_MS = 45_000


class Symptom(NamedTuple):
    """A mistake, and the run that shows it.

    Args:
        mistake: returns the program with the mistake; None if the library cannot make it.
        look_alike: the run of the most similar correct program, which must lose no record by following the same cure.
        cure: from the catalogue. It is followed if the summary prints none, because `minikafka check` may print it.
        programs: only these can make the mistake, or get the cure; empty for all.
    """

    mistake: Callable[[Library], Setup | None]
    run: Run
    look_alike: Run
    cure: Cure
    programs: tuple[str, ...] = ()

    def is_possible_with(self, library: Library) -> bool:
        return (not self.programs or library.program in self.programs) and self.mistake(library) is not None


def _consumer(
    library: Library,
    settings: Settings = frozendict(),
    session: int = 20_000,
    job: Mapping = frozendict(),
    **others: int,
) -> Setup:
    config = {f"group.consumer.{bound}session.timeout.ms": session for bound in ("", "min.")}
    settings = {**library.consumer, **library.timeouts(session=session, **others), **settings}
    return Setup(library, settings, job, config if library.has_new_protocol else {})


def _producer(library: Library, settings: Settings | None, **job: object) -> Setup | None:
    return None if settings is None or library.has_new_protocol else Setup(library, settings, job)


def _varied(run: Run, **job: object) -> Run:
    return lambda cluster, setup: run(cluster, setup._replace(job={**setup.job, **job}))


_EQUAL_ON_PURPOSE = _varied(producers.refuse_a_batch, are_equal=True)
_FAILING_HANDLER = _varied(consumers.restart_again_and_again, fails_on="last")

SYMPTOMS = {
    "duplicate": Symptom(
        lambda lib: _producer(lib, lib.resends),
        producers.lose_a_response,
        _varied(producers.lose_a_response, are_equal=True),
        cures.IDEMPOTENT_PRODUCER,
    ),
    "impatient": Symptom(
        lambda lib: _producer(lib, lib.resends),
        producers.repeat_a_slow_write,
        _varied(producers.repeat_a_slow_write, fails=True),
        cures.AWAIT_OUTCOME,
    ),
    "overtaken": Symptom(
        lambda lib: _producer(lib, lib.resends, pipelines=1, refused=2),
        producers.refuse_a_batch,
        _EQUAL_ON_PURPOSE,
        cures.ORDERED_RETRIES,
        ("confluent", "java", "kafka-python", "kafkajs"),
    ),
    "first-batch-overtaken": Symptom(
        lambda lib: _producer(lib, {"enable.idempotence": "true"}, pipelines=1, refused=1),
        producers.refuse_a_batch,
        _EQUAL_ON_PURPOSE,
        cures.AWAIT_FIRST_WRITE,
        ("confluent",),
    ),
    "no-retry": Symptom(
        lambda lib: _producer(lib, lib.no_retries and {**lib.resends, **lib.no_retries}, checks=0),
        producers.give_up_a_batch,
        _varied(producers.give_up_a_batch, are_equal=True),
        cures.RETRY_AND_CHECK,
    ),
    "split-keys": Symptom(
        lambda lib: _producer(lib, lib.other_hash),
        producers.hash_differently,
        _varied(producers.hash_differently, has_new_keys=True),
        cures.MURMUR2,
    ),
    "added-partitions": Symptom(
        lambda lib: _producer(lib, {**lib.resends, **(lib.other_hash or {})}),
        producers.add_partitions,
        _varied(producers.add_partitions, has_new_keys=True),
        cures.PARTITIONS_FIRST,
    ),
    "aborted": Symptom(
        lambda lib: _consumer(lib, lib.uncommitted),
        consumers.read_aborted_records,
        consumers.watch_an_open_transaction,
        cures.READ_COMMITTED,
    ),
    # A program that wants only the records since its first start must still continue at its committed offset.
    "latest": Symptom(
        lambda lib: _consumer(lib, lib.latest),
        consumers.start_after_the_first_record,
        _varied(consumers.outlast_the_offsets, down_days=1),
        cures.EARLIEST,
    ),
    "expired-offsets": Symptom(
        lambda lib: _consumer(lib, lib.latest, job={"down_days": 8}),
        consumers.outlast_the_offsets,
        _varied(consumers.outlast_the_offsets, down_days=1),
        cures.LONGER_OFFSET_RETENTION,
    ),
    "slow": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS, poll_interval=SHORT_MS) if lib.poll_interval else None,
        consumers.work_slowly,
        consumers.hand_over_unfinished_work,
        cures.RAISE_POLL_INTERVAL,
    ),
    # The other libraries use their poll interval as the rebalance timeout, so "slow" covers them.
    "late": Symptom(
        lambda lib: _consumer(lib, job={"has_rival": True}, rebalance=SHORT_MS),
        consumers.work_slowly,
        consumers.hand_over_unfinished_work,
        cures.RAISE_REBALANCE_TIMEOUT,
        ("aiokafka", "kafkajs", "sarama", "franz_go"),
    ),
    # A pause also stops the polls, so the poll interval is longer than the pause, but shorter than the raised session.
    "silent": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS, job={"is_paused": True, "heartbeats": 1}, poll_interval=25_000),
        consumers.work_slowly,
        consumers.lose_heartbeats,
        cures.RAISE_SESSION_TIMEOUT,
    ),
    "blocked-heartbeats": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS, job={"heartbeats": 0}),
        consumers.work_slowly,
        consumers.lose_heartbeats,
        cures.KEEP_HEARTBEATS,
        ("aiokafka", "kafkajs"),
    ),
    "dead-member": Symptom(
        lambda lib: _consumer(lib, session=_DEAD_SESSION_MS),
        consumers.replace_a_killed_member,
        consumers.lose_heartbeats,
        cures.LOWER_SESSION_TIMEOUT,
    ),
    "killed": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS),
        consumers.die_before_the_commit,
        _varied(consumers.die_before_the_commit, dies_early=True),
        cures.IDEMPOTENT_HANDLER,
    ),
    "no-commit": Symptom(
        lambda lib: _consumer(lib, job={"commit": "none"}),
        consumers.restart_again_and_again,
        _FAILING_HANDLER,
        cures.COMMIT_NEXT_OFFSET,
    ),
    "commit-too-low": Symptom(
        lambda lib: _consumer(lib, job={"commit": "own"}),
        consumers.restart_again_and_again,
        consumers.hand_over_unfinished_work,
        cures.COMMIT_NEXT_OFFSET,
    ),
    "backward-commit": Symptom(
        lambda lib: _consumer(lib, job={"commit": "stale"}),
        consumers.commit_an_earlier_offset,
        consumers.hand_over_unfinished_work,
        cures.COMMIT_IN_ORDER,
    ),
    "bad-record": Symptom(
        lambda lib: _consumer(lib, job={"fails_on": "bad"}),
        consumers.fail_on_one_record,
        _varied(consumers.fail_on_one_record, is_only_stopped=True),
        cures.skip_record("billing", "orders", 0, 1),
    ),
    "two-subscriptions": Symptom(
        lambda lib: _consumer(lib, lib.latest),
        consumers.subscribe_differently,
        _varied(consumers.subscribe_differently, is_replacement=True),
        cures.GROUP_PER_SUBSCRIPTION,
        ("kafkajs",),
    ),
    "topic-too-late": Symptom(
        _consumer,
        consumers.join_before_the_topic,
        _varied(consumers.join_before_the_topic, has_backlog=True),
        cures.TOPIC_FIRST,
        ("kafka_go",),
    ),
}
