"""Violations of the invariants on transactions."""

import itertools
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.records.batch import Batch
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.model.transaction_model import DecidedTxn
from minikafka.sim.rules.invariants import REGISTERED, ResponseEvent, TransactionEvent
from minikafka.sim.simulation import Simulation
from tests.support.builders import producer_batch
from tests.support.rule_runs import broken, led

S = TransactionState
PLACE = TopicPartition("t", 0)
KNOWN = TransactionMetadata(1, 60_000, producer_epoch=3)


def at(state: TransactionState, epoch: int = 3, *places: TopicPartition) -> TransactionMetadata:
    """Return the transactional id in a state."""
    return replace(KNOWN, state=state, producer_epoch=epoch, topic_partitions=places)


def wrong(before: TransactionMetadata | None, after: TransactionMetadata | None, *, asked: bool = True) -> list[str]:
    """Return the rules that a step breaks."""
    step = TransactionEvent("shop", before, after, asked, ClusterModel())
    return [name for name, rule in REGISTERED["transacted"] if rule(step) is not None]


def written(s: Simulation, batch: Batch) -> None:
    """Have the leader append a batch whatever it knows."""
    leader = led(s).leader
    assert leader is not None
    leader.log.producers.clear()
    leader.append(batch, -1, 0, AppendOrigin.COORDINATOR)


def marker(*, committed: bool = True, coordinator_epoch: int = 0, epoch: int = 3) -> Batch:
    """Return a marker of producer 1."""
    return build_marker(1, epoch, EndTransactionMarker(committed, coordinator_epoch), 0)


def known(s: Simulation, state: TransactionMetadata) -> None:
    """Set the committed transaction state of producer 1."""
    transactions = s.invariants.model.transactions
    transactions.known["shop"] = state
    transactions.of_producer[1] = "shop"


def decided(s: Simulation, place: TopicPartition = PLACE) -> DecidedTxn:
    """Record the coordinator's decision to commit the transaction of producer 1."""
    made = DecidedTxn("shop", committed=True, partitions=(place,))
    s.invariants.model.transactions.decided[1, 3] = made
    return made


def batch(sequence: int = 0, epoch: int = 3) -> Batch:
    """Return a batch in a transaction of producer 1."""
    return producer_batch(sequence, epoch=epoch, transactional=True)


def test_valid_transaction_state_transitions_violate_no_invariant() -> None:
    states: list[TransactionMetadata | None] = [
        None,
        at(S.EMPTY),
        at(S.ONGOING),
        at(S.ONGOING),
        at(S.PREPARE_COMMIT),
        at(S.COMPLETE_COMMIT),
        at(S.ONGOING),
        at(S.PREPARE_ABORT, 4),
        at(S.COMPLETE_ABORT, 4),
        at(S.PREPARE_ABORT, 5),
        at(S.COMPLETE_ABORT, 5),
        at(S.EMPTY, 6),
        None,
    ]
    for before, after in itertools.pairwise(states):
        assert wrong(before, after) == [], (before, after)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (None, at(S.ONGOING)),
        (at(S.EMPTY), at(S.PREPARE_COMMIT)),
        (at(S.ONGOING), at(S.EMPTY)),
        (at(S.PREPARE_COMMIT), at(S.COMPLETE_ABORT)),
        (at(S.PREPARE_ABORT), at(S.PREPARE_COMMIT)),
        (at(S.COMPLETE_COMMIT), at(S.COMPLETE_COMMIT)),
        (at(S.ONGOING), None),
    ],
    ids=str,
)
def test_invalid_transaction_state_transition_is_reported_as_violation_t1(
    before: TransactionMetadata | None, after: TransactionMetadata | None
) -> None:
    assert wrong(before, after) == ["T1"]


def test_commit_without_an_end_txn_request_is_reported_as_violation_t2() -> None:
    assert wrong(at(S.ONGOING), at(S.PREPARE_COMMIT), asked=False) == ["T2"]


def test_decreasing_producer_epoch_is_reported_as_violation_t9() -> None:
    """A producer epoch must not fall, or a fenced producer would own the id again."""
    assert wrong(at(S.COMPLETE_ABORT, 4), at(S.EMPTY, 3)) == ["T9"]


def test_skipped_producer_epoch_is_reported_as_violation_t9() -> None:
    """Skipping epochs can exhaust them (KAFKA-9666)."""
    assert wrong(at(S.COMPLETE_ABORT, 4), at(S.EMPTY, 6)) == ["T9"]


def test_coordinator_abort_without_an_epoch_bump_is_reported_as_violation_t11() -> None:
    """The producer would not be fenced, and would keep writing."""
    assert wrong(at(S.ONGOING), at(S.PREPARE_ABORT), asked=False) == ["T11"]
    assert wrong(at(S.ONGOING), at(S.PREPARE_ABORT, 4), asked=False) == []


@pytest.mark.long
def test_normally_committed_transaction_violates_no_invariant() -> None:
    async def scenario(s: Simulation) -> None:
        known(s, at(S.ONGOING, 3, PLACE))
        written(s, batch())
        known(s, at(S.PREPARE_COMMIT, 3, PLACE))
        decided(s)
        written(s, batch(1))
        written(s, marker())
        model = s.invariants.model
        before, after = at(S.PREPARE_COMMIT, 3, PLACE), at(S.COMPLETE_COMMIT)
        step = TransactionEvent("shop", before, after, asked=True, model=model)
        s.invariants.run_hook_checks("transacted", step)

    assert broken(scenario) is None


@pytest.mark.parametrize("what", ["nothing", "the opposite"])
def test_marker_without_a_matching_coordinator_decision_is_reported_as_violation_t2(what: str) -> None:
    async def scenario(s: Simulation) -> None:
        known(s, at(S.ONGOING, 3, PLACE))
        written(s, batch())
        if what != "nothing":
            decided(s)
        written(s, marker(committed=False))

    assert broken(scenario) == "T2"


def test_marker_in_a_partition_outside_the_transaction_is_reported_as_violation_t4() -> None:
    async def scenario(s: Simulation) -> None:
        decided(s, TopicPartition("t", 7))
        written(s, marker())

    assert broken(scenario) == "T4"


@pytest.mark.wide
@pytest.mark.parametrize("last", ["data", "the opposite", "nothing"])
def test_completed_transaction_with_a_missing_marker_is_reported_as_violation_t3(last: str) -> None:
    async def scenario(s: Simulation) -> None:
        known(s, at(S.ONGOING, 3, PLACE))
        made = decided(s)
        if last == "the opposite":
            made.committed = False
            written(s, marker(committed=False))
        elif last == "data":
            written(s, batch())
        before, after = at(S.PREPARE_COMMIT, 3, PLACE), at(S.COMPLETE_COMMIT)
        step = TransactionEvent("shop", before, after, True, s.invariants.model)
        s.invariants.run_hook_checks("transacted", step)
        await s.sleep(0.1)

    assert broken(scenario) == "T3"


@pytest.mark.wide
@pytest.mark.parametrize("case", ["elsewhere", "fenced", "complete", "marked"])
def test_transactional_batch_without_an_ongoing_transaction_is_reported_as_violation_t5(case: str) -> None:
    """It would start a hanging transaction."""

    async def scenario(s: Simulation) -> None:
        if case == "elsewhere":
            known(s, at(S.ONGOING, 3, TopicPartition("t", 7)))
        elif case == "fenced":
            known(s, at(S.ONGOING, 4, PLACE))
        elif case == "complete":
            known(s, at(S.COMPLETE_COMMIT, 3, PLACE))
        else:
            known(s, at(S.PREPARE_COMMIT, 3, PLACE))
            decided(s)
            written(s, marker())
        written(s, batch())

    assert broken(scenario) == "T5"


def test_batch_appended_after_its_commit_marker_was_lost_violates_no_invariant() -> None:
    """The coordinator writes the marker again, after the batch."""

    async def scenario(s: Simulation) -> None:
        known(s, at(S.PREPARE_COMMIT, 3, PLACE))
        decided(s).marked[PLACE] = (0, 7)
        written(s, batch())

    assert broken(scenario) is None


def test_marker_of_a_former_coordinator_is_reported_as_violation_t8() -> None:
    """It was on its way while another one took over."""

    async def scenario(s: Simulation) -> None:
        decided(s)
        written(s, marker(coordinator_epoch=5))
        written(s, marker(coordinator_epoch=4))

    assert broken(scenario) == "T8"


def test_returning_an_uncommitted_producer_id_and_epoch_is_reported_as_violation_t10() -> None:
    async def scenario(s: Simulation) -> None:
        request = SimpleNamespace(transactional_id="shop")
        response = {"error_code": 0, "producer_id": 1, "producer_epoch": 3}
        broker, model = s.invariants.model.brokers[1], s.invariants.model
        key = ApiKey.INIT_PRODUCER_ID
        s.invariants.check_response(ResponseEvent(broker, model, key, 4, request, response, False))
        await s.sleep(0.1)

    assert broken(scenario) == "T10"
