"""Decides whether a text for an Avro decimal stands for its bytes.

Avro's own JSON writes the decimal 125.94 as the text "12", and a person writes the number 12 in the same
way. Programs rely on Avro's meaning, so that one is stored, and the caller announces it as a guess.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from decimal import Decimal
from typing import Literal, TypeAlias

from minikafka.schema_registry.avro.avro_types import AvroType
from minikafka.schema_registry.whole_schema import decimal_scale

Source: TypeAlias = Literal["input", "unnamed branch", "named branch", "default"]
"""Where a value comes from. An unnamed branch is the value of a union, which Avro's own JSON would wrap."""

NUMERAL = re.compile(r"[+-]?(?:[0-9]++(?>(?:[.,][0-9]*+)*)|\.[0-9]++)(?:[eE][+-]?[0-9]++)?")
_PLAIN_FRACTION = re.compile(r"-?[0-9]+\.[0-9]+")
_AROUND_NUMERAL = " \t\r\n\xa0$£¥€%"
_PLACEHOLDERS = frozenset(("n/a", "nan", "null", "none", "infinity", "-infinity"))
_SHORT_NUMERAL_MAX = 2
"""Up to this length, many decimals have bytes that look like a number."""


@dataclass
class DecimalTexts:
    """Reads the texts that one input gives for decimals.

    Attributes:
        is_strict: refuse every text that a person could have typed.
        guess: the first text that was read as bytes although it looks like a number, with a fix.
    """

    is_strict: bool = False
    guess: str | None = None

    def accept_as_bytes(self, text: str, avro_type: AvroType, name: str, source: Source) -> bool:
        """Return True if a text is to be stored as the bytes of a decimal, and note if that is a guess.

        Args:
            name: the name of the value in a message.
        """
        if not text:
            return source == "default"  # a schema's author chose 0; an empty input may mean a missing number
        is_certain = source == "named branch" and len(text) <= _SHORT_NUMERAL_MAX
        if not is_certain and (_looks_like_number(text) or self._may_be_typed_amount(text, source)):
            if self.is_strict or _PLAIN_FRACTION.fullmatch(text):
                return False
            if (number := _read_bytes(text, avro_type)) is None:
                return False
            fix = "give the field a value" if source == "default" else "write a plain number without quotes"
            self.guess = self.guess or (
                f"{name} is the text {json.dumps(text, ensure_ascii=False)}, which Avro reads as the bytes of "
                f"the decimal {number:f}; if you meant another amount, {fix}"
            )
        return True

    def _may_be_typed_amount(self, text: str, source: Source) -> bool:
        """Return True if a strict reader doubts a text such as "5 EUR", which others take for bytes."""
        return self.is_strict and source != "default" and text.isprintable()


def _looks_like_number(text: str) -> bool:
    """Return True for a text that a person may write for a number, or for a missing one."""
    # A single digit beside a line break or a percent sign is more often a decimal of two bytes.
    numeral = text.strip(_AROUND_NUMERAL) if len(text) > _SHORT_NUMERAL_MAX else text.strip(" $£€")
    return bool(NUMERAL.fullmatch(numeral)) or text.lower() in _PLACEHOLDERS


def _read_bytes(text: str, avro_type: AvroType) -> Decimal | None:
    """Return the decimal that has these bytes, or None if the type has no such decimal."""
    scale = decimal_scale(avro_type)
    if scale is None:  # a big-decimal begins with its length, which no typed number matches
        return None
    precision = avro_type.properties["precision"]
    if len(text) > precision or max(text) > "\xff" or (avro_type.kind == "fixed" and len(text) != avro_type.size):
        return None
    sign, digits, _ = Decimal(int.from_bytes(text.encode("latin-1"), "big", signed=True)).as_tuple()
    return Decimal((sign, digits, -scale)) if len(digits) <= precision else None
