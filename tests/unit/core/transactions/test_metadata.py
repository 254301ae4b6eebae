"""The states of a transaction."""

import pytest

from minikafka.core.base.errors import BrokerBug
from minikafka.core.transactions.metadata import ENDED, PREPARED, PREVIOUS, TransactionState, check_transition

# As the enum of Apache Kafka 4.1.1 says them.
KAFKAS = {
    "Empty": (0, {"CompleteCommit", "Empty", "CompleteAbort"}),
    "Ongoing": (1, {"CompleteAbort", "CompleteCommit", "Ongoing", "Empty"}),
    "PrepareCommit": (2, {"Ongoing"}),
    "PrepareAbort": (3, {"CompleteAbort", "Ongoing", "Empty", "CompleteCommit", "PrepareEpochFence"}),
    "CompleteCommit": (4, {"PrepareCommit"}),
    "CompleteAbort": (5, {"PrepareAbort"}),
    "Dead": (6, {"CompleteCommit", "Empty", "CompleteAbort"}),
    "PrepareEpochFence": (7, {"Ongoing"}),
}


def test_transaction_states_and_transitions_match_kafka() -> None:
    ours = {
        state.wire_name: (int(state), {former.wire_name for former in PREVIOUS[state]}) for state in TransactionState
    }
    assert ours == KAFKAS


@pytest.mark.wide
@pytest.mark.parametrize("state", list(TransactionState))
@pytest.mark.parametrize("former", list(TransactionState))
def test_invalid_transaction_state_transition_raises_an_internal_error(
    former: TransactionState, state: TransactionState
) -> None:
    if former in PREVIOUS[state]:
        check_transition(former, state)
    else:
        with pytest.raises(BrokerBug):
            check_transition(former, state)


def test_prepare_state_leads_only_to_its_complete_state() -> None:
    for decided, done in zip(
        PREPARED, (TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT), strict=True
    ):
        assert [state for state in TransactionState if decided in PREVIOUS[state]] == [done]
        assert done in ENDED
