"""`minikafka produce` and `consume` with schemas, beside Confluent's serializers."""

import json

import pytest

from minikafka import Cluster
from tests.realtime.cli.data.test_topics_produce_and_consume import cli, stdin  # noqa: F401
from tests.realtime.schema_registry.test_confluent_serializers import avro, context, json_schema, protobuf, registry

# ruff: noqa: F811
pytestmark = pytest.mark.client

AVRO = '{"type": "record", "name": "Note", "fields": [{"name": "name", "type": "string"}]}'
ALL = ("--from-beginning", "--exit-at-end", "--decode")
EVIL = '<script>"\x1b]0;title\x07\x9b2J\u202e'


@pytest.fixture(scope="module")
def cluster():
    """One broker with a registry."""
    with Cluster(1, schema_registry=True) as kafka:
        yield kafka


@pytest.fixture(autouse=True)
def client(cluster, monkeypatch, tmp_path):
    """Name the registry in the environment, and return a client of it."""
    monkeypatch.setenv("MINIKAFKA_SCHEMA_REGISTRY", cluster.schema_registry_url)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "note.avsc").write_text(AVRO, encoding="utf-8-sig")
    with registry.SchemaRegistryClient({"url": cluster.schema_registry_url}) as found:
        yield found


@pytest.mark.long
@pytest.mark.parametrize("kind", ["avro", "protobuf", "json"])
def test_produce_and_consume_interoperate_with_confluent_serializers(kind, cluster, client, cli, stdin):
    from google.protobuf.api_pb2 import Method

    value, name, plain = {"name": "é"}, f"{kind}-value", '{"type": "object"}'
    printed = '{"name":"é"}'
    if kind == "avro":
        write, read = avro.AvroSerializer(client, AVRO), avro.AvroDeserializer(client)
    elif kind == "json":
        write, read = (json_schema.JSONSerializer(plain, client), json_schema.JSONDeserializer(plain))
    else:
        value, printed = Method(name="é"), f'{{"google.protobuf.Method":{printed}}}'
        write, read = (protobuf.ProtobufSerializer(Method, client), protobuf.ProtobufDeserializer(Method))
    cluster.create_topic(kind)
    cluster.produce(kind, write(value, context(kind)))
    code, line, errors = cli("consume", kind, *ALL)
    assert (code, line, errors) == (0, f"{printed}\n", "")
    stdin(line.encode())
    assert cli("produce", kind, "--schema", name) == (0, "", "")
    assert read(cluster.records(kind)[1].value, context(kind)) == value


@pytest.mark.long
def test_schema_file_is_registered_for_keys_and_values(cluster, client, cli, stdin):
    """The input has a byte-order mark, CRLF, an empty line and a tombstone."""
    stdin(b'\xef\xbb\xbf{"name": "k"}|{"name": "v"}\r\n\r\n{"name": "k"}|null\r\n')
    schemas = ("--schema", "note.avsc", "--key-schema", "note.avsc", "--key-separator", "|")
    assert cli("produce", "files", *schemas)[0] == 0
    number = client.get_latest_version("files-key").schema_id
    first, second = map(json.loads, cli("consume", "files", *ALL, "-f", "json")[1].splitlines())
    assert (first["key"], first["value"]) == ({"name": "k"}, {"name": "v"})
    assert (first["value_schema"], second["value"]) == (number, None)
    for options in (("--schema", str(number)), ("--schema-registry", cluster.schema_registry_url)):
        stdin(b'{"name": "more"}')
        assert cli("produce", "files", *options)[0] == 0
    assert cli("consume", "files", *ALL)[1].count('{"name":"more"}') == 2


def test_produce_writes_nothing_of_a_file_with_a_line_that_violates_the_schema(cluster, cli, stdin):
    """The error has no control character of the line."""
    stdin(b'{"name": "a"}\n' + json.dumps({EVIL: 1}).encode() + b'\n{"name": "c"}\n')
    code, _, errors = cli("produce", "wrong", "--schema", "note.avsc")
    assert (code, "line 2: the value does not fit" in errors) == (1, True)
    assert errors.removesuffix("\n").isprintable()
    assert "Nothing was sent" in errors
    assert cluster.records("wrong") == []


@pytest.mark.wide
@pytest.mark.parametrize("topic", ["prices", "optional-prices"])
def test_decimal_is_a_number_and_in_native_json_its_bytes(topic, cli, stdin, tmp_path):
    price = {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}
    (tmp_path / "price.avsc").write_text(json.dumps(price if topic == "prices" else ["null", price]))
    stdin(b'1.5\n"12"\n')
    code, _, errors = cli("produce", topic, "--schema", "price.avsc")
    assert (code, "line 2: the value does not fit" in errors, "--native-json" in errors) == (1, True, True)
    stdin(b"1.5")
    assert cli("produce", topic, "--schema", "price.avsc") == (0, "", "")
    stdin(b'"12"' if topic == "prices" else b'{"bytes": "12"}')
    assert cli("produce", topic, "--schema", "price.avsc", "--native-json") == (0, "", "")
    assert cli("consume", topic, *ALL)[1].split() == ["1.50", "125.94"]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--schema", "nothing"), "--schema: the registry has no subject or id 'nothing'"),
        (("--schema", "99999999999"), "no subject or id"),
        (("--schema", "missing.avsc"), "cannot read missing.avsc"),
        (("--schema", "note.avsc:Note"), "only Protobuf has messages"),
        (("--key-schema", "note.avsc"), "needs --key-separator"),
        (("--native-json",), "add --schema"),
    ],
)
def test_invalid_schema_option_gives_a_one_line_error(options, message, cli):
    code, _, errors = cli("produce", "options", *options)
    assert (code, message in errors, errors.count("\n")) == (2, True, 1)


@pytest.mark.parametrize("status", [400, 408, 409, 422, 429])
def test_only_status_404_means_that_a_schema_is_missing(status, cluster, cli, stdin):
    stdin(b'{"name": "a"}')
    assert cli("produce", "limited", "--schema", "note.avsc")[0] == 0
    cluster.fail_schema_registry(status)
    try:
        code, printed, errors = cli("consume", "limited", *ALL)
    finally:
        cluster.heal_schema_registry()
    assert (code, bool(printed)) == (1, False)
    assert f"(HTTP {status})" in errors


def test_registry_failure_is_reported_without_the_password(cluster, cli, stdin):
    stdin(b'{"name": "a"}')
    cluster.set_schema_registry_users({"app": "s3cret"})
    url = cluster.schema_registry_url.replace("//", "//app:s3cret@")
    try:
        assert cli("produce", "users", "--schema", "note.avsc", "--schema-registry", url)[0] == 0
        assert "Unauthorized" in cli("consume", "users", *ALL)[2]
        cluster.stop_schema_registry()
        code, _, errors = cli("consume", "users", *ALL, "--schema-registry", url)
        assert (code, "no schema registry answers" in errors) == (1, True)
        assert "s3cret" not in errors
    finally:
        cluster.start_schema_registry()
        cluster.set_schema_registry_users(None)


@pytest.mark.wide
@pytest.mark.parametrize("form", ["value", "key", "full", "json"])
def test_consume_prints_no_control_characters_from_records_to_a_terminal(form, cluster, client, cli, monkeypatch):
    """Data with an unknown schema stays as it is, with one note."""
    monkeypatch.setattr("minikafka.cli.data.record_lines.is_stdout_terminal", lambda: True)
    topic = f"terminal-{form}"
    cluster.create_topic(topic)
    value = avro.AvroSerializer(client, AVRO)({"name": EVIL}, context(topic))
    unknown = b"\0\0\0\3\xe7" + EVIL.encode()
    cluster.produce(topic, [value, unknown, unknown], key=EVIL, headers={EVIL: EVIL})
    _, lines, errors = cli("consume", topic, *ALL, "-f", form)
    assert [each.replace("\t", "").isprintable() for each in lines.splitlines()] == [True] * 3
    assert "<script>" in lines.splitlines()[0]
    assert errors.count("the registry has no schema 999") == 1


def test_schema_file_finds_its_types_in_other_files(cluster, cli, stdin, tmp_path, monkeypatch):
    (tmp_path / "notes.avsc").write_text(json.dumps({"type": "array", "items": json.loads(AVRO)["name"]}))
    stdin(b'[{"name": "a"}]')
    assert cli("produce", "lists", "--schema", "notes.avsc", "--format", "value") == (0, "", "")
    assert cli("consume", "lists", *ALL)[1] == '[{"name":"a"}]\n'
    (tmp_path / "bill.json").write_text('{"$ref": "sum.json"}')
    assert "needs sum.json, which was not found" in cli("produce", "bills", "--schema", "bill.json")[2]
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    (tmp_path / "shop/id.proto").write_text('syntax = "proto3"; message Id { int32 n = 1; }')
    (tmp_path / "shop/cart.proto").write_text('syntax = "proto3"; import "shop/id.proto"; message Cart { Id id = 1; }')
    stdin(b'{"id": {"n": 1}}')
    assert cli("produce", "carts", "--schema", "cart.proto") == (0, "", "")
    (tmp_path / "shop/job.proto").write_text('syntax = "proto3"; import "google/rpc/status.proto"; message Job {}')
    errors = cli("produce", "jobs", "--schema", "job.proto")[2]
    assert "job.proto imports google/rpc/status.proto, which was not found" in errors
    assert "googleapis-common-protos" in errors


@pytest.mark.parametrize(
    ("name", "schema", "is_one_record"),
    [
        ("list.avsc", ["null", {"type": "array", "items": json.loads(AVRO)}], True),
        ("element.avsc", json.loads(AVRO), False),
        ("list.json", {"anyOf": [{"$ref": "#/definitions/a"}], "definitions": {"a": {"type": "array"}}}, True),
        ("element.json", {"properties": {"tags": {"type": "array"}}}, False),
    ],
)
def test_indented_array_is_one_record_if_the_schema_describes_an_array(
    name, schema, is_one_record, cli, stdin, tmp_path
):
    notes = [{"name": "a"}, {"name": "b"}]
    (tmp_path / name).write_text(json.dumps(schema))
    stdin(json.dumps(notes, indent=2).encode())
    assert cli("produce", name, "--schema", name) == (0, "", "")
    stored = [json.loads(line) for line in cli("consume", name, *ALL)[1].splitlines()]
    assert sorted(stored, key=str) == ([notes] if is_one_record else notes)


@pytest.mark.parametrize("is_terminal", [False, True])
def test_consume_names_the_option_that_decodes_only_on_a_terminal(is_terminal, cluster, client, cli, monkeypatch):
    monkeypatch.setattr("minikafka.cli.data.consume_command.is_stdout_terminal", lambda: is_terminal)
    topic = f"undecoded-{is_terminal}"
    cluster.create_topic(topic)
    cluster.produce(topic, [b"plain", (7).to_bytes(8)])
    assert cli("consume", topic, "--exit-at-end")[2] == ""
    cluster.produce(topic, [avro.AvroSerializer(client, AVRO)({"name": "tea"}, context(topic))] * 2)
    assert cli("consume", topic, "--exit-at-end")[2].count("add --decode") == is_terminal
    assert cli("consume", topic, *ALL)[2] == ""
