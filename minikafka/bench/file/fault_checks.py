"""Checks the entries of `[[faults]]`, and puts their arguments into one form."""

from collections.abc import Mapping, Sequence
from typing import Any

from msgspec import structs

from minikafka.bench.clients.client_configs import initial_member_client_ids, is_transactional, transactional_id_of
from minikafka.bench.experiment import Experiment, FaultStep
from minikafka.bench.fault_kinds import (
    BROKER_ARGUMENTS,
    CLIENT_FAULTS,
    FAULT_KINDS,
    REQUEST_FAULTS,
    ROLES,
    SIDES,
    ClusterCall,
    fault_class_for,
    parse_broker_role,
    repair_action_for_fault,
    targets_client,
)
from minikafka.bench.file.config_checks import check_config_change
from minikafka.bench.file.tables import (
    BadValue,
    KeyPath,
    attribute_errors_to,
    convert_value,
    flatten_table,
    require_table,
    spelling_hint,
    to_snake_case,
)
from minikafka.cluster.cluster_config import first_broker_id
from minikafka.core.base.placeholders import reject_unknown_placeholders
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import CLIENTS
lazy from minikafka.broker.requests.fault_rule import FaultRule

_OWN_KEYS = [name for name in FaultStep.__struct_fields__ if name != "arguments"]
_BY_PROTOCOL = ("wait", "join", "move_leader", "elect_leader", "move_coordinator", "reassign", "set_config")
"""The steps that work on every cluster."""
_ALIASES = {"kill": "crash"}
_SYNONYMS = {"shutdown": "stop", "freeze": "pause", "cut": "isolate"}
_NEEDS = {"rotate_certificate": "security"}
_SEVERAL = ("followers of", "others", "rack", "all")
_OBSERVING_APIS = (
    None,
    ApiKey.METADATA,
    ApiKey.DESCRIBE_QUORUM,
    ApiKey.FIND_COORDINATOR,
    ApiKey.LIST_OFFSETS,
    ApiKey.API_VERSIONS,
)
"""The requests of the run itself, which would use up a fault that is meant for a client."""


def check_faults(experiment: Experiment, aliases: Mapping[str, Any], clients: Sequence[str], is_virtual: bool) -> None:
    """Raise `BadValue` for a step that cannot happen.

    Args:
        aliases: words of the file for brokers.
        clients: the ids of all clients.
    """
    checks = _FaultChecker(experiment, aliases, clients)
    for name, topic in experiment.topics.items():
        if topic.brokers is not None:
            topic.brokers = checks.parse_brokers(topic.brokers, ("topics", name, "brokers"))
    experiment.cluster.commands = _commands_by_fault(experiment.cluster.commands)
    can_lose = is_virtual or experiment.cluster.bootstrap_servers is not None
    for index, step in enumerate(experiment.faults):
        if step.repeat != 0:
            checks.check_step(step, ("faults", index))
            if "loss" in step.arguments and not can_lose:
                fix = (
                    "remove loss, because this file needs sockets" if experiment.needs_sockets else "run with --virtual"
                )
                raise BadValue(("faults", index, "loss"), f"links on sockets lose no packets: {fix}")
    experiment.faults = [step for step in experiment.faults if step.repeat != 0]
    if experiment.seconds is None and not experiment.faults:
        raise BadValue((), "the experiment has no end: add a first line such as seconds = 10")
    if experiment.rounds > 1 and any(step.at is not None for step in experiment.faults):
        raise BadValue(("rounds",), "a fault with at happens only once: use after in its place")


def _commands_by_fault(commands: Mapping[str, str]) -> dict[str, str]:
    """Validate the names in `[cluster.commands]`, and return the table with aliases resolved."""
    resolved = {}
    for name, command in commands.items():
        fault = _ALIASES.get(name, name)
        path = ("cluster", "commands", name)
        if fault not in FAULT_KINDS:
            raise BadValue(path, f"there is no fault {name!r}{spelling_hint(name, FAULT_KINDS)}")
        if fault != name and fault in commands:
            raise BadValue(path, f"{name} is an alias of {fault}: remove one of the two commands")
        resolved[fault] = command
    return resolved


class _FaultChecker:
    def __init__(self, experiment: Experiment, aliases: Mapping[str, Any], clients: Sequence[str]) -> None:
        self._experiment = experiment
        self._aliases = aliases
        self._clients = clients
        self._groups = [plan.group for plan in experiment.consumers]
        writers = [(plan, plan.name) for plan in experiment.producers]
        members = [(plan, name) for plan in experiment.consumers for name in initial_member_client_ids(plan)]
        self._transactional_ids = {
            name: transactional_id_of(plan, name) for plan, name in (*writers, *members) if is_transactional(plan)
        }

    def check_step(self, step: FaultStep, path: KeyPath) -> None:
        known = [*FAULT_KINDS, "wait", "join"]
        step.do = _ALIASES.get(to_snake_case(step.do), step.do)
        if to_snake_case(step.do) not in known:
            hint = spelling_hint(_SYNONYMS.get(to_snake_case(step.do), step.do), known)
            raise BadValue((*path, "do"), f"there is no fault {step.do!r}{hint}")
        step.do = to_snake_case(step.do)
        step.arguments = self._parse_arguments(step, path)
        if step.do in REQUEST_FAULTS:
            self._check_request_fault(step, path)
        if step.do == "set_config":
            check_config_change(self._experiment, step.arguments, path)
        if step.do == "move_coordinator" and ("group" in step.arguments) == ("transactional_id" in step.arguments):
            raise BadValue((*path, "do"), 'move_coordinator needs either a line group = "…" or transactional_id = "…"')
        if "partition" in step.arguments and "topic" in step.arguments:
            self._check_partition_exists(step.arguments["topic"], step.arguments["partition"], (*path, "partition"))
        self._check_timing(step, path)
        if step.do in FAULT_KINDS and not targets_client(step):
            with attribute_errors_to((*path, "do")):
                fault_class_for(self._experiment.cluster, step.do)(**step.arguments)  # checks its numbers
        if not targets_client(step) and step.do not in _BY_PROTOCOL:
            self._check_cluster_supports_fault(step, path)

    def _parse_arguments(self, step: FaultStep, path: KeyPath) -> dict[str, Any]:
        types: dict[str, Any] = {"group": str} if step.do == "join" else {}
        required = list(types)
        if step.do in CLIENT_FAULTS and "client" in map(to_snake_case, step.arguments):
            types = {"client": str}
            required = ["client"]
        elif step.do in FAULT_KINDS:
            fields = structs.fields(FAULT_KINDS[step.do])
            types = {field.name: field.type for field in fields}
            required = [field.name for field in fields if field.required]
        arguments: dict[str, Any] = {}
        for key, value in step.arguments.items():
            name = to_snake_case(key)
            at = (*path, key)
            if name not in types:
                hint = spelling_hint(key, [*types, *_OWN_KEYS])
                raise BadValue(at, f"{step.do} has no argument {key!r}{hint}")
            if name in BROKER_ARGUMENTS:
                arguments[name] = self.parse_brokers(value, at)
            elif (step.do, name) == ("set_config", "config"):
                arguments[name] = {
                    config: convert_value(given, bool | int | float | str, (*at, config))
                    for config, given in flatten_table(require_table(value, at)).items()
                }
            else:
                arguments[name] = convert_value(value, types[name], at)
                if name == "client" and step.do in CLIENT_FAULTS:
                    arguments[name] = self._resolve_client_names(arguments[name], at)
                else:
                    self._check_client_group_or_topic_exists(name, arguments[name], at)
        for name in required:
            if name not in arguments:
                raise BadValue((*path, "do"), f"{step.do} needs a line {name} = …")
        return arguments

    def _check_client_group_or_topic_exists(self, name: str, value: Any, path: KeyPath) -> None:
        known = {"client": self._clients, "group": self._groups, "topic": self._experiment.topics}
        names = known.get(name.removesuffix("_id"))
        if names is not None and value not in names and (name, value) != ("client_id", ""):
            raise BadValue(path, f"the file has no {name} {value!r}{spelling_hint(value, names)}")

    def _check_partition_exists(self, topic: str, partition: int, path: KeyPath) -> None:
        count = self._experiment.topics[topic].partitions
        if not 0 <= partition < count:
            raise BadValue(path, f"{topic} has the partitions 0 to {count - 1}")

    def _resolve_client_names(self, text: str, path: KeyPath) -> list[str]:
        """Return the clients that a fault hits in turn: one, or "each of" a group."""
        group = text.removeprefix("each of ").strip()
        self._check_client_group_or_topic_exists("client" if group == text else "group", group, path)
        plans = [plan for plan in self._experiment.consumers if plan.group == group != text]
        return [*initial_member_client_ids(plan) for plan in plans] or [text]

    def _check_request_fault(self, step: FaultStep, path: KeyPath) -> None:
        given = step.arguments
        implied = {"drop": True, "after": True} if step.do == "lose_response" else {}
        arguments: dict[str, Any] = {**given, **implied, "broker": None}  # only the run knows the broker of a role
        with attribute_errors_to((*path, "do")):
            rule = FaultRule(**arguments)
        if "client_id" not in given and rule.key in _OBSERVING_APIS:
            message = 'the run itself sends such requests: add a line client_id = "…"'
            raise BadValue((*path, "api"), message)

    def parse_brokers(self, value: Any, path: KeyPath) -> list[int | str]:
        """Return the ids, roles and clients that a value names."""
        items = value if isinstance(value, list) else [value]
        if path[-1] in SIDES and CLIENTS in items and CLIENTS not in self._clients:
            items = [item for item in items if item != CLIENTS] + [*self._clients]
        if not items or (path[-1] == "to" and len(items) > 1):
            raise BadValue(path, f"{path[-1]} must name one broker")
        allows_each_role = path[-1] in ("broker", "to") and len(items) == 1
        return [self._parse_broker(item, path, path[-1] == "to", allows_each_role) for item in items]

    def _parse_broker(
        self, broker_spec: Any, path: KeyPath, must_be_single_broker: bool, allows_each_role: bool
    ) -> int | str:
        value = self._aliases.get(broker_spec, broker_spec) if isinstance(broker_spec, str) else broker_spec
        if value is not broker_spec:
            path = ("aliases", broker_spec)
        text = str(value).strip()
        cluster = self._experiment.cluster
        if text.isdecimal() and text.isascii():
            first = first_broker_id(cluster.config)
            added = sum(
                to_snake_case(s.do) == "add_broker" and s.repeat != 0 and (s.repeat or 1)
                for s in self._experiment.faults
            )
            nodes = cluster.brokers + (cluster.controllers or 0)
            last = first + nodes + added * self._experiment.rounds - 1
            if cluster.bootstrap_servers is None and not first <= int(text) <= last:
                raise BadValue(path, f"there is no broker {text}: the ids are {first} to {last}")
            return int(text)
        if path[-1] in SIDES and text in self._clients:
            return text
        topics = self._experiment.topics
        partitions = [f"{name}-{n}" for name in topics for n in range(topics[name].partitions)]
        parsed = parse_broker_role(text)
        if parsed is not None and parsed.of in topics and topics[parsed.of].partitions == 1:
            parsed = parsed._replace(of=f"{parsed.of}-0")
        subjects = {role: partitions if role.endswith(" of") else [""] for role in ROLES}
        subjects["coordinator of"] = self._groups
        subjects["transaction coordinator of"] = list(self._transactional_ids)
        # Only the metadata of a running cluster has its racks.
        is_unseen = parsed is not None and parsed.of and cluster.bootstrap_servers is not None
        subjects["rack"] = [parsed.of] if parsed and is_unseen else cluster.racks or []
        if parsed is None or parsed.of not in subjects[parsed.role]:
            words = [f"{role} {of}".strip() for role in ROLES for of in subjects[role][:20]]
            clients = [CLIENTS, *self._clients] if path[-1] in SIDES else []
            hint = spelling_hint(text, [*words, *self._aliases, *clients])
            raise BadValue(path, f"{text!r} names no broker{' or client' if clients else ''}{hint}")
        if (must_be_single_broker and parsed.role in _SEVERAL) or (parsed.role == "each" and not allows_each_role):
            fix = "name one broker" if must_be_single_broker else "it works only alone, as broker or to"
            raise BadValue(path, f"{path[-1]} cannot be {text!r}: {fix}")
        if parsed.role == "transaction coordinator of":
            parsed = parsed._replace(of=self._transactional_ids[parsed.of])
        return " ".join(parsed).strip()

    def _check_timing(self, step: FaultStep, path: KeyPath) -> None:
        end = self._experiment.seconds
        problems = (
            ("after", None not in (step.at, step.after), "use either at or after"),
            ("at", end is not None and (step.at or 0) >= end, "at must be before the end"),
            (
                "every",
                step.every is not None and step.repeat is None and end is None,
                "every needs repeat, or the length of the run in a first line seconds = …",
            ),
            ("every", step.every in (0, [0, 0]), "every must be above 0"),
            (
                "do",
                step.do == "wait" and step.until is None and step.seconds is None,
                "wait needs a line seconds = … or until = …",
            ),
            (
                "seconds",
                step.seconds is not None
                and step.until is None
                and step.do != "wait"
                and repair_action_for_fault(step.do) is None,
                f"{step.do} has no end: remove seconds",
            ),
        )
        for key, is_wrong, message in problems:
            if is_wrong:
                raise BadValue((*path, key), message)

    def _check_cluster_supports_fault(self, step: FaultStep, path: KeyPath) -> None:
        cluster = self._experiment.cluster
        given = [name for name in step.arguments if name != "broker"]
        needed = "schema_registry" if "schema_registry" in step.do else _NEEDS.get(step.do)
        if needed and not getattr(cluster, needed) and cluster.bootstrap_servers is None:
            raise BadValue((*path, "do"), f"{step.do} needs the key {needed} in [cluster]")
        if issubclass(FAULT_KINDS[step.do], ClusterCall) and cluster.bootstrap_servers:
            message = f"{step.do} needs the experiment's own cluster: remove bootstrap_servers"
            raise BadValue((*path, "do"), message)
        if cluster.processes and (step.do not in CLIENT_FAULTS or given):
            message = "processes can only crash, stop, restart, pause and resume, without arguments"
            raise BadValue((*path, "do"), message)
        if cluster.bootstrap_servers is None:
            return
        for name in filter(None, (step.do, repair_action_for_fault(step.do))):
            if name not in cluster.commands:
                example = f'{name} = "docker … kafka-{{broker}}"'
                message = f"{step.do} needs a command: add {example} to [cluster.commands]"
                raise BadValue((*path, "do"), message)
            fields = FAULT_KINDS[name].__struct_fields__
            with attribute_errors_to(("cluster", "commands", name)):
                reject_unknown_placeholders(cluster.commands[name], name, known=fields, has_own_braces=True)
        for name in given:
            if f"{{{name}}}" not in cluster.commands[step.do]:
                message = f"{name} has no effect: the command of {step.do} lacks {{{name}}}"
                raise BadValue((*path, name), message)
