"""The screens of `minikafka bench`. Virtual time makes their figures the same on every machine."""

import re

FAILOVER = "minikafka bench failover --virtual --acks 1,all --faults 1"
TOO_SHORT = """
seconds = 4
[topics.orders]
[[producers]]
topic = "orders"
rate = 20
config = { acks = "all" }
[[consumers]]
topic = "orders"
group = "billing"
[[faults]]
at = 1
do = "isolate"
broker = "leader of orders-0"
[[faults]]
after = 10
do = "crash"
broker = 1
[figures]
"billing: slowest [ms]" = "groups.billing.latency_ms.max"
[expect]
longest_pause_s = 10
"""


def test_failover_shows_its_progress_and_then_only_its_answer(terminal):
    screen = terminal.run(f"{FAILOVER} --jobs 1")
    screen.check("bench-failover")
    assert any(re.search(r"1/2 \S+ acks=all: ", line) for line in screen.written_lines)
    assert max(map(len, screen.written_lines)) <= 80


def test_explain_lists_every_sentence(terminal):
    terminal.run(f"{FAILOVER} --explain").check("bench-explain")


def test_rows_with_the_same_finding_share_it(terminal):
    terminal.run("minikafka bench slow-follower --virtual --seconds 0.5").check("bench-slow-follower")


def test_run_that_was_too_short_shows_every_warning(terminal):
    (terminal.project.folder / "short.toml").write_text(TOO_SHORT)
    terminal.run("minikafka bench run short.toml --virtual", code=1).check("bench-too-short")


def test_list_of_experiments_fits(terminal):
    terminal.run("minikafka bench").check("bench-list")
