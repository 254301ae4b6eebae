"""Subclasses and models are stored like the plain values that they stand for."""

import dataclasses
import json
import threading
from collections import UserString
from datetime import UTC, date, time, timedelta
from typing import Any
from uuid import UUID

import attrs
import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from minikafka.cluster.client.values import to_outgoing_records

SCALARS = st.one_of(
    st.text('aé"\n'),
    st.integers(),
    st.floats(allow_nan=False, allow_infinity=False),
    st.decimals(allow_nan=False),
    st.uuids(),
    st.dates(),
    st.times(),
    st.timedeltas(),
    st.datetimes(timezones=st.sampled_from([None, UTC])),
)
VALUES = st.recursive(
    SCALARS, lambda inner: st.lists(inner) | st.dictionaries(st.text("ab") | st.dates(), inner), max_leaves=8
)


def stored(value: object) -> list[bytes | None]:
    return [record.value for record in to_outgoing_records("values", value, None, None)]


def as_subclass(value: Any) -> Any:
    subclass = type("Subclass", (type(value),), {"__str__": lambda _: "wrong"})
    if isinstance(value, dict):
        return subclass({as_subclass(key): as_subclass(item) for key, item in value.items()})
    if isinstance(value, list):
        return subclass(map(as_subclass, value))
    if isinstance(value, date | time | timedelta):
        return subclass(*value.__reduce__()[1])
    return subclass(value.hex if isinstance(value, UUID) else value)


@pytest.mark.long
@settings(derandomize=True, max_examples=200, deadline=None)
@given(VALUES)
def test_subclasses_are_stored_as_the_same_bytes_as_plain_values(value: object) -> None:
    plain = msgspec.to_builtins(value)  # the format of earlier releases
    text = plain if isinstance(plain, str) else json.dumps(plain, ensure_ascii=False, separators=(",", ":"))
    assert stored([as_subclass(value)]) == stored([value]) == [text.encode()]


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:Core Pydantic V1")
def test_pydantic_1_model_is_one_record() -> None:
    model = pytest.importorskip("pydantic.v1").create_model("Order", id=(int, ...), item=(str, ...))
    assert stored(model(id=7, item="tea")) == [b'{"id":7,"item":"tea"}']


def test_attrs_field_with_an_underscore_is_kept_at_any_depth() -> None:
    document = attrs.make_class("Document", ["_id"])(7)
    holder = dataclasses.make_dataclass("Holder", ["document"])(document)
    event = msgspec.defstruct(
        "Event", ["all_holders", ("tags", Any, ())], rename="camel", omit_defaults=True, frozen=True
    )
    assert stored(event([holder])) == [b'{"allHolders":[{"document":{"_id":7}}]}']


def test_model_that_iterates_over_its_fields_is_one_record() -> None:
    order: Any = attrs.make_class("Order", ["id", "item"])
    order.__iter__ = lambda self: iter(attrs.asdict(self).items())
    assert stored(order(7, "tea")) == [b'{"id":7,"item":"tea"}']


@pytest.mark.parametrize("value", [UserString("tea"), 1j])
def test_other_types_are_refused_by_name(value: object) -> None:
    with pytest.raises(TypeError, match=type(value).__name__):
        stored(value)


@pytest.mark.parametrize("helper", [threading.Lock(), b"\xff", float("nan"), {"nested": object()}])
def test_private_attrs_field_is_left_out_only_if_json_cannot_hold_it(helper):
    order = attrs.make_class("Order", ["_id", "item", "_helper"])(7, "tea", helper)
    (record,) = to_outgoing_records("values", order, None, None)
    assert record.value == b'{"_id":7,"item":"tea"}'
    with pytest.raises(TypeError, match="cannot be written as JSON"):
        to_outgoing_records("values", attrs.make_class("Order", ["helper"])(helper), None, None)


def test_private_attrs_field_that_links_to_its_parent_is_left_out():
    order = attrs.make_class("Order", ["lines"])([])
    order.lines.append(attrs.make_class("Line", ["item", "_order"])("tea", order))
    assert to_outgoing_records("values", order, None, None)[0].value == b'{"lines":[{"item":"tea"}]}'
