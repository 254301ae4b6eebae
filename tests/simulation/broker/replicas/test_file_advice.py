"""A user who deletes, moves or restores a file as a broker advises finds every record afterwards."""

import ast
import re
from pathlib import Path

import pytest

import minikafka
from minikafka.cluster.views.fetched_records import fetch_request
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.damage.damage_scan import valid_batches
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.scenario import run
from minikafka.system import shell_command_to_delete
from tests.support.logs import own_messages

VALUES = [b"%03d" % number * 100 for number in range(12)]
LOG = f"t-0/{0:020}.log"
METADATA = "__cluster_metadata-0/"
FOLLOWED = {
    "broker/replicas/log_repair.py": 1,
    "broker/replicas/best_copy.py": 1,
    "cluster/nodes/directory_scan.py": 2,  # in tests/realtime/cluster/stored/test_starts_from_files.py
    "cluster/stored/stored_start.py": 1,  # in tests/realtime/cluster/stored/test_starts_from_files.py
    "cluster/stored/start_settings.py": 1,  # in tests/realtime/cluster/stored/test_changed_settings.py
    "cluster/standalone.py": 1,  # in test_best_copy.py
    "cli/serving/broker_command.py": 1,  # in tests/realtime/cli/serving/test_broker_processes.py
    "cli/settings/project_file.py": 1,  # moves a key within minikafka.toml, and no file
    "cluster/nodes/file_hosting.py": 3,  # in test_stored_cluster.py and test_starts_from_files.py
    "cluster/security/protection_note.py": 1,  # in tests/realtime/cluster/security/test_protection_note.py
    "cluster/nodes/retention_note.py": 1,  # in tests/realtime/cluster/nodes/test_retention_note.py
    "cluster/importing/partition_directories.py": 2,  # in tests/realtime/cluster/importing/test_importing.py
    "cluster/security/run_certificates.py": 1,  # a certificate, which has no records
    "core/log/checkpoint.py": 1,
    "core/log/damage/mending.py": 1,
    "core/log/directory.py": 1,
    "core/log/recovery.py": 2,
}
"""The number of messages with such advice in each module."""


@pytest.mark.long
def test_every_error_message_that_advises_a_file_operation_has_a_test():
    """A new message makes this test fail, until a test follows it and `FOLLOWED` counts it."""
    advice = re.compile(
        r"(?i)\b(delete|move|restore) (it(:|,| to| from)|its whole|their d|the file)|run this in"
        r"|remove the link|with an empty data directory"
    )
    root, found = Path(minikafka.__file__).parent, {}
    for folder in ("broker", "cli", "cluster", "core"):
        for path in (root / folder).rglob("*.py"):
            if advice.search(text := path.read_text("utf-8")):
                nodes = list(ast.walk(ast.parse(text)))
                docstrings = [node.value for node in nodes if isinstance(node, ast.Expr)]
                texts = [n for n in nodes if isinstance(n, ast.Constant) and n not in docstrings]
                if count := sum(bool(advice.search(str(node.value))) for node in texts):
                    found[path.relative_to(root).as_posix()] = count
    assert found == FOLLOWED


def files(broker):
    """Return a backup of a broker's disk."""
    return {name: broker.disk.content(name) for name in broker.disk.list("")}


def restore(broker, backup):
    """Replace all files on a broker's disk."""
    for name in broker.disk.list(""):
        broker.disk.lose(name)
    for name, content in backup.items():
        broker.disk.put(name, content)


async def filled(s, replicas=(2, 3)):
    """Fill and compact a topic of several segments, and stop its replicas; return the last one."""
    config = {"cleanup.policy": "compact", "internal.segment.bytes": 1000}
    await s.cluster.create_topic("t", replication_factor=1, config=config)
    await s.cluster.reassign("t", 0, list(replicas))
    for value in VALUES:
        await s.cluster.client().produce("t", 0, [(value[:3], value)])
    await s.sleep(1)
    await s.cluster.compact("t")
    for node in replicas:
        await s.broker(node).stop()
    return s.broker(node)


async def refusal(broker):
    """Start a broker, and return why it refuses."""
    with pytest.raises(Exception, match="cannot start") as refused:
        await broker.reboot()
    broker.crash()  # its host stays up
    return str(refused.value)


async def values(s):
    """Start all brokers, and return what a consumer reads."""
    for broker in s.brokers:
        if not broker.up:
            broker.restart()
    await s.sleep(20)
    return [record.value for record in s.cluster.records("t")]


def outcome(scenario, brokers=3, **options):
    """Return what the scenario returns."""
    result = run(scenario, seed=1, brokers=brokers, voters=1, keep_trace=False, **options)
    assert result.error is None, result.text()
    return result.value


@pytest.mark.long
@pytest.mark.parametrize(
    ("file", "verb"),
    [
        ("partition.metadata", "delete"),
        ("partition.metadata", "restore"),
        ("log-start-offset-checkpoint", "delete"),
        ("compaction-checkpoint", "delete"),
        ("compaction-checkpoint", "restore"),
    ],
)
def test_following_the_advice_for_a_damaged_checkpoint_or_metadata_file_keeps_all_records(file, verb):

    async def scenario(s):
        last, name = await filled(s), f"t-0/{file}"
        content = last.disk.content(name)
        last.disk.put(name, b"junk")
        said = await refusal(last)
        assert name in said
        assert f"{verb} it" in said.lower()
        last.disk.lose(name) if verb == "delete" else last.disk.put(name, content)
        return await values(s)

    assert outcome(scenario) == VALUES


@pytest.mark.long
def test_broker_starts_after_a_segment_of_another_log_is_removed_as_its_error_advises():
    """Its offsets are too far from the log's to be a hole."""

    async def scenario(s):
        last, name = await filled(s), f"t-0/{2**40:020}.log"
        last.disk.put(name, (2**40).to_bytes(8) + last.disk.content(LOG)[8:])
        assert "Move the files of other logs out of t-0" in await refusal(last)
        last.disk.lose(name)
        return await values(s)

    assert outcome(scenario) == VALUES


@pytest.mark.long
def test_moving_a_damaged_metadata_log_away_keeps_all_records():

    async def scenario(s):
        last = await filled(s)
        last.disk.rot(f"{METADATA}{0:020}.log", 100, 0)
        assert (await refusal(last)).endswith("mv __cluster_metadata-0 metadata.damaged")
        moved = {n.replace(METADATA, "metadata.damaged/"): c for n, c in files(last).items()}
        restore(last, moved)
        return await values(s)

    # The model of a voter does not expect a metadata log to become shorter.
    assert outcome(scenario, check_invariants=False) == VALUES


def test_sole_voter_with_a_damaged_metadata_log_recovers_from_a_backup_as_advised():
    """No other broker has the metadata."""

    async def scenario(s):
        only = await filled(s, [1])
        backup = files(only)
        only.disk.rot(f"{METADATA}{0:020}.log", 100, 0)
        assert "restore its whole data directory from a backup" in await refusal(only)
        restore(only, backup)
        return await values(s)

    assert outcome(scenario, brokers=1) == VALUES


def test_deleting_an_unrepairable_range_loses_only_the_damaged_record(caplog):

    async def scenario(s):
        only = await filled(s, [2])
        only.disk.rot(LOG, 100, 0)
        only.restart()
        await s.sleep(15)
        [name] = (name for name in only.disk.list("t-0/") if name.endswith(".damaged"))
        assert own_messages(caplog)[-1].endswith(shell_command_to_delete([name]))
        await only.stop()
        only.disk.lose(name)
        return await values(s)

    assert outcome(scenario, check_invariants=False) == VALUES[1:]


@pytest.mark.long
@pytest.mark.parametrize("way", ["start", "empty", "unclean"])
def test_replica_restored_from_an_old_backup_waits_for_its_peer_or_an_unclean_election(caplog, way):
    """If the user does not wait, the other replica sets the newer record aside."""

    async def scenario(s):
        last, other = await filled(s), s.broker(2)
        backup = files(last)
        await values(s)
        await s.cluster.client().produce("t", 0, [(b"new", b"newer")])
        await other.stop()
        await last.stop()
        restore(last, backup)
        last.restart()
        await s.sleep(15)
        assert "waiting for broker 2, which may have newer records of t-0" in own_messages(caplog)[-1]
        request = fetch_request({TopicPartition("t", 0): len(VALUES) + 1}, 0)
        response = await s.cluster.client().call(last.id, ApiKey.FETCH, 12, request)
        assert response.topics[0].partitions[0].error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        if way == "empty":
            restore(other, {})
        elif way == "unclean":
            config = {"name": "unclean.leader.election.enable", "config_operation": 0, "value": "true"}
            resource = {"resource_type": 2, "resource_name": "t", "configs": [config]}
            change = {"resources": [resource], "validate_only": False}
            await s.cluster.client().call(1, "IncrementalAlterConfigs", 1, change)
            await s.cluster.wait_for_records("t", len(VALUES))
        logged = await values(s)
        kept = [other.disk.content(name) for name in other.disk.list("set-aside/t-0/")]
        return logged, [b"newer" in bytes(b.view) for file in kept for b in valid_batches(file)]

    expected = {"start": ([*VALUES, b"newer"], []), "empty": (VALUES, []), "unclean": (VALUES, [True])}[way]
    assert outcome(scenario, check_invariants=False) == expected
