"""The limits of size, nesting and work that keep the time for any schema bounded.

Parsers and comparisons count their steps with `count_toward_work_limit`. The count does not depend on the speed of
the machine, so a schema gets the same verdict everywhere.

Types refer to each other by name, so a small schema can have cycles, long chains, and exponentially
many paths to one type. `collect_nested_incompatibilities` therefore visits each pair of types once, without recursion.
"""

from collections.abc import Callable, Generator, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple

import msgspec

from minikafka.schema_registry.parsed_schema import InvalidSchema

SCHEMA_BYTES_MAX = 1 << 20
"""The limit of a schema's text. A record of `_schemas` has about the same limit."""
REFERENCED_BYTES_MAX = 2 << 20
"""The limit of all texts that one schema refers to."""
LEVELS_MAX = 200
"""The limit of types inside types, of references that lead to references, and of the nesting of a record."""
_JSON_LEVELS_MAX = 3 * LEVELS_MAX + 10  # a record of Avro has three levels
STEPS_MAX = 4_000_000
"""The limit of work to parse one schema, or to compare two. A step takes about a microsecond."""
_STEPS_BETWEEN_PAUSES = 500


class _Count:
    """The steps of one block. It is a class, because a generator would cost as much as decoding a small record."""

    __slots__ = ("_token", "left", "next_pause")

    def __enter__(self) -> None:
        self.left = self.next_pause = STEPS_MAX
        self._token = _COUNT.set(self)

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        _COUNT.reset(self._token)
        if isinstance(error, RecursionError):
            raise InvalidSchema("the schema is nested too deeply for Python's stack") from None


_COUNT: ContextVar[_Count | None] = ContextVar("count", default=None)
_PAUSE: ContextVar[Callable[[], None] | None] = ContextVar("pause", default=None)


def enforce_work_limit() -> AbstractContextManager[None]:
    """Allow `STEPS_MAX` steps in the block. Steps outside of such a block are not counted."""
    return _Count()


@contextmanager
def pause_periodically_during_work(pause: Callable[[], None]) -> Iterator[None]:
    """Call `pause` between the counted steps of the block, about twice in a millisecond."""
    token = _PAUSE.set(pause)
    try:
        yield
    finally:
        _PAUSE.reset(token)


def count_toward_work_limit(steps: int = 1) -> None:
    """Count steps of work.

    Raises:
        InvalidSchema: the limit is exceeded.
    """
    count = _COUNT.get()
    if count is None:
        return
    count.left -= steps
    if count.left < 0:
        raise InvalidSchema(
            f"the schema needs more than {STEPS_MAX:,} steps of work, the limit of this "
            "registry: split its largest union, or simplify its patterns"
        )
    if count.left < count.next_pause:
        count.next_pause = count.left - _STEPS_BETWEEN_PAUSES
        if (pause := _PAUSE.get()) is not None:
            pause()


def check_depth(levels: int, limit: int = LEVELS_MAX) -> None:
    """Raise InvalidSchema if a schema is nested deeper than the limit."""
    if levels > limit:
        raise InvalidSchema(f"the schema is nested more than {limit} levels deep")


def parse_json(text: str) -> Any:
    """Return the value of a JSON text.

    Raises:
        InvalidSchema: the text is not JSON, or is nested too deeply.
    """
    try:
        value = msgspec.json.decode(text)
    except msgspec.DecodeError as error:
        raise InvalidSchema(f"this is not JSON: {error}") from None
    except RecursionError:
        raise InvalidSchema(f"this is not JSON with at most {_JSON_LEVELS_MAX} levels of nesting") from None
    level = [value]
    depth = 0
    while level:
        depth += 1
        check_depth(depth, _JSON_LEVELS_MAX)
        inner: list[Any] = []
        for node in level:
            count_toward_work_limit()
            if isinstance(node, dict | list):
                inner += node.values() if isinstance(node, dict) else node
        level = inner
    return value


PROBLEMS_MAX = 100
"""The limit of problems that one pair of types reports."""
PATH_LENGTH_MAX = 1_000


class SchemaChange(NamedTuple):
    """A change of a JSON or Protobuf schema that breaks the reading of older data.

    Attributes:
        kind: its name in Confluent Schema Registry.
        path: the place in the schema; in Protobuf, names of messages and the number of the field.
    """

    kind: str
    path: str


class TypePair(NamedTuple):
    """Two types to compare. They are identified as objects, so they must outlive the comparison.

    Attributes:
        context: an argument for the comparison that does not change its verdict.
    """

    one: Any
    other: Any
    context: Any = None


type IncompatibilitySearch = Generator[Any, Any]
"""The comparison of one pair. It yields its problems.

For the problems of inner types it yields a `TypePair`, and receives their list.
"""


def collect_nested_incompatibilities(
    compare: Callable[[TypePair], IncompatibilitySearch], root_pair: TypePair
) -> list[Any]:
    """Return the problems of a pair. A cycle back to a pair adds no problem."""
    no_problems: list[Any] = []
    problems_by_pair = {_pair_identity_key(root_pair): no_problems}
    stack: list[tuple[TypePair, IncompatibilitySearch, list[Any]]] = [(root_pair, compare(root_pair), [])]
    answer: list[Any] | None = None
    while stack:
        count_toward_work_limit(2)
        pair, steps, problems = stack[-1]
        try:
            step = steps.send(answer) if len(problems) < PROBLEMS_MAX else None
        except StopIteration:
            step = None
        if step is None:
            answer = problems_by_pair[_pair_identity_key(pair)] = problems or no_problems
            stack.pop()
        elif not isinstance(step, TypePair):
            problems.append(step)
            answer = None
        elif (answer := problems_by_pair.get(key := _pair_identity_key(step))) is None:
            count_toward_work_limit(10)
            problems_by_pair[key] = no_problems
            stack.append((step, compare(step), []))
    return answer or []


def _pair_identity_key(pair: TypePair) -> int:
    """Return a number, which Python's collector does not have to visit as it does a tuple."""
    return id(pair.one) << 64 | id(pair.other)
