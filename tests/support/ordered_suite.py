"""Generates a user's test suite for `kafka_session`, whose tests note all that they can see of the cluster.

Its package, module and class fixtures are automatic. A test requests session fixtures when it needs them, also by
name, so they begin while narrower ones are active. Each test ends with changes that no other test may see.
"""

import random

CHANGES = ("topic", "records", "rule", "link", "login", "callback", "registry", "config", "commit", "frozen", "crash")

CONFTEST = """
import json, os, random
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from minikafka import FaultRule
from minikafka.cluster.internals import lasting_faults_of, metadata_image_of
from minikafka.cluster.sync import async_cluster_and_thread_of

def pytest_collection_modifyitems(items):
    random.Random(os.environ["ORDER"]).shuffle(items)

@pytest.fixture(scope="session")
def kafka_session_options():
    config = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 2}
    return {"schema_registry": True, "topics": ["shared"], "config": config}

class Callback(str):
    def __call__(self, fault):
        pass

def change(kafka, kind, owner):
    if kind == "topic":
        kafka.create_topic(owner, replication_factor=2)  # a later fixture may stop a broker
        kafka.produce(owner, owner)
    elif kind == "records":
        kafka.produce("shared", owner)
    elif kind == "rule":
        kafka.faults.add(FaultRule("Produce", error="INVALID_RECORD", client_id=owner, times=1))
    elif kind == "link":
        kafka.network.set_link(1, 2, latency=0.001)
    elif kind == "login":
        kafka.set_schema_registry_users({owner: "secret"})
    elif kind == "callback":
        kafka.on_fault.append(Callback(owner))
    elif kind == "registry":
        kafka.fail_schema_registry(503, times=1)
    elif kind == "config":
        kafka.set_config({"log.retention.bytes": 10**9})
    elif kind == "frozen":
        kafka.freeze_metadata(2)
    elif kind == "crash" and 3 in running(kafka):
        kafka.stop(3)
    elif kind == "commit":
        # A real consumer could ask only the broker with frozen metadata for its coordinator.
        topics = [{"name": "shared", "partitions": [{"partition_index": 0, "committed_offset": 0}]}]
        request = {"group_id": owner, "generation_id_or_member_epoch": -1, "member_id": "", "topics": topics}
        commit = lambda: kafka.client().call(kafka.coordinator(group=owner), "OffsetCommit", 8, request)
        kafka.wait_until(lambda: not commit().topics[0].partitions[0].error_code, 60)
    elif kind == "heal":
        kafka.faults.clear()
        kafka.network.heal()
        kafka.heal_schema_registry()
        kafka.set_schema_registry_users(None)
        kafka.on_fault.clear()

def problems(kafka):
    inner, thread = async_cluster_and_thread_of(kafka)
    return thread.call(lambda: [fault.problem for fault in lasting_faults_of(inner)])

def running(kafka):
    return [broker for broker in kafka.brokers if f"broker {broker} is down" not in problems(kafka)]

def registry_status(kafka):
    try:
        with urlopen(kafka.schema_registry_url + "/subjects", timeout=60) as response:
            return response.status
    except HTTPError as error:
        error.close()
        return error.code

@pytest.fixture
def observe(request, kafka_session):
    def run(sessions, changes):
        kafka, name = kafka_session, request.node.name
        for each in sessions:
            request.getfixturevalue(each)

        def visible(names):
            # A session fixture is still active if an earlier test has requested it.
            return sorted(each for each in names if each in sessions or not each.startswith(("session", "_")))

        overview = kafka.overview()
        seen = {
            "topics": visible(overview.topics),
            "groups": visible(each.name for each in kafka.groups()),
            "records": visible(each.value.decode() for each in kafka.records("shared")),
            "own records": [len(kafka.records(each)) for each in sessions if each in overview.topics],
            "rules": visible(each.rule.client_id for each in kafka.faults),
            "callbacks": visible(kafka.on_fault),
            "faults": [each for each in problems(kafka) if "request" not in each],
            "has config": "log.retention.bytes" in str(metadata_image_of(async_cluster_and_thread_of(kafka)[0]).configs),
            "registry": registry_status(kafka),
        }
        with open(os.environ["NOTES"], "a") as notes:
            print(json.dumps([name, seen]), file=notes)
        for kind in changes:
            change(kafka, kind, name)
    return run

@pytest.fixture(scope="session")
def changer(kafka_session):
    return lambda kind, owner: change(kafka_session, kind, owner)
"""


def generate_suite(seed: int, packages: int) -> tuple[dict[str, str], list[str]]:
    """Return the files of a suite by their path, and the names of its tests."""
    chance = random.Random(seed)
    names: list[str] = []

    def fixture(name: str, scope: str, kinds: list[str], indent: str = "") -> str:
        lines = [
            f"@pytest.fixture(scope={scope!r}, autouse={scope != 'session'})",
            *(["@classmethod"] if indent else []),
            f"def {name}({'cls, ' if indent else ''}changer):",
            *(f"    changer({kind!r}, {name!r})" for kind in kinds),
        ]
        return "".join(f"{indent}{line}\n" for line in lines) + "\n"

    def some_changes(count: int) -> list[str]:
        return sorted(chance.sample(CHANGES, count), key=CHANGES.index)

    def test(indent: str = "") -> str:
        names.append(name := f"test_{len(names):02}")
        sessions = chance.sample(["session_a", "session_b"], chance.randrange(3))
        arguments = ", ".join([*(["self"] if indent else []), "observe", *sessions[: chance.randrange(2)]])
        changes = chance.choice([[], ["heal"]]) + some_changes(chance.randrange(4))
        return f"{indent}def {name}({arguments}):\n{indent}    observe({sessions}, {changes})\n\n"

    sessions = fixture("session_a", "session", ["topic", "records", "rule"])
    sessions += fixture("session_b", "session", ["records", "callback", "commit"])
    files = {"conftest.py": f"{CONFTEST}\n{sessions}"}
    for package in range(packages):
        folder = f"package_{package}"
        files[f"{folder}/__init__.py"] = ""
        files[f"{folder}/conftest.py"] = "import pytest\n\n" + fixture(folder, "package", some_changes(2))
        for module in (f"module_{package}_{number}" for number in range(2)):
            files[f"{folder}/test_{module}.py"] = (
                f"import pytest\n\n{fixture(module, 'module', some_changes(4))}{test()}class TestGroup:\n"
                + fixture(f"class_of_{module}", "class", some_changes(3), "    ")
                + test("    ")
                + test("    ")
            )
    return files, names
