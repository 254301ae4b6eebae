"""The faults that `do` can name, their repairs, and the roles that select brokers."""

from __future__ import annotations

import inspect
import re
from collections.abc import Collection
from typing import Any, NamedTuple, get_type_hints

from msgspec import defstruct, structs

from minikafka.bench.experiment import ClusterPlan, FaultStep
from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.base.config import format_config_value
from minikafka.core.base.words import format_list
from minikafka.faults import Endpoint, Fault, NetworkPartition, Reassign, SetLink, cluster_faults, named
from minikafka.faults.effect import Effect, Quota

_CALLS = {
    "fail_next": "the brokers were set to refuse requests",
    "lose_response": "the brokers were set to drop responses",
    "set_quotas": "quotas were set",
    "add_broker": "a broker was added",
    "add_voter": "{} was added to the voters",
    "remove_voter": "{} was removed from the voters",
}
"""The methods of `AsyncCluster` that a file can use although they are not values of `faults`."""
UNDO = "undo"
"""The repair of such a call: it removes the rule or the quotas."""


class ClusterCall(Fault, frozen=True):
    """A call of one of `_CALLS`. Its fields are the parameters of the method."""

    endpoints = ()  # a rule's `broker` only selects requests, so reports do not show it as hit

    def apply(self, target: Any) -> Any:
        """Call the method."""
        return getattr(target, self.name)(**structs.asdict(self))

    def effect(self) -> Effect:
        """Return the change of nodes or quotas. A run sees the hits of a request fault in its rule."""
        arguments = structs.asdict(self)
        if self.name.endswith("_voter"):
            return Effect(resets_votes=(arguments["broker"],))
        if self.name == "set_quotas":
            return Effect(quota=Quota(*(arguments[name] for name in Quota._fields)))
        return Effect(adds_broker=self.name == "add_broker")

    def __str__(self) -> str:
        if self.name.endswith("_voter"):
            return _CALLS[self.name].format(named(structs.astuple(self)))
        given = (f"{name}={v}" for name, v in structs.asdict(self).items() if v is not None)
        return f"{_CALLS[self.name]} ({', '.join(given)})".removesuffix(" ()")


class SetConfig(Fault, frozen=True):
    """A change of dynamic configs, for either a topic or a broker."""

    name = "set_config"
    endpoints = ()  # reports do not show the broker as hit
    config: dict[str, Any]
    topic: str | None = None
    broker: int | None = None

    def __str__(self) -> str:
        owner = f"broker {self.broker}" if self.topic is None else f"the topic {self.topic}"
        values = (f"{name}={format_config_value(value)}" for name, value in self.config.items())
        return f"{owner} got {format_list(values)}"


class _LinkByCommand(SetLink, frozen=True):
    """A change of a link by a user's command, which may have its own delay and its own units."""

    def __post_init__(self) -> None:
        pass


def _fault_class_for_cluster_method(name: str) -> type[Fault]:
    method = getattr(AsyncCluster, name)
    types = get_type_hints(method, localns={"ActiveFault": Any})
    fields = [
        (key, types[key]) if parameter.default is parameter.empty else (key, types[key], parameter.default)
        for key, parameter in inspect.signature(method).parameters.items()
        if key != "self"
    ]
    values = {"name": name, "repair": None if name.startswith(("add_", "remove_")) else UNDO}
    return defstruct(name, fields, bases=(ClusterCall,), namespace=values, frozen=True)  # type: ignore[return-value]


_KINDS: list[type[Fault]] = [*cluster_faults(), Reassign, SetConfig, *map(_fault_class_for_cluster_method, _CALLS)]
FAULT_KINDS = {kind.name: kind for kind in _KINDS}
CLIENT_FAULTS = ("crash", "stop", "restart", "pause", "resume")
SIDES = ("a", "b")
BROKER_ARGUMENTS = ("broker", "to", "replicas", *SIDES)
ROLES = (
    "controller",
    "not controller",
    "leader of",
    "follower of",
    "followers of",
    "coordinator of",
    "transaction coordinator of",
    "rack",
    "all",
    "others",
    "each",
    "random",
)
_ROLE = re.compile(rf"(?:the )?({'|'.join(ROLES)})(?:(?:(?<=of)|(?<=rack)) (.+))?", re.IGNORECASE)


class BrokerRole(NamedTuple):
    """Words such as "leader of orders-0": one of `ROLES`, and the partition, group or rack."""

    role: str
    of: str


def parse_broker_role(text: str) -> BrokerRole | None:
    """Return the role that a text names, or None.

    >>> parse_broker_role("The  Leader of Orders-0")
    BrokerRole(role='leader of', of='Orders-0')
    """
    match = _ROLE.fullmatch(" ".join(text.split()))
    return None if match is None else BrokerRole(match[1].lower(), match[2] or "")


def fault_class_for(cluster: ClusterPlan, fault_name: str) -> type[Fault]:
    """Return the class of a fault on this cluster."""
    is_by_command = cluster.bootstrap_servers is not None
    return _LinkByCommand if is_by_command and fault_name == "set_link" else FAULT_KINDS[fault_name]


def describe_fault(fault: Fault, dedicated_controllers: Collection[int]) -> str:
    """Return what happened, in the same words whichever side of a link the file names first.

    >>> describe_fault(NetworkPartition((4,), (1,)), [4])
    'broker 1 was cut off from controller 4'
    """

    def name_of(end: Endpoint) -> Endpoint:
        return f"controller {end}" if end in dedicated_controllers else end

    def rank(side: tuple[Endpoint, ...]) -> tuple[object, ...]:
        return len(side), any(isinstance(end, int) for end in side), sorted(map(str, side))

    if isinstance(fault, NetworkPartition | SetLink):
        a, b = (fault.a, fault.b) if fault.oneway else sorted((fault.a, fault.b), key=rank)
        return str(structs.replace(fault, a=tuple(map(name_of, a)), b=tuple(map(name_of, b))))
    if (broker := getattr(fault, "broker", -1)) in dedicated_controllers:
        text = str(structs.replace(fault, broker=name_of(broker)))
        return text.replace("other brokers", "other nodes") if fault.effect().isolates else text
    return str(fault)


def targets_client(step: FaultStep) -> bool:
    """Return True if a step hits the process of a client."""
    return step.do in CLIENT_FAULTS and "client" in step.arguments


def fault_of_client(fault_name: str, client: str) -> Fault:
    """Return one of `CLIENT_FAULTS` for the process of a client."""
    return FAULT_KINDS[fault_name](client)


def repair_action_for_fault(fault_name: str) -> str | None:
    """Return the name of the fault that ends another one; None if it does not last."""
    return FAULT_KINDS[fault_name].repair if fault_name in FAULT_KINDS else None
