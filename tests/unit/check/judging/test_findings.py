"""Findings from many runs are merged by cause and reported once."""

import msgspec
import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.cures import write_fixes
from minikafka.check.judging.findings import Finding, format_finding, merge_findings, summarize_findings
from tests.support.check_findings import make_finding


def found(seed: int, anomaly: str, record: str, *story: str, records: int = 1) -> Finding:
    """Return a finding of one run."""
    return make_finding(anomaly, record, seed, story, AnomalyCause.NOT_REACHED, ["one", "another"], records)


def test_anomalies_with_the_same_cause_merge_into_one_finding_with_the_shortest_example() -> None:
    """The worst anomaly comes first, however few records have it."""
    first = found(7, "lost", "order-1", "a", "b", records=2)
    repeated = found(7, "repeated", "order-3", "c", records=9)
    merged = merge_findings([repeated, first, found(5, "lost", "order-2", "d")])
    assert [(each.kind, each.record, each.seed) for each in merged] == [
        ("lost", "order-2", 5),
        ("repeated", "order-3", 7),
    ]
    assert (merged[0].records, merged[0].seeds) == (3, [5, 7])
    assert summarize_findings(merged) == ("3 records lost in 2 runs, 9 records repeated in 1 run")


def test_finding_text_gives_the_cause_the_fixes_and_the_replay_command() -> None:
    """The seed is that of the story."""
    (finding,) = merge_findings([found(7, "stuck", "order-1", "a", "b")])
    assert format_finding(finding, "check 'my app' --seed 7").splitlines() == [
        "Never processed: order-1 (seed 7)",
        "           a",
        "           b",
        "Why: the application did not process it, although its offset was never committed.",
        "Fix: one",
        "  or: another",
        "Again: check 'my app' --seed 7",
    ]


@pytest.mark.parametrize("name", AnomalyCause.__members__)
def test_cause_prints_as_a_sentence_and_round_trips_through_json(name: str) -> None:
    """A worker sends its findings as JSON."""
    cause = AnomalyCause[name]
    finding = Finding("lost", "order-1", 0, [], cause, write_fixes(cause.cures))
    assert f"{finding.cause}" == finding.as_dict()["cause"] == cause.sentence
    assert msgspec.json.decode(msgspec.json.encode(finding), type=Finding).cause is cause


def test_no_two_causes_share_a_sentence() -> None:
    """Two causes with one sentence would silently be one member."""
    assert len(AnomalyCause.__members__) == len(AnomalyCause)
