"""A project's own options, settings and fixtures work even if they have one of our names."""

import pytest

pytestmark = pytest.mark.realtime

OURS = ("--disable-plugin-autoload", "-p", "minikafka.pytest_plugin")
PROJECT = """
import pytest

def pytest_addoption(parser):
    parser.addoption("--kafka-bootstrap", default="staging")
    parser.addoption("--kafka-command-config", action="store_true")
    parser.addoption("--kafka-testcontainers", default="never")
    parser.getgroup("kafka").addoption("--sim-seed", action="append")
    parser.getgroup("physics").addoption("--jobs", dest="sim_jobs", default="many")
    parser.addini("kafka_env", "the name of an environment")
    parser.addini("kafka_testcontainers", "an image")

@pytest.fixture(name="kafka")
def own_kafka():
    return "own"

@pytest.fixture
def kafka_session(request):
    return request.node.is_prepared
"""
TESTS = """
import pytest

@pytest.fixture(autouse=True)
def prepare(request):
    request.node.is_prepared = True

def test_options(pytestconfig):
    names = "kafka-bootstrap kafka-command-config kafka-testcontainers sim-seed jobs".split()
    values = [pytestconfig.getoption(f"--{name}") for name in names]
    assert values == ["staging", True, "never", ["abc"], "many"]
    assert pytestconfig.getini("kafka_env") == "staging"

@pytest.mark.kafka("slow")
def test_fixtures(kafka, kafka_session):
    assert (kafka, kafka_session) == ("own", True)
"""


@pytest.mark.wide
@pytest.mark.parametrize(
    ("module", "plugins"),
    [("conftest", OURS), ("earlier", ("-p", "earlier", *OURS)), ("later", (*OURS, "-p", "later"))],
)
def test_project_options_and_fixtures_override_those_of_the_plugin(pytester, module, plugins):
    pytester.makepyfile(**{module: PROJECT}, test_project=TESTS)
    pytester.makeini("[pytest]\nkafka_env = staging\nkafka_testcontainers = cp-kafka")
    pytester.syspathinsert()
    result = pytester.runpytest_inprocess(*plugins, "--sim-seed=abc", "--kafka-command-config")
    result.assert_outcomes(passed=2)


def test_kafka_fixture_ignores_a_bootstrap_option_defined_by_the_project(pytester):
    pytester.makeconftest("def pytest_addoption(parser): parser.addoption('--kafka-bootstrap')")
    pytester.makepyfile("def test_fault(kafka): kafka.crash(1)")
    pytester.runpytest_inprocess(*OURS, "--kafka-bootstrap=::").assert_outcomes(passed=1)


@pytest.mark.parametrize("option", ["--sim-seed=abc", "--sim-jobs=0", "--kafka-bootstrap"])
def test_invalid_value_of_a_plugin_option_is_a_usage_error(pytester, option):
    result = pytester.runpytest_inprocess(*OURS, option)
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines([f"*argument {option.partition('=')[0]}: *"])
