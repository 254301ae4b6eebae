"""The messages of a Protobuf file, and the rule that says which of them the JSON of a record means.

An object whose only key is the full name of a message means that message. Any other value is the
first message of the file, unless it has fields that only one other message has.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from minikafka.schema_registry.protobuf.protobuf_values import has_own_json
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.schema_limits import count_toward_work_limit


class FileMessage(NamedTuple):
    """A message that a record can contain.

    Attributes:
        path: its index in the file, and in each message around it. A record begins with them.
        keys: both spellings of its fields.
    """

    descriptor: Any
    path: tuple[int, ...]
    keys: frozenset[str]


class FileMessages:
    """The messages of a `FileDescriptorProto`, nested ones too.

    Raises:
        ValueError: the file has no message.
    """

    def __init__(self, file: Any, pool: Any) -> None:
        self._prefix = file.package and f"{file.package}."
        self._by_name: dict[str, FileMessage] = {}
        for name, path in _names_and_paths(file.message_type, self._prefix, ()):
            descriptor = pool.FindMessageTypeByName(name)
            keys = [key for field in descriptor.fields for key in (field.name, field.json_name)]
            keys += [f"[{field.full_name}]" for field in pool.FindAllExtensions(descriptor)]
            self._by_name[name] = FileMessage(descriptor, path, frozenset(keys))
        if not self._by_name:
            raise ValueError("the schema has no message")
        self.first = next(iter(self._by_name.values()))
        self.by_path = {message.path: message for message in self._by_name.values()}

    def find(self, name: str) -> FileMessage:
        """Return the message with a name, which can omit the package; raise ValueError if there is none."""
        if message := self._by_name.get(name) or self._by_name.get(self._prefix + name):
            return message
        known = ", ".join(full_name.removeprefix(self._prefix) for full_name in self._by_name)
        raise ValueError(f"the schema has no message {name}; its messages: {known}")

    def choose(self, value: Any, bare_message: FileMessage | None) -> tuple[FileMessage, Any]:
        """Return the message that a value means, and the value without the name of the message.

        Args:
            bare_message: the message of each value that names none, if the user has chosen one.

        Raises:
            SchemaMismatch: the value has the fields of several messages, and not of the first one.
        """
        if self._names_message(value):
            ((name, inner),) = value.items()
            return self._by_name[name], inner
        message, *others = [bare_message] if bare_message else self._possible_messages(value)
        if others:
            name, other = message.descriptor.full_name, others[0].descriptor.full_name
            raise SchemaMismatch(f'$ fits both {name} and {other}; name its message, as in {{"{name}": ...}}')
        return message, value

    def name_if_needed(self, message: FileMessage, value: Any) -> Any:
        """Return a decoded value bare if `choose` finds its message again, or else under the name of the message."""
        if not self._names_message(value) and self._possible_messages(value) == [message]:
            return value
        return {message.descriptor.full_name: value}

    def _names_message(self, value: Any) -> bool:
        return isinstance(value, dict) and len(value) == 1 and next(iter(value)) in self._by_name

    def _possible_messages(self, value: Any) -> list[FileMessage]:
        if not isinstance(value, dict) or value.keys() <= self.first.keys or has_own_json(self.first.descriptor):
            return [self.first]
        count_toward_work_limit(len(self._by_name))
        return [message for message in self._by_name.values() if value.keys() <= message.keys] or [self.first]


def _names_and_paths(messages: Any, outer: str, path: tuple[int, ...]) -> Iterator[tuple[str, tuple[int, ...]]]:
    for index, message in enumerate(messages):
        if not message.options.map_entry:
            yield outer + message.name, (*path, index)
            yield from _names_and_paths(message.nested_type, f"{outer}{message.name}.", (*path, index))
