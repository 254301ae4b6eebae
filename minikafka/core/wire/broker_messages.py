"""Messages between brokers, which need no schema as long as they stay in this process.

Loading the schemas of the first messages between brokers would take a sixth of a cluster's start.
"""

from collections.abc import Callable, Mapping
from typing import Any, override

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID


class BrokerMessage:
    """Has the attributes of an entity, with the values of its shape.

    The entity itself is built only if the message is encoded, or if the shape lacks an attribute.

    Args:
        shape: see `shapes`. Its values must not be durations or times.
        build_entity: returns the entity.
    """

    def __init__(self, shape: Mapping[str, object], build_entity: Callable[[], Any]) -> None:
        self._build = build_entity
        for name, value in shape.items():
            self.__dict__[name] = _wrap_field_for_attribute_access(name, value, build_entity)

    @override
    def __repr__(self) -> str:
        return repr(self._build())

    def __getattr__(self, name: str) -> Any:
        # Python calls this only for attributes that the shape lacks.
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self._build(), name)

    def to_encodable_message(self) -> Any:
        """Return the entity, which can be encoded."""
        return self._build()


def _wrap_field_for_attribute_access(name: str, value: object, build_entity: Callable[[], Any]) -> Any:
    if isinstance(value, Mapping):
        return BrokerMessage(value, lambda: getattr(build_entity(), name))
    if isinstance(value, list | tuple):
        return tuple(
            _wrap_item_for_attribute_access(name, index, item, build_entity) for index, item in enumerate(value)
        )
    if name.endswith("error_code") and isinstance(value, int):
        return ErrorCode(value)  # as in an entity, it has a `value`
    return None if value == ZERO_ID else value


def _wrap_item_for_attribute_access(name: str, index: int, item: object, build_entity: Callable[[], Any]) -> Any:
    if isinstance(item, Mapping):
        return BrokerMessage(item, lambda: getattr(build_entity(), name)[index])
    return item
