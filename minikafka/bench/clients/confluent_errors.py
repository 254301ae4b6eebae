"""Makes the errors of confluent-kafka catchable as exceptions."""

from collections.abc import Callable
from typing import Any

lazy import confluent_kafka


class ConfluentClient:
    """A producer or a consumer whose methods raise only subclasses of `Exception`.

    After a fatal error, a call that serves callbacks, such as `poll` or `flush`, can raise a bare
    `KafkaError`. That class has no base class, so not even `except BaseException` catches it.
    """

    def __init__(self, client: Any) -> None:
        self._client = client

    def __getattr__(self, name: str) -> Callable[..., Any]:
        method = getattr(self._client, name)

        def call(*arguments: object, **keywords: object) -> Any:
            try:
                return method(*arguments, **keywords)
            except confluent_kafka.KafkaError as error:  # type: ignore[misc]
                failure = confluent_kafka.KafkaException(error)
            raise failure

        # `produce` serves no callbacks, and is called for each record.
        setattr(self, name, method if name == "produce" else call)
        return getattr(self, name)  # type: ignore[no-any-return]
