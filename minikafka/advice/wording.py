"""Fits a cure to a program, and writes it in English. This is the last step, so nothing reads its result again."""

from collections.abc import Iterator, Mapping

from msgspec import Struct
from msgspec.structs import replace

from minikafka.advice import cures
from minikafka.advice.cure import Cure, Setting, Step, Timeout, build_cure
from minikafka.advice.profiles import UNKNOWN_CLIENT, ClientProfile
from minikafka.core.base.words import format_list

_TIMEOUTS = frozendict(
    {
        Timeout.SESSION: "session.timeout.ms",
        Timeout.POLL_INTERVAL: "max.poll.interval.ms",
        Timeout.REBALANCE: "max.poll.interval.ms",
    }
)
_OUTSIDE_KAFKA = frozendict[Cure, Cure | None](
    {
        cures.TRANSACTION: None,
        cures.PRODUCER_RETRIES: build_cure(
            "make the write idempotent, for example with the id of the record as a unique key"
        ),
        cures.FLUSH: build_cure(
            "before the program ends, finish the running writes, and then commit only the records whose results are stored"
        ),
    }
)
"""The replacements if the results are not in Kafka. They take precedence over those of the library."""
_NEW_PROTOCOL = frozendict[Cure, Cure | None](
    {
        cures.RAISE_SESSION_TIMEOUT: build_cure(
            "raise the broker config group.consumer.session.timeout.ms, "
            "and keep group.consumer.max.session.timeout.ms at least as long"
        ),
        cures.LOWER_SESSION_TIMEOUT: build_cure(
            "lower the broker configs group.consumer.session.timeout.ms and group.consumer.min.session.timeout.ms, "
            "so that the group replaces a dead member sooner"
        ),
    }
)
"""With `group.protocol=consumer`, the broker sets the session timeout, and a client refuses to start with one (KIP-848)."""


class Program(Struct, frozen=True):
    """What a tool knows about the program that gets a cure.

    Args:
        client: the profile of its client library.
        in_use: the settings that it is known to have. No cure advises them.
        is_client_guessed: True if only a client id suggests the library. A cure then has both names of a setting.
        has_new_protocol: True if its group uses `group.protocol=consumer`.
        has_topics: False if its results are not in Kafka, so that no transaction covers them.
        has_several_results: True if one record has more than one result.
    """

    client: ClientProfile = UNKNOWN_CLIENT
    in_use: frozenset[Setting] = frozenset()
    is_client_guessed: bool = False
    has_new_protocol: bool = False
    has_topics: bool = True
    has_several_results: bool = False


ANY_PROGRAM = Program()
"""A program about which nothing is known. Its cures have Kafka's names for the settings."""


def fit_cure(cure: Cure, program: Program) -> Cure | None:
    """Return the steps of a cure that apply to a program, each with the settings that it must name; None if none apply."""
    client = program.client
    replacements = dict(client.replacements)
    replacements |= _NEW_PROTOCOL if program.has_new_protocol else {}
    replacements |= {} if program.has_topics else _OUTSIDE_KAFKA
    steps = list(_fit_steps(cure, program, replacements))
    if client.upgrade is not None and any(not client.after_upgrade.isdisjoint(step.settings) for step in steps):
        steps.insert(0, client.upgrade)
    return Cure(tuple(steps), values=cure.values, is_option=cure.is_option) if steps else None


def _fit_steps(cure: Cure, program: Program, replacements: Mapping[Cure, Cure | None]) -> Iterator[Step]:
    if cure in replacements:
        if (replacement := replacements[cure]) is not None:
            others = {original: each for original, each in replacements.items() if original != cure}
            yield from _fit_steps(replacement, program, others)
    elif cure.point in program.in_use:
        if cure.otherwise is not None:
            yield from _fit_steps(cure.otherwise, program, replacements)
    elif cure.point not in program.client.lacks:
        for part in cure.parts:
            if isinstance(part, Cure):
                yield from _fit_steps(part, program, replacements)
            elif (settings := _missing_settings(part, program)) or not part.settings:
                yield replace(part, settings=settings)


def _missing_settings(step: Step, program: Program) -> tuple[Setting, ...]:
    """Return the settings of a step that the program can have and does not, with those that they need."""
    known = program.in_use | program.client.lacks
    wanted = [each for each in step.settings if each not in known]
    needed = [*program.client.needs.get(each, ()) for each in wanted]
    return tuple(each for each in dict.fromkeys([*wanted, *needed]) if each not in known)


def write_cure(cure: Cure, program: Program = ANY_PROGRAM) -> str:
    """Return a cure as a clause in the imperative; empty if it does not apply to the program.

    >>> from minikafka.advice.profiles import AIOKAFKA
    >>> write_cure(cures.IDEMPOTENCE, Program(AIOKAFKA))
    'set enable_idempotence=True and acks="all"'
    >>> write_cure(cures.IDEMPOTENCE, Program(AIOKAFKA, frozenset({Setting.ACKS_ALL}), is_client_guessed=True))
    'set enable.idempotence=true (in this client, enable_idempotence=True)'
    """
    if (fitted := fit_cure(cure, program)) is None:
        return ""
    results = "all results of the record are" if program.has_several_results else "the result is"
    fields = {
        **{timeout.value: spell(timeout, program) for timeout in Timeout},
        "outcome": (program.client if program.has_topics else UNKNOWN_CLIENT).outcome,
        "results_stored": f"{results} stored",
        **fitted.values,
    }
    pieces: list[str] = []
    for step in fitted.parts:
        assert isinstance(step, Step), "a fitted cure contains no other cure"
        settings = format_list(spell(each, program) for each in step.settings) if step.settings else ""
        pieces += [step.words.format(settings=settings, **fields), step.then]
    return "".join(pieces[:-1])


def write_cure_sentence(cure: Cure, program: Program = ANY_PROGRAM) -> str:
    """Return a cure with a capital letter and without a full stop, which a reader might copy with a command."""
    clause = write_cure(cure, program)
    return clause[:1].upper() + clause[1:]


def spell(name: Setting | Timeout, program: Program) -> str:
    """Return a setting or the name of a timeout as the program's library spells it."""
    kafkas = _TIMEOUTS[name] if isinstance(name, Timeout) else name.value
    own = program.client.spelling.get(name, kafkas)
    return f"{kafkas} (in this client, {own})" if program.is_client_guessed and own != kafkas else own
