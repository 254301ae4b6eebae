"""A text for an Avro decimal means its bytes. If it looks like a number, that is announced or refused."""

import io
import json
from decimal import Decimal

import fastavro
import pytest

from minikafka.schema_registry.decimal_texts import DecimalTexts
from minikafka.schema_registry.record_encoding import build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from tests.unit.schema_registry.test_record_encoding import MONEY, avro
from tests.unit.schema_registry.test_record_values import BIG, FIXED_MONEY

TYPED = ("12", "-5", "+1.5", "1e3", ".5", "5.", "1,50", " 7", "12\n", "$5", "£5", "N/A", "NaN")


def encoder(kind, *, field=None, **options):
    """Return a function from the value of a field to its data, and the reader of the texts."""
    texts = DecimalTexts(**options)
    encode = build_payload_encoder(avro(kind, **(field or {})), decimal_texts=texts)
    return lambda *value: encode(json.dumps({"f": value[0]} if value else {}))[5:], texts


@pytest.mark.parametrize("kind", [MONEY, FIXED_MONEY, BIG, ["null", MONEY]], ids=["bytes", "fixed", "big", "union"])
def test_strict_reader_refuses_texts_that_a_person_could_type(kind):
    encode, _ = encoder({"type": "map", "values": {"type": "array", "items": kind}}, is_strict=True)
    for text in (*TYPED, "5 €", "5 EUR", "1 000", ""):
        with pytest.raises(SchemaMismatch, match=r"\$\.f\.a\[0\] must be a number without quotes"):
            encode({"a": [text]})


@pytest.mark.parametrize("text", TYPED)
def test_guess_names_the_decimal_that_fastavro_reads(text):
    encode, texts = encoder(MONEY)
    stored = fastavro.schemaless_reader(io.BytesIO(encode(text)), json.loads(avro(MONEY).text))["f"]
    assert texts.guess.startswith("$.f is the text ")
    assert f"the decimal {stored}; if you meant another amount, write a plain number without quotes" in texts.guess


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (MONEY, "12.50"),
        (MONEY, ""),
        (MONEY, "5 €"),
        (MONEY, "1" * 1_000_000),
        ({**MONEY, "precision": 4}, "12"),
        (FIXED_MONEY, "2"),
        (BIG, "12"),
    ],
    ids=["fraction", "empty", "no byte", "long", "precision", "size", "big"],
)
def test_typed_number_that_cannot_be_the_bytes_of_its_type_is_refused(kind, text):
    with pytest.raises(SchemaMismatch, match="must be a number without quotes"):
        encoder(kind)[0](text)


@pytest.mark.parametrize(
    ("kind", "names_branches"),
    [(MONEY, True), (["null", MONEY], True), (["null", MONEY], False)],
    ids=["plain", "named branch", "unnamed branch"],
)
def test_every_price_in_the_json_of_fastavro_is_stored_with_its_bytes(kind, names_branches):
    encode, _ = encoder(kind)
    parsed = fastavro.parse_schema(json.loads(avro(kind).text))
    records, dump = [{"f": Decimal(cents).scaleb(-2)} for cents in range(48, 15_000, 2)], io.StringIO()
    fastavro.json_writer(dump, parsed, records, write_union_type=names_branches)
    for record, line in zip(records, dump.getvalue().split("\n"), strict=True):
        data = io.BytesIO()
        fastavro.schemaless_writer(data, parsed, record)
        assert encode(json.loads(line)["f"]) == data.getvalue()


def test_guess_in_a_union_is_announced_unless_its_branch_is_named():
    encode, texts = encoder(["null", MONEY])
    assert (encode({"bytes": "2"})[2:], texts.guess) == (b"2", None)
    assert encode("2")[2:] == b"2"
    assert "0.50" in texts.guess


@pytest.mark.parametrize(("kind", "text"), [(MONEY, "2"), ({**FIXED_MONEY, "precision": 5, "namespace": "shop"}, "12")])
def test_naming_the_branch_as_the_refusal_says_stores_the_bytes(kind, text):
    with pytest.raises(SchemaMismatch) as raised:
        encoder(["null", kind], is_strict=True)[0](text)
    advised = json.loads(str(raised.value).partition(", write ")[2])
    assert encoder(["null", kind], is_strict=True)[0](advised).endswith(text.encode())


def test_decimal_inside_an_optional_array_is_read_as_bytes():
    assert encoder(["null", {"type": "array", "items": MONEY}])[0](["2"]) == b"\x02\x02\x022\0"


def test_guess_in_a_branch_that_does_not_fit_is_dropped():
    def record(name, *kinds):
        fields = [{"name": field, "type": kind} for field, kind in zip("ab", kinds, strict=True)]
        return {"type": "record", "name": name, "fields": fields}

    encode, texts = encoder([record("A", MONEY, "int"), record("B", "string", "string")])
    assert (encode({"a": "12", "b": "x"}), texts.guess) == (b"\x02\x0412\x02x", None)


def test_default_without_bytes_is_written():
    assert encoder(MONEY, field={"default": ""})[0]() == b"\0"


def test_default_that_looks_like_a_number_is_announced():
    """Its author may have meant 0, but every reader gets 0.48."""
    encode, texts = encoder(MONEY, field={"default": "0"})
    assert encode() == b"\x020"
    assert texts.guess.startswith("the default of $.f ")
    assert texts.guess.endswith("0.48; if you meant another amount, give the field a value")
