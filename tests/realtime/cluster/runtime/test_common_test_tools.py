"""The README's test passes beside the tools and mocks that test suites commonly have.

Each ingredient is active before the fixture `kafka` starts, and in a second run it begins after it.
A further test uses the parts of a cluster that have files, threads and connections of their own.
"""

from textwrap import dedent, indent

import pytest

from tests.house.markdown import code_blocks
from tests.house.tree import ROOT
from tests.support.user_project import run_pytest, run_python

pytestmark = [pytest.mark.client, pytest.mark.slow]

[README_TEST] = [
    block for block in code_blocks((ROOT / "README.md").read_text("utf-8"), "python") if "@pytest.mark.kafka(" in block
]

FURTHER_TESTS = """
import os
import pytest
from confluent_kafka import Consumer, Producer

DATA = os.path.abspath("data")
PARTS = {"security": "sasl_ssl", "data": DATA, "transport": "tcp", "schema_registry": True}


@pytest.mark.parametrize("run", [1, 2])
@pytest.mark.kafka(topics=["orders"], **PARTS)
def test_stored_cluster_with_tls(kafka, run):
    settings = {**kafka.client_settings("confluent-kafka"), "log_level": 0}
    producer = Producer({**settings, "compression.type": "zstd", "enable.idempotence": True})
    leader = kafka.leader("orders", 0)
    kafka.crash(leader)
    producer.produce("orders", b"one coffee" * 100)
    assert producer.flush(60) == 0
    if run == 2:  # the broker loses its vote with its disk
        kafka.replace_disk(leader)
    kafka.restart(leader)
    consumer = Consumer({**settings, "group.id": f"billing-{run}", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).value() == b"one coffee" * 100
    consumer.close()
    assert len(kafka.records("orders")) == run


def test_later_test_can_import_and_finds_the_files():
    import colorsys

    assert os.listdir(DATA)
"""

MOCKS = {
    "log handler that writes to Kafka": """
        class ToKafka(logging.Handler):
            def emit(self, record):
                producer.produce("logs", self.format(record).encode())
                producer.flush()

        kafka = request.getfixturevalue("kafka")
        producer = Producer({**kafka.client_settings("confluent-kafka"), "log_level": 0})
        handler = ToKafka()
        logging.root.setLevel(logging.DEBUG)
        logging.root.addHandler(handler)
        yield
        logging.root.removeHandler(handler)
        kafka.wait_for_records("logs", 1, timeout=60)
    """,
    "no threads": """
        with mock.patch("threading.Thread"):
            yield
    """,
    "mocked functions of asyncio": """
        names = ("get_running_loop", "create_task", "gather", "sleep", "timeout", "Event", "Lock", "open_connection")
        with mock.patch.multiple("asyncio", **dict.fromkeys(names, mock.DEFAULT)):
            # aiohttp looks these up for each request, so nothing here sends one to the registry.
            yield
    """,
    "restored modules": """
        with mock.patch.dict(sys.modules):
            yield
    """,
}

# The ideas come from public conftest.py files, and were chosen before the first run.
PUBLIC_MOCKS = {
    "socket class that raises": """
        with mock.patch("socket.socket", side_effect=RuntimeError("no network")):
            yield
    """,
    "no connects and lookups": """
        refuse = mock.Mock(side_effect=RuntimeError("no network"))
        with (
            mock.patch.multiple("socket.socket", connect=refuse, connect_ex=refuse),
            mock.patch.multiple("socket", create_connection=refuse, getaddrinfo=refuse),
        ):
            yield
    """,
    "mocked open": """
        with mock.patch("builtins.open", mock.mock_open()):
            yield
    """,
    "empty environment": """
        with mock.patch.dict(os.environ, clear=True):
            yield
    """,
    "check for leaked threads": """
        before = set(threading.enumerate())
        yield
        assert set(threading.enumerate()) <= before
    """,
    "threshold of zero": """
        before = gc.get_threshold()
        gc.set_threshold(0)
        yield
        assert gc.get_threshold() == (0, *before[1:])
        gc.set_threshold(*before)
    """,
    "collections after each test": """
        yield
        gc.collect()
        gc.collect()
    """,
    "logging configured again": """
        logging.root.handlers = []
        logging.basicConfig(level="DEBUG")
        yield
    """,
    "synchronous thread pool": """
        class Inline:
            def __init__(self, *arguments, **options):
                pass

            def submit(self, function, *arguments):
                future = concurrent.futures.Future()
                future.set_result(function(*arguments))
                return future

        with mock.patch("concurrent.futures.ThreadPoolExecutor", Inline):
            yield
    """,
}

TOOLS = {
    "pyfakefs": """
        request.getfixturevalue("fs")
        yield
    """,
    "HTTPretty": """
        with warnings.catch_warnings(action="ignore"):  # it imports eventlet
            import httpretty

        with httpretty.enabled(allow_net_connect=False):
            yield
    """,
    "Mocket": """
        from mocket import Mocketizer

        with Mocketizer(strict_mode=True):
            yield
    """,
    "pytest-socket": """
        request.getfixturevalue("socket_disabled")
        yield
    """,
}
PLUGINS = {"pyfakefs": "-ppyfakefs.pytest_plugin", "pytest-socket": "-ppytest_socket"}
REQUIREMENTS = (
    "pyfakefs>=6,<7",
    "httpretty>=1.1,<2",
    "mocket>=3.15,<4",
    "pytest-asyncio-cooperative>=0.40,<1",
    "pytest-socket>=0.7,<1",
    "pytest-threadleak>=0.5,<1",
)

CONFTEST = """
import concurrent.futures, gc, logging, os, sys, threading, warnings
from unittest import mock

import pytest
from confluent_kafka import Producer


@pytest.fixture
def ingredient(request):
{body}


@pytest.fixture(autouse=True)
def in_order(request):
    for name in {order} if "kafka" in request.fixturenames else ():
        request.getfixturevalue(name)
"""

each_order = pytest.mark.parametrize("order", [("ingredient", "kafka"), ("kafka", "ingredient")], ids="-then-".join)


def passes_beside(body, order, folder, *arguments, **variables):
    conftest = CONFTEST.format(body=indent(dedent(body), "    "), order=order)
    files = {"conftest.py": conftest, "test_1_readme.py": README_TEST, "test_2_further.py": FURTHER_TESTS}
    assert "4 passed" in run_pytest(folder, files, "-Werror", "-x", *arguments, **variables).stdout


@pytest.fixture(scope="module")
def tools(tmp_path_factory):
    """A folder with the tools. In our own environment, their plugins would load in every run."""
    folder = tmp_path_factory.mktemp("tools")
    run_python("-m", "pip", "install", "--quiet", "--target", folder, *REQUIREMENTS)
    return str(folder)


@pytest.mark.long
@pytest.mark.parametrize("name", [*MOCKS, "socket class that raises"])
@pytest.mark.sampled(5)
def test_cluster_starts_and_works_under_a_mock(name, tmp_path):
    passes_beside({**MOCKS, **PUBLIC_MOCKS}[name], ("ingredient", "kafka"), tmp_path)


@pytest.mark.nightly
@each_order
@pytest.mark.parametrize("name", [*MOCKS, *PUBLIC_MOCKS])
def test_cluster_works_beside_a_mock_in_either_order(name, order, tmp_path):
    passes_beside({**MOCKS, **PUBLIC_MOCKS}[name], order, tmp_path)


@pytest.mark.nightly
@each_order
@pytest.mark.parametrize("name", TOOLS)
def test_cluster_works_beside_a_tool_in_either_order(name, order, tools, tmp_path):
    passes_beside(TOOLS[name], order, tmp_path, *filter(None, [PLUGINS.get(name)]), PYTHONPATH=tools)


@pytest.mark.nightly
def test_threadleak_finds_no_thread_of_a_cluster(tools, tmp_path):
    passes_beside("yield", ("kafka",), tmp_path, "-ppytest_threadleak", "--threadleak", PYTHONPATH=tools)


@pytest.mark.nightly
def test_overlapping_tests_of_asyncio_cooperative_pass_beside_the_readmes_test(tools, tmp_path):
    overlapping = """
        import asyncio
        import pytest

        @pytest.mark.parametrize("number", [1, 2])
        @pytest.mark.asyncio_cooperative
        async def test_sleeps(number):
            await asyncio.sleep(0.1)
    """
    files = {"test_readme.py": README_TEST, "test_overlapping.py": overlapping}
    done = run_pytest(tmp_path, files, "-ppytest_asyncio_cooperative.plugin", PYTHONPATH=tools)
    assert "3 passed" in done.stdout


@pytest.mark.long
def test_check_for_orphan_tasks_passes_while_async_kafka_runs(tmp_path):
    """This is the tenth idea from a public conftest.py."""
    tests = """
        import asyncio
        import pytest
        import pytest_asyncio

        @pytest_asyncio.fixture
        async def no_orphans():
            yield
            assert asyncio.all_tasks() == {asyncio.current_task()}

        @pytest.mark.asyncio
        @pytest.mark.kafka(topics=["orders"])
        async def test_order_is_written(async_kafka, no_orphans):
            await async_kafka.produce("orders", b"one coffee")
    """
    assert "1 passed" in run_pytest(tmp_path, {"test_shop.py": tests}, "-pasyncio").stdout
