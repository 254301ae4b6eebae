"""The Protobuf files that Confluent's serializers import without a reference.

This module imports no Protobuf package, because those are optional.
"""

from collections.abc import Mapping

_DECIMAL_FILE = "confluent/type/decimal.proto"
_PYTHON_DECIMAL_FILE = "confluent/types/decimal.proto"
_PROTOBUF_MODULES = "any api descriptor duration empty field_mask source_context struct timestamp type wrappers"

BUILT_IN_FILES: Mapping[str, tuple[str, ...] | None] = {
    "confluent/meta.proto": ("Meta", "Rule"),
    _DECIMAL_FILE: ("Decimal",),
    _PYTHON_DECIMAL_FILE: (),
    "confluent/type/variant.proto": ("Variant",),
    **{f"google/protobuf/{module}.proto": None for module in _PROTOBUF_MODULES.split()},
    "google/type/calendar_period.proto": ("CalendarPeriod",),
    "google/type/color.proto": ("Color",),
    "google/type/date.proto": ("Date",),
    "google/type/datetime.proto": ("DateTime", "TimeZone"),
    "google/type/dayofweek.proto": ("DayOfWeek",),
    "google/type/decimal.proto": ("Decimal",),
    "google/type/expr.proto": ("Expr",),
    "google/type/fraction.proto": ("Fraction",),
    "google/type/interval.proto": ("Interval",),
    "google/type/latlng.proto": ("LatLng",),
    "google/type/localized_text.proto": ("LocalizedText",),
    "google/type/money.proto": ("Money",),
    "google/type/month.proto": ("Month",),
    "google/type/phone_number.proto": ("PhoneNumber", "PhoneNumber.ShortCode"),
    "google/type/postal_address.proto": ("PostalAddress",),
    "google/type/quaternion.proto": ("Quaternion",),
    "google/type/timeofday.proto": ("TimeOfDay",),
}
"""The messages and enums that each file declares; None if they are read from the package protobuf."""
BUILT_IN_ENUMS = ("CalendarPeriod", "DayOfWeek", "Month")

BUILT_IN_TEXTS = {
    _DECIMAL_FILE: """syntax = "proto3"; package confluent.type;
        message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }""",
    _PYTHON_DECIMAL_FILE: f'syntax = "proto3"; import public "{_DECIMAL_FILE}";',
}
"""The files that work without Confluent's client."""


def module_of(file_name: str) -> str:
    """Return the name of the generated Python module that has a built-in file.

    >>> module_of("google/type/date.proto")
    'google.type.date_pb2'
    """
    home = "confluent_kafka.schema_registry." if file_name.startswith("confluent/") else ""
    return home + file_name.removesuffix(".proto").replace("/", ".") + "_pb2"
