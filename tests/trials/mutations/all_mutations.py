"""All planted bugs by name. They test the rules: a rule is useful only if it detects a bug.

A planted bug replaces one function of the broker during a run. Like an edit of that function, it
reaches every caller, including the simulator's rules. Production code contains no hooks for
planted bugs. `python tools/score_mutations.py --list` prints which rule detects which bug.
"""

import contextlib
import sys
from collections.abc import Iterator
from types import ModuleType
from typing import Any
from unittest.mock import patch

from minikafka.broker.net.connection import Connection, ResponseSlot
from tests.trials.mutations import follower as follower_mutations
from tests.trials.mutations import leader as leader_mutations
from tests.trials.mutations import log as log_mutations
from tests.trials.mutations.compaction import COMPACTION_MUTATIONS
from tests.trials.mutations.consumer_group import CONSUMER_MUTATIONS
from tests.trials.mutations.controller import CONTROLLER_MUTATIONS
from tests.trials.mutations.damage import DAMAGE_MUTATIONS
from tests.trials.mutations.group import GROUP_MUTATIONS
from tests.trials.mutations.handler import HANDLER_MUTATIONS
from tests.trials.mutations.history import HISTORY_MUTATIONS
from tests.trials.mutations.interleaving import INTERLEAVING_MUTATIONS
from tests.trials.mutations.loss import LOSS_MUTATIONS
from tests.trials.mutations.mutation import Mutation, Patch
from tests.trials.mutations.producer import PRODUCER_MUTATIONS
from tests.trials.mutations.quorum import QUORUM_MUTATIONS
from tests.trials.mutations.reassignment import MOVING_MUTATIONS
from tests.trials.mutations.rule import RULE_MUTATIONS
from tests.trials.mutations.share import SHARE_MUTATIONS
from tests.trials.mutations.streams import STREAMS_MUTATIONS
from tests.trials.mutations.transaction_coordinator import TRANSACTION_MUTATIONS
from tests.trials.mutations.transaction_participant import TRANSACTED_MUTATIONS
from tests.trials.mutations.upkeep import UPKEEP_MUTATIONS
from tests.trials.mutations.voter import VOTER_MUTATIONS

__all__ = ["MUTATIONS", "Mutation", "get_mutation", "mutated"]


def _respond_immediately(self: Any, buffers: Any) -> None:
    connection = self.connection
    if connection.closed or self not in connection._slots:
        return
    connection._slots.remove(self)
    if buffers:
        connection._transport.writelines(buffers)


def _bug_that_responds_out_of_order() -> list[Patch]:
    return [(ResponseSlot, "set_response", _respond_immediately), (Connection, "mute", lambda self, **_: None)]


MUTATIONS: dict[str, Mutation] = {
    **follower_mutations.MUTATIONS,
    **log_mutations.MUTATIONS,
    **leader_mutations.MUTATIONS,
    "answers-out-of-order": Mutation(
        "a broker overlaps requests, and sends each response as soon as it is ready",
        ("W1",),
        _bug_that_responds_out_of_order,
    ),
    **MOVING_MUTATIONS,
    **COMPACTION_MUTATIONS,
    **CONTROLLER_MUTATIONS,
    **QUORUM_MUTATIONS,
    **RULE_MUTATIONS,
    **VOTER_MUTATIONS,
    **GROUP_MUTATIONS,
    **CONSUMER_MUTATIONS,
    **SHARE_MUTATIONS,
    **STREAMS_MUTATIONS,
    **PRODUCER_MUTATIONS,
    **TRANSACTION_MUTATIONS,
    **TRANSACTED_MUTATIONS,
    **HANDLER_MUTATIONS,
    **UPKEEP_MUTATIONS,
    **INTERLEAVING_MUTATIONS,
    **LOSS_MUTATIONS,
    **DAMAGE_MUTATIONS,
    **HISTORY_MUTATIONS,
}
"""All planted bugs, by id."""


def get_mutation(mutation_id: str) -> Mutation:
    """Return a planted bug; raise ValueError for an unknown id."""
    if mutation_id not in MUTATIONS:
        message = f"there is no planted bug {mutation_id!r}: docs/maintainers/mutations.md shows how to list them"
        raise ValueError(message)
    return MUTATIONS[mutation_id]


@contextlib.contextmanager
def mutated(mutation_id: str | None) -> Iterator[None]:
    """Run the block with a planted bug, or without one for None.

    Raises:
        ValueError: there is no such planted bug.
    """
    with contextlib.ExitStack() as planted:
        for owner, name, replacement in () if mutation_id is None else get_mutation(mutation_id).patches():
            if isinstance(owner, ModuleType):
                original = getattr(owner, name)
                _rebind_in_all_modules(name, original, replacement)
                # Search again afterwards, because the run can import further modules.
                planted.callback(_rebind_in_all_modules, name, replacement, original)
            else:
                planted.enter_context(patch.object(owner, name, replacement))
        yield


def _rebind_in_all_modules(name: str, old: object, new: object) -> None:
    """Replace an object in the module that defines it, and in those that have imported it.

    The modules of planted bugs keep the original, so that a replacement can call it.
    """
    for module_name, module in tuple(sys.modules.items()):
        is_affected = module_name.startswith(("minikafka.", "tests.trials.")) and not module_name.startswith(
            f"{__package__}."
        )
        if is_affected and vars(module).get(name) is old:
            setattr(module, name, new)
