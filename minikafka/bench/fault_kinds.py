"""The faults that `do` can name, their repairs, and the roles that select brokers."""

import re
from collections.abc import Collection
from inspect import signature
from typing import Any, NamedTuple, override

from msgspec import NODEFAULT, defstruct, structs

from minikafka.bench.experiment import ClusterPlan, FaultStep
from minikafka.cluster.faults.request_faults import RequestFaults
from minikafka.core.base.words import format_list
from minikafka.core.config.values import format_config_value
from minikafka.faults import Endpoint, Fault, NetworkPartition, Reassign, SetLink, cluster_faults, named
from minikafka.faults.effect import Effect, Quota
from minikafka.faults.requests import is_given, rule_options

UNDO = "undo"
"""The repair of a `ClusterCall`: it removes the rule or the quotas."""


class ClusterCall(Fault, frozen=True):
    """A method of `AsyncCluster` that is not a value of `faults`. The fields are its parameters."""

    endpoints = ()  # a rule's `broker` only selects requests, so reports do not show it as hit

    @override
    def apply(self, target: Any) -> Any:
        """Call the method."""
        return getattr(target, self.name)(**structs.asdict(self))

    def _with_arguments(self, text: str) -> str:
        given = ", ".join(f"{name}={value}" for name, value in structs.asdict(self).items() if is_given(value))
        return f"{text} ({given})" if given else text


class _RequestFault(ClusterCall, frozen=True):
    repair = UNDO

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        effect = "disturb requests" if getattr(self, "error", None) is None else "refuse requests"
        return self._with_arguments(
            f"the brokers were set to {'drop responses' if self.name == 'lose_response' else effect}"
        )


def _derive_request_fault(name: str) -> Any:
    """Return the class of a step that has the arguments of a method of `RequestFaults`."""
    parameters = signature(getattr(RequestFaults, name)).parameters
    fields = [
        (each.name, each.annotation, NODEFAULT if each.name == "api" else parameters[each.name].default)
        for each in rule_options()
        if each.name in parameters
    ]
    return defstruct(name, fields, bases=(_RequestFault,), module=__name__, namespace={"name": name}, frozen=True)


REQUEST_FAULTS = {name: _derive_request_fault(name) for name in ("fail_next", "lose_response")}


class SetQuotas(ClusterCall, frozen=True):
    """A change of the quotas of a user, a client or an address."""

    name = "set_quotas"
    repair = UNDO
    user: str | None = None
    client_id: str | None = None
    ip: str | None = None
    producer_byte_rate: float | None = None
    consumer_byte_rate: float | None = None
    request_percentage: float | None = None
    controller_mutation_rate: float | None = None
    connection_creation_rate: float | None = None

    @override
    def effect(self) -> Effect:
        """Return the limits that delay a client."""
        return Effect(
            quota=Quota(self.client_id, self.producer_byte_rate, self.consumer_byte_rate, self.request_percentage)
        )

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return self._with_arguments("quotas were set")


class AddBroker(ClusterCall, frozen=True):
    """The start of one more broker."""

    name = "add_broker"
    rack: str | None = None

    @override
    def effect(self) -> Effect:
        """Return that a broker joins."""
        return Effect(adds_broker=True)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return self._with_arguments("a broker was added")


class _VoterChange(ClusterCall, frozen=True):
    broker: int

    @override
    def effect(self) -> Effect:
        """Return that a lost vote of the node no longer counts."""
        return Effect(resets_votes=(self.broker,))


class AddVoter(_VoterChange, frozen=True):
    """A vote in the quorum for a running node."""

    name = "add_voter"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{named((self.broker,), controllers)} was added to the voters"


class RemoveVoter(_VoterChange, frozen=True):
    """The removal of a node's vote."""

    name = "remove_voter"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{named((self.broker,), controllers)} was removed from the voters"


class SetConfig(Fault, frozen=True):
    """A change of dynamic configs, for either a topic or a broker."""

    name = "set_config"
    endpoints = ()  # reports do not show the broker as hit
    config: dict[str, Any]
    topic: str | None = None
    broker: int | None = None

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        owner = f"broker {self.broker}" if self.topic is None else f"the topic {self.topic}"
        values = (f"{name}={format_config_value(value)}" for name, value in self.config.items())
        return f"{owner} got {format_list(values)}"


class _LinkByCommand(SetLink, frozen=True):
    """A change of a link by a user's command, which may have its own delay and its own units."""

    @override
    def __post_init__(self) -> None:
        pass


CLUSTER_CALLS: tuple[type[Fault], ...] = (*REQUEST_FAULTS.values(), SetQuotas, AddBroker, AddVoter, RemoveVoter)
_KINDS: list[type[Fault]] = [*cluster_faults(), Reassign, SetConfig, *CLUSTER_CALLS]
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

    def rank(side: tuple[Endpoint, ...]) -> tuple[object, ...]:
        return len(side), any(isinstance(end, int) for end in side), sorted(map(str, side))

    if isinstance(fault, NetworkPartition | SetLink):
        a, b = (fault.a, fault.b) if fault.oneway else sorted((fault.a, fault.b), key=rank)
        fault = structs.replace(fault, a=a, b=b)
    return fault.describe(dedicated_controllers)


def targets_client(step: FaultStep) -> bool:
    """Return True if a step hits the process of a client."""
    return step.do in CLIENT_FAULTS and "client" in step.arguments


def fault_of_client(fault_name: str, client: str) -> Fault:
    """Return one of `CLIENT_FAULTS` for the process of a client."""
    return FAULT_KINDS[fault_name](client)


def repair_action_for_fault(fault_name: str) -> str | None:
    """Return the name of the fault that ends another one; None if it does not last."""
    return FAULT_KINDS[fault_name].repair if fault_name in FAULT_KINDS else None
