"""Twelve ordinary bugs of a service, each with the test of the guide that must find it."""

BAD_RECORD = "test_billing_survives_a_bad_record"
NOTHING = "test_free_order_gets_no_invoice"
EXACTLY_ONE = "test_repeated_order_gets_exactly_one_invoice"
RESTART = "test_billing_survives_a_broker_crash_and_a_kill"
UNFINISHED = "test_order_is_committed_only_after_its_invoice"
WEB = "test_shop_writes_the_order_and_shuts_down"

RECIPES = (BAD_RECORD, NOTHING, EXACTLY_ONE, RESTART, UNFINISHED, WEB)

BUGS = {
    "crashes-on-bad-record": (BAD_RECORD, r"has failed \(exit code 1\).*invalid literal"),
    "exits-with-0-on-bad-record": (BAD_RECORD, "topic 'invoices' has 0 .*exited by itself, with exit code 0"),
    "consumer-dies-in-living-process": (BAD_RECORD, "topic 'invoices' has 0 .*invalid literal"),
    "filter-lets-too-much-through": (NOTHING, r"assert \[b'water', b'tea'\]"),
    "writes-twice": (EXACTLY_ONE, "At index 1 diff: b'coffee'"),
    "bills-repeated-order": (EXACTLY_ONE, "At index 1 diff: b'coffee'"),
    "skips-after-restart": (RESTART, r'wait_for_invoice\(kafka, b"tea"\).*timed out'),
    "never-commits": (RESTART, r"kafka.wait_consumed\(.*timed out"),
    "commits-early": (UNFINISHED, "DID NOT RAISE"),
    "commits-without-flush": (UNFINISHED, "DID NOT RAISE"),
    "exits-without-flush": (WEB, r"assert \[\] == \[b'coffee'\]"),
    "crashes-in-shutdown": (WEB, "assert 'Traceback' not in"),
}
"""For each bug, the test and a pattern for its report, so that a failure for another reason does not count."""
