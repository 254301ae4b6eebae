"""Further input tells a filter or a batch from a service that has stalled. The services here are plain functions."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator

import pytest
from msgspec.structs import replace

from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.baselines.stalls import StallProbe
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import CheckInput, build_input_records
from minikafka.check.observation.application_run import KafkaUsage, Position, RunStep
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import AppResult
from minikafka.harness.record_reader import InputRecord

Service = Callable[[list[InputRecord]], Iterable[InputRecord]]
"""Returns the records that get a result and a commit."""


def number(record: InputRecord) -> int:
    return int(record.name.partition("-")[2])


def keeps(condition: Callable[[InputRecord], object]) -> Service:
    return lambda records: filter(condition, records)


def batches(size: int, group: Callable[[InputRecord], object] = lambda _: 0) -> Service:
    def service(records: list[InputRecord]) -> Iterator[InputRecord]:
        groups = defaultdict(list)
        for record in records:
            groups[group(record)].append(record)
        for own in groups.values():
            yield from own[: len(own) // size * size]

    return service


def first_of_each_customer(records: list[InputRecord]) -> Iterable[InputRecord]:
    return {number(record) % 7: record for record in reversed(records)}.values()


def run(service: Service, check_input: CheckInput, *, has_ids: bool) -> ObservedRun:
    inputs = {r.name: Position(r.topic, r.partition, offset) for offset, r in enumerate(check_input.records)}
    done = [record.name for record in service(check_input.records)]
    steps = [RunStep(0, "received", position=position) for position in inputs.values()]
    steps += [RunStep(1, "committed", position=inputs[name]._replace(offset=inputs[name].offset + 1)) for name in done]
    results = [AppResult(Position("invoices", 0, n), None, name if has_ids else "paid") for n, name in enumerate(done)]
    return ObservedRun(steps, inputs, results, KafkaUsage(commits=len(done)))


def count_probes(service: Service, *, has_spare: bool = True, has_ids: bool = True, topics: str = "orders") -> int:
    options = CheckOptions(program=("worker",))
    given = build_input_records(options, [], dict.fromkeys(topics.split(), 3))
    given = given if has_spare else replace(given, spare=[])
    first = run(service, given, has_ids=has_ids)
    probe = StallProbe(derive_baseline(options, list(given.topics), [first]), first, given)
    count = 0
    while longer := probe.next_input():
        probe.judge(run(service, longer, has_ids=has_ids))
        count += 1
    return count


CORRECT = {
    "skips the last record": keeps(lambda record: number(record) % 47),
    "skips whole partitions": keeps(lambda record: number(record) % 3 == 0),
    "keeps only small numbers": keeps(lambda record: number(record) < 10),
    "keeps one record": keeps(lambda record: number(record) == 5),
    "remembers customers": first_of_each_customer,
    **{f"batches of {size}": batches(size) for size in (2, 10, 24, 40)},
    **{f"batches of {size} in each partition": batches(size, lambda record: record.partition) for size in (5, 9, 16)},
}


@pytest.mark.parametrize("has_spare", [True, False])
@pytest.mark.parametrize("has_ids", [True, False])
@pytest.mark.parametrize("name", CORRECT)
def test_filter_or_batch_moves_on_with_further_input(name, has_ids, has_spare):
    assert 1 <= count_probes(CORRECT[name], has_spare=has_spare, has_ids=has_ids) <= 4


def test_service_that_finishes_its_input_or_reads_a_table_needs_no_further_run():
    assert count_probes(list) == 0
    assert count_probes(keeps(lambda record: record.topic == "orders"), topics="orders customers") == 0


@pytest.mark.parametrize("has_spare", [True, False])
@pytest.mark.parametrize("has_ids", [True, False])
def test_service_that_leaves_out_a_partition_has_no_verdict(has_ids, has_spare):
    with pytest.raises(CheckImpossible, match=r"16 of 47 records stalled .* orders-2 got neither .* from order-2 on"):
        count_probes(keeps(lambda record: record.partition != 2), has_spare=has_spare, has_ids=has_ids)


def test_service_that_hangs_after_some_records_has_no_verdict():
    with pytest.raises(CheckImpossible, match="17 of 47 records stalled"):
        count_probes(lambda records: records[:30])
