"""FaultRule: which requests of clients go wrong, how, and how often."""

from collections.abc import Callable, Collection
from dataclasses import KW_ONLY, dataclass, field
from typing import override

from minikafka.broker.requests.protocol_names import parse_api_key, parse_error_code
from minikafka.broker.requests.request_parts import ResourceRef, can_name
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey

_ACTIONS = ("error", "drop", "delay", "hold", "throttle")
_PARTS = ("topic", "partition", "group", "transactional_id")
OPEN_ENDED = (ApiKey.METADATA, ApiKey.OFFSET_FETCH, ApiKey.DESCRIBE_TOPIC_PARTITIONS)
"""The APIs whose responses can have topics and partitions that the request does not name."""


@with_argument_type_checks
@dataclass(frozen=True, repr=False)
class FaultRule:
    """Makes matching client requests fail, wait or lose their response.

    A rule has exactly one of the actions `error`, `drop`, `delay`, `hold` and `throttle`. The
    action happens before the request takes effect, unless you pass `after=True`.

    If a rule names a topic, partition or group, only that part of a request gets the error. The
    other parts take effect and get their normal response.

    Args:
        api: name or key of the API, such as "Produce"; None matches every API.
        error: name or number of the error code in the response.
        drop: close the connection instead of responding.
        delay: seconds to wait.
        hold: wait until the rule is removed.
        throttle: seconds of `throttle_time_ms` in the response. The broker reads nothing more
            from the connection during this time, as Kafka does (KIP-219).
        after: let the request take effect first.
        topic: name of the topic. Topics, partitions, groups and clients need not exist yet.
        partition: number of the partition.
        broker: id of the broker that gets the request; it must exist.
        group: group id.
        client_id: the client's `client.id`.
        transactional_id: the producer's `transactional.id`.
        times: how many requests the rule affects. The default is all, or one if `nth` is given.
        nth: start with the nth matching request, counting from 1.
        chance: probability that a matching request fails, from 0 to 1. The cluster's seed
            determines which requests fail.
        when: called for each matching request; the rule does not fire if it returns False.
            It runs on the cluster's event loop, so it must not wait.

    Raises:
        TypeError: an argument has the wrong type.
        ValueError: an API or error does not exist, or an argument is out of range. Also if the rule could
            never match, such as one for "Fetch" with a `group`, because a Fetch request names no group.
    """

    api: str | int | None = None
    _: KW_ONLY
    error: str | int | None = None
    drop: bool = False
    delay: float | None = None
    hold: bool = False
    throttle: float | None = None
    after: bool = False
    topic: str | None = None
    partition: int | None = None
    broker: int | None = None
    group: str | None = None
    client_id: str | None = None
    transactional_id: str | None = None
    times: int | None = None
    nth: int | None = None
    chance: float | None = None
    when: Callable[[], bool] | None = None
    key: ApiKey | None = field(init=False, compare=False, default=None)
    code: ErrorCode | None = field(init=False, compare=False, default=None)

    def __post_init__(self) -> None:
        """Check the arguments, and look up the API and the error."""
        given = [name for name in _ACTIONS if _is_option_set(getattr(self, name))]
        if len(given) != 1:
            actions = " and ".join(given) or "none"
            raise ValueError(f"a rule needs one of {', '.join(_ACTIONS)}, not {actions}")
        for name in ("delay", "throttle"):
            _check_above_zero(name, getattr(self, name))
        for name in ("times", "nth"):
            _check_integer(name, getattr(self, name), 1)
        _check_integer("partition", self.partition, 0)
        if self.chance is not None and not 0 < self.chance <= 1:
            raise ValueError(f"chance must be above 0 and at most 1, not {self.chance}")
        if self.throttle is not None and self.after:
            raise ValueError("a throttled request always takes effect: leave out `after`")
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
            if name not in ("api", "error", "key", "code", *implied) and _is_option_set(value):
                shown.append(f"{name}={value!r}")
        return f"{function}({', '.join(shown)})"


def _is_option_set(value: object) -> bool:
    return value is not None and value is not False


def _check_above_zero(name: str, value: float | None) -> None:
    if value is not None and not value > 0:
        raise ValueError(f"{name} must be above 0 seconds, not {value}")


def _check_integer(name: str, value: object, minimum: int) -> None:
    if value is not None and (not isinstance(value, int) or value < minimum):
        raise ValueError(f"{name} must be a whole number of at least {minimum}, not {value!r}")
