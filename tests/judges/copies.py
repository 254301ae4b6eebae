"""Copies a topic with `consume | produce` under drawn faults, and compares the copy with what was committed.

confluent-kafka writes the source in transactions. Some are aborted, and one is still open when the
copy begins. The records of some copies are days old, as in a dump that is replayed. To run the seeds 0 to 199, six at a time:

    python -m tests.judges copies 0 200 --jobs 6
"""

import argparse
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor, as_completed
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from random import Random

from confluent_kafka import Producer

from minikafka import Cluster, FaultRule, Record
from minikafka.cluster.client.cluster_connections import CLIENT_ID
from tests.support.patience import PATIENCE_S

RECORDS = 50_000
_PARTITIONS = 3
_TRANSACTIONS = 10
_OPEN_REQUESTS = 40
"""The last transaction stays open for this many requests of the commands."""
_LOST_RESPONSES = ("Produce", "Fetch", "Metadata", "ListOffsets", "InitProducerId", "DescribeConfigs")

Row = tuple[int, bytes | None, bytes | None, list[tuple[str, bytes | None]], int]
"""The partition, key, value, headers and timestamp of a record."""


@dataclass(frozen=True)
class Plan:
    """The faults of one copy, besides lost responses.

    Args:
        fault_at, signal_at: how many requests the commands have sent by then.
        repair_s: when the broker returns; None if it stays away.
        age_days: the age of the records. A broker forgets a producer by the timestamps of its records.
        is_early: the broker is isolated before the copy begins, and lacks the last records of each partition.
    """

    fault: str
    broker: int
    fault_at: int
    repair_s: float | None
    signal: signal.Signals | None
    signal_at: int
    signalled: int
    age_days: int
    is_early: bool

    @classmethod
    def draw(cls, random: Random, records: int) -> Plan:
        requests = 20 + records // 200
        fault = random.choice(["kill", "power", "pause", "isolate", "isolate"])
        return cls(
            fault,
            random.randint(1, 3),
            random.choice([0, random.randrange(30), random.randrange(requests)]),
            random.choice([None, random.uniform(0, 4)]),
            random.choice([signal.SIGINT, signal.SIGTERM, signal.SIGHUP]) if random.random() < 0.25 else None,
            random.randrange(requests),
            random.randrange(2),
            random.choice([0, 0, 2, 400]),
            fault == "isolate" and random.random() < 0.6,
        )

    def break_broker(self, cluster: Cluster) -> None:
        if self.fault in ("pause", "isolate"):
            getattr(cluster, self.fault)(self.broker)
        else:
            cluster.crash(self.broker, self.fault)  # type: ignore[arg-type]

    def repair_broker(self, cluster: Cluster) -> None:
        if self.fault == "isolate":
            cluster.network.heal()
        else:
            (cluster.resume if self.fault == "pause" else cluster.restart)(self.broker)


@dataclass(frozen=True)
class Outcome:
    """The result of one copy.

    Args:
        is_prefix: each partition of the copy begins as its source does, and has nothing else.
    """

    seed: int
    plan: Plan
    exit_codes: list[int]
    stderr: str
    lost_responses: int
    is_exact: bool
    is_prefix: bool

    @property
    def verdict(self) -> str:
        if not any(self.exit_codes):
            return "exact" if self.is_exact else "wrong"
        if not self.is_prefix or ("Traceback" in self.stderr and self.plan.signal is None):
            return "wrong"
        if self.plan.age_days and "could store it twice" in self.stderr:
            return "unconfirmed"  # `produce` cannot repeat a write of old records, and has said so
        return "failed" if self.plan.signal is None else "interrupted"


def _write_source(cluster: Cluster, random: Random, records: int, plan: Plan) -> tuple[list[Row], Callable[[], None]]:
    """Return the records that count, in order, and a function that ends the open transaction."""
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "partitioner": "murmur2_random"}
    settings |= {"transaction.timeout.ms": "900000", "retry.backoff.ms": "10", "log_level": "0"}
    # By default, librdkafka waits a minute for a silent coordinator, and the transaction would outlast the copy.
    settings |= {"socket.timeout.ms": "3000", "socket.connection.setup.timeout.ms": "2000"}
    shop, late = (Producer({**settings, "transactional.id": name}) for name in ("shop", "late"))
    committed: list[Row] = []
    first_ms = int(time.time() * 1000) - 2 * records - plan.age_days * 86_400_000

    def write(producer: Producer, count: int, *, commits: bool) -> None:
        def note(row: Row, error: object, message: object) -> None:
            assert error is None, error
            if commits:
                committed.append((message.partition(), *row[1:]))  # type: ignore[attr-defined]

        producer.begin_transaction()
        for number in range(count):
            key = b"%d" % random.randrange(500)
            value = random.choice([None, b"", random.randbytes(8), b"tea %d" % number])
            headers = [("n", b"%d" % number), ("n", None)] if number % 5 == 0 else []
            row: Row = (-1, key, value, headers, first_ms + random.randrange(records))
            producer.produce("source", value, key, headers=headers, timestamp=row[4], on_delivery=partial(note, row))
        assert producer.flush(PATIENCE_S) == 0

    shop.init_transactions()
    late.init_transactions()
    late_commits = random.random() < 0.5
    late_turn = random.randrange(_TRANSACTIONS)
    for turn in range(_TRANSACTIONS):
        if turn == late_turn:
            write(late, 20, commits=late_commits)
        if random.random() < 0.4:
            write(shop, 1 + records // 100, commits=False)
            shop.abort_transaction()
        write(shop, records // _TRANSACTIONS, commits=True)
        shop.commit_transaction()
    if plan.is_early:
        plan.break_broker(cluster)
        cluster.wait_until(lambda: cluster.overview(with_topics=False).brokers[plan.broker - 1].fenced, PATIENCE_S)
        cluster.wait_for_leader("source", timeout=PATIENCE_S)
        written = cluster.produce("source", [Record("", 0, 0, first_ms, b"%d" % key, b"late") for key in range(30)])
        committed += [(each.partition, each.key, each.value, [], first_ms) for each in written]
    return committed, late.commit_transaction if late_commits else late.abort_transaction


@contextmanager
def _pipe(servers: str, stderr: int) -> Iterator[list[subprocess.Popen[bytes]]]:
    def start(*words: str, **streams: object) -> subprocess.Popen[bytes]:
        line = [sys.executable, "-m", "minikafka", *words, "--format", "json", "-b", servers]
        return subprocess.Popen(line, stderr=stderr, **streams)  # type: ignore[call-overload,no-any-return]

    with (
        start("consume", "source", "--exit-at-end", stdout=subprocess.PIPE) as consume,
        start("produce", "copy", stdin=consume.stdout) as produce,
    ):
        assert consume.stdout is not None
        consume.stdout.close()
        try:
            yield [consume, produce]
        finally:
            consume.kill()
            produce.kill()


def _disturb(cluster: Cluster, plan: Plan, pipe: list[subprocess.Popen[bytes]], end_late: Callable[[], None]) -> None:
    """Apply the plan until both commands have exited, and leave the cluster whole."""
    requests: list[None] = []
    cluster.faults.add(FaultRule(delay=0.001, client_id=CLIENT_ID, when=lambda: bool(requests.append(None))))
    repair = partial(plan.repair_broker, cluster)
    broken_s = time.monotonic() if plan.is_early else None
    is_repaired = is_signalled = False
    with ThreadPoolExecutor(1) as thread:
        ending = None
        while any(process.poll() is None for process in pipe):
            if ending is None and len(requests) >= _OPEN_REQUESTS:
                ending = thread.submit(end_late)
            if broken_s is None and len(requests) >= plan.fault_at:
                plan.break_broker(cluster)
                broken_s = time.monotonic()
            if broken_s and not is_repaired and time.monotonic() - broken_s > (plan.repair_s or float("inf")):
                repair()
                is_repaired = True
            if plan.signal and not is_signalled and len(requests) >= plan.signal_at:
                pipe[plan.signalled].send_signal(plan.signal)
                is_signalled = True
            time.sleep(0.01)
        if broken_s and not is_repaired:
            repair()
        (ending or thread.submit(end_late)).result()


def run_copy(seed: int, records: int = RECORDS) -> Outcome:
    """Copy a topic with at least this many committed records under the faults of a seed."""
    random = Random(seed)
    plan = Plan.draw(random, records)
    with Cluster(3, seed=seed) as cluster, tempfile.TemporaryFile("w+") as stderr:
        for topic in ("source", "copy"):
            cluster.create_topic(topic, partitions=_PARTITIONS, config={"min.insync.replicas": 2, "retention.ms": -1})
        committed, end_late = _write_source(cluster, random, records, plan)
        rules = [
            FaultRule(api, drop=True, after=True, client_id=CLIENT_ID, chance=random.uniform(0.05, 0.4), times=4)
            for api in _LOST_RESPONSES
            # One lost response ends a copy of old records, so half of them get the chance to meet the other faults.
            if api != "Produce" or not plan.age_days or seed % 2
        ]
        losses = list(map(cluster.faults.add, rules))
        with _pipe(cluster.bootstrap_servers, stderr.fileno()) as pipe:
            _disturb(cluster, plan, pipe, end_late)
        cluster.wait_in_sync("copy", timeout=PATIENCE_S)
        copied: list[Row] = [
            (record.partition, record.key, record.value, list(record.headers), record.timestamp_ms)
            for record in cluster.records("copy", isolation="read_uncommitted")
        ]
        lost_responses = sum(loss.fired for loss in losses)
        stderr.seek(0)
        printed = stderr.read()
    pairs = [[[row for row in rows if row[0] == n] for rows in (committed, copied)] for n in range(_PARTITIONS)]
    is_prefix = all(source[: len(copy)] == copy for source, copy in pairs)
    codes = [process.returncode for process in pipe]
    return Outcome(seed, plan, codes, printed, lost_responses, is_prefix and len(copied) == len(committed), is_prefix)


def main() -> int:
    """Print the verdict of each seed; return 1 after a wrong copy, or if more than a tenth fail without a signal."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges copies", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("first", type=int)
    parser.add_argument("end", type=int)
    parser.add_argument("--jobs", type=int, default=1)
    options = parser.parse_args()
    verdicts: Counter[str] = Counter()
    unsignalled = 0
    with ProcessPoolExecutor(options.jobs) as pool:
        for future in as_completed([pool.submit(run_copy, seed) for seed in range(options.first, options.end)]):
            outcome = future.result()
            verdicts[outcome.verdict] += 1
            unsignalled += outcome.plan.signal is None
            print(outcome.verdict, outcome, flush=True)
    print(dict(verdicts))
    return int(verdicts["wrong"] > 0 or verdicts["failed"] > unsignalled / 10)
