"""`pytest --kafka-bootstrap`: the same tests on a cluster that runs elsewhere."""

import sys

import pytest

from minikafka import Cluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.core.base.properties import security_lines
from minikafka.core.wire.releases import RELEASES
from tests.support.portable_suite import PORTABLE

OPTIONS = ("-p", "no:anyio", "--asyncio-mode=auto", "-o", "asyncio_default_fixture_loop_scope=function", "-rs")


@pytest.mark.long
def test_same_tests_pass_on_an_embedded_and_an_existing_cluster(pytester: pytest.Pytester) -> None:
    """An existing cluster keeps its data; tests that need a fault or config are skipped."""
    pytester.makepyfile(PORTABLE)
    pytester.runpytest_inprocess(*OPTIONS).assert_outcomes(passed=8, failed=1)
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("before")
        cluster.client().produce("before", 0, [b"kept"])
        result = pytester.runpytest_inprocess(*OPTIONS, f"--kafka-bootstrap={cluster.bootstrap_servers}")
        result.assert_outcomes(passed=6, skipped=2, failed=1)
        result.stdout.fnmatch_lines_random(
            [
                "SKIPPED * `crash` needs a cluster of minikafka*",
                "SKIPPED * the test needs num.partitions=77, and the brokers have 1",
                "*topic 'orders' has 0 records, expected 1",
                "E * orders-0: leader=1 isr=1, 0 records",
            ]
        )
        topics = cluster.overview().topics.values()
        assert [each.name for each in topics if not each.internal] == ["before"]
        assert len(cluster.records("before")) == 1
        assert cluster.groups() == []


MARKED = """
import pytest

@pytest.mark.parametrize("turn", range(4))
@pytest.mark.kafka(topics=["orders"])
def test_own_topic(kafka, worker_id, turn):
    assert (worker_id, len(kafka.produce("orders", "tea") + kafka.records("orders"))) == ("master", 2)

OPTIONS = [{"version": "3.9"}, {"security": "ssl"}, {"defaults": "Kafka"}, {"topics": ["before"]}]

@pytest.mark.parametrize("n", [pytest.param(0, marks=pytest.mark.kafka(**each)) for each in OPTIONS])
def test_unmet(kafka, n):
    raise AssertionError
"""


@pytest.mark.long
def test_kafka_bootstrap_option_disables_xdist_and_skips_tests_that_need_a_different_cluster(
    pytester: pytest.Pytester,
) -> None:
    """Workers would share the cluster's topics."""
    pytester.makepyfile(MARKED)
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("before")
        servers = f"--kafka-bootstrap={cluster.bootstrap_servers}"
        result = pytester.runpytest_inprocess(*OPTIONS, "-n2", servers)
    result.assert_outcomes(passed=4, skipped=3, errors=1)
    needs = ["the option `version`", "security=ssl", "broker.session"]
    result.stdout.fnmatch_lines_random([f"SKIPPED * the test needs {each}*" for each in needs])
    result.stdout.fnmatch_lines(["--kafka-bootstrap: the tests run in one process*"])


UNRELATED = """
import builtins

def test_with_the_fixture(kafka_session): ...

def test_without_it():
    builtins.cluster_of_the_outer_test.create_topic("other")

def test_last(): ...
"""


@pytest.mark.long
def test_topic_of_another_program_fails_no_test(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    pytester.makepyfile(UNRELATED)
    with Cluster(brokers=1) as cluster:
        monkeypatch.setattr("builtins.cluster_of_the_outer_test", cluster, raising=False)
        # The outer run has imported Hypothesis without rewriting its asserts.
        warnings = ("-Werror::UserWarning", "-Wignore::pytest.PytestAssertRewriteWarning")
        result = pytester.runpytest_inprocess(*OPTIONS, *warnings, f"--kafka-bootstrap={cluster.bootstrap_servers}")
    result.assert_outcomes(passed=3)
    result.stdout.fnmatch_lines(["The new topic 'other' stays*"])


FORKED = """
import os

import pytest
from _pytest.runner import runtestprotocol

@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item, nextitem):
    if item.name == "test_forked":
        if not (child := os.fork()):
            reports = runtestprotocol(item, log=False, nextitem=nextitem)
            os._exit(any(report.failed for report in reports))
        print("the forked test ended with", os.waitpid(child, 0)[1])
        return True
"""


@pytest.mark.long
@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no fork")
def test_forked_test_that_uses_no_cluster_passes_while_the_parent_runs_a_session_cluster(
    pytester: pytest.Pytester,
) -> None:
    """The cluster of the session stays in the parent, as it does with pytest-forked."""
    pytester.makeconftest(FORKED)
    pytester.makepyfile("def test_first(kafka_session): ...\ndef test_forked(): ...\ndef test_last(): ...")
    result = pytester.runpytest_subprocess(*OPTIONS, "-s")
    result.stdout.fnmatch_lines(["*the forked test ended with 0"])


SECURED = """
import aiokafka
import pytest


@pytest.mark.kafka(topics=["orders"], security="sasl_ssl")
async def test_with_a_password(async_kafka):
    settings = async_kafka.client_settings("aiokafka")
    async with aiokafka.AIOKafkaProducer(**settings) as producer:
        await producer.send_and_wait("orders", b"a")
    assert len(await async_kafka.wait_for_records("orders", 1)) == 1


@pytest.mark.kafka(security="SASL_SSL")
def test_named_user(kafka):
    assert kafka.client_settings("java", user="app")
"""


@pytest.mark.long
def test_kafka_command_config_connects_to_a_secured_cluster(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SECURED)
    with Cluster(1, security="sasl_ssl") as cluster:
        pytester.runpytest_inprocess(*OPTIONS).assert_outcomes(passed=2)
        settings = cluster.client_settings("java", mechanism="SCRAM-SHA-512")
        pytester.path.joinpath("client.properties").write_text(security_lines(settings))
        servers = f"--kafka-bootstrap={cluster.bootstrap_servers}"
        file = "--kafka-command-config=client.properties"
        result = pytester.runpytest_inprocess(*OPTIONS, servers, file)
        result.assert_outcomes(passed=1, skipped=1)
        result.stdout.fnmatch_lines(["SKIPPED * `client_settings(user='app')` needs a cluster*"])
        result = pytester.runpytest_inprocess(*OPTIONS, servers)
        result.assert_outcomes(errors=2)
        result.stdout.fnmatch_lines(["*name a file with the settings*--kafka-command-config*"])


@pytest.mark.long
def test_in_process_pytester_run_leaves_its_imports_but_not_its_tests_in_sys_modules(pytester: pytest.Pytester) -> None:
    """Later tests would otherwise get a second copy of each."""
    pytester.makepyfile(test_it="import sched\ndef test_it(): pass")
    sys.modules.pop("sched", None)
    pytester.runpytest_inprocess(*OPTIONS).assert_outcomes(passed=1)
    assert ("sched" in sys.modules, "test_it" in sys.modules) == (True, False)


@pytest.mark.long
def test_invalid_kafka_command_config_is_a_usage_error(pytester: pytest.Pytester) -> None:
    pytester.path.joinpath("client.properties").write_text("security.protocol=TLS")
    for file, message in {
        "gone": "*cannot read gone: No such file*",
        "client.properties": "*client.properties: security.protocol must be one of*",
    }.items():
        result = pytester.runpytest_inprocess("-pno:asyncio", "--kafka-command-config", file)
        assert result.ret == pytest.ExitCode.USAGE_ERROR
        result.stderr.fnmatch_lines([message])
    pytester.path.joinpath("client.properties").write_text("security.protocol=PLAINTEXT")
    result = pytester.runpytest_inprocess("-pno:asyncio", "--kafka-command-config", "client.properties")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*--kafka-command-config needs --kafka-bootstrap HOST:PORT*"])


OLDEST_LAYOUTS = ("2.8", "3.0")


@pytest.mark.long
@pytest.mark.parametrize(
    "release",
    [pytest.param(release, marks=() if release in OLDEST_LAYOUTS else pytest.mark.nightly) for release in RELEASES],
)
def test_kafka_fixture_works_on_an_existing_cluster_of_each_emulated_kafka_release(
    pytester: pytest.Pytester, release: str
) -> None:
    pytester.makepyfile(PORTABLE)
    with Cluster(brokers=1, version=release) as cluster:
        address = f"--kafka-bootstrap={cluster.bootstrap_server}"
        result = pytester.runpytest_inprocess(*OPTIONS, address, "-k", "not failing")
        result.assert_outcomes(passed=6, skipped=2)
        assert cluster.groups() == []


SESSION_TOPIC = """
import pytest
from tests.realtime.cluster.waits.test_wait_costs import commit_offset

@pytest.fixture(scope="session")
def kafka_session_options():
    return {"topics": ["of-options"]}

@pytest.fixture(scope="session")
def kafka(kafka_session):
    kafka_session.create_topic("of-fixture")
    return kafka_session

@pytest.mark.parametrize("topic", ["of-fixture", "of-options", "of-fixture", "before"])
def test_group(kafka, topic):
    assert kafka.groups() == []
    kafka.produce(topic, "tea")
    commit_offset(kafka, f"reads-{topic}", topic, 1)
"""


@pytest.mark.long
def test_group_of_a_test_is_deleted_unless_it_reads_a_topic_of_others(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SESSION_TOPIC)
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("before")
        servers = f"--kafka-bootstrap={cluster.bootstrap_servers}"
        result = pytester.runpytest_inprocess(*OPTIONS, servers)
        result.assert_outcomes(passed=4)
        result.stdout.fnmatch_lines(["The new group 'reads-before' stays*"])
        assert [group.name for group in cluster.groups()] == ["reads-before"]


def test_group_is_dead_while_a_new_cluster_has_no_coordinator(kafka: Cluster) -> None:
    """Apache Kafka fails the first FindCoordinator request in this way."""
    kafka.fail_next("FindCoordinator", "COORDINATOR_NOT_AVAILABLE")
    with ExistingCluster(kafka.bootstrap_servers, pytest.fail) as existing:
        assert existing.group("billing").state == "Dead"


def test_reading_works_when_brokers_fail_one_after_another() -> None:
    """The connection to broker 2 outlives its address, which the first read has dropped."""
    with (
        Cluster(controllers=1, topics=["orders"]) as cluster,
        ExistingCluster(cluster.bootstrap_servers, pytest.fail) as existing,
    ):
        cluster.move_leader("orders", 0, 2)
        assert existing.records("orders") == []
        for broker in (2, 1):
            cluster.stop(broker)
            assert existing.records("orders") == []
