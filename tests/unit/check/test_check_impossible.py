"""The fixes for a program that fails without faults."""

from minikafka.check.check_impossible import suggest_fix_for_program_errors

UNKNOWN = "[3] Unknown Topic Or Partition: the request is for a topic or partition that does not exist on this broker"


def test_program_that_ends_with_an_unknown_topic_is_told_to_name_its_output() -> None:
    assert "--output" in suggest_fix_for_program_errors(["started", UNKNOWN])


def test_unknown_topic_is_not_blamed_if_another_error_follows() -> None:
    assert "--output" not in suggest_fix_for_program_errors([UNKNOWN, "panic: the database is down"])
