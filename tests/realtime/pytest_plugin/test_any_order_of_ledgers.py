"""Any order of fixtures gives the same records, losses, missed records and duplicates as setting them up afresh."""

import json
import random
from pathlib import Path

import pytest

from tests.support.user_project import run_python

pytestmark = pytest.mark.client

ACTIONS = ("read", "skip", "lose")

CONFTEST = """
import json, os, random

import pytest
from confluent_kafka import Consumer, TopicPartition

from minikafka.cluster.internals import brokers_of, metadata_image_of
from minikafka.cluster.sync import async_cluster_and_thread_of

def pytest_collection_modifyitems(items):
    random.Random(os.environ["ORDER"]).shuffle(items)

@pytest.fixture(scope="session")
def kafka_session_options():
    return {"config": {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}}

def read(kafka, name, jump=0):
    kafka.produce(name, [(f"key {number}", name) for number in range(jump + 2)])
    end = kafka.records(name)[-1].offset + 1
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": name, "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(name, 0, end - 2)])
    last = [consumer.poll(60) for _ in range(2)][-1]
    consumer.commit(last, asynchronous=False)
    consumer.close()

def skip(kafka, name):
    read(kafka, name, jump=3)

def lose(kafka, name):
    kafka.wait_in_sync()
    kafka.move_leader(name, 0, to=2)
    kafka.stop(3)
    read(kafka, name)
    kafka.stop(2)
    kafka.restart(3)
    kafka.elect_leader(name, 0, unclean=True)
    kafka.restart(2)
    kafka.wait_in_sync()

@pytest.fixture(scope="session")
def act(kafka_session):
    kafka = kafka_session
    if left_out := os.environ.get("LEFT_OUT"):
        brokers_of(async_cluster_and_thread_of(kafka)[0]).ledgers[int(left_out)].merge = lambda base, *_: base

    def run(name, actions):
        if name not in kafka.overview().topics:
            topics = [{"name": name, "num_partitions": -1, "replication_factor": -1}]
            topics[0]["assignments"] = [{"partition_index": 0, "broker_ids": [2, 3]}]
            topics[0]["configs"] = [{"name": "cleanup.policy", "value": "compact"}]
            kafka.client().call(1, "CreateTopics", 7, {"topics": topics, "timeout": 30_000})
            kafka.wait_for_leader(name)
        for action in ["read", *actions]:
            globals()[action](kafka, name)
    return run

@pytest.fixture
def observe(request, kafka_session):
    def run(sessions, names):
        kafka, seen = kafka_session, {}
        for each in sessions:
            request.getfixturevalue(each)
        for name in names:
            kafka.wait_for_leader(name)
            kafka.wait_until(lambda: kafka.missed_records(name) is not None)
            missed = kafka.missed_records(name)
            seen[name] = {
                "records": [each.offset for each in kafka.records(name)],
                "lost": [(each.offset, kafka.committed_by(each)) for each in kafka.lost_records(name)],
                "missed": [(each.start_offset, each.end_offset, each.reason) for each in missed],
                "duplicates": [(each.record.offset, each.reason) for each in kafka.duplicate_records(name)],
            }
        # These two ledgers show in an answer only after a further fault.
        inner, thread = async_cluster_and_thread_of(kafka)
        commits, replay = brokers_of(inner).view.commits, brokers_of(inner).losses.replay
        seen["commits"] = metadata_image_of(inner).topics["shared"].topic_id in thread.call(commits.save)
        seen["replay"] = ("shared", 0) in thread.call(replay.save)
        with open(os.environ["NOTES"], "a") as notes:
            print(json.dumps([request.node.name, seen]), file=notes)
    return run
"""

RUNS = """
import os, sys, pytest
for selection in sys.argv[1:]:
    os.environ.update(ORDER=selection, NOTES=f"{selection}.jsonl")
    only = ["-k", selection] if selection.startswith("test_") else []
    assert pytest.main(["-qx", "--tb=short", "-pminikafka", "-pno:cacheprovider", *only]) == 0, selection
"""


def generate_suite(seed: int) -> tuple[dict[str, str], list[str]]:
    """Return the files of a suite by their path, and the names of its tests.

    The session fixture `later` continues the topic and the group of `first`, and begins while narrower ones are active.
    """
    chance = random.Random(seed)

    def fixture(name: str, scope: str, topic: str, actions: list[str], needs: str = "") -> str:
        head = f"@pytest.fixture(scope={scope!r}, autouse={scope != 'session'})\n"
        head += "@classmethod\n" if scope == "class" else ""
        return f"{head}def {name}({needs}act):\n    act({topic!r}, {actions})\n\n"

    def some_actions() -> list[str]:
        return chance.sample(ACTIONS, 1)

    conftest = CONFTEST + fixture("first", "session", "shared", some_actions())
    conftest += fixture("later", "session", "shared", chance.sample(ACTIONS, 3), "first, ")
    files, tests = {"conftest.py": conftest, "pytest.ini": "[pytest]\n"}, []
    for module in ("north", "south"):
        in_class = fixture("of_class", "class", f"{module}_class", some_actions(), "cls, ")
        in_class += f"def test_{module}_class(self, observe, first):\n"
        in_class += f"    observe(['later'], ['shared', '{module}', '{module}_class'])\n"
        files[f"test_module_{module[0]}.py"] = (
            f"import pytest\n\n{fixture('of_module', 'module', module, some_actions())}"
            f"def test_{module}_module(observe, later):\n    observe([], ['shared', '{module}'])\n\nclass TestGroup:\n"
            + "".join(f"    {line}\n" for line in in_class.splitlines())
        )
        tests += [f"test_{module}_module", f"test_{module}_class"]
    return files, tests


def answers(folder: Path, *selections: object, **variables: str) -> list[dict]:
    run_python("-c", RUNS, *selections, folder=folder, **variables)
    paths = [folder / f"{each}.jsonl" for each in selections]
    runs = [dict(map(json.loads, path.read_text().splitlines())) for path in paths]
    for path in paths:
        path.unlink()
    return runs


def answers_afresh(folder: Path, seed: int) -> dict:
    files, tests = generate_suite(seed)
    for name, text in files.items():
        (folder / name).write_text(text)
    afresh = {test: run[test] for test, run in zip(tests, answers(folder, *tests), strict=True)}
    assert all(seen["shared"]["lost"] and seen["shared"]["missed"] for seen in afresh.values())
    return afresh


@pytest.mark.long
def test_two_orders_give_the_answers_of_fresh_fixtures(tmp_path: Path) -> None:
    afresh = answers_afresh(tmp_path, seed=0)
    assert answers(tmp_path, 0, 1) == [afresh] * 2


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(1, 5))
def test_six_orders_give_the_answers_of_fresh_fixtures(tmp_path: Path, seed: int) -> None:
    afresh = answers_afresh(tmp_path, seed)
    assert answers(tmp_path, *range(6)) == [afresh] * 6


@pytest.mark.nightly
@pytest.mark.parametrize("ledger", range(5))
def test_answers_differ_if_a_ledger_is_left_out_of_the_merge(tmp_path: Path, ledger: int) -> None:
    afresh = answers_afresh(tmp_path, seed=0)
    assert answers(tmp_path, 0, 1, LEFT_OUT=str(ledger)) != [afresh] * 2
