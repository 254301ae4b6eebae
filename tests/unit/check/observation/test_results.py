"""What counts as a result, and its text."""

import json
from types import SimpleNamespace
from uuid import UUID

import pytest

from minikafka.check.observation.application_run import Position
from minikafka.check.observation.results import LOGS, AppResult, LogResults, ResultDecoder
from minikafka.cluster.cluster import AsyncCluster
from minikafka.harness.registry_client import RegistryClient
from minikafka.schema_registry.record_encoding import add_schema_id


async def test_traceback_lines_on_stdout_are_counted_as_errors_instead_of_processing_results() -> None:
    """Error lines and their details are skipped, unless the error word comes from the input."""
    log = LogResults(LOGS["stdout"], [b"level FATAL"])
    for line in ("Traceback:", "  save(order-1)", "KeyError: order-1", "", "FATAL order-2"):
        log.add_line(line)
    assert ([each.value for each in await log.read()], log.errors) == (["FATAL order-2"], 2)


@pytest.mark.parametrize(
    ("topic", "headers", "is_dead"),
    [
        ("orders.DLT", "", True),
        ("orders-failed", "", True),
        ("out", "x-exception=a", True),
        ("deadlines", "", False),
        ("out", "level=error", False),
    ],
)
def test_dead_letters_are_recognized_by_topic_or_header_name(topic: str, headers: str, is_dead: bool) -> None:
    assert AppResult(Position(topic, 0, 0), None, "", headers).looks_like_dead_letter == is_dead


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("café".encode(), "café"),
        ({"id": "order-5"}, '{"id": "order-5"}'),
        (None, "null"),
        ((300).to_bytes(8, "big"), "300"),
        (b"\n\x07order-1\x10\x05", '{"1": "order-1", "2": 5}'),
    ],
)
async def test_record_value_is_rendered_as_text(value: object, text: str) -> None:
    record = SimpleNamespace(key=b"k", value=value, headers=[("h", b"1")])
    result = await ResultDecoder().decode_record(Position("out", 0, 0), record)
    assert (result.key, result.value, result.headers) == ("k", text, "h=1")


@pytest.mark.realtime
async def test_values_are_decoded_as_the_registry_decodes_them() -> None:
    """A schema can refer to another subject, and a header can name the schema by its GUID."""

    def avro(name: str, **fields: str) -> str:
        members = [{"name": field, "type": kind} for field, kind in fields.items()]
        return json.dumps({"type": "record", "name": name, "fields": members})

    async with AsyncCluster(1, schema_registry=True) as cluster:
        registry = RegistryClient(cluster.schema_registry_url)
        await registry.register_schema("money", {"schema": avro("Money", cents="long")})
        references = [{"name": "Money", "subject": "money", "version": 1}]
        body = {"schema": avro("Invoice", id="string", sum="Money"), "references": references}
        number = await registry.register_schema("invoices", body)
        guid = UUID((await registry._verify_cluster_and_request("/subjects/invoices/versions/1"))[1]["guid"])
        decoder, data = ResultDecoder(registry), b"\x0eorder-1\x64"
        results = [
            await decoder.decode_record(Position("out", 0, 0), SimpleNamespace(key=None, value=value, headers=headers))
            for value, headers in [
                (add_schema_id(number, data), []),
                (data, [("__value_schema_id", b"\1" + guid.bytes)]),
                (add_schema_id(number, data[:-1]), []),
            ]
        ]
    assert [each.value for each in results[:2]] == ['{"id":"order-1","sum":{"cents":50}}'] * 2
    assert [each.undecoded for each in results] == ["", "", "it ends too early for its schema"]
