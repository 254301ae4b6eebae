"""The cause that a check names follows from what the program did, whatever it prints and however long it takes."""

import asyncio
import sys
from pathlib import Path
from typing import Any

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import read_options
from minikafka.check.checking import run_check_and_write_reports
from minikafka.check.judging.verdict import Progress, Verdict
from minikafka.check.program_check import ProgramCheck
from minikafka.system import join_shell_command
from tests.house.tree import ROOT

pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, pytest.mark.slow, pytest.mark.long]

SERVICE = str(ROOT / "tests" / "support" / "quiet_service.py")
ROWS = "import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute('select * from orders'), sep=chr(10))"


def check(design: str, folder: Path, **options: Any) -> Verdict:
    """Check one design of the quiet service."""
    options |= {"program": [sys.executable, SERVICE, design, "{dir}/shop.db"], "topic": "orders", "folder": str(folder)}
    options["results"] = join_shell_command([sys.executable, "-S", "-c", ROWS]) + " {dir}/shop.db"
    return run_check_and_write_reports(read_options(None, options))


@pytest.mark.parametrize(
    ("design", "episode", "cause"),
    [
        ("closes", "store-down", AnomalyCause.COMMITTED_ON_CLOSE),
        ("ignores", "store-down", AnomalyCause.ERROR_SWALLOWED),
        ("timer", "store-down", AnomalyCause.COMMITTED_EARLY),
        ("ignores", "kill-before-result", AnomalyCause.DROPPED),
        ("timer", "kill-before-result", AnomalyCause.COMMITTED_EARLY),
    ],
)
@pytest.mark.costly
def test_mistakes_that_look_alike_up_to_the_kill_get_their_own_causes(design, episode, cause, tmp_path):
    assert [finding.cause for finding in check(design, tmp_path, episode=episode).findings] == [cause]


@pytest.mark.costly
def test_check_measures_auto_commit_although_each_reading_of_the_results_outlasts_its_interval(tmp_path):
    slow_rows = join_shell_command([sys.executable, "-S", "-c", f"import time; time.sleep(1.2); {ROWS}"])
    options = {"program": [sys.executable, SERVICE, "timer", "{dir}/shop.db"], "results": slow_rows + " {dir}/shop.db"}
    options |= {"topic": "orders", "episode": "kill-before-result", "folder": str(tmp_path)}
    program_check = ProgramCheck(read_options(None, options), Progress(), asyncio.run)
    assert [finding.cause for finding in program_check.run().findings] == [AnomalyCause.COMMITTED_EARLY]
    assert program_check._baseline.usage.commit_s is not None


@pytest.mark.parametrize("skipped", [[], ["kill"]])
@pytest.mark.costly
def test_lock_on_sqlite_ends_although_the_program_times_out_on_each_record_of_a_backlog(skipped, tmp_path):
    """The commits of such a program count as progress, and its timeouts would outlast the run."""
    verdict = check("ignores", tmp_path, episode="hold-backlog", skip_fault=skipped, records=200, timeout=40)
    assert [finding.cause for finding in verdict.findings] == [AnomalyCause.DROPPED]


@pytest.mark.costly
def test_program_that_is_slow_only_in_later_runs_passes(tmp_path):
    verdict = check("slow", tmp_path, episode="kill-before-fetch")
    assert "47 of 47 records" in verdict.basis
    assert not verdict.findings


def test_program_that_feeds_itself_endlessly_is_not_told_to_raise_the_timeout(tmp_path):
    with pytest.raises(CheckImpossible, match="keeps writing to its own input, orders") as caught:
        check("loops", tmp_path, timeout=5)
    assert "--timeout" not in str(caught.value)


BATCHES = """
import os, sys
from confluent_kafka import Consumer, Producer

servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**servers, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
producer = Producer({**servers, "enable.idempotence": True})
consumer.subscribe(["orders"])
batch = []
while True:
    order = consumer.poll(1)
    if order is not None and not order.error():
        batch.append(order.value())
    if len(batch) == 10 or (batch and order is None and sys.argv[1] == "timer"):
        for value in batch:
            producer.produce("invoices", value)
        producer.flush()
        consumer.commit(asynchronous=False)
        batch = []
"""


@pytest.mark.parametrize("flush", ["timer", "never"])
@pytest.mark.sampled(2)
def test_default_input_shows_whether_a_partial_batch_is_written(flush):
    options = {"program": [sys.executable, "-c", BATCHES, flush], "topic": "orders:1", "episode": "lose-response"}
    verdict = run_check_and_write_reports(read_options(None, options))
    assert not verdict.findings
    assert any("[stalled]" in remark for remark in verdict.remarks) == (flush == "never")


@pytest.mark.costly
def test_kill_at_a_commit_takes_place_although_the_backlog_does_not_fill_a_batch():
    program = [sys.executable, "-c", BATCHES.replace("== 10", "== 20"), "never"]
    options = {"program": program, "topic": "orders:1", "episode": "kill-after-commit", "timeout": 30}
    verdict = run_check_and_write_reports(read_options(None, options))
    assert "a kill after a commit" in verdict.covered
    assert any("[stalled]" in remark for remark in verdict.remarks)
