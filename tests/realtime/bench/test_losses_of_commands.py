"""An experiment counts what a user's own program has lost, or says that it cannot."""

import json
import shutil
import sys

import pytest

pytest.importorskip("aiokafka")
pytest.importorskip("confluent_kafka")

from minikafka.cli import main
from tests.support import experiment_commands as commands
from tests.support.experiment_files import file_text

pytestmark = [
    pytest.mark.client,
    pytest.mark.slow,
    pytest.mark.long,
    pytest.mark.skipif(sys.platform == "win32", reason="the programs end on SIGTERM"),
]


def run(tmp_path, *, acks=1, code=1, beside=(), **tables):
    """Return the row of a file with a command that produces."""
    producer = {"topic": "orders", "command": commands.command_of("python", acks, tmp_path / "account")}
    tables = {"topics": {"orders": {}}, "producers": [producer, *beside], "expect": {"lost": 0}} | tables
    (tmp_path / "a.toml").write_text(file_text(tables))
    assert main(["bench", "run", str(tmp_path / "a.toml"), f"--json={tmp_path / 'a.json'}"]) == code
    return json.loads((tmp_path / "a.json").read_text("utf-8"))["rows"][0]


@pytest.mark.parametrize(("language", "seed"), [("python", 0), ("python", 2), ("node", 1)])
def test_lost_agrees_with_the_account_of_the_program(tmp_path, language, seed):
    if language == "node" and not (shutil.which("node") and commands.KAFKAJS.exists()):
        pytest.skip("needs Node.js and kafkajs")
    account = tmp_path / "account"
    row, missing = commands.run_with_account(commands.draw_tables(seed, language, account), account)
    if row.lost is None:  # on a very busy machine
        assert "got no record from a command" in row.sentence
        assert not missing.acknowledged
        return
    assert 0 <= commands.count_lost_by_command(row) - len(missing.acknowledged) <= len(missing.unanswered)
    assert sum(cause.records for cause in row.causes if cause.of == "lost") == row.lost


def test_loss_of_a_command_fails_the_expectation_beside_a_safe_built_in_producer(tmp_path):
    """The leader stays cut off for long enough that even a slow start of the program meets it."""
    safe = {"topic": "orders", "name": "safe", "rate": 5, "config": {"acks": "all", "request.timeout.ms": 2000}}
    row = run(
        tmp_path,
        beside=[safe],
        cluster={"controllers": 1, "config": {"broker.session.timeout.ms": 6000}},
        faults=[{"after": 2, "do": "isolate", "broker": "leader of orders-0"}],
        expect={"lost": 0, "acknowledged": 1000, "producers.safe.lost": 0},
    )
    assert row["unmet"] == [
        f"lost is {row['lost']}; the file expects at most 0.",
        f"acknowledged is at least {row['acknowledged']}; the file expects at most 1000.",
    ]
    assert "acknowledged records of a command were lost, because the leader changed" in row["sentence"]
    assert row["causes"][0]["settings"] == {"acks": "all"}


@pytest.mark.parametrize(
    ("tables", "reason"),
    [
        ({"acks": 0, "seconds": 5}, "a command wrote with acks=0"),
        ({"cluster": {"brokers": 1, "processes": True}}, "a cluster with processes does not list"),
        ({"producers": [{"topic": "orders", "command": [sys.executable, "-c", "pass"]}]}, "the file's topics got no"),
    ],
)
def test_loss_that_cannot_be_known_is_shown_as_unknown_and_meets_no_bound(tmp_path, tables, reason):
    row = run(tmp_path, **{"seconds": 1} | tables)
    assert (row["lost"], row["figures"]["lost"]) == (None, "unknown")
    assert row["unmet"] == ["lost is unknown; the file expects at most 0."]
    assert f"unknown, because {reason}" in row["sentence"]
    assert "of lost records" in row["sentence"]


READER = """
import sys, confluent_kafka
config = {"bootstrap.servers": sys.argv[1], "group.id": "billing", "auto.offset.reset": sys.argv[2]}
consumer = confluent_kafka.Consumer(config | {"auto.commit.interval.ms": 100})
consumer.subscribe(["orders"])
with open(sys.argv[3], "w", buffering=1) as account:
    while True:
        if (record := consumer.poll(0.1)) is not None and not record.error():
            print(record.offset(), file=account)
"""


@pytest.mark.parametrize("reset", ["earliest", "latest"])
def test_skipped_records_of_a_command_agree_with_its_own_account(tmp_path, reset):
    """The program starts with the load, so with `latest` it misses the records before its first fetch."""
    account = tmp_path / "read"
    command = [sys.executable, "-c", READER, "{address}", reset, str(account)]
    row = run(
        tmp_path,
        code=int(reset == "latest"),
        seconds=6,
        cluster={"brokers": 1, "config": {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}},
        topics={"orders": {"records": 30}},
        producers=[{"topic": "orders", "rate": 10}],
        consumers=[{"topic": "orders", "group": "billing", "command": command}],
        expect={"groups.billing.skipped": 0, "lost": 0},
    )
    group = row["groups"]["billing"]
    assert (group["skipped"], group["unknown"]) == (row["stored"] - len(account.read_text().split()), 0)
    cure = "Set auto.offset.reset=earliest (fromBeginning: true in kafkajs)."
    assert [cause["cure"] for cause in row["causes"]] == [cure] * (reset == "latest")


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
@pytest.mark.costly
def test_load_lasts_until_another_command_has_taken_over_from_a_crashed_one(tmp_path, protocol):
    """Otherwise the crashed member's records stay unread until the end, and no takeover can skip them."""
    own = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500} if protocol == "classic" else {}
    program = READER.replace("config | ", f"config | {own | {'group.protocol': protocol}} | ")
    command = [sys.executable, "-c", program, "{address}", "earliest", str(tmp_path / "{name}")]
    session = dict.fromkeys(("group.consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms"), 6000)
    tables = {
        "cluster": {"brokers": 1, "defaults": "minikafka", "config": session},
        "topics": {"orders": {"partitions": 2}},
        "producers": [{"topic": "orders", "rate": 10}],
        "consumers": [{"topic": "orders", "group": "billing", "members": 2, "command": command}],
        "faults": [{"at": 6, "do": "crash", "client": "billing-1"}],
        "expect": {"groups.billing.skipped": 0},
    }
    row = run(tmp_path, code=0, **tables)
    assert row["seconds"] > 11
    (unmet,) = run(tmp_path, seconds=8, **tables)["unmet"]
    assert "was not tested" in unmet
