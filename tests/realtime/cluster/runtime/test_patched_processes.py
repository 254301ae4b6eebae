"""A failover with a real client works whatever the test does to its process.

Each environment needs a process of its own. `tests/support/changed_process.py` has its tests.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.house.tree import ROOT

PROJECT = ROOT / "tests" / "support" / "changed_process.py"
UNIX = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no fork and no uvloop")

pytestmark = [pytest.mark.client, pytest.mark.slow]

SETTINGS = """
import os

DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
KAFKA = {"bootstrap.servers": os.environ["KAFKA_SERVERS"], "enable.idempotence": True}
if "KAFKA_CA" in os.environ:
    KAFKA["security.protocol"], KAFKA["ssl.ca.location"] = "SASL_SSL", os.environ["KAFKA_CA"]
    KAFKA |= {"sasl.mechanism": "PLAIN", "sasl.username": "shop", "sasl.password": "tea"}
"""
DJANGO_TESTS = """
import pytest
from confluent_kafka import Producer
from django.conf import settings
from django.test import TestCase

producer = Producer({**settings.KAFKA, "topic.metadata.refresh.interval.ms": 100})

def write(value):
    errors = []
    producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(120)
    assert errors == [None]

class Earlier(TestCase):
    def test_write(self):
        write(b"earlier")

@pytest.mark.django_db
def test_failover(kafka):
    write(b"before")
    kafka.crash(kafka.leader("orders", 0))
    write(b"after")
    assert [record.value for record in kafka.records("orders")] == [b"before", b"after"]
"""


def passes(folder: Path, *arguments: str, **variables: str) -> str:
    """Run pytest with only the plugins in `arguments` and ours; return its last line."""
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "--tb=short", *arguments, "-pminikafka"],
        cwd=folder,
        env={**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.splitlines()[-1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("environment", "tests"),
    [
        ("freezegun", 4),
        pytest.param("uvloop", 4, marks=UNIX),
        ("time-machine", 4),
        ("mock", 4),
        ("gevent", 3),
        ("eventlet", 3),
        pytest.param("fork", 4, marks=UNIX),
    ],
)
@pytest.mark.sampled(5)
def test_failover_tests_pass_under_time_mocking_uvloop_gevent_eventlet_and_fork(
    environment: str, tests: int, tmp_path: Path
) -> None:
    (tmp_path / "test_shop.py").write_bytes(PROJECT.read_bytes())
    # With this setting, a further cluster runs already when gevent patches the process.
    early = ["-okafka_env=KAFKA={address}"] if environment == "gevent" else []
    assert passes(tmp_path, *early, ENVIRONMENT=environment).startswith(f"{tests} passed")


@pytest.mark.long
@pytest.mark.parametrize("security", ["plaintext", "sasl_ssl"])
@pytest.mark.costly
def test_kafka_env_exports_the_cluster_address_before_django_loads_its_settings(security: str, tmp_path: Path) -> None:
    """pytest-django imports the settings first, and one producer serves all tests."""
    variables, options = ["KAFKA_SERVERS={addresses}"], ['topics=["orders"]']
    if security == "sasl_ssl":
        variables += ["KAFKA_CA={ca_file}"]
        options += ["security=sasl_ssl", 'users={"shop": "tea"}']
    lines = ["[pytest]", "DJANGO_SETTINGS_MODULE = settings"]
    lines += ["\n  ".join(["kafka_env =", *variables]), "\n  ".join(["kafka_options =", *options])]
    (tmp_path / "pytest.ini").write_text("\n".join(lines))
    (tmp_path / "settings.py").write_text(SETTINGS)
    (tmp_path / "test_shop.py").write_text(DJANGO_TESTS)
    assert passes(tmp_path, "-pdjango").startswith("2 passed")


@pytest.mark.long
def test_freezing_time_with_freezegun_imports_no_broker_module() -> None:
    """freezegun reads the names of all modules, also in a run that needs no cluster."""
    code = (
        "import sys, freezegun, minikafka; freezegun.freeze_time('2020-01-01').start(); "
        "print(*(name for name in sys.modules if name.startswith('minikafka.cluster')))"
    )
    assert subprocess.check_output([sys.executable, "-c", code], text=True).split() == []


@pytest.mark.long
def test_creating_a_native_thread_under_gevent_first_initializes_the_callers_hub() -> None:
    """Two threads that create their first hub of gevent at the same moment block each other."""
    code = """
from gevent import monkey; monkey.patch_all()
from gevent.hub import _get_hub
from minikafka.cluster.runtime.system_threads import SystemThread
assert _get_hub() is None
SystemThread(lambda: None, "test")
assert _get_hub() is not None
"""
    subprocess.run([sys.executable, "-c", code], check=True)
