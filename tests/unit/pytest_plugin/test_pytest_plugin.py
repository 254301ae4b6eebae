"""The pytest plugin is cheap to import, and provides clusters and seeds on request."""

import ast
import inspect
import os
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import minikafka
from minikafka import pytest_plugin
from minikafka.sim.scenario import import_brokers
from tests.support.process import no_thread_left

pytestmark = pytest.mark.realtime

# Where the package is installed its entry point has loaded the plugin; elsewhere this does.
CONFTEST = """
import minikafka.pytest_plugin

def pytest_configure(config):
    if not config.pluginmanager.is_registered(minikafka.pytest_plugin):
        config.pluginmanager.register(minikafka.pytest_plugin, "minikafka")
"""


# Plugins that each process would import, and that these tests do not concern.
WITHOUT_OTHERS = [f"-pno:{name}" for name in ("hypothesispytest", "anyio", "asyncio")]


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> str:
    """The home directory of all projects, which have what they need imported.

    Pytester forgets the modules that one of its runs imports: half a package would stay.
    """
    import_brokers()
    for name in ("pytest_asyncio.plugin", "anyio.pytest_plugin"):
        import_module(name)
    return str(tmp_path_factory.mktemp("home"))


@pytest.fixture
def project(home: str, pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> pytest.Pytester:
    """A project of its own that uses the plugin."""
    # In one environment, simulated tests share the process that has imported the simulator.
    for name in ("HOME", "USERPROFILE", "PYTEST_DEBUG_TEMPROOT"):
        monkeypatch.setenv(name, home)
    pytester.makeconftest(CONFTEST)
    monkeypatch.setenv("PYTEST_ADDOPTS", "-o asyncio_default_fixture_loop_scope=function")  # or pytest-asyncio warns
    return pytester


@pytest.mark.long
def test_plugin_imports_neither_brokers_nor_an_event_loop() -> None:
    """Every pytest run of a project with minikafka installed imports it, so it is light."""
    code = (
        "import pytest, sys; before = set(sys.modules); import minikafka.pytest_plugin; "
        "print(*sorted(set(sys.modules) - before))"
    )
    ran = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert ran.stdout.split() == [
        "minikafka",
        "minikafka.pytest_plugin",
        "minikafka.pytest_plugin.fixtures",
        "minikafka.pytest_plugin.names",
        "minikafka.pytest_plugin.options",
        "minikafka.pytest_plugin.verdicts",
        "minikafka.unpatched",
        "minikafka.unpatched.files",
        "minikafka.unpatched.functions",
        "minikafka.unpatched.modules",
        "minikafka.unpatched.terminal",
        "minikafka.version",
    ]


@pytest.mark.long
def test_pytest_does_not_rewrite_assertions_in_the_package(project: pytest.Pytester) -> None:
    """The modules that the fixture imports are compiled as they are, which is much quicker."""
    project.makepyfile(
        """
        import sys
        from importlib.machinery import SourceFileLoader

        def test_loaders(kafka):
            ours = [name for name in sys.modules if name.startswith("minikafka.cluster")]
            assert ours
            assert {type(sys.modules[name].__loader__) for name in ours} == {SourceFileLoader}
        """
    )
    project.runpytest_subprocess(*WITHOUT_OTHERS, "-pno:xdist").assert_outcomes(passed=1)


@pytest.mark.long
def test_each_test_gets_a_fresh_cluster_as_its_marker_says(project: pytest.Pytester) -> None:
    """Brokers, configs and topics come from the marker; nothing survives into the next test."""
    project.makepyfile(
        """
        import pytest
        import minikafka

        @pytest.mark.kafka(brokers=2, topics={"orders": 4}, config={"num.partitions": 5})
        def test_marked(kafka):
            assert kafka.brokers == (1, 2)
            assert kafka.describe("orders", 3).leader in (1, 2)

        @pytest.mark.kafka(topics=["orders"])
        class TestOfAClass:
            @pytest.mark.kafka(brokers=1)
            def test_marked_twice(self, kafka):
                assert kafka.brokers == (1,)
                assert kafka.records("orders") == []

        def test_unmarked(kafka):
            assert kafka.brokers == (1, 2, 3)
            with pytest.raises(minikafka.KafkaError):
                kafka.leader("orders", 0)
        """
    )
    project.runpytest_inprocess("--strict-markers").assert_outcomes(passed=3)


@pytest.mark.long
def test_processes_of_xdist_have_clusters_of_their_own(project: pytest.Pytester) -> None:
    """No port and no file is shared."""
    pytest.importorskip("xdist", reason="pytest-xdist is not installed")
    project.makepyfile(
        """
        import pytest

        @pytest.mark.kafka(topics=["orders"], transport="tcp")
        @pytest.mark.parametrize("number", range(2))
        def test_each_writes(kafka, number):
            kafka.client().produce("orders", 0, [b"%d" % number])
            assert [record.value for record in kafka.records("orders")] == [b"%d" % number]
        """
    )
    project.runpytest_subprocess(*WITHOUT_OTHERS, "-n", "2").assert_outcomes(passed=2)


def check_markers(project: pytest.Pytester, said: dict[str, str]) -> None:
    """Check that each marker is an error of its test, with a line of this pattern."""
    project.makepyfile(
        "import pytest\n"
        + "".join(
            f"@pytest.mark.kafka({arguments})\ndef test_{number}(kafka): ...\n" for number, arguments in enumerate(said)
        )
    )
    result = project.runpytest_inprocess("-p", "no:randomly")
    result.assert_outcomes(errors=len(said))
    result.stdout.fnmatch_lines(list(said.values()))


@pytest.mark.long
def test_invalid_kafka_marker_is_an_error(project: pytest.Pytester) -> None:
    said = {
        "3": "*keyword arguments only*",
        "brokres=3": "*brokres*",
        "topics='orders'": "*{name: partitions}*",
        "config={'no.such': 1}": "*no.such*",
    }
    check_markers(project, said)


SIMULATED = """
from minikafka import sim

@sim.test(seeds=3, brokers=1)
async def test_small_seeds(s):
    print("ran seed", s.seed)
    assert s.seed < 2, "too large"
"""


def simulated(project: pytest.Pytester, *options: str) -> pytest.RunResult:
    """Run the simulated test of seeds 0 to 2, of which the last fails."""
    file = project.makepyfile(test_simulated=SIMULATED)
    return project.runpytest_inprocess(*options, str(file))


@pytest.mark.long
def test_failed_simulation_prints_one_message_with_the_replay_command(project: pytest.Pytester) -> None:
    result = simulated(project)
    result.assert_outcomes(failed=1)
    printed = result.stdout.str()
    again = "replay with: pytest test_simulated.py::test_small_seeds --sim-seed=2"
    result.stdout.fnmatch_lines(["seed 2: violation:error:AssertionError", again, "replayed: identical"])
    assert "AssertionError: too large" in printed
    assert "run_seeds" not in printed
    # If CI is set, pytest repeats the whole message in its summary.
    failures, _, _ = printed.partition("short test summary info")
    assert failures.count(again) == 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("options", "passes"),
    [
        (["--sim-seed=1"], True),
        (["--sim-seeds=2", "--sim-jobs=1"], True),
        (["--sim-in-process"], True),
        (["--sim-in-process", "--sim-seed=5"], False),
    ],
)
def test_pytest_options_select_the_simulation_seeds(project: pytest.Pytester, options: list[str], passes: bool) -> None:
    """One seed alone, fewer than the test says, or one in the process of the tests."""
    result = simulated(project, *options)
    result.assert_outcomes(passed=int(passes), failed=int(not passes))


@pytest.mark.long
def test_in_process_simulation_shows_the_traceback_and_output_of_the_scenario(project: pytest.Pytester) -> None:
    result = simulated(project, "--sim-in-process", "--sim-seed=2")
    result.stdout.fnmatch_lines(["*assert s.seed < 2, *", "*--sim-seed=2*", "ran seed 2"])


@pytest.mark.wide
@pytest.mark.parametrize(
    "option",
    ["--sim-seeds=0", "--sim-jobs=-1", "--sim-seed=x", "--sim-write=no_such_directory/test_a.py", "--sim-picture=."],
)
def test_invalid_sim_option_is_a_usage_error(project: pytest.Pytester, option: str) -> None:
    """No test may pass because nothing ran."""
    assert simulated(project, option).ret == pytest.ExitCode.USAGE_ERROR


# --- async tests, one cluster for the session, and reports -----------------------------------

ASYNC_TEST = """
    import pytest
    import minikafka

    {marker}

    @pytest.fixture
    def servers(async_kafka):
        return async_kafka.bootstrap_servers

    @pytest.mark.kafka(brokers=1, topics=["orders"])
    async def test_one(async_kafka, servers):
        assert isinstance(async_kafka, minikafka.AsyncCluster)
        assert servers == async_kafka.bootstrap_servers
        await async_kafka.client().produce("orders", 0, [b"a"])
        assert len(await async_kafka.wait_for_records("orders", 1)) == 1
    """


@pytest.mark.long
@pytest.mark.parametrize(
    ("marker", "options"),
    [
        ("", ["-p", "no:anyio", "--asyncio-mode=auto"]),
        ("pytestmark = pytest.mark.asyncio", ["-p", "no:anyio"]),
        ("pytestmark = pytest.mark.asyncio(loop_scope='module')", []),
        ("pytestmark = pytest.mark.anyio", ["-p", "no:asyncio"]),
        ("pytestmark = pytest.mark.anyio", []),
        ("", ["-p", "no:asyncio", "--anyio-mode=auto"]),
    ],
)
def test_async_fixture_runs_in_the_loop_of_the_test(project: pytest.Pytester, marker: str, options: list[str]) -> None:
    """pytest-asyncio in both modes and anyio run it, without a conftest.py of the user."""
    project.makepyfile(ASYNC_TEST.format(marker=marker))
    result = project.runpytest_inprocess(*options)
    result.assert_outcomes(passed=1)
    result.stdout.no_fnmatch_line("*requested async*")


@pytest.mark.parametrize(
    ("test", "message"),
    [
        ("def test_one(async_kafka): ...", "*use the fixture kafka*"),
        ("async def test_one(async_kafka): ...", "*needs pytest-asyncio*"),
    ],
)
def test_async_fixture_without_an_async_runner_fails_with_an_explanation(
    project: pytest.Pytester, test: str, message: str
) -> None:
    """A cluster in a loop that stands still would only time out."""
    project.makepyfile(test)
    result = project.runpytest_inprocess("-p", "no:asyncio", "-p", "no:anyio")
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines([message])


@pytest.mark.long
def test_session_cluster_is_clean_for_each_test(project: pytest.Pytester) -> None:
    """A test's changes vanish, and those of a module's fixture stay for its tests."""
    project.makepyfile(
        """
        import pytest

        seen = []

        @pytest.fixture(scope="session")
        def kafka_session_options():
            return {"brokers": 1, "topics": ["base"]}

        @pytest.fixture(scope="module", autouse=True)
        def filled(kafka_session):
            kafka_session.create_topic("shared")
            kafka_session.client().produce("shared", 0, [b"kept"])

        @pytest.fixture
        def own(kafka_session):
            kafka_session.create_topic("own")

        @pytest.mark.kafka(topics={"marked": 2})
        @pytest.mark.parametrize("turn", [1, 2])
        def test_one(kafka_session, own, turn):
            seen.append(kafka_session)
            assert sorted(kafka_session.overview().topics) == ["base", "marked", "own", "shared"]
            assert [each.value for each in kafka_session.records("shared")] == [b"kept"]
            kafka_session.client().produce("shared", 0, [b"gone"])
            kafka_session.client().produce("own", 0, [b"gone"])

        def test_two(kafka_session):
            assert sorted(kafka_session.overview().topics) == ["base", "shared"]
            assert len(set([*seen, kafka_session])) == 1
        """
    )
    project.runpytest_inprocess("-p", "no:randomly").assert_outcomes(passed=3)


@pytest.mark.long
def test_failure_report_includes_the_cluster_state(project: pytest.Pytester) -> None:
    project.makepyfile(
        """
        import pytest

        @pytest.mark.kafka(brokers=1, topics={"orders": 60})
        def test_one(kafka):
            import asyncio
            from aiokafka import AIOKafkaProducer
            from aiokafka.errors import MessageSizeTooLargeError

            async def send():
                servers = kafka.bootstrap_servers
                async with AIOKafkaProducer(bootstrap_servers=servers, client_id="app") as producer:
                    with pytest.raises(MessageSizeTooLargeError):
                        await producer.send_and_wait("orders", b"a", partition=0)

            kafka.fail_next("Produce", "MESSAGE_TOO_LARGE", times=5)
            asyncio.run(send())
            assert kafka.records("orders")
        """
    )
    result = project.runpytest_inprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        [
            "*- Kafka cluster -*",
            "fault rule: FaultRule('Produce', error='MESSAGE_TOO_LARGE'*applied once",
            "brokers up: 1; controller: 1",
            "orders-0: leader=1 isr=1, 0 records",
            "orders: 53 more partitions with 0 records",
            "last requests that failed:",
            "  <Produce * from 'app' to broker 1 for orders: MESSAGE_TOO_LARGE (by a fault rule)>",
        ]
    )


def test_kafka_marker_help_lists_the_cluster_arguments_with_their_defaults(project: pytest.Pytester) -> None:
    """`pytest --markers` has each argument of `Cluster`, except addresses, with its default."""
    shown = project.runpytest_inprocess("--markers").stdout.str()
    (line,) = (each for each in shown.splitlines() if each.startswith("@pytest.mark.kafka("))
    listed = dict(re.findall(r"(\w+)=(\(\)|[^,)]+)", line.partition(": ")[0]))
    arguments = inspect.signature(minikafka.Cluster).parameters.values()
    addresses = {"host", "port", "advertised_host", "hosting", "voters"}
    assert listed == {each.name: repr(each.default) for each in arguments if each.name not in addresses}


@pytest.mark.long
def test_misspelled_marker_option_suggests_the_closest_match(project: pytest.Pytester) -> None:
    said = {
        "broker=1": "*no option 'broker': did you mean 'brokers'?*",
        "topic=['a']": "*did you mean 'topics'?*",
        "nothing_like_it=1": "*it has brokers, config*",
        "topics={'a': '3'}": "*must be a number of partitions, not '3'*",
        "topics={'a': 0}": "*must be a number of partitions, not 0*",
        "topics=[('a', 3)]": "*{name: partitions}*",
        "topics=['a b']": "invalid pytest.mark.kafka: cannot create the topic 'a b': INVALID_T*",
    }
    check_markers(project, said)


# --- topic configs, the exported address, and other projects' fixtures -------------------------


@pytest.mark.long
def test_kafka_marker_creates_topics_with_the_given_partitions_and_configs(project: pytest.Pytester) -> None:
    """Configs stand beside the partitions, or under `config` as in `create_topic`."""
    project.makepyfile(
        """
        import pytest

        @pytest.mark.kafka(topics={
            "prices": {"partitions": 2, "replication_factor": 1, "cleanup.policy": "compact"},
            "logs": {"config": {"retention.ms": 5}},
            "orders": 3,
        })
        def test_one(kafka):
            topics = kafka.overview().topics
            assert [len(topics[name].partitions) for name in ("prices", "logs", "orders")] == [2, 1, 3]
            assert len(kafka.isr("prices", 1)) == 1
            assert topics["prices"].config["cleanup.policy"] == "compact"
            assert topics["logs"].config["retention.ms"] == "5"
        """
    )
    project.runpytest_inprocess().assert_outcomes(passed=1)


@pytest.mark.long
def test_invalid_topic_in_the_marker_is_named_in_the_error(project: pytest.Pytester) -> None:
    said = {
        "topics={'a': {'partition': 3}}": "*has no key 'partition': use partitions, *",
        "topics={'a': {'config': 'compact'}}": "*must be {name: value}, not 'compact'",
        "topics={'a': {'cleanup.polcy': 'compact'}}": "*topic 'a': INVALID_CONFIG*",
        "topics={'a': {'replication_factor': '1'}}": "*topic 'a': *replication_factor*",
    }
    check_markers(project, said)


@pytest.mark.long
def test_kafka_env_cluster_is_ready_at_import_and_reset_for_each_test(project: pytest.Pytester) -> None:
    """The variables end with the run. A test without a fixture leaves nothing behind either."""
    project.makeini(
        """
        [pytest]
        kafka_env =
            SHOP_SERVERS = {addresses}
            SHOP_URL=kafka://{host}:{port}
            SHOP_LABEL={{host}}
        kafka_options =
            brokers=2
            version=3.9
            topics=["orders"]
            config={"auto.create.topics.enable": false}
        """
    )
    project.makepyfile(
        """
        import os
        import pytest
        from confluent_kafka import Producer

        SERVERS = os.environ["SHOP_SERVERS"]

        def test_without_fixture():
            assert os.environ["SHOP_URL"] == "kafka://" + SERVERS.split(",")[0]
            assert os.environ["SHOP_LABEL"] == "{host}"
            producer = Producer({"bootstrap.servers": SERVERS})
            producer.produce("orders", b"tea")
            assert producer.flush(120) == 0

        @pytest.mark.kafka(topics=["own"])
        @pytest.mark.parametrize("turn", [1, 2])
        def test_same_cluster(kafka, kafka_session, turn):
            assert kafka is kafka_session
            assert (kafka.bootstrap_servers, kafka.brokers) == (SERVERS, (1, 2))
            assert kafka.records("orders") == kafka.records("own") == []
            kafka.client().produce("own", 0, [b"tea"])
            kafka.crash(1)

        @pytest.mark.kafka(brokers=1, topics=["orders"])
        def test_other_cluster(kafka):
            assert kafka.bootstrap_servers not in SERVERS
        """
    )
    project.runpytest_inprocess().assert_outcomes(passed=4)
    assert "SHOP_SERVERS" not in os.environ


@pytest.mark.long
@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["kafka_env=SERVERS"], "*must look like KAFKA_BOOTSTRAP_SERVERS={address}, not 'SERVERS'"),
        (["kafka_env=A={adress}"], "*unknown placeholder {adress}: use {address}, or *"),
        (["kafka_env=A={registry}"], "*{registry}: *schema_registry=True or --schema-registry"),
        (["kafka_env=A={address}", "kafka_options=broker=1"], "*did you mean 'brokers'?"),
    ],
)
def test_invalid_ini_setting_gives_a_one_line_usage_error(
    project: pytest.Pytester, settings: list[str], message: str
) -> None:
    with no_thread_left():
        result = project.runpytest_inprocess(*(f"-o{each}" for each in settings))
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines([message])


@pytest.mark.long
def test_project_can_override_the_plugin_fixtures(project: pytest.Pytester) -> None:
    project.makepyfile(
        """
        import pytest

        @pytest.fixture
        def kafka_session():
            return "theirs"

        @pytest.fixture
        def async_kafka():
            return "theirs"

        @pytest.mark.kafka("slow")
        def test_one(kafka_session, async_kafka):
            assert kafka_session == async_kafka == "theirs"
        """
    )
    project.runpytest_inprocess().assert_outcomes(passed=1)


@pytest.mark.long
def test_plugin_uses_no_api_that_old_pytest_and_pluggy_lack() -> None:
    """pluggy 1.0 has no `wrapper=True`, so each run would end."""
    files = Path(pytest_plugin.__file__).parent.glob("*.py")
    nodes = [*ast.walk(ast.parse(file.read_text("utf-8"))) for file in files]
    assert "wrapper" not in {each.arg for each in nodes if isinstance(each, ast.keyword)}


@pytest.mark.long
def test_marker_can_select_apache_kafka_defaults(project: pytest.Pytester) -> None:
    project.makepyfile(
        """
        import pytest
        from confluent_kafka.admin import AdminClient, ConfigResource

        @pytest.mark.kafka(brokers=1, defaults="kafka")
        def test_one(kafka):
            admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
            (answer,) = admin.describe_configs([ConfigResource("broker", "1")]).values()
            assert answer.result()["offsets.topic.num.partitions"].value == "50"
        """
    )
    project.runpytest_inprocess().assert_outcomes(passed=1)


def test_kafka_env_exports_the_address_given_by_the_kafka_bootstrap_option(project: pytest.Pytester) -> None:
    """`--kafka-bootstrap` takes effect although pytest has not parsed all options yet."""
    with minikafka.Cluster(1) as existing:
        servers = existing.bootstrap_servers
        project.makepyfile(
            f"""
            import os

            def test_one(kafka):
                assert os.environ["SERVERS"] == kafka.bootstrap_servers == "{servers}"
            """
        )
        options = ("-okafka_env=SERVERS={address}", f"--kafka-bootstrap={servers}")
        project.runpytest_inprocess(*options).assert_outcomes(passed=1)


@pytest.mark.long
def test_session_cluster_is_reset_when_requested_through_getfixturevalue(project: pytest.Pytester) -> None:
    project.makepyfile(
        """
        import pytest

        @pytest.fixture(scope="session")
        def kafka_session_options():
            return {"brokers": 1}

        @pytest.fixture(scope="module")
        def backend(request):
            cluster = request.getfixturevalue("kafka_session")
            cluster.create_topic("shared")
            return cluster

        @pytest.mark.kafka(topics=["orders"])
        @pytest.mark.parametrize("turn", [1, 2])
        def test_by_name(request, turn):
            request.getfixturevalue("kafka_session").produce("orders", "tea")

        @pytest.mark.parametrize("turn", [1, 2, 3])
        def test_through_the_module(backend, turn):
            backend.create_topic("orders")
            assert sorted(backend.overview().topics) == ["orders", "shared"]
        """
    )
    doctest = '>>> getfixture("kafka_session").create_topic("orders")'
    project.maketxtfile(test_x=doctest, test_y=doctest)
    project.runpytest_inprocess().assert_outcomes(passed=7)


@pytest.mark.long
def test_failure_report_shows_the_tests_own_cluster_before_the_sessions(project: pytest.Pytester) -> None:
    project.makepyfile(
        """
        import pytest

        @pytest.mark.kafka(brokers=1)
        def test_one(kafka_session, kafka):
            kafka.create_topic("own")
            assert False
        """
    )
    result = project.runpytest_inprocess()
    result.stdout.fnmatch_lines(["*- Kafka cluster -*", "own-0: *", "*- Another Kafka cluster*"])


WITH_HELPERS = """
from conftest import check_in_conftest
from minikafka import sim

@sim.test(seeds=1, brokers=1)
async def test_helpers(s):
    import late_helpers

    errors = []
    for check in (check_in_conftest, late_helpers.check):
        try:
            check(6 * 7)
        except AssertionError as error:
            errors.append(error)
    raise ExceptionGroup("both helpers", errors)
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("mode", "values"),
    [("rewrite", [": assert 42 == 1", ": assert 42 == 2"]), ("plain", ["", ""])],
    ids=["rewrite", "plain"],
)
def test_simulated_asserts_show_values_wherever_pytest_would(
    project: pytest.Pytester, mode: str, values: list[str]
) -> None:
    register = "import pytest\npytest.register_assert_rewrite('late_helpers')\n"
    project.makeconftest(f"{CONFTEST}{register}def check_in_conftest(count):\n    assert count == 1")
    project.makepyfile(late_helpers="def check(count):\n    assert count == 2", test_helpers=WITH_HELPERS)
    # With CI set, pytest would print the errors again in its short summary.
    result = project.runpytest_subprocess(f"--assert={mode}", "-rN")
    result.assert_outcomes(failed=1)
    errors = [line.strip(" |") for line in result.outlines if "| AssertionError" in line]
    assert errors == [f"AssertionError{text}" for text in values]
