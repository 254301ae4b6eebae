"""`pytest --kafka-bootstrap`: the clean-up after a test, and what the closing summary says about it."""

import subprocess
import sys
from pathlib import Path

import pytest

from minikafka import Cluster, KafkaError
from minikafka.cluster.remote.cleanup import CleanupLog
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.core.base.properties import security_lines
from minikafka.system import split_command
from tests.support.offset_commits import commit_offset

OPTIONS = ("-p", "no:anyio", "--asyncio-mode=auto", "-o", "asyncio_default_fixture_loop_scope=function")
HEADING = "topics on the cluster of --kafka-bootstrap"


def topics_of(cluster: Cluster) -> list[str]:
    return [name for name, topic in cluster.overview().topics.items() if not topic.internal]


@pytest.fixture
def log() -> CleanupLog:
    return CleanupLog()


@pytest.fixture
def existing(kafka, log):
    with ExistingCluster(kafka.bootstrap_servers, pytest.fail, None, log) as cluster:
        yield cluster


def use_two_topics_and_groups(kafka: Cluster, existing: ExistingCluster) -> None:
    for name in ("a", "b"):
        existing.create_topic(name)
        commit_offset(kafka, f"reads-{name}", name, 0)


@pytest.mark.long
@pytest.mark.parametrize(
    ("api", "error", "times", "groups_left"),
    [
        ("DeleteGroups", "NON_EMPTY_GROUP", 10_000, 2),
        ("DeleteGroups", "GROUP_AUTHORIZATION_FAILED", 1, 1),
        ("DescribeGroups", "GROUP_AUTHORIZATION_FAILED", 1, 1),
        ("OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS", 10_000, 2),
        ("ListGroups", "COORDINATOR_LOAD_IN_PROGRESS", 10_000, 2),
    ],
)
def test_topics_are_deleted_whatever_happens_to_the_groups(kafka, existing, log, api, error, times, groups_left):
    with pytest.raises(KafkaError, match=error), existing.clean_up_after_test():  # noqa: PT012 - the exit raises
        use_two_topics_and_groups(kafka, existing)
        existing.create_topic("c")
        kafka.fail_next(api, error, times=times)
    assert (topics_of(kafka), log.left) == ([], {})
    assert len(kafka.groups()) == groups_left


@pytest.mark.long
def test_group_that_is_busy_for_a_moment_is_deleted(kafka, existing):
    with existing.clean_up_after_test():
        use_two_topics_and_groups(kafka, existing)
        kafka.fail_next("DeleteGroups", "NON_EMPTY_GROUP", times=3)
    assert (topics_of(kafka), kafka.groups()) == ([], [])


def test_topic_that_cannot_be_deleted_is_noted_and_keeps_no_other_topic_alive(kafka, existing, log):
    kafka.fail_next("DeleteTopics", "TOPIC_AUTHORIZATION_FAILED")
    with pytest.raises(KafkaError, match="TOPIC_AUTHORIZATION_FAILED"), existing.clean_up_after_test():
        use_two_topics_and_groups(kafka, existing)
    assert topics_of(kafka) == list(log.left) == ["a"]


@pytest.mark.wide
@pytest.mark.parametrize(("returns", "left"), [(1, []), (100, ["orders"])])
def test_topic_that_returns_is_deleted_again_or_noted_as_left_over(kafka, existing, log, monkeypatch, returns, left):
    """A late request of a closed consumer creates it once; an open consumer does so every time."""
    metadata_of = existing._metadata_of
    remaining = list(range(returns))

    def create_again_and_look(broker, topic):
        if remaining and topic not in topics_of(kafka):
            remaining.pop()
            kafka.create_topic(topic)
        return metadata_of(broker, topic)

    with existing.clean_up_after_test():
        existing.create_topic("orders")
        monkeypatch.setattr(existing, "_metadata_of", create_again_and_look)
    assert topics_of(kafka) == list(log.left) == left


@pytest.mark.long
def test_topic_of_another_program_stays_although_the_test_names_a_group_like_it(kafka, existing):
    with existing.clean_up_after_test():
        kafka.create_topic("billing")
        existing.group("billing")
    assert topics_of(kafka) == ["billing"]


MARKED = """
import pytest

@pytest.mark.parametrize("turn", range(2))
@pytest.mark.kafka(topics=["orders", "new", "-odd"])
def test_marked(kafka, turn): ...

@pytest.mark.kafka(topics=["orders"])
async def test_async(async_kafka): ...

@pytest.mark.kafka(topics=["orders"])
def test_shared(kafka_session): ...
"""


@pytest.mark.long
@pytest.mark.parametrize(("options", "security"), [("-q", None), ("-n2", None), ("-q", "sasl_plaintext")])
def test_leftover_topic_is_an_error_with_a_command_that_deletes_it(pytester, options, security):
    pytester.makepyfile(MARKED)
    with Cluster(1, topics=["orders", "-odd"], security=security) as cluster:
        arguments = [*OPTIONS, options, f"--kafka-bootstrap={cluster.bootstrap_servers}"]
        if security:
            pytester.path.joinpath("my client.properties").write_text(security_lines(cluster.client_settings("java")))
            arguments.append("--kafka-command-config=my client.properties")
        result = pytester.runpytest_inprocess(*arguments)
        result.assert_outcomes(errors=4)
        result.stdout.fnmatch_lines(
            [f"The test needs a new topic '{name}', but the cluster*" for name in ("orders", "-odd")]
        )
        for line in dict.fromkeys(result.outlines):
            if line.startswith("  minikafka "):
                program, *words = split_command(line.strip())
                subprocess.run([Path(sys.executable).with_name(program), *words], check=True)
        result = pytester.runpytest_inprocess(*arguments)
    result.assert_outcomes(passed=4)
    assert HEADING not in result.stdout.str()


CLASHING = """
import pytest

@pytest.fixture(scope="module")
def orders(kafka_session):
    kafka_session.create_topic("orders")

def test_first(orders): ...

@pytest.mark.kafka(topics=["orders"])
def test_second(kafka): ...
"""


@pytest.mark.long
def test_error_suggests_no_command_for_a_topic_of_a_fixture_with_a_wider_scope(pytester):
    pytester.makepyfile(CLASHING)
    with Cluster(1) as cluster:
        result = pytester.runpytest_inprocess(*OPTIONS, f"--kafka-bootstrap={cluster.bootstrap_servers}")
    result.stdout.fnmatch_lines(["The test needs a new topic 'orders', but a fixture of this run has created it*"])
    result.stdout.no_fnmatch_line("*topics delete*")


READING = """
import builtins
import pytest

@pytest.fixture(scope="module")
def reading_module(kafka_session):
    builtins.other_program.create_topic("of-module")
    kafka_session.records("of-module")

@pytest.mark.kafka(topics=["marked"])
def test_reads(reading_module, kafka_session):
    kafka = kafka_session
    for topic in ("read", "awaited", "written"):
        builtins.other_program.create_topic(topic)
    builtins.other_program.produce("awaited", "tea")
    kafka.produce("written", "tea")
    for topic in ("before", "marked", "read", "written"):
        kafka.records(topic)
    kafka.wait_for_records("awaited", 1)
"""


@pytest.mark.long
@pytest.mark.parametrize("options", [["-q"], ["-n2"], ["-o", "kafka_env=SERVERS={address}"]])
def test_topics_of_other_programs_stay_although_a_test_has_used_them(pytester, monkeypatch, options):
    """With `kafka_env`, the session is cleaned up after pytest's own summary."""
    pytester.makepyfile(READING)
    with Cluster(1, topics=["before"]) as cluster:
        monkeypatch.setattr("builtins.other_program", cluster, raising=False)
        result = pytester.runpytest_inprocess(*OPTIONS, *options, f"--kafka-bootstrap={cluster.bootstrap_servers}")
        assert sorted(topics_of(cluster)) == ["awaited", "before", "of-module", "read", "written"]
    assert result.ret == pytest.ExitCode.OK
    named = [line.split("'")[1] for line in result.outlines if line.startswith("The new topic")]
    assert sorted(named) == ["awaited", "of-module", "read", "written"]


@pytest.mark.long
def test_summary_names_a_topic_that_the_run_could_not_delete(pytester):
    pytester.makepyfile("def test_it(kafka): kafka.create_topic('orders')")
    with Cluster(1, config={"delete.topic.enable": False}) as cluster:
        result = pytester.runpytest_inprocess(*OPTIONS, f"--kafka-bootstrap={cluster.bootstrap_servers}")
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(
        ["Topic 'orders' is left over: its deletion failed with TOPIC_DELETION_DISABLED*", "  minikafka topics delete*"]
    )
