"""The cluster keeps running while a debugger has stopped the test."""

import pytest

from tests.support.debug_session import debugging
from tests.support.user_project import run_pytest

pytestmark = [pytest.mark.client, pytest.mark.nightly]

TEST = """\
import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

def register(kafka, kind):
    with SchemaRegistryClient({{"url": kafka.schema_registry_url}}) as registry:
        return registry.register_schema(kind, Schema(f'"{{kind}}"', "AVRO"))

def note_fault(fault):
    return fault  # breakpoint

{marker}
def test_order(kafka):
    kafka.create_topic("orders")
    kafka.produce("orders", "coffee")
    register(kafka, "int")
    first = kafka.leader("orders", 0)
    second = kafka.leader("orders", 0)  # breakpoint
    assert first != second
    kafka.on_fault.append(note_fault)
    kafka.network.heal()
    kafka.on_fault.remove(note_fault)
"""
MARKER = "@pytest.mark.kafka(schema_registry=True)"
KAFKA_ENV = "kafka_env = SERVERS={addresses}\nkafka_options = schema_registry=true\n"
LISTEN = """\
import debugpy, os
debugpy.listen(("127.0.0.1", int(os.environ["DEBUG_PORT"])))
debugpy.wait_for_client()
"""
BREAKPOINTS = [number for number, line in enumerate(TEST.splitlines(), 1) if line.endswith("# breakpoint")]


@pytest.mark.parametrize("conftest", ["", LISTEN], ids=["launched", "attached"])
@pytest.mark.parametrize("settings", ["", KAFKA_ENV], ids=["fixture", "kafka_env"])
def test_cluster_serves_and_fails_over_at_a_breakpoint_of_debugpy(tmp_path, settings, conftest):
    test = tmp_path / "test_shop.py"
    test.write_text(TEST.format(marker="" if settings else MARKER))
    (tmp_path / "pytest.ini").write_text(f"[pytest]\n{settings}")
    (tmp_path / "conftest.py").write_text(conftest)
    with debugging(
        "-m", "pytest", "-pminikafka", folder=tmp_path, breakpoints={test: BREAKPOINTS}, listens_itself=bool(conftest)
    ) as session:
        assert session.wait_for_breakpoint() == "test_order"
        assert session.evaluate("kafka.records('orders')[0].value") == "b'coffee'"
        assert session.evaluate("register(kafka, 'long')") == "2"
        session.evaluate("kafka.crash(first)")
        assert session.evaluate("kafka.wait_for_leader('orders', 0) != first") == "True"
        session.resume("next")
        assert session.wait_for_breakpoint() == "test_order"
        assert session.evaluate("kafka.produce('orders', 'tea')[0].offset") == "1"
        session.resume()
        assert session.wait_for_breakpoint() == "note_fault"
        session.resume()
        assert "1 passed" in session.output()[0]


def test_cluster_serves_and_fails_over_at_a_breakpoint_of_pdb(tmp_path):
    test = """
        import io, pdb

        COMMANDS = "p kafka.records('orders')", "kafka.crash(first)", "kafka.wait_for_leader('orders', 0)", "continue"

        def test_order(kafka):
            kafka.create_topic("orders")
            kafka.produce("orders", "coffee")
            first, screen = kafka.leader("orders", 0), io.StringIO()
            pdb.Pdb(stdin=io.StringIO("\\n".join(COMMANDS)), stdout=screen, readrc=False).set_trace()
            assert "b'coffee'" in screen.getvalue()
            assert kafka.leader("orders", 0) not in (first, None)
    """
    assert "1 passed" in run_pytest(tmp_path, {"test_shop.py": test}).stdout
