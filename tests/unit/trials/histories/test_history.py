"""The history of clients."""

from tests.trials.histories.history import NO_PARTITION, History


def test_send_has_an_unknown_outcome_until_its_result_is_recorded() -> None:
    history = History()
    first = history.record_send_start("p", "t", 0, b"a", -1, 5)
    second = history.record_send_start("p", "t", 1, b"b", 1, 6)
    third = history.record_send_start("p", "t", 1, b"c", 1, 7)
    assert [send.outcome for send in history.sends] == ["open"] * 3
    history.record_send_success(first, 41, 8)
    history.record_send_failure(second, 9)
    history.record_unknown_send_outcome(third, 10)
    assert [(s.outcome, s.offset, s.completed_ms) for s in history.sends] == [
        ("ok", 41, 8),
        ("fail", None, 9),
        ("info", None, 10),
    ]


def test_send_without_a_partition_gets_it_from_the_acknowledgement() -> None:
    history = History()
    send = history.record_send_start("p", "t", None, b"a", -1, 5)
    assert send.topic_partition == ("t", NO_PARTITION)
    history.record_send_success(send, 7, 6, partition=2)
    assert (send.topic_partition, send.offset) == (("t", 2), 7)


def test_polls_keep_the_order_of_delivery() -> None:
    """Records come as they came, and a new position is one entry among them."""
    history = History()
    history.record_poll("c", "t", 0, [(4, b"x"), (5, b"y")], 1)
    history.record_seek("c", "t", 0, 0, 2)
    history.record_seek("c", "t", 0, None, 3)
    assert [poll.records for poll in history.polls] == [((4, b"x"), (5, b"y")), ((0, b""),), ()]
    assert [poll.positioned for poll in history.polls] == [False, True, True]
