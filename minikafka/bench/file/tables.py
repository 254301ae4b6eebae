"""Turns the tables of a file into an `Experiment`, and names the line of a wrong value."""

import re
import tomllib
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import msgspec
from msgspec import inspect, structs

from minikafka.bench.experiment import ClusterPlan, ConsumerPlan, Experiment, FaultStep, ProducerPlan, TopicPlan
from minikafka.broker.requests.protocol_names import did_you_mean
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.words import format_list

type KeyPath = tuple[str | int, ...]
"""The keys of tables and the indexes of arrays that lead to a value."""

_LISTED_MAX = 30

FLAT_TABLES = ("config", "client_config", "commands", "env", "expect", "figures")
"""The tables whose keys may have dots."""
_OUTSIDE = ("sweep", "choices", "aliases")
_OF_COMMANDS = {"topic", "name", "command", "env", "start", "stop", "group", "members"}
_OF_LIBRARIES = {*ProducerPlan.__struct_fields__, *ConsumerPlan.__struct_fields__} - _OF_COMMANDS
_WORDS = {
    inspect.BoolType: "true or false",
    inspect.StrType: "a text in quotes",
    inspect.IntType: "a whole number",
    inspect.FloatType: "a number",
    inspect.DictType: "a table",
}


class BadValue(ValueError):
    """A value of the file is wrong.

    Args:
        details: the lines that follow the message.
    """

    def __init__(self, path: KeyPath, message: str, details: Iterable[str] = ()) -> None:
        super().__init__(message)
        self.path = path
        self.details = list(details)


@contextmanager
def attribute_errors_to(path: KeyPath) -> Iterator[None]:
    """Turn the error of a check into a `BadValue` of this key."""
    try:
        yield
    except (ValueError, KafkaError) as error:
        raise BadValue(path, str(error)) from None


def spelling_hint(unknown_word: object, known_words: Iterable[str]) -> str:
    """Return the end of a message: the nearest known word, or else all of them.

    >>> spelling_hint("rat", ["rate", "topic"]), spelling_hint("x", ["rate", "topic"])
    ('; did you mean rate?', '; use rate or topic')
    """
    words = list(known_words)
    choice = f"; use {format_list(words, 'or')}" if 0 < len(words) <= _LISTED_MAX else ""
    return did_you_mean(unknown_word, words) or choice


def find_key_line(text: str, path: KeyPath) -> int | None:
    """Return the line of a key in valid TOML, or that of the nearest table around it.

    `tomllib` keeps no positions. So this looks for the shortest beginning that has the key.

    >>> find_key_line("a = 1\\n[[b]]\\n[[b]]\\nc = [\\n1,\\n]", ("b", 1, "c"))
    4
    """
    lines = text.split("\n")

    def parse_first_lines(count: int) -> tuple[int, dict[str, Any]]:
        """Return `count` and the parsed lines, or 0 and {} if they are not valid TOML."""
        try:
            return count, tomllib.loads("\n".join(lines[:count]))
        except tomllib.TOMLDecodeError:
            return 0, {}

    def count_path_keys_defined_by_line(count: int) -> int:
        whole = (parse_first_lines(line) for line in range(count, len(lines) + 1))
        return _count_existing_path_keys(next(data for length, data in whole if length), path)

    deepest = count_path_keys_defined_by_line(len(lines))
    if not deepest:
        return None
    first = 1 + bisect_left(range(1, len(lines) + 1), deepest, key=count_path_keys_defined_by_line)
    last = next(line for line in range(first, len(lines) + 1) if parse_first_lines(line)[0])
    key = re.compile(rf"(?<![\w.]){re.escape(str(path[deepest - 1]))}\W?\s*=", re.IGNORECASE)
    return next((line for line in range(first, last + 1) if key.search(lines[line - 1])), first)


def _count_existing_path_keys(data: Any, path: KeyPath) -> int:
    """Return how many keys of the path exist. A key with dots may be written without quotes."""
    for done, key in enumerate(path):
        if isinstance(key, int):
            if not isinstance(data, list) or key >= len(data):
                return done
            data = data[key]
            continue
        for part in [key] if isinstance(data, dict) and key in data else key.split("."):
            if not isinstance(data, dict) or part not in data:
                return done
            data = data[part]
    return len(path)


def to_snake_case(word: object) -> str:
    """Return a word in lower case, with underscores for spaces and hyphens."""
    return "_".join(str(word).lower().replace("-", " ").replace("_", " ").split())


def require_table(data: object, path: KeyPath) -> dict[str, Any]:
    """Return a table; raise `BadValue` for another value."""
    if not isinstance(data, dict):
        name = ".".join(key for key in path if isinstance(key, str))
        raise BadValue(path, f"{name} must be a table: write [{name}], and its keys below")
    return data


def flatten_table(table: Mapping[str, Any]) -> dict[str, Any]:
    """Flatten nested tables, which TOML creates for unquoted dotted keys.

    >>> flatten_table({"linger": {"ms": 5}})
    {'linger.ms': 5}
    """
    flattened: dict[str, Any] = {}
    for key, value in table.items():
        inner = flatten_table(value) if isinstance(value, dict) and value else {"": value}
        flattened |= {f"{key}.{name}" if name else key: leaf for name, leaf in inner.items()}
    return flattened


def parse_experiment(data: Mapping[str, Any]) -> Experiment:
    """Return the experiment of a file's tables; raise `BadValue`."""
    parts = ("cluster", "topics", "producers", "consumers", "faults")
    simple = {key: value for key, value in data.items() if key not in (*parts, *_OUTSIDE)}
    experiment = _parse_struct(
        Experiment, simple, (), hidden_keys=("folder", "accepts_virtual"), extra_keys_to_suggest=_OUTSIDE
    )
    experiment.cluster = _parse_struct(ClusterPlan, data.get("cluster", {}), ("cluster",))
    for name, topic in require_table(data.get("topics", {}), ("topics",)).items():
        experiment.topics[name] = _parse_struct(TopicPlan, topic, ("topics", name))
    for path, entry in _array_of_tables(data, "producers"):
        _reject_client_keys_without_effect(entry, path)
        experiment.producers.append(_parse_struct(ProducerPlan, entry, path))
    for path, entry in _array_of_tables(data, "consumers"):
        _reject_client_keys_without_effect(entry, path)
        experiment.consumers.append(_parse_struct(ConsumerPlan, entry, path))
    for path, entry in _array_of_tables(data, "faults"):
        own = {key: entry[key] for key in entry if to_snake_case(key) in FaultStep.__struct_fields__}
        if to_snake_case(entry.get("do")) == "drop_idle" or isinstance(entry.get("after"), bool):
            own.pop("after", None)  # its method has an argument of this name
        step = _parse_struct(FaultStep, own, path, hidden_keys=("arguments",))
        step.arguments = {key: value for key, value in entry.items() if key not in own}
        experiment.faults.append(step)
    return experiment


def convert_value(value: Any, target_type: Any, path: KeyPath) -> Any:
    """Return a value in the type of its key; raise `BadValue`."""
    info = inspect.type_info(target_type)
    types = info.types if isinstance(info, inspect.UnionType) else (info,)
    words = [str(w) for member in types if isinstance(member, inspect.LiteralType) for w in member.values]
    if isinstance(value, str):
        value = next((word for word in words if to_snake_case(word) == to_snake_case(value)), value)
    try:
        return msgspec.convert(value, target_type, strict=False)
    except msgspec.ValidationError:
        if words:
            message = f"{path[-1]} cannot be {value!r}{spelling_hint(value, words)}"
            raise BadValue(path, message) from None
        raise BadValue(path, f"{path[-1]} must be {_describe_type(info)}, not {value!r}") from None


def _array_of_tables(data: Mapping[str, Any], name: str) -> list[tuple[KeyPath, dict[str, Any]]]:
    entries = data.get(name, [])
    if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries):
        raise BadValue((name,), f"{name} must be a list of tables: write [[{name}]] above each")
    return [((name, index), entry) for index, entry in enumerate(entries)]


def _reject_client_keys_without_effect(entry: dict[str, Any], path: KeyPath) -> None:
    has_command = any(to_snake_case(key) == "command" for key in entry)
    for key in entry:
        if has_command and to_snake_case(key) in _OF_LIBRARIES:
            raise BadValue((*path, key), f"{key} has no effect on a command: remove one of both")
        if not has_command and to_snake_case(key) == "env":
            raise BadValue((*path, key), "env has an effect only on a command: remove it")


def _parse_struct[S: msgspec.Struct](
    target_type: type[S],
    data: object,
    path: KeyPath,
    hidden_keys: Iterable[str] = (),
    extra_keys_to_suggest: Iterable[str] = (),
) -> S:
    fields = {field.name: field for field in structs.fields(target_type) if field.name not in hidden_keys}
    values = {}
    for key, value in require_table(data, path).items():
        field = fields.get(to_snake_case(key))
        at = (*path, key)
        if field is None:
            raise BadValue(at, f"there is no key {key!r} here{spelling_hint(key, [*fields, *extra_keys_to_suggest])}")
        if field.name in FLAT_TABLES:
            value_type = field.type.__args__[1]
            values[field.name] = {
                name: convert_value(_coerce_number_to_text(item, value_type), value_type, (*at, name))
                for name, item in flatten_table(require_table(value, at)).items()
            }
        else:
            values[field.name] = convert_value(value, field.type, at)
    for field in fields.values():
        if field.required and field.name not in values:
            raise BadValue(path, f'this entry of {path[0]} needs a line {field.name} = "…"')
    return target_type(**values)


def _coerce_number_to_text(value: object, target_type: object) -> object:
    """Let a number stand for its text, as in `env = { PORT = 80 }`."""
    return str(value) if target_type is str and type(value) in (int, float) else value


def _describe_type(info: inspect.Type) -> str:
    if isinstance(info, inspect.UnionType):
        types = (member for member in info.types if not isinstance(member, inspect.NoneType))
        return format_list(map(_describe_type, types), "or")
    if isinstance(info, inspect.TupleType) or getattr(info, "max_length", None) == 2:
        return "two such numbers in [ ]"
    if isinstance(info, inspect.ListType | inspect.VarTupleType):
        return f"a list in [ ] of which each item is {_describe_type(info.item_type)}"
    words = _WORDS.get(type(info), "another value")
    if isinstance(info, inspect.IntType | inspect.FloatType) and info.le is not None:
        least = f"from {info.ge:,} to" if info.gt is None else f"above {info.gt} and at most"
        return f"{words} {least} {info.le:,}"
    return words
