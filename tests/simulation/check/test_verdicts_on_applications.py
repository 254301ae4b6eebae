"""Well-known mistakes of applications are found and named, and correct applications are not accused."""

import json
from pathlib import Path

import pytest
from msgspec import to_builtins

import minikafka
from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import build_input_records
from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds
from tests.support.checked_runs import Found, all_found

FAULTY = "tests.support.faulty_apps"
CORRECT = "tests.support.correct_apps"
TOPICS = "tests.support.topic_apps"
RUNS = 24
AT_LEAST_ONCE: Found = {("repeated", AnomalyCause.COMMIT_LATE), ("repeated", AnomalyCause.READ_AGAIN)}
"""What a kill or a rebalance between result and commit does to all without transactions."""

MISTAKES: dict[str, Found] = {
    "commits_first": {("lost", AnomalyCause.COMMITTED_EARLY)},
    "commits_automatically": {("lost", AnomalyCause.COMMITTED_BY_TIMER)},
    "retries_without_idempotence": {("repeated", AnomalyCause.RETRY)},
    "reads_uncommitted": {("aborted-read", AnomalyCause.READ_ABORTED)},
    "loses_buffer": {("lost", AnomalyCause.NOT_FLUSHED)},
    "seeks_after_rebalance": {("lost", AnomalyCause.SOUGHT_PAST)},
    "deduplicates_in_memory": {("repeated", AnomalyCause.COMMIT_LATE)},
    "waits_for_the_leader_only": {("lost", AnomalyCause.RESULT_VANISHED)},
    "waits_for_no_broker": {("lost", AnomalyCause.NOT_ACKNOWLEDGED)},
    "fires_and_forgets": {("lost", AnomalyCause.COMMITTED_EARLY), ("lost", AnomalyCause.ERROR_SWALLOWED)},
    "swallows_errors": {("lost", AnomalyCause.ERROR_SWALLOWED)},
    "commits_wrong_partition": {("lost", AnomalyCause.WRONG_OFFSET)},
    "never_flushes": {("lost", AnomalyCause.NOT_FLUSHED)},
    "commits_highest": {("lost", AnomalyCause.HIGHEST_OFFSET)},
    "stops_silently": {("stuck", AnomalyCause.NOT_REACHED)},
}
ALSO: dict[str, Found] = {
    "commits_wrong_partition": {("repeated", AnomalyCause.SOUGHT_BACK)},
    "fires_and_forgets": {("lost", AnomalyCause.SEQUENCE_GAP)},
    "never_flushes": {("lost", AnomalyCause.NOT_FLUSHED), ("lost", AnomalyCause.SEQUENCE_GAP)},
    "waits_for_the_leader_only": {("repeated", AnomalyCause.RETRY)},
}
"""What else the mistake causes."""


@pytest.mark.long
def test_application_checker_names_the_cause_of_each_known_bug() -> None:
    """No other cause may be reported, except for duplicates after a fault."""
    enough = {f"{FAULTY}:{name}": mistake for name, mistake in MISTAKES.items()}
    for application, found in all_found(enough, RUNS).items():
        also = ALSO.get(application.partition(":")[2], set())
        assert enough[application] <= found, application
        assert found <= enough[application] | also | AT_LEAST_ONCE, application


@pytest.mark.long
def test_application_checker_reports_no_loss_for_correct_applications() -> None:
    names = ("commits_after", "commits_finished", "commits_own_partition", "waits_at_end")
    allowed = dict.fromkeys(names, AT_LEAST_ONCE) | {"exactly_once": set()}
    found = all_found({f"{CORRECT}:{name}": None for name in allowed}, runs=3)
    for name, permitted in allowed.items():
        assert found[f"{CORRECT}:{name}"] <= permitted, name


@pytest.mark.long
def test_application_checker_blames_unsafe_output_topic_settings_for_lost_records() -> None:
    """The applications differ only in the topic that they create."""
    causes = {
        "has_one_replica": AnomalyCause.ONE_REPLICA,
        "needs_one_in_sync": AnomalyCause.ONE_IN_SYNC,
        "allows_unclean_elections": AnomalyCause.UNCLEAN_ELECTION,
    }
    enough: dict[str, Found | None] = {f"{TOPICS}:{name}": {("lost", cause)} for name, cause in causes.items()}
    found = all_found(enough, runs=7)
    for application, mistake in enough.items():
        assert mistake is not None
        assert mistake <= found[application] <= mistake | AT_LEAST_ONCE, application
    correct = f"{TOPICS}:needs_two_in_sync"
    assert all_found({correct: None}, runs=1)[correct] <= AT_LEAST_ONCE


@pytest.mark.slow
@pytest.mark.parametrize(
    ("application", "transactions", "ignores_copies"),
    [("reads_uncommitted", True, False), ("deduplicates_in_memory", False, True)],
)
def test_application_checker_recognizes_the_use_of_transactions_or_deduplication(
    application: str, transactions: bool, ignores_copies: bool
) -> None:
    options = CheckOptions(application=f"{FAULTY}:{application}", records=10)
    setup = to_builtins({"options": options, "input": build_input_records(options, [], {"orders": 3})})
    target = "minikafka.check.simulated.application_trial:run_application"
    (report,) = run_seeds(Job(target, {"setup": setup}), [0], jobs=1)
    assert report.ok, report.text
    run = json.loads(report.text)
    usage = run["usage"]
    assert usage["written"] == ["invoices"]
    assert len(run["results"]) == 10
    assert (usage["transactional"], usage["ignores_copies"]) == (transactions, ignores_copies)


SERVICE = """
import asyncio, json, logging
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

logging.basicConfig(level=logging.INFO)


async def work():
    orders = AIOKafkaConsumer("orders", group_id="billing", enable_auto_commit=False,
        bootstrap_servers="localhost:9092", auto_offset_reset="earliest")
    invoices = AIOKafkaProducer(bootstrap_servers="localhost:9092", enable_idempotence=True)
    async with orders, invoices:
        async for order in orders:
            logging.info("a line of the log")
            await orders.commit()
            await invoices.send_and_wait("invoices", b"%d" % json.loads(order.value)["cents"])


def main():
    asyncio.run(work())


async def app(scope, receive, send):
    await receive()
    task = asyncio.create_task(work())
    await send({"type": "lifespan.startup.complete"})
    await receive()
    task.cancel()
"""


@pytest.mark.long
@pytest.mark.parametrize("name", ["main", "app"])
def test_application_checker_finds_record_loss_despite_a_hard_coded_broker_address(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    """The service has a hard-coded address, its own input format and results without ids."""
    (tmp_path / "billing_service.py").write_text(SERVICE, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(AssertionError, match="Lost: order-") as failure:
        minikafka.run_check(f"billing_service:{name}", input='{"cents": {n}}', fault="kill", runs=6)
    assert AnomalyCause.COMMITTED_EARLY.sentence in str(failure.value)
    assert "a line of the log" not in "".join(capfd.readouterr())


LOOPING = """
import asyncio
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition


async def main(bootstrap):
    orders = AIOKafkaConsumer("orders", group_id="mail", enable_auto_commit=False,
        bootstrap_servers=bootstrap, auto_offset_reset="earliest")
    mails = AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True)
    async with orders, mails:
        async for order in orders:
            partition = TopicPartition(order.topic, order.partition)
            await mails.send_and_wait("mails", order.value)
            if b'"order-2"' in order.value:
                await asyncio.sleep(1)
                orders.seek(partition, order.offset)
            else:
                await orders.commit({partition: order.offset + 1})
"""


@pytest.mark.long
def test_endless_loop_is_a_finding_even_if_repeats_are_accepted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "looping_service.py").write_text(LOOPING, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(AssertionError, match=r"Repeated: order-2 \(without faults\)") as failure:
        minikafka.run_check("looping_service:main", topic="orders:1", at_least_once=True, runs=1)
    assert AnomalyCause.LOOP_SEEKING.sentence in str(failure.value)
    assert "rebalance" not in str(failure.value)
