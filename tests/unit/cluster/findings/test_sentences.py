"""A finding keeps its values, and gets its words and its client's spelling only when it is written."""

from minikafka.advice import cures, profiles
from minikafka.advice.cure import Setting
from minikafka.advice.wording import Program
from minikafka.cluster.findings.finding import Advice, Finding, Level, rule
from minikafka.cluster.findings.sentences import Client, write_finding


def test_names_are_escaped_and_never_taken_for_a_format() -> None:
    clients = [Client("{settings}\n"), Client(None)]
    assert write_finding(Finding(t"{clients} wrote {2:record}")) == (
        r"client {settings}\n and a client without an id wrote 2 records"
    )


def test_cure_has_the_spelling_of_its_program_and_is_left_out_with_its_condition_if_it_is_in_use() -> None:
    def write(*in_use: Setting) -> str:
        advice = Advice(cures.READ_COMMITTED, Program(profiles.KAFKAJS, frozenset(in_use)), "If so")
        return write_finding(Finding(t"it was aborted", (advice,)))

    assert write() == "it was aborted. If so, set readUncommitted: false"
    assert write(Setting.READ_COMMITTED) == "it was aborted"


def test_rule_gives_its_kind_to_each_finding_and_makes_no_cause_above_its_level() -> None:
    hints = rule("example", "A sign.", level=Level.HINT)(lambda _: [Finding(t"a"), Finding(t"b", level=Level.DOUBT)])
    assert [(each.kind, each.level) for each in hints.apply(None)] == [
        ("example", Level.HINT),
        ("example", Level.DOUBT),
    ]
