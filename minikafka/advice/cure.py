"""A cure as a value: the steps that a user takes, and the settings in them."""

from enum import StrEnum

from msgspec import Struct


class Setting(StrEnum):
    """A setting with the value that a cure advises. As a string, it has Kafka's spelling."""

    ACKS_ALL = "acks=all"
    IDEMPOTENCE = "enable.idempotence=true"
    READ_COMMITTED = "isolation.level=read_committed"
    MANUAL_COMMITS = "enable.auto.commit=false"
    EARLIEST = "auto.offset.reset=earliest"
    FIXED_GROUP = "group.id"
    OFFSETS_IN_TRANSACTION = "sendOffsetsToTransaction"
    TWO_IN_SYNC = "min.insync.replicas=2"
    CLEAN_ELECTIONS = "unclean.leader.election.enable=false"


class Timeout(StrEnum):
    """A timeout of a consumer. A step names it by its value, as in `raise {session_timeout}`."""

    SESSION = "session_timeout"
    POLL_INTERVAL = "poll_interval"
    REBALANCE = "rebalance_timeout"


class Step(Struct, frozen=True):
    """One action of a cure.

    Args:
        words: a template for `str.format`. `{settings}` stands for the settings of the step, `{outcome}` for the way in
            which a producer reports the outcome of a write, and `{results_stored}` for a record's results being stored.
            It can also name a `Timeout`, or one of the cure's `values`.
        settings: the step is left out if the program has all of these, or if its client library lacks them.
        then: what joins this step to the next one.
    """

    words: str
    settings: tuple[Setting, ...] = ()
    then: str = "; "


class Cure(Struct, frozen=True):
    """What a user can do against a symptom.

    Args:
        parts: the steps in order. Another cure stands for its own steps, as they apply to the program.
        point: the setting without which the cure is pointless. The cure is left out if the program has that setting,
            or if its client library lacks it.
        otherwise: takes the place of the cure if the program has the setting `point`.
        values: further fields of the templates, such as the name of a group.
        is_option: True if the cure changes an option of minikafka, and not the program.
    """

    parts: tuple[Step | Cure, ...]
    point: Setting | None = None
    otherwise: Cure | None = None
    values: frozendict[str, str] = frozendict()
    is_option: bool = False


def build_cure(
    *parts: str | Step | Cure, point: Setting | None = None, otherwise: Cure | None = None, is_option: bool = False
) -> Cure:
    """Return a cure in which each string is a step without settings."""
    steps = tuple(Step(part) if isinstance(part, str) else part for part in parts)
    return Cure(steps, point, otherwise, is_option=is_option)


def set_step(*settings: Setting, then: str = "; ") -> Step:
    """Return the step that only sets these settings."""
    return Step("set {settings}", settings, then)
