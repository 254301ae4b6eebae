"""FaultRule: a request fault whose API and error are known to Kafka's protocol."""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import override

from minikafka.broker.requests.protocol_names import parse_api_key, parse_error_code
from minikafka.broker.requests.request_parts import ResourceRef, can_name
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from minikafka.faults.requests import RequestFault, is_given

_PARTS = ("topic", "partition", "group", "transactional_id")
OPEN_ENDED = (ApiKey.METADATA, ApiKey.OFFSET_FETCH, ApiKey.DESCRIBE_TOPIC_PARTITIONS)
"""The APIs whose responses can have topics and partitions that the request does not name."""


@with_argument_type_checks
@dataclass(frozen=True, repr=False)
class FaultRule(RequestFault):  # noqa: D101 - users know only this name
    __doc__ = RequestFault.__doc__

    key: ApiKey | None = field(init=False, compare=False, default=None)
    code: ErrorCode | None = field(init=False, compare=False, default=None)

    @override
    def __post_init__(self) -> None:
        """Check the arguments, and look up the API and the error."""
        super().__post_init__()
        if self.api is not None:
            object.__setattr__(self, "key", key := parse_api_key(self.api))
            self._check_parts(key)
        if self.error is not None:
            object.__setattr__(self, "code", parse_error_code(self.error))

    def _check_parts(self, api: ApiKey) -> None:
        for part in _PARTS:
            if getattr(self, part) is None or (part == "partition" and api in OPEN_ENDED) or can_name(api, part):
                continue
            name, word = api.pascal_case_name, part.replace("_", " ")
            raise ValueError(
                f"{name} requests name no {word}, so this fault could never hit; leave out the {word}, "
                "or select the requests by their client id"
            )

    @property
    def names_place(self) -> bool:
        """True if the rule is limited to a topic or partition."""
        return self.topic is not None or self.partition is not None

    @property
    def names_part(self) -> bool:
        """True if the rule is limited to a topic, partition, group or transactional id."""
        return self.names_place or self.group is not None or self.transactional_id is not None

    def wants(self, part: ResourceRef) -> bool:
        """Return True if the rule applies to this part of a request."""
        return (
            self.topic in (None, part.topic)
            and self.partition in (None, part.partition)
            and self.group in (None, part.group)
            and self.transactional_id in (None, part.transactional_id)
        )

    @override
    def __repr__(self) -> str:
        """Return the rule as it is written, without the arguments that are not given."""
        return self.format_call("FaultRule")

    def format_call(self, function: str, implied: Collection[str] = ()) -> str:
        """Return the call of a function that adds this rule, without the arguments that the function implies."""
        shown = [repr(self.key.pascal_case_name)] if self.key is not None else []
        if self.code is not None:
            shown.append(f"error={self.code.name!r}")
        for name in self.__dataclass_fields__:
            value = getattr(self, name)
            if name not in ("api", "error", "key", "code", *implied) and is_given(value):
                shown.append(f"{name}={value!r}")
        return f"{function}({', '.join(shown)})"
