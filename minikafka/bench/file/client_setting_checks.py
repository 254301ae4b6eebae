"""Checks the `config` of all clients together, so that one refusal is enough for settings that were pasted."""

from collections.abc import Collection, Iterator
from typing import get_args

from msgspec.structs import replace

from minikafka.bench.clients.client_configs import (
    LIBRDKAFKA_NAMES,
    UnknownSetting,
    check_library_accepts_setting,
    is_library_installed,
    setting_names_of,
    to_dotted_setting_name,
)
from minikafka.bench.experiment import ClientName, ClientPlan, ClusterPlan, Experiment, ProducerPlan
from minikafka.bench.file.tables import BadValue, KeyPath
from minikafka.core.base.extras import install_instruction
from minikafka.core.base.words import format_list

SYNONYMS = (
    ("acks", "request.required.acks"),
    ("batch.size", "max.batch.size"),
    ("compression.type", "compression.codec"),
    ("delivery.timeout.ms", "message.timeout.ms"),
    ("linger.ms", "queue.buffering.max.ms"),
    ("max.in.flight.requests.per.connection", "max.in.flight"),
    ("retries", "message.send.max.retries"),
    ("send.buffer.bytes", "socket.send.buffer.bytes"),
    ("receive.buffer.bytes", "socket.receive.buffer.bytes"),
    ("fetch.max.wait.ms", "fetch.wait.max.ms"),
    ("max.partition.fetch.bytes", "fetch.message.max.bytes"),
)
"""The names that libraries have for the same setting."""
_OF_LOGINS = ("security.protocol", "sasl.", "ssl.")
_OF_SERIALIZERS = ("serializer", "serializer.class", "schema.registry.url")
_OF_CONSUMERS = (
    "auto.commit.",
    "auto.offset.",
    "enable.auto.",
    "fetch.",
    "group.",
    "heartbeat.",
    "isolation.level",
    "max.partition.fetch.",
    "max.poll.",
    "partition.assignment.",
    "session.timeout.",
)
"""librdkafka's producer would accept these, and ignore them."""


class _ForeignSetting(ValueError):
    """A setting has no place in an experiment, with any library. The message can follow "because"."""


def check_client_settings(experiment: Experiment, *, is_virtual: bool) -> None:
    """Raise one `BadValue` for all settings that the clients cannot use, with a line for each."""
    paths: list[KeyPath] = []
    lines: list[str] = []
    only_problem = ""
    for kind in ("producers", "consumers"):
        for index, plan in enumerate(getattr(experiment, kind)):
            if problems := _find_problems(plan, experiment.cluster):
                paths.append((kind, index, "config", next(iter(problems))))
                texts = [_describe(plan, name, error) for name, error in problems.items()]
                only_problem = f"in the config of {plan.name}, {texts[0]}"
                lines.append(f"{'In' if lines else 'in'} the config of {plan.name}:")
                lines += [f"  - {text}" for text in texts]
                lines += [f"  {each}" for each in _describe_other_clients(plan, problems, is_virtual)]
    if len(lines) == 2:  # a single setting needs no list
        lines = [only_problem]
    if lines:
        raise BadValue(paths[0], lines[0], lines[1:])


def _find_problems(plan: ClientPlan, cluster: ClusterPlan) -> dict[str, ValueError]:
    """Return the error of each setting that cannot be used, by its name in the file."""
    has_logins = cluster.security is not None or cluster.bootstrap_servers is not None
    problems: dict[str, ValueError] = {}
    for name, value in plan.config.items():
        dotted = to_dotted_setting_name(name)
        is_plaintext = (dotted, str(value).upper()) == ("security.protocol", "PLAINTEXT")
        if dotted.startswith(_OF_LOGINS) and not has_logins and not is_plaintext:
            problems[name] = _ForeignSetting("the cluster has no TLS or SASL without security in [cluster]")
        elif dotted.endswith(_OF_SERIALIZERS):
            problems[name] = _ForeignSetting("the experiment's records are plain bytes")
        elif dotted.startswith(_OF_CONSUMERS) and isinstance(plan, ProducerPlan):
            problems[name] = _ForeignSetting("a producer does not consume")
        elif error := _error_of(plan, name):
            problems[name] = error
    return problems


def _error_of(plan: ClientPlan, name: str) -> ValueError | None:
    try:
        check_library_accepts_setting(plan, name)
    except ValueError as error:
        return error
    return None


def _describe(plan: ClientPlan, name: str, error: ValueError) -> str:
    """Return the fix for one setting, as a clause."""
    if isinstance(error, _ForeignSetting):
        return f"remove {name}, because {error}"
    if not isinstance(error, UnknownSetting):
        return str(error)
    if synonym := _synonym_of(plan, name):
        is_given = synonym in map(to_dotted_setting_name, plan.config)
        return f"remove {name}, which repeats {synonym}" if is_given else f"rename {name} to {synonym}"
    if meant := _corrected_spelling(plan, name):
        return f"{plan.client} has no setting {name!r}; did you mean {meant}?"
    return f"remove {name}, because {plan.client} has no such setting"


def _synonym_of(plan: ClientPlan, name: str) -> str | None:
    """Return the name under which a client accepts a setting with its value."""
    synonyms = (other for names in SYNONYMS if to_dotted_setting_name(name) in names for other in names)
    return next(
        (other for other in synonyms if not _error_of(replace(plan, config={other: plan.config[name]}), other)), None
    )


def _corrected_spelling(plan: ClientPlan, name: str) -> str | None:
    """Return a known name that differs by one slip of the finger. A name that is merely similar has another meaning."""
    return next((known for known in setting_names_of(plan) if _is_one_edit(to_dotted_setting_name(name), known)), None)


def _is_one_edit(typed: str, known: str) -> bool:
    """Return True if one letter was added, left out, replaced, or swapped with the next.

    >>> [_is_one_edit(typed, "linger.ms") for typed in ("lingr.ms", "linger.mss", "lniger.ms", "longer.s")]
    [True, True, True, False]
    """
    at = next((index for index, (a, b) in enumerate(zip(typed, known, strict=False)) if a != b), None)
    if at is None:
        return abs(len(typed) - len(known)) == 1
    is_swap = typed[at : at + 2] == known[at : at + 2][::-1] and typed[at + 2 :] == known[at + 2 :]
    return is_swap or known[at + 1 :] in (typed[at:], typed[at + 1 :]) or known[at:] == typed[at + 1 :]


def _describe_other_clients(plan: ClientPlan, problems: dict[str, ValueError], is_virtual: bool) -> Iterator[str]:
    """Yield a sentence for each other client that knows some of the unknown settings, with all that it needs."""
    unknown = [name for name, error in problems.items() if isinstance(error, UnknownSetting)]
    for client in get_args(ClientName):
        other = replace(plan, client=client)
        refused = [name for name in plan.config if name not in problems or isinstance(problems[name], UnknownSetting)]
        refused = _refused_by(other, refused)
        known = [name for name in unknown if name not in refused]
        if not all(_synonym_of(plan, name) for name in known):
            steps = [f'set client = "{client}"']
            steps += ["run without --virtual"] if is_virtual else []
            steps += (
                _describe_replacements(other, refused)
                if is_library_installed(client)
                else [install_instruction(client)]
            )
            yield f"Or keep {format_list(known)}, which {client} knows: {format_list(steps)}."


def _refused_by(plan: ClientPlan, names: Collection[str]) -> list[str]:
    if is_library_installed(plan.client):
        return [name for name in names if _error_of(plan, name)]
    known = LIBRDKAFKA_NAMES if plan.client == "confluent-kafka" else ()
    return [name for name in names if to_dotted_setting_name(name) not in known]


def _describe_replacements(plan: ClientPlan, names: Collection[str]) -> list[str]:
    synonyms = {name: _synonym_of(plan, name) for name in names}
    removed = [name for name in names if synonyms[name] is None]
    renamed = [f"rename {name} to {synonym}" for name, synonym in synonyms.items() if synonym is not None]
    return [*renamed, f"remove {format_list(removed)}"] if removed else renamed
