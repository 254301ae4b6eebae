"""A fault of single requests. Its HTTP body, its command and its step in an experiment are derived from its fields."""

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field, fields
from functools import cache
from typing import Any, NamedTuple, get_args

from minikafka.faults.fault import argument_descriptions

ACTIONS = ("error", "drop", "delay", "hold", "throttle")


class Unit(NamedTuple):
    """The unit that an option has in HTTP and on the command line, where it ends the option's name.

    Args:
        factor: converts Python's value to this unit.
    """

    suffix: str
    factor: int
    most: int


_MS = Unit("_ms", 1_000, 3_600_000)
_PERCENT = Unit("_percent", 100, 100)


def _option(**metadata: object) -> Any:
    return field(default=None, metadata=metadata)


@dataclass(frozen=True, repr=False)
class RequestFault:
    """Makes matching client requests fail, wait or lose their response.

    A rule has exactly one of the actions `error`, `drop`, `delay`, `hold` and `throttle`. The
    action happens before the request takes effect, unless you pass `after=True`. Times are in
    seconds, and a chance is above 0 and at most 1.

    If a rule names a topic, partition or group, only that part of a request gets the error. The
    other parts take effect and get their normal response. Topics, partitions, groups and clients
    need not exist yet.

    Args:
        api: name or key of the API, such as Produce. Without it, the rule matches every API.
        error: respond with this error, given by its name or number, for example NOT_LEADER_OR_FOLLOWER.
        drop: close the connection instead of responding.
        delay: delay the request by this time.
        hold: delay the request until the fault is removed.
        throttle: throttle the client for this time. The broker reads nothing more from the connection
            meanwhile, as Kafka does (KIP-219).
        after: let the broker carry out the request first, and apply the fault only to its response.
        topic: apply the fault only to requests for this topic.
        partition: apply the fault only to requests for this partition.
        broker: apply the fault only to requests to this broker, which must exist.
        group: apply the fault only to requests for this group.
        client_id: affect only clients with this client.id.
        transactional_id: affect only producers with this transactional.id.
        times: number of requests to affect. The default is all, or one if you give `nth`.
        nth: start with the nth matching request, counting from 1.
        chance: the chance that a matching request is affected. The cluster's seed determines which ones are.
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
    delay: float | None = _option(unit=_MS)
    hold: bool = False
    throttle: float | None = _option(unit=_MS)
    after: bool = False
    topic: str | None = None
    partition: int | None = _option(least=0)
    broker: int | None = _option(least=0)
    group: str | None = None
    client_id: str | None = None
    transactional_id: str | None = None
    times: int | None = _option(least=1)
    nth: int | None = _option(least=1)
    chance: float | None = _option(unit=_PERCENT)
    when: Callable[[], bool] | None = None

    def __post_init__(self) -> None:
        """Check the arguments that need no knowledge of Kafka's protocol."""
        require_one_action({name: getattr(self, name) for name in ACTIONS})
        for option in rule_options():
            value = getattr(self, option.name)
            if value is not None and option.least is not None and value < option.least:
                raise ValueError(f"{option.name} must be a whole number of at least {option.least}, not {value!r}")
            if value is not None and option.unit is _MS and not value > 0:
                raise ValueError(f"{option.name} must be above 0 seconds, not {value}")
        if self.chance is not None and not 0 < self.chance <= 1:
            raise ValueError(f"chance must be above 0 and at most 1, not {self.chance}")
        if self.throttle is not None and self.after:
            raise ValueError("a throttled request always takes effect: leave out `after`")


class RuleOption(NamedTuple):
    """A field of `RequestFault`, as routes, commands and experiments offer it.

    Args:
        annotation: the type of the field, of which `kind` is the first member.
        least: the lowest value of a whole number.
    """

    name: str
    annotation: Any
    kind: type
    default: bool | None
    text: str
    unit: Unit | None = None
    least: int | None = None

    @property
    def name_with_unit(self) -> str:
        """Its name in HTTP and on the command line."""
        return self.name + ("" if self.unit is None else self.unit.suffix)


@cache
def rule_options() -> tuple[RuleOption, ...]:
    """Return the fields of `RequestFault` but for `when`, which only Python can give."""
    texts = argument_descriptions(RequestFault)
    declared: list[Any] = [each for each in fields(RequestFault) if each.name != "when"]
    return tuple(
        RuleOption(
            each.name, each.type, (*get_args(each.type), each.type)[0], each.default, texts[each.name], **each.metadata
        )
        for each in declared
    )


def is_given(value: object) -> bool:
    """Return True if an option differs from its default."""
    return value is not None and value is not False


def require_one_action(actions: Mapping[str, object]) -> None:
    """Raise `ValueError` unless exactly one of the actions is given. They have the names of the caller's interface."""
    given = [name for name, value in actions.items() if is_given(value)]
    if len(given) != 1:
        raise ValueError(f"a rule needs one of {', '.join(actions)}, not {' and '.join(given) or 'none'}")
