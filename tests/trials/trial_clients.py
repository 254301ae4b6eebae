"""`run_clients`: the clients and the checks of a trial, for a test that causes its own faults.

`python -m tests.trials one --write` writes such tests.
"""

from collections.abc import Sequence

# Import before the run, which replaces clocks and random numbers only in loaded modules.
import aiokafka  # noqa: F401

from minikafka.sim.simulation import Simulation
from tests.trials.mutations.mutation import Acks
from tests.trials.profiles import APPLIED, LEDGER, GroupPlan, Profile, TransactionPlan, TrialSetup
from tests.trials.trial import CONVERGE_S, Trial, silence_logs

__all__ = ["run_clients"]


async def run_clients(
    simulation: Simulation,
    *,
    seconds: float,
    acks: Sequence[Acks] = (),
    consumers: int = 0,
    gap_s: float = 0.7,
    rack: str | None = None,
    groups: Sequence[GroupPlan] = (),
    transactions: TransactionPlan | None = None,
    compacted: bool = False,
    core: bool = False,
    changes_voters: bool = False,
    patience_s: float = CONVERGE_S,
) -> None:
    """Run clients on the topics of the simulation, then repair all faults and check everything.

    Args:
        seconds: virtual seconds for which the clients send and faults may happen.
        acks: the `acks` setting of each producer.
        consumers: number of consumers that read all partitions.
        gap_s: average seconds between two sends of one producer.
        rack: rack of one more consumer, which fetches from replicas in that rack.
        groups: consumer groups.
        transactions: transactional applications; they need the topics `ledger` and `applied`.
        compacted: compact the topic of committed offsets.
        core: stop one broker after the faults, and check that the others work without it.
        changes_voters: the faults change the voters of the metadata quorum; restore them.
        patience_s: virtual seconds in which the cluster must recover.

    Raises:
        Violation: a rule of docs/maintainers/invariants.md is broken.
    """
    silence_logs()
    topics = {
        name: count
        for name, count in simulation.topics.items()
        if transactions is None or name not in (LEDGER, APPLIED)
    }
    shape = TrialSetup(
        len(simulation.brokers),
        topics,
        simulation.config,
        tuple(acks),
        down_at_once=0,
        core=core,
        racks=None if rack is None else (rack,),
        groups=tuple(groups),
        compacted=compacted,
        transactions=transactions,
    )
    profile = Profile("clients of a test", kinds=(), consumers=consumers, gap_s=gap_s)

    async def repair_faults_at(end_s: float) -> None:
        await simulation.chaos(until=end_s)

    trial = Trial(simulation, profile, shape, patience_s)
    await trial.run(repair_faults_at, seconds, changes_voters=changes_voters)
