"""What enters the history, and what it logs."""

import logging
from types import SimpleNamespace

import pytest

from minikafka.broker.event_history import EVENTS_MAX, FLOOD_MAX, EventHistory
from minikafka.core.base.events import (
    BatchOvertaken,
    BrokerChanged,
    CommitWentBack,
    ControllerChanged,
    RebalanceStarted,
    RetentionApplied,
)
from minikafka.core.log.epoch_cache import EpochCache
from tests.support.logs import own_messages, own_records

FENCED = BrokerChanged(reason="heartbeat", broker=1, fenced=True, silence_ms=800)
UNFENCED = BrokerChanged(reason="unfenced", broker=1, fenced=False)
JOINED = RebalanceStarted(reason="join", group="billing")


def log(end_offset, *epochs):
    return SimpleNamespace(partition=("t", 0), log_end_offset=end_offset, epochs=EpochCache(epochs))


def test_proposed_event_enters_once_and_only_after_the_commit():
    history = EventHistory(lambda: 7)
    history.propose(log(5, (1, 0)), [FENCED])
    history.confirm(log(5, (1, 0)), 4)
    assert not history.events
    for _ in range(2):  # every replica confirms
        history.confirm(log(6, (1, 0), (2, 5)), 6)
    assert [(event.reason, event.time_ms) for event in history.events] == [("heartbeat", 7)]


def test_event_is_dropped_if_a_later_leader_has_replaced_its_batch():
    history = EventHistory()
    history.propose(log(5, (1, 0)), [FENCED])
    history.propose(log(5, (1, 0), (2, 4)), [UNFENCED])
    history.confirm(log(5, (1, 0), (2, 4)), 5)
    assert [event.reason for event in history.events] == ["unfenced"]


def test_full_history_counts_the_events_that_it_drops():
    history = EventHistory()
    history.record(FENCED)
    history.record(FENCED, *[UNFENCED] * EVENTS_MAX)
    assert (set(history.events), history.dropped) == ({UNFENCED}, 2)
    history.clear()
    assert (list(history.events), history.dropped) == ([], 0)


@pytest.mark.parametrize("at_once", [1, 100, EVENTS_MAX + 1])
def test_deletions_by_retention_push_no_other_event_out(at_once):
    history = EventHistory()
    history.record(FENCED)
    deletions = [
        RetentionApplied(reason="age", start_offset=offset, end_offset=offset + 1, limit=1)
        for offset in range(EVENTS_MAX + 1)
    ]
    for start in range(0, len(deletions), at_once):
        history.record(*deletions[start : start + at_once])
    first, *kept = history.events
    assert first == FENCED
    assert FLOOD_MAX // 2 <= len(kept) <= FLOOD_MAX
    assert (deletions[-len(kept) :], history.dropped) == (kept, len(deletions) - len(kept))


def test_commits_and_overtaken_batches_push_no_other_event_out():
    history = EventHistory()
    commit = CommitWentBack(reason="backwards", offset=1, previous=2, client_id="a", member_id="b")
    order = BatchOvertaken(reason="overtaken", client_id="a", count=1, error="NOT_ENOUGH_REPLICAS", offset=1)
    history.record(FENCED, order)
    history.record(*[commit] * EVENTS_MAX)
    assert list(history.events)[:2] == [FENCED, order]
    history.record(*[order] * EVENTS_MAX)
    assert history.events[0] == FENCED
    assert len(history.events) <= 1 + 2 * FLOOD_MAX


def test_deposed_controller_that_notices_it_late_adds_no_event():
    history = EventHistory()
    history.record_new_controller(ControllerChanged(reason="timeout", broker=2, previous=1, epoch=2))
    history.record_end_of_controller(1, "quorum")
    history.record_end_of_controller(2, "stopped")
    assert [(event.broker, event.previous) for event in history.events] == [(2, 1), (None, 2)]


@pytest.mark.parametrize(("is_quiet", "levels"), [(False, "DEBUG INFO INFO DEBUG"), (True, "DEBUG DEBUG DEBUG DEBUG")])
def test_only_a_failure_and_its_consequences_are_logged_at_info(is_quiet, levels, caplog):
    caplog.set_level(logging.DEBUG, "minikafka.events")
    history = EventHistory()
    history.is_quiet = is_quiet
    for event in (UNFENCED, FENCED, UNFENCED, JOINED):
        history.record(event)
    assert [record.levelname for record in own_records(caplog)] == levels.split()
    assert own_messages(caplog)[1] == "broker 1 was fenced: no heartbeat for 0.8 s"


def test_names_stay_text_in_the_log(caplog):
    caplog.set_level(logging.DEBUG, "minikafka.events")
    EventHistory().record(RebalanceStarted(reason="join", group="%s{0}\n\x1b[2J", client_id="{member}"))
    assert own_messages(caplog) == [r"group %s{0}\n\x1b[2J began a rebalance: member {member} joined"]
