"""The patterns of JSON schemas. Confluent Schema Registry compiles them with Java, so Java decides which are valid."""

from collections.abc import Iterator
from contextlib import contextmanager

from minikafka.core.base.regex.java_pattern import JavaPattern
from minikafka.core.base.regex.machine import RegexError
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.schema_limits import count_toward_work_limit


def parse_schema_pattern(pattern: str) -> JavaPattern:
    """Return a pattern whose work counts toward the registry's limit; raises InvalidSchema."""
    with pattern_errors_as_invalid_schema():
        return JavaPattern(pattern, count_toward_work_limit)


@contextmanager
def pattern_errors_as_invalid_schema() -> Iterator[None]:
    """Raise InvalidSchema if a pattern in the block is invalid or cannot be matched."""
    try:
        yield
    except RegexError as error:
        raise InvalidSchema(str(error)) from None
