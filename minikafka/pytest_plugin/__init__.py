"""The pytest plugin: the fixtures with Kafka clusters, and the options of simulated tests.

If minikafka is installed, every pytest run imports this package. So it imports only what pytest
has to see: the hooks below, `fixtures.py`, `verdicts.py`, and `options.py` with `names.py`. The first test that
needs a cluster imports the rest, beginning with `cluster_per_test.py` or `shared_cluster.py`.

The plugin uses only what pytest 7.3.2 and pluggy 0.12 have, so no hook has `wrapper=True`.

Where to find the code
----------------------

    what pytest sees          fixtures.py, options.py, names.py, marker.py
    a cluster for one test    cluster_per_test.py, cluster_setup.py, cluster_lifetime.py, seeds.py
    the shared cluster        shared_cluster.py, wider_fixtures.py, environment.py
    its reset                 resets.py, arrangement.py
    in place of a cluster     bootstrap_option.py, container_hook.py, simulated_tests.py
    after a test              failure_report.py, services.py, verdicts.py
    the closing summary       closing_summary.py
"""

import sys
from collections.abc import Generator
from contextlib import suppress
from importlib.util import find_spec
from types import ModuleType
from typing import Any

import pytest

from minikafka.pytest_plugin.fixtures import (
    add_asyncio_fixtures,
    async_kafka,
    async_kafka_anyio,  # noqa: F401 - pytest looks for fixtures in this module
    kafka,
    kafka_session,
    kafka_session_options,
    kafka_session_state,  # noqa: F401
    pytest_fixture_setup,
    pytest_runtest_setup,
)
from minikafka.pytest_plugin.names import let_other_plugins_override_fixtures, options_of
from minikafka.pytest_plugin.options import (
    has_kafka_env_setting,
    ini_setting,
    option_value,
    parse_name_value_setting,
    pytest_addoption,
    should_replace_testcontainers,
)
from minikafka.pytest_plugin.verdicts import Verdicts
from minikafka.unpatched.modules import install_module_keeper
from minikafka.unpatched.terminal import capture_suspenders
lazy from minikafka.pytest_plugin.container_hook import ContainerHook
lazy from minikafka.pytest_plugin.environment import get_or_start_cluster_for_kafka_env
lazy from minikafka.pytest_plugin.failure_report import add_sections
lazy from minikafka.pytest_plugin.simulated_tests import run_simulated_test

__all__ = [
    "async_kafka",
    "kafka",
    "kafka_session",
    "kafka_session_options",
    "pytest_addoption",
    "pytest_configure",
    "pytest_fixture_setup",
    "pytest_load_initial_conftests",
    "pytest_plugin_registered",
    "pytest_pyfunc_call",
    "pytest_report_header",
    "pytest_runtest_makereport",
    "pytest_runtest_setup",
]

_MARKER = (
    "kafka(brokers=3, config=None, topics=None, racks=None, seed=None, transport='memory', "
    "version=None, import_from=None, security=None, users=None, schema_registry=False, "
    "defaults=None, hosts=(), data=None, controllers=0, races=False)"
)
_MARKER_HELP = (
    "options of the cluster in the fixture `kafka`; topics is [name, ...], {name: partitions} "
    "or {name: {'partitions': 3, 'cleanup.policy': 'compact'}}"
)

# pytest's own finder rewrites the assert statements of every module in a distribution that has a
# plugin. For this package that takes longer than its import and a first cluster together.
install_module_keeper(first=True)


def pytest_plugin_registered(plugin: object, manager: pytest.PytestPluginManager) -> None:
    """Give precedence to other plugins that have a fixture with one of our names."""
    if isinstance(plugin, ModuleType) and plugin.__name__ == __name__:
        let_other_plugins_override_fixtures(manager, plugin)


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Export the address before pytest-django reads the settings, and before any conftest.py."""
    # A conftest.py may define these settings for itself, with other kinds of values. So anything
    # that does not look like ours is left to `pytest_configure`.
    with suppress(TypeError, ValueError, pytest.UsageError):
        _install_or_remove_testcontainers_hook(early_config)
    try:
        variables = parse_name_value_setting(early_config, "kafka_env", "")
        has_options = bool(ini_setting(early_config, "kafka_options"))
    except TypeError, pytest.UsageError:
        return
    if any(has_options or "{" in text for text in variables.values()):
        get_or_start_cluster_for_kafka_env(early_config)


def pytest_configure(config: pytest.Config) -> None:
    """Register the marker `kafka`, and the fixtures that depend on pytest-asyncio."""
    config.addinivalue_line("markers", f"{_MARKER}: {_MARKER_HELP}")
    options_of(config).validate(config)
    servers = option_value(config, "--kafka-bootstrap")
    if option_value(config, "--kafka-command-config") is not None and not servers:
        raise pytest.UsageError("--kafka-command-config needs --kafka-bootstrap HOST:PORT")
    if option_value(config, "--kafka-seed") is not None and servers:
        raise pytest.UsageError("--kafka-seed has no effect on the cluster of --kafka-bootstrap: leave one of them out")
    if servers and getattr(config.option, "tx", None):
        config.option.dist, config.option.tx = "no", []  # pytest-xdist reads them later
    add_asyncio_fixtures(config)
    config.pluginmanager.register(Verdicts())
    _let_stalls_reach_the_terminal(config)
    _install_or_remove_testcontainers_hook(config)
    if should_replace_testcontainers(config) and find_spec("testcontainers") is None:
        raise pytest.UsageError("--kafka-testcontainers needs testcontainers: run pip install testcontainers")
    if has_kafka_env_setting(config):
        get_or_start_cluster_for_kafka_env(config)  # if a conftest.py has loaded this plugin


def _let_stalls_reach_the_terminal(config: pytest.Config) -> None:
    capturing = config.pluginmanager.getplugin("capturemanager")
    if capturing is not None:
        suspend = capturing.global_and_fixture_disabled
        capture_suspenders.append(suspend)
        config.add_cleanup(lambda: capture_suspenders.remove(suspend))


def _install_or_remove_testcontainers_hook(config: pytest.Config) -> None:
    """Install the hook for testcontainers, or remove it if the option is the project's own."""
    hook = vars(config).get("_minikafka_container_hook")
    if hook is None and should_replace_testcontainers(config):
        hook = vars(config)["_minikafka_container_hook"] = ContainerHook(
            lambda: bool(option_value(config, "--kafka-races"))
        )
        config.add_cleanup(hook.close)
    elif hook is not None and not should_replace_testcontainers(config):
        hook.close()


def pytest_report_header(config: pytest.Config) -> list[str]:
    """Report the options that change how the tests run."""
    lines = []
    if option_value(config, "--kafka-bootstrap") and getattr(config.option, "numprocesses", None):
        lines.append("--kafka-bootstrap: the tests run in one process, because they share topic names")
    if option_value(config, "--kafka-races") and option_value(config, "--kafka-bootstrap"):
        lines.append("--kafka-races has no effect on the cluster of --kafka-bootstrap, which has its own races")
    if should_replace_testcontainers(config):
        lines.append("minikafka serves KafkaContainer and RedpandaContainer instead of Docker")
    return lines


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run a test made by `minikafka.sim.test` with the command line's options."""
    simulation: Any = getattr(pyfuncitem.obj, "simulation", None)
    if not hasattr(simulation, "assert_seed_passes_in_process"):
        return None
    run_simulated_test(pyfuncitem, simulation)
    return True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    """Add the state of the test's services and cluster to the report of a failure."""
    outcome = yield
    if outcome.excinfo is not None:
        return
    report = outcome.get_result()
    if "minikafka.cluster.services.service" in sys.modules or hasattr(item, "_minikafka_clusters"):
        add_sections(item, report, None if call.excinfo is None else call.excinfo.value)
