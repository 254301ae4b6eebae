"""What the faults and the clients of one trial know about the faults in progress."""

from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

from minikafka.sim.simulation import Simulation


@dataclass
class FaultState:
    """The faults in progress.

    Attributes:
        alone: names of the current faults that exclude others of their kind.
        tokens_have_expired: True while clients get expired OAuth tokens.
    """

    alone: dict[str, None] = field(default_factory=dict)
    tokens_have_expired: bool = False


_STATES: WeakKeyDictionary[Simulation, FaultState] = WeakKeyDictionary()


def fault_state(simulation: Simulation) -> FaultState:
    """Return the state of a simulation. It is kept here because a kind of fault gets nothing but the simulation."""
    return _STATES.setdefault(simulation, FaultState())
