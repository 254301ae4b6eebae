"""Broker sessions."""

import uuid

from minikafka.core.metadata.controller import BrokerSessions, is_clean_shutdown
from minikafka.core.metadata.image_parts import BrokerImage

_TIMEOUT_MS = 9_000


def test_session_lasts_up_to_and_including_its_timeout() -> None:
    """A broker is late only when it was silent for longer than the timeout."""
    liveness = BrokerSessions(_TIMEOUT_MS)
    liveness.record_heartbeat(1, 100)
    assert (liveness.has_valid_session(1, 9_100), liveness.expired_broker_ids(9_100)) == (True, [])
    assert (liveness.has_valid_session(1, 9_101), liveness.expired_broker_ids(9_101)) == (False, [1])


def test_fencing_deadline_is_the_first_periodic_check_after_a_session_expires() -> None:
    """As in Kafka, the checks are an eighth of the session timeout apart."""
    liveness = BrokerSessions(_TIMEOUT_MS)
    assert liveness.next_deadline_ms() is None
    liveness.record_heartbeat(1, 0)
    liveness.record_heartbeat(2, 50)
    liveness.record_heartbeat(1, 2_000)
    deadline_ms = liveness.next_deadline_ms()
    assert deadline_ms == 10_125
    assert (liveness.expired_broker_ids(deadline_ms - 1_125), liveness.expired_broker_ids(deadline_ms)) == ([], [2])


def test_expired_sessions_are_ordered_by_last_heartbeat() -> None:
    liveness = BrokerSessions(_TIMEOUT_MS)
    for now_ms, broker_id in ((0, 3), (1, 1), (1, 2)):
        liveness.record_heartbeat(broker_id, now_ms)
    assert liveness.expired_broker_ids(20_000) == [3, 1, 2]


def test_ended_broker_session_is_never_reported_as_expired() -> None:
    liveness = BrokerSessions(_TIMEOUT_MS)
    liveness.record_heartbeat(1, 0)
    liveness.end_session(1)
    assert (1 in liveness, liveness.expired_broker_ids(20_000)) == (False, [])


def test_controlled_shutdown_waits_until_active_brokers_catch_up() -> None:
    liveness = BrokerSessions(_TIMEOUT_MS)
    for broker_id in (1, 2, 3):
        liveness.record_heartbeat(broker_id, 0, 10)
    liveness.begin_controlled_shutdown(1, 12)
    liveness.begin_controlled_shutdown(1, 99)
    liveness.begin_controlled_shutdown(3, 12)
    assert not liveness.may_shut_down(1)
    liveness.record_heartbeat(2, 1, 12)
    assert liveness.may_shut_down(1)


def test_shutdown_is_clean_only_if_the_previous_broker_epoch_matches() -> None:
    former = BrokerImage(1, 7, uuid.UUID(int=1), "h", 1, None, fenced=True)
    assert is_clean_shutdown(former, 7)
    assert not is_clean_shutdown(former, 6)
    assert not is_clean_shutdown(former, -1)
    assert not is_clean_shutdown(None, -1)
