"""Mistakes of programs in other processes are found and named, and correct ones are not accused."""

import shutil
import sys
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_options import read_options
from minikafka.check.checking import run_check_and_write_reports
from minikafka.core.base.story import STORY_LINES_MAX
from tests.house.tree import ROOT

pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, pytest.mark.slow]

PYTHON = (sys.executable, str(ROOT / "tests" / "support" / "program_with_mistake.py"))
OTHER = (sys.executable, str(ROOT / "tests" / "support" / "service_with_mistake.py"))
NODE = ROOT / "tests" / "support" / "node" / "orders.mjs"
MODULES = ROOT / "build" / "node" / "node_modules"
LATE = {("repeated", AnomalyCause.COMMIT_LATE)}
REPEATS = LATE | {("repeated", AnomalyCause.READ_AGAIN)}


def found(command: Iterable[str], **options: Any) -> set[tuple[str, AnomalyCause]]:
    """Check a program; return what is found."""
    given = {"program": list(command), "topic": "orders", "records": 12, "runs": 1, **options}
    given.setdefault("jobs", 1 if given["runs"] == 1 else None)  # saves one run without faults
    findings = run_check_and_write_reports(read_options(None, given)).findings
    assert all(len(each.story) <= STORY_LINES_MAX for each in findings)
    return {(each.kind, each.cause) for each in findings}


MISTAKES: dict[str, Any] = {
    "commit-first": ({"fault": "kill"}, ("lost", AnomalyCause.COMMITTED_EARLY)),
    "auto-commit": ({"fault": "kill", "seed": 3}, ("lost", AnomalyCause.COMMITTED_EARLY)),
    "no-flush": ({"fault": "stop"}, ("lost", AnomalyCause.NOT_FLUSHED)),
    "no-idempotence": ({"fault": "lose-response"}, ("repeated", AnomalyCause.RETRY)),
    "read-uncommitted": ({"fault": "abort-input"}, ("aborted-read", AnomalyCause.READ_ABORTED)),
    "prints": ({"fault": "kill"}, ("lost", AnomalyCause.COMMITTED_EARLY)),
}


@pytest.mark.long
@pytest.mark.parametrize("mistake", MISTAKES)
@pytest.mark.sampled(5)
def test_check_names_the_cause_of_each_known_bug(mistake: str) -> None:
    options, finding = MISTAKES[mistake]
    assert found([*PYTHON, mistake], **options) - LATE == {finding}


@pytest.mark.long
def test_check_finds_record_loss_if_auto_commit_is_left_on_beside_manual_commits() -> None:
    """Without faults, the program commits each record before auto-commit gets to it."""
    findings = found([*PYTHON, "also-auto-commit"], fault="kill", seed=3)
    assert "lost" in {anomaly for anomaly, _ in findings}


@pytest.mark.long
def test_check_finds_record_loss_if_a_program_only_rarely_commits_before_processing() -> None:
    """The program commits too much only if one more record waits in its last partition."""
    findings = found([*PYTHON, "commits-backlog"], fault="kill", seed=6, records=50)
    assert "lost" in {anomaly for anomaly, _ in findings}


@pytest.mark.long
@pytest.mark.parametrize(("design", "loses"), [("audits", False), ("audits-after-commit", True)])
@pytest.mark.parametrize("prefix", ["", "filters-"])
@pytest.mark.sampled(4)
def test_check_counts_the_results_of_a_second_topic_without_ids(prefix: str, design: str, loses: bool) -> None:
    findings = found([*PYTHON, prefix + design], episode="kill-after-commit", runs=None)
    assert findings - REPEATS == ({("lost", AnomalyCause.UNKNOWN)} if loses else set())


@pytest.mark.long
def test_check_reports_no_loss_for_a_correct_program() -> None:
    """A kill between the result and the commit repeats a record, as it does for all consumers."""
    options = {"program": [*PYTHON, "none"], "topic": "orders", "repeats": "unavoidable"}
    verdict = run_check_and_write_reports(read_options(None, options))
    assert not verdict.findings, verdict.text()
    assert LATE <= {(finding.kind, finding.cause) for finding in verdict.accepted} <= REPEATS
    assert len(verdict.episodes) > verdict.runs


BUSY = (sys.executable, str(ROOT / "tests" / "support" / "busy_service.py"))


@pytest.mark.long
@pytest.mark.parametrize(
    ("design", "episode", "loses"),
    [
        ("skips-rest-of-batch", "error-middle", True),
        ("seeks-after-commit", "error-middle+refuse-commit", True),
        ("right", "error-middle+refuse-commit", False),
        ("commits-queue-when-revoked", "hold-middle+rebalance", True),
        ("commits-buffer-when-revoked", "rebalance-after-fetch", True),
        ("buffers", "rebalance-after-fetch", False),
        ("retries-from-memory", "store-down", True),
        ("outbox", "store-down", False),
    ],
)
@pytest.mark.sampled(5)
def test_fault_scenario_exposes_a_bug_in_the_programs_error_handling(design, episode, loses):
    options = {"topic": "orders:1", "results": "http", "env": "URL={http}", "jobs": 1}
    options |= {"program": [*BUSY, design, "{dir}"], "episode": episode, "repeats": "any"}
    verdict = run_check_and_write_reports(read_options(None, options))
    assert {finding.kind for finding in verdict.findings} == ({"lost"} if loses else set())
    if design.endswith("-when-revoked"):
        assert [finding.cause for finding in verdict.findings] == [AnomalyCause.DROPPED]
    if episode == "store-down":
        assert "a kill at an early commit" in verdict.covered
        assert any("was down for" in remark for remark in verdict.remarks)


@pytest.mark.long
@pytest.mark.parametrize(
    ("design", "options", "finding"),
    [
        ("drops-chunks", {"episode": "error-backlog", "records": 120}, ("lost", AnomalyCause.ERROR_SWALLOWED)),
        (
            "ignores-dead-letter",
            {"episode": "outage-middle+fallback-error", "dead_letters": "dead"},
            ("lost", AnomalyCause.ERROR_SWALLOWED),
        ),
        (
            "impatient",
            {"episode": "slow-coordinator", "repeats": "unavoidable"},
            ("repeated", AnomalyCause.SOUGHT_BACK),
        ),
        pytest.param(
            "retries-endlessly",
            {"episode": "http-503", "late": 1},
            ("stuck", AnomalyCause.NOT_REACHED),
            marks=pytest.mark.nightly,
        ),
    ],
)
@pytest.mark.sampled(3)
def test_check_finds_a_bug_on_a_path_that_a_single_small_fault_does_not_reach(design, options, finding):
    usual = {"topic": "orders:1", "results": "http", "env": "URL={http}", "repeats": "any"}
    assert found([*BUSY, design, "{dir}"], **usual | options, runs=None, jobs=1) == {finding}


FRAGILE = (sys.executable, str(ROOT / "tests" / "support" / "fragile_service.py"))
FRAGILE_ENV = {"URL": "{http}", "OUTBOX": "{dir}/db", "INSTANCE": "{instance}"}
POSTING = {"results": "http", "env": FRAGILE_ENV, "repeats": "any", "runs": None, "jobs": 1}


@pytest.mark.long
def test_check_fails_a_program_that_loses_records_in_a_burst_without_any_fault():
    assert found([*FRAGILE, "drops-oldest"], **POSTING, records=50) == {("lost", AnomalyCause.DROPPED)}


@pytest.mark.long
def test_check_has_no_verdict_for_a_program_that_samples_at_random():
    with pytest.raises(ValueError, match=r"no verdict.*samples at random"):
        found([*FRAGILE, "samples"], **POSTING, records=50)


@pytest.mark.long
@pytest.mark.parametrize("episode", ["second-instance", "pause"])
@pytest.mark.parametrize("design", ["idles-when-revoked", "exits-when-revoked"])
@pytest.mark.costly
def test_instance_that_met_a_fault_must_work_again_or_exit_although_another_could_do_its_work(design, episode):
    findings = found([*FRAGILE, design], **POSTING, episode=episode, late=1)
    assert findings == ({("stuck", AnomalyCause.NOT_REACHED)} if design.startswith("idles") else set())


@pytest.mark.long
@pytest.mark.parametrize("design", ["dying-outbox", "outbox"])
@pytest.mark.costly
def test_kill_at_an_early_commit_does_not_revive_a_thread_that_a_failed_write_has_ended(design):
    findings = found([*FRAGILE, design], **POSTING, episode="store-down", late=2)
    assert {anomaly for anomaly, _ in findings} == ({"lost"} if design == "dying-outbox" else set())


BUFFERING = """
import os, signal, sys, urllib.request
from confluent_kafka import Consumer

orders = Consumer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "group.id": "billing",
    "auto.offset.reset": "earliest", "enable.auto.commit": False})
orders.subscribe(["orders"])
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
buffer, is_flushing = [], True

def flush():
    while buffer:
        urllib.request.urlopen(os.environ["URL"], buffer[0].value())
        orders.commit(buffer.pop(0))

try:
    while True:
        buffer += [order for order in orders.consume(1, 0.1) if not order.error()]
        try:
            if is_flushing and len(buffer) >= 5:
                flush()
        except OSError:
            is_flushing = sys.argv[1] == "recovers"
finally:
    flush()
"""


@pytest.mark.long
@pytest.mark.parametrize("design", ["stalls", "recovers"])
@pytest.mark.sampled(2)
def test_sigterm_at_the_end_of_a_run_does_not_hide_a_stall(design):
    findings = found([sys.executable, "-c", BUFFERING, design], **POSTING, records=20, episode="http-503", late=1)
    assert findings == ({("stuck", AnomalyCause.NOT_REACHED)} if design == "stalls" else set())


@pytest.mark.long
@pytest.mark.parametrize(("value", "mistake"), [("{id}", "first"), ("{id}", "none"), ("number {n}", "first")])
@pytest.mark.sampled(3)
def test_later_records_of_a_key_do_not_hide_a_loss(value, mistake):
    program = SINK.replace("(id primary key)", "(user primary key, id)")
    program = program.replace('(?)", (name,)', '(?, ?)", (order.key(), name)')
    options = {**SERVICE, "key": "user-{n%4}", "input": f'{{"order_id": "{value}"}}'}
    findings = found([sys.executable, "-c", program, "{dir}/db", mistake], **options, fault="kill")
    assert bool(findings) == (mistake == "first")


@pytest.mark.long
def test_check_refuses_the_steady_input_scenario_if_the_results_command_is_too_slow():
    options = {**SERVICE, "results": f"sleep 0.2; {SERVICE['results']}", "runs": None, "jobs": 1}
    with pytest.raises(ValueError, match="results that are quick to read"):
        found([sys.executable, "-c", SINK, "{dir}/db"], **options, episode="steady-input")


SINK = """
import json, os, sqlite3, sys, urllib.request
from confluent_kafka import Consumer

orders = Consumer({"bootstrap.servers": os.environ["BROKER"], "group.id": "billing",
    "auto.offset.reset": "earliest", "enable.auto.commit": False})
orders.subscribe(["orders"])
database = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=60)
database.execute("create table if not exists orders (id primary key)")
while True:
    order = orders.poll(0.1)
    if order is None or order.error():
        continue
    name = json.loads(order.value())["order_id"]
    if "first" in sys.argv:
        orders.commit(order, asynchronous=False)
    if "async" in sys.argv:
        orders.commit(order)
    database.execute("insert or replace into orders values (?)", (name,))
    try:
        "URL" in os.environ and urllib.request.urlopen(os.environ["URL"], name.encode())
    except OSError:
        pass
    orders.commit(order, asynchronous=False)
"""
ROWS = "import sqlite3, sys; [print(*r) for r in sqlite3.connect(sys.argv[1]).execute('select * from orders')]"
SERVICE = {
    "env": {"BROKER": "{address}"},
    "input": '{"order_id": "{id}"}',
    "results": f'{sys.executable} -c "{ROWS}" {{dir}}/db',
}


@pytest.mark.parametrize(
    ("mistake", "options", "findings"),
    [
        ("first", {"fault": "kill"}, {("lost", AnomalyCause.COMMITTED_EARLY)}),
        ("async", {"fault": "kill", "seed": 2}, {("lost", AnomalyCause.COMMITTED_EARLY)}),
        ("none", {"fault": "kill", "runs": 3}, set()),
        (
            "none",
            {
                "fault": "http-503",
                "results": "http",
                "late": 1,  # otherwise the check takes the table for an outbox, and waits for it
                "env": {"BROKER": "{address}", "URL": "{http}"},
            },
            {("lost", AnomalyCause.ERROR_SWALLOWED)},
        ),
    ],
)
@pytest.mark.long
@pytest.mark.sampled(4)
def test_check_finds_bugs_in_a_program_that_writes_to_a_database_or_an_http_endpoint(
    mistake: str, options: dict[str, Any], findings: set[Any]
) -> None:
    program = ["sh", "-c", 'timeout 600 "$@" | cat', "sh", sys.executable, "-c", SINK, "{dir}/db", mistake]
    assert found(program, **{**SERVICE, **options}) == findings


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("mistake", "cause"),
    [
        ("gives_up_with_timer", AnomalyCause.ERROR_SWALLOWED),
        ("stores_offset_first_with_timer", AnomalyCause.COMMITTED_EARLY),
    ],
)
def test_timer_is_blamed_only_if_it_commits_a_record_that_is_still_being_written(mistake, cause):
    options = {"results": "http", "env": "URL={http}", "repeats": "any", "records": 50, "runs": None, "jobs": 1}
    assert found([*OTHER, mistake], **options, episode="kill-before-result") == {("lost", cause)}


@pytest.mark.long
@pytest.mark.parametrize(("mistake", "episode"), [("posts_once", "store-down"), ("posts_ten_times", "errors-first")])
@pytest.mark.sampled(2)
def test_check_finds_record_loss_if_a_program_drops_writes_while_its_data_store_is_down(
    tmp_path: Path, mistake: str, episode: str
) -> None:
    """The check knows nothing about the server but its address."""
    rows = tmp_path / "rows"

    class Store(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            with rows.open("ab") as file:
                file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
            self.send_response(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Store) as server, ThreadPoolExecutor(1) as pool:
        pool.submit(server.serve_forever, 0.01)
        options = {"before": f": > {rows}", "results": f"cat {rows}", "episode": episode, "runs": None, "jobs": 1}
        url = f"URL=http://{{via:127.0.0.1:{server.server_port}}}/"
        try:
            # The kill that confirms the loss can come between the next result and its commit.
            named = found([*OTHER, mistake], env=url, repeats="unavoidable", **options)
        finally:
            server.shutdown()
    assert named == {("lost", AnomalyCause.ERROR_SWALLOWED)}


@pytest.mark.long
def test_check_finds_wrong_results_after_a_program_loses_its_state_on_disk() -> None:
    options = {"topic": "orders:1", "env": "DATABASE={dir}/db", "fault": "lost-disk"}
    named = found([*OTHER, "counts_in_a_file"], **options)
    assert named == {("different", AnomalyCause.STATE_LOST)}


SERVER = """
import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]})

class Orders(BaseHTTPRequestHandler):
    def do_POST(self):
        producer.produce("orders", self.rfile.read(int(self.headers["Content-Length"])))
        producer.flush()
        self.send_response(202)
        self.end_headers()

HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Orders).serve_forever()
"""


def test_check_finds_loss_if_a_service_accepts_an_http_request_whose_produce_failed() -> None:
    """The service waits for the broker, but does not look at its answer."""
    options = {"request": "POST http://127.0.0.1:{free_port}/", "env": "PORT={free_port}"}
    named = found([sys.executable, "-c", SERVER], topic=None, fault="refuse", **options)
    assert named == {("lost", AnomalyCause.ANSWERED_EARLY)}


BATCH = """
import os
from confluent_kafka import Consumer, TopicPartition

orders = Consumer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
place = TopicPartition("orders", 0)
end = orders.get_watermark_offsets(place)[1]
offset = max(0, orders.committed([place])[0].offset)
if offset < end:
    orders.assign([place])
for _ in range(offset, end):
    order = orders.poll()
    orders.commit(order, asynchronous=False)
    print(order.key())
"""


@pytest.mark.long
def test_check_reports_a_stuck_record_if_a_shell_wrapper_hides_a_crash_loop() -> None:
    """The wrapper hides the exit code of a program that fails at a record."""
    program = ["sh", "-c", '"$@"; true', "sh", sys.executable, "-c", SINK, "{dir}/db"]
    assert found(program, **SERVICE, fault="bad-record") == {("stuck", AnomalyCause.NOT_REACHED)}


@pytest.mark.long
def test_check_finds_record_loss_in_a_batch_program_that_exits_at_end_of_input() -> None:
    named = found([sys.executable, "-c", BATCH], topic="orders:1", fault="kill", records=30)
    assert {anomaly for anomaly, _ in named} == {"lost"}


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        ({"input": None}, "on its input, also after a restart"),
        ({"results": None}, "it uses db: add --results"),
        ({"results": "no-such-command"}, "--results ended with exit code 127"),
        ({"results": "echo order-1"}, "the runs share state"),
    ],
)
@pytest.mark.long
def test_check_raises_value_error_if_it_cannot_get_valid_results_even_without_faults(
    options: dict[str, Any], complaint: str
) -> None:
    """A verdict that may be wrong is worse than none."""
    with pytest.raises(ValueError, match=complaint):
        found([sys.executable, "-c", SINK, "{dir}/db"], **{**SERVICE, **options})


@pytest.fixture
def node_program(tmp_path: Path) -> list[str]:
    """The command of a program with kafkajs, without its mistake."""
    if not shutil.which("node"):
        pytest.skip("node is not installed")
    if not (MODULES / "kafkajs").exists():
        pytest.skip("kafkajs is not installed: make clients installs it")
    (tmp_path / "node_modules").symlink_to(MODULES)
    return ["node", shutil.copy(NODE, tmp_path)]


@pytest.mark.parametrize(
    ("mistake", "episode", "finding"),
    [
        ("commit-first", "kill-after-commit", ("lost", AnomalyCause.COMMITTED_EARLY)),
        ("auto-commit", "kill-before-result", ("lost", AnomalyCause.COMMITTED_EARLY)),
        ("no-flush", "stop", ("lost", AnomalyCause.NOT_FLUSHED)),
        ("no-idempotence", "lose-response", ("repeated", AnomalyCause.RETRY)),
    ],
)
@pytest.mark.long
@pytest.mark.sampled(4)
def test_check_names_the_cause_of_each_kafkajs_bug(
    node_program: list[str], mistake: str, episode: str, finding: tuple[str, AnomalyCause]
) -> None:
    """kafkajs commits after each batch, so the time of its commits does not show auto-commit."""
    assert found([*node_program, mistake], episode=episode, runs=None, jobs=1) == {finding}


@pytest.mark.long
def test_check_reports_no_loss_for_a_correct_node_program(node_program: list[str]) -> None:
    """It repeats at most the record that it worked on."""
    assert found([*node_program, "none"], runs=5) == LATE


@pytest.mark.long
def test_check_ends_for_a_program_that_exits_when_idle_and_writes_no_ids() -> None:
    """Each restart is activity, so such a program never falls silent."""
    program = [sys.executable, str(ROOT / "tests" / "support" / "batch_job.py"), "{address}"]
    assert found(program, topic="orders:1", fault="kill") <= REPEATS
