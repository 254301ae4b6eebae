"""What the wire benchmark measures on one started system, step by step.

A step is one call of the client program; it yields figures by name. The names and their
units stand in MEASURES. Knows nothing of rounds or medians.
"""

import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from benchmarks.systems import Running, run_client

__all__ = ["MEASURES", "Measure", "Plan", "Step", "latency_steps", "load_steps"]

PARTITIONS = 6
# The mock retains 5 MiB of a partition, so it retains all records of a run in so many.
EVEN_PARTITIONS = 60
IDLE_TOPICS, IDLE_PARTITIONS = 10, 60
SMALL_BATCH_RECORDS = 10
KEYED_PARTITIONS = 100
Figures = dict[str, float]
Step = tuple[str, Callable[[], Figures]]


@dataclass(frozen=True)
class Plan:
    """How much is sent: records per throughput run, samples and seconds per latency run."""

    small_records: int
    large_records: int
    even_large_records: int
    samples: int
    warmup: int
    budget_s: float

    @classmethod
    def full(cls) -> Plan:
        """About half a minute per system and round."""
        return cls(1_000_000, 400_000, 240_000, 5_000, 1_000, 5.0)

    @classmethod
    def quick(cls) -> Plan:
        """A glance while working; the figures scatter."""
        return cls(200_000, 100_000, 60_000, 1_000, 300, 1.0)


@dataclass(frozen=True)
class Measure:
    """One row of the result."""

    name: str
    title: str
    unit: str
    digits: int = 0


MEASURES = (
    Measure("produce_100", "produce 100 B", "thousand/s"),
    Measure("produce_1k", "produce 1 KiB", "thousand/s"),
    Measure("produce_small", "produce 100 B in batches of 10", "thousand/s"),
    Measure("produce_keyed", "produce 100 B with keys to 100 partitions", "thousand/s"),
    Measure("requests_keyed", "Produce requests for these keys", "count"),
    Measure("cpu_request_keyed", "processor time of each of these requests", "µs"),
    Measure("consume_100", "consume 100 B", "thousand/s"),
    Measure("consume_1k", "consume 1 KiB", "thousand/s"),
    Measure("consume_even_100", "consume 100 B, retained by all", "thousand/s"),
    Measure("consume_even_1k", "consume 1 KiB, retained by all", "thousand/s"),
    Measure("latency", "one produce, a core each", "µs"),
    Measure("latency_shared", "one produce, on one core", "µs"),
    Measure("latency_idle_shared", "the same with 600 idle partitions", "µs"),
    Measure("latency_beside_load", "one produce beside a saturating load with keys", "ms", 2),
    Measure("end_to_end", "end to end", "ms", 2),
    Measure("cpu_produce_1k", "processor time to store a million of 1 KiB", "s", 2),
    Measure("cpu_produce_keyed", "the same for 100 B with keys", "s", 2),
    Measure("cpu_produce_pipelined", "the same in batches of 10, with 50 in flight", "s", 2),
    Measure("cpu_consume_100", "processor time to serve a million of 100 B", "s", 2),
    Measure("rss_load", "resident after the load", "MiB"),
)


class Session:
    """The steps on one started system; `raw` keeps each client's whole answer."""

    def __init__(self, system: Running, plan: Plan) -> None:
        self.system, self.plan = system, plan
        self.raw: list[dict[str, Any]] = []
        cores = sorted(os.sched_getaffinity(0))
        self.broker_cores = {cores[0]}
        self.client_cores = {cores[1 % len(cores)]}

    def client(
        self, measure: str, topic: str, *more: str, partitions: int = PARTITIONS, cores: set[int] | None = None
    ) -> dict[str, Any]:
        """Run the client program against the system; adds what the system's CPU did."""
        before = self.system.cpu_s()
        answer = run_client(
            measure,
            f"--bootstrap={self.system.bootstrap}",
            f"--topic={topic}",
            f"--partitions={partitions}",
            *more,
            cores=cores,
        )
        answer["broker_cpu_s"] = round(self.system.cpu_s() - before, 2)
        self.raw.append({"measure": measure, "topic": topic, **answer})
        return answer

    def produce(self, name: str, size: int, records: int, *options: str, partitions: int = PARTITIONS) -> Figures:
        """Fill a fresh topic of the size's name."""
        self.system.create_topic(name, partitions)
        answer = self.client("produce", name, f"--size={size}", f"--records={records}", *options, partitions=partitions)
        figures = {
            f"produce_{name}": answer["per_s"] / 1000,
            f"cpu_produce_{name}": answer["broker_cpu_s"] / answer["n"] * 1e6,
        }
        if requests := answer.get("requests"):
            figures[f"requests_{name}"] = requests
            figures[f"cpu_request_{name}"] = answer["broker_cpu_s"] / requests * 1e6
        return figures

    def consume(self, name: str) -> Figures:
        """Read that topic back."""
        answer = self.client("consume", name)
        return {
            f"consume_{name}": answer["per_s"] / 1000,
            f"cpu_consume_{name}": answer["broker_cpu_s"] / answer["n"] * 1e6,
        }

    def consume_even(self, name: str, size: int, records: int) -> Figures:
        """Read a topic of which every system holds the same: many partitions, each small."""
        topic = f"even-{name}"
        self.system.create_topic(topic, EVEN_PARTITIONS)
        filling = [f"--records={records}", f"--size={size}", "--spread"]
        self.client("produce", topic, *filling, partitions=EVEN_PARTITIONS)
        answer = self.client("consume", topic, partitions=EVEN_PARTITIONS)
        return {f"consume_even_{name}": answer["per_s"] / 1000}

    def latency(self, name: str, broker: set[int], client: set[int]) -> Figures:
        """Single produces, with broker and client kept on the given cores."""
        with self.system.pinned(broker):
            answer = self.client("latency", "single", *self.sampling(), cores=client)
        return {name: answer["p50_us"]}

    def latency_beside_load(self) -> Figures:
        """Single produces, while another client writes records with keys as fast as it can; nothing is pinned."""
        self.system.create_topic("flooded", KEYED_PARTITIONS)
        answer = self.client("latency-beside-load", "flooded", *self.sampling(), partitions=KEYED_PARTITIONS)
        return {"latency_beside_load": answer["p50_us"] / 1000}

    def end_to_end(self) -> Figures:
        """Producer to parked consumer; nothing is pinned."""
        self.system.create_topic("path", PARTITIONS)
        return {"end_to_end": self.client("end-to-end", "path", *self.sampling())["p50_us"] / 1000}

    def sampling(self) -> list[str]:
        """The client's options for a latency run."""
        plan = self.plan
        return [f"--records={plan.samples}", f"--warmup={plan.warmup}", f"--budget-s={plan.budget_s}"]

    def idle(self) -> Figures:
        """Give the system many partitions that nobody uses."""
        for i in range(IDLE_TOPICS):
            self.system.create_topic(f"idle-{i}", IDLE_PARTITIONS)
        return {}

    def single(self) -> Figures:
        """The topic of the latency runs."""
        self.system.create_topic("single", PARTITIONS)
        return {}


def latency_steps(session: Session) -> Iterator[Step]:
    """What is measured on a system with little data, then with idle partitions, and then beside a load."""
    yield "topic", session.single
    alone, beside = session.broker_cores, session.client_cores
    yield "end to end", session.end_to_end
    yield "latency", lambda: session.latency("latency", alone, beside)
    yield "latency, one core", lambda: session.latency("latency_shared", alone, alone)
    yield "600 partitions", session.idle
    yield ("latency, idle, one core", lambda: session.latency("latency_idle_shared", alone, alone))
    yield "latency beside a load", session.latency_beside_load


def load_steps(session: Session) -> Iterator[Step]:
    """What is measured on a fresh system under load."""
    plan = session.plan
    yield "produce 100 B", lambda: session.produce("100", 100, plan.small_records)
    yield "consume 100 B", lambda: session.consume("100")
    yield "produce 1 KiB", lambda: session.produce("1k", 1024, plan.large_records)
    yield "consume 1 KiB", lambda: session.consume("1k")
    yield "100 B that all retain", lambda: session.consume_even("100", 100, plan.small_records)
    yield ("1 KiB that all retain", lambda: session.consume_even("1k", 1024, plan.even_large_records))
    yield "memory", lambda: {"rss_load": session.system.rss_mib()}
    small = f"--batch-records={SMALL_BATCH_RECORDS}"
    yield "small batches", lambda: session.produce("small", 100, plan.small_records // 5, small)
    yield ("50 in flight", lambda: session.produce("pipelined", 100, plan.small_records // 5, small, "--in-flight=50"))
    # The default queue of the client holds 100,000 records.
    yield ("keys", lambda: session.produce("keyed", 100, 100_000, "--keyed", partitions=KEYED_PARTITIONS))
