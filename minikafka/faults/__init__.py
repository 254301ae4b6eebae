"""Faults of machines, links and disks as values.

A fault has one name, which is also the name of its method, its HTTP route and its command.
`apply` causes it on a `Cluster`, an `AsyncCluster` or a `Simulation`, and `str` describes it.
Each of them passes the faults that happen to the functions in its list `on_fault`. A value checks
its arguments when it is created, so sockets and the simulator refuse the same ones.

`fault.py` has the base class, and `effect.py` the terms in which a fault declares what it does.
docs/maintainers/maintaining.md explains how to add one. `requests.py` declares the faults of single requests.
"""

# Lists of faults, as in help texts, have the order in which the classes are defined.
# isort: off
from minikafka.faults.effect import CLIENTS, Endpoint
from minikafka.faults.fault import Fault
from minikafka.faults.wording import named, listed
from minikafka.faults.machines import (
    CrashMode,
    BrokerFault,
    Stop,
    Crash,
    Restart,
    Pause,
    Resume,
    Isolate,
    ReplaceDisk,
    FreezeMetadata,
    ThawMetadata,
    RotateCertificate,
    ClockSkew,
    Busy,
    Signal,
    BrokerEvent,
    Exit,
    FailedStart,
)
from minikafka.faults.links import (
    Ending,
    LinkFault,
    BetweenSides,
    NetworkPartition,
    SetLink,
    Disconnect,
    DropIdle,
    DropConnects,
    Heal,
    Reconnect,
    Reset,
    Refuse,
)
from minikafka.faults.leaders import LeaderFault, MoveLeader, ElectLeader, MoveCoordinator
from minikafka.faults.registry import (
    RegistryFault,
    StopSchemaRegistry,
    StartSchemaRegistry,
    FailSchemaRegistry,
    HealSchemaRegistry,
)
from minikafka.faults.disks import DiskFault, FailNext, SlowFsync, Mend, Rot, CutFile, LoseFile, PutFile
from minikafka.faults.topics import TopicChange, CreateTopic, DeleteTopic, Reassign

# isort: on

__all__ = [
    "CLIENTS",
    "BrokerEvent",
    "BrokerFault",
    "Busy",
    "ClockSkew",
    "Crash",
    "CrashMode",
    "CreateTopic",
    "CutFile",
    "DeleteTopic",
    "Disconnect",
    "DiskFault",
    "DropConnects",
    "DropIdle",
    "ElectLeader",
    "Ending",
    "Endpoint",
    "Exit",
    "FailNext",
    "FailSchemaRegistry",
    "FailedStart",
    "Fault",
    "FreezeMetadata",
    "Heal",
    "HealSchemaRegistry",
    "Isolate",
    "LeaderFault",
    "LinkFault",
    "LoseFile",
    "Mend",
    "MoveCoordinator",
    "MoveLeader",
    "NetworkPartition",
    "Pause",
    "PutFile",
    "Reassign",
    "Reconnect",
    "Refuse",
    "RegistryFault",
    "ReplaceDisk",
    "Reset",
    "Restart",
    "Resume",
    "Rot",
    "RotateCertificate",
    "SetLink",
    "Signal",
    "SlowFsync",
    "StartSchemaRegistry",
    "Stop",
    "StopSchemaRegistry",
    "ThawMetadata",
    "TopicChange",
    "cluster_faults",
    "listed",
    "named",
]


def cluster_faults() -> list[type[Fault]]:
    """Return the faults of a cluster on sockets. Each has an HTTP route and a command."""
    bases = (BrokerFault, BetweenSides, LinkFault, LeaderFault, RegistryFault)
    return [
        kind
        for base in bases
        for kind in base.__subclasses__()
        if kind.__module__.startswith(f"{__name__}.") and hasattr(kind, "name") and not kind.needs_simulation
    ]
