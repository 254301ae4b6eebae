"""Draws the cluster and the situations of one seed."""

from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from tests.judges.duplicates import order_situations as order
from tests.judges.duplicates import read_situations as read
from tests.judges.duplicates import write_situations as write
from tests.judges.duplicates.libraries import abilities

TOPICS = ("orders", "payments", "invoices", "parcels", "refunds")

WRITES = (
    *[write.lost_response, write.error_after_append, write.impatient_application] * 2,
    write.response_still_held,
    write.request_timeout,
    write.killed_producer,
    write.slow_write_without_copy,
    write.equal_on_purpose,
    write.repeated_transaction,
)
ORDERS = (
    *[order.refusal_with_several_in_flight] * 4,
    *[order.refusal_with_one_in_flight, order.added_partitions, order.different_hashes] * 2,
    order.added_partitions_with_new_keys,
    order.equal_hashes,
    order.round_robin,
)
READS = (
    *[read.killed_member, read.slow_member, read.member_without_commit] * 2,
    *[read.backward_commit, read.commit_one_too_low, read.aborted_records_read, read.correct_service] * 2,
    read.member_killed_at_rest,
    read.reset_by_tool,
    read.aborted_records_not_read,
)
BROKER_FAULTS = (write.leader_crash, write.leader_ends_under_load, write.followers_cut_off, write.responses_cut_off)
"""These disturb the whole cluster, so they run before or after the other situations."""
CORRECT_WRITES = (
    *[write.equal_on_purpose] * 3,
    write.repeated_transaction,
    order.equal_hashes,
    order.added_partitions_with_new_keys,
    order.round_robin,
)
CORRECT_READS = (*[read.correct_service] * 4, read.aborted_records_not_read)
SITUATIONS = {each.__name__: each for each in (*WRITES, *ORDERS, *READS, *BROKER_FAULTS)}


class Part(NamedTuple):
    topic: str
    situation: str
    library: str


@dataclass(frozen=True)
class Plan:
    """The cluster and the situations.

    Args:
        libraries: those that may take part on sockets; none in the simulator.
        phases: the situations that run at once.
        is_correct: the programs are correct, and there are no faults.
    """

    libraries: tuple[str, ...]
    brokers: int
    has_default_ids: bool
    phases: tuple[tuple[Part, ...], ...]
    is_correct: bool

    @property
    def is_simulated(self):
        return not self.libraries


def draw_plan(seed, libraries=(), *, is_correct=False):
    """Draw a plan. On sockets, the seeds take turns with the libraries, so that default client ids collide."""
    draws = Random(f"plan {seed}")
    library = libraries[seed % len(libraries)] if libraries else "aiokafka"
    brokers = 3 if draws.random() < 0.3 else 1
    if is_correct:
        kinds = [CORRECT_WRITES, [read.correct_service], CORRECT_READS]
    else:
        kinds = [WRITES, ORDERS, READS, *([] if libraries else [draws.choice((WRITES, READS, READS))])]
    fitting = [[each for each in kind if _is_possible(each, library, brokers, bool(libraries))] for kind in kinds]
    topics = iter(TOPICS)
    phases = [tuple(Part(next(topics), draws.choice(kind).__name__, library) for kind in fitting)]
    if brokers > 1 and not is_correct:
        phases.insert(draws.randrange(2), (Part(next(topics), draws.choice(BROKER_FAULTS).__name__, library),))
    return Plan(tuple(libraries), brokers, is_correct or draws.random() < 0.8, tuple(phases), is_correct)


def _is_possible(situation, library, brokers, is_on_sockets):
    can = abilities(library)
    conditions = {
        # With several brokers, the other fetchers of kafkajs keep sending heartbeats.
        read.slow_member: can.notices_stall and (library != "kafkajs" or brokers == 1),
        read.aborted_records_read: can.knows_transactions,
        read.aborted_records_not_read: can.knows_transactions,
        write.response_still_held: brokers == 1,  # a crash would end the hold
        order.refusal_with_several_in_flight: is_on_sockets or brokers == 1,
    }
    return conditions.get(situation, True)
