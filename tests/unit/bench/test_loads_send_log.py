"""The log of sends, written from several threads."""

from __future__ import annotations

import threading

from minikafka.bench.loads import SendLog


def test_values_are_unique_and_outcomes_are_kept() -> None:
    """A send has an offset, has none, or has an unknown outcome."""
    log = SendLog("t", 3, 1)
    first, second, third = (log.begin() for _ in range(3))
    log.acked(second, 7)
    log.acked(first, -1)
    log.unknown(third)
    assert [each.send.value for each in log.sends] == [b"0", b"1", b"2"]
    assert [each.send.outcome for each in log.sends] == ["ok", "ok", "info"]
    assert [each.send.offset for each in log.sends] == [None, 7, None]
    assert log.acknowledged == [second, first]
    assert second.acked_s is not None
    assert second.acked_s >= second.began_s


def test_writes_resume_with_a_record_that_was_sent_afterwards() -> None:
    """Acknowledgements of earlier sends do not count."""
    log = SendLog("t", 0, -1)
    early, late = log.begin(), log.begin()
    early.began_s, late.began_s = 1.0, 3.0
    log.acked(early, 0)
    assert log.resumed_s(2.0) is None
    log.acked(late, 1)
    assert log.resumed_s(2.0) == late.acked_s


def test_threads_do_not_get_the_same_value() -> None:
    """Clients run callbacks in their own threads."""
    log = SendLog("t", 0, -1)
    threads = [
        threading.Thread(target=lambda: [log.begin() for _ in range(200)]) for _ in range(4)
    ]
    for each in threads:
        each.start()
    for each in threads:
        each.join()
    assert len({each.send.value for each in log.sends}) == len(log.history.sends) == 800
