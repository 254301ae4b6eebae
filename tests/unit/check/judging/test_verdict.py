"""The words of a verdict."""

from dataclasses import replace

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.verdict import JudgedRun, Verdict, build_verdict
from minikafka.check.remarks import Remark
from tests.support.check_findings import make_finding


def verdict(*findings: Finding, at_least_once: bool = False) -> Verdict:
    """Return the verdict of two runs with a kill."""
    options = CheckOptions(application="shop:main", at_least_once=at_least_once)
    runs = [JudgedRun(0, ["a kill after a commit"], findings), JudgedRun(1, ["a kill before a fetch"], ())]
    return build_verdict(options, "The basis", runs, [Remark("a remark")], {"SIGTERM": "a reason"})


def test_report_starts_with_the_fault_free_run_and_ends_with_the_outcome() -> None:
    assert verdict().text().splitlines() == [
        "The basis",
        "2 runs in 0 s: nothing lost, nothing repeated",
        "",
        "Remark: a remark",
        "Covered: a kill after a commit and before a fetch",
        "Not covered:",
        "- SIGTERM: a reason",
        "A mistake that depends on timing can escape this check.",
        "The check passed.",
    ]


@pytest.mark.parametrize("choice", [{"runs": 2}, {"seed": 1}, {"fault": ("kill",)}, {"skip_fault": ("stop",)}])
def test_pass_of_a_short_check_begins_with_the_number_of_faults_that_it_covered(choice) -> None:
    full = replace(verdict(), default_faults=["a kill after a commit", "a kill before a fetch", "SIGTERM"])
    short = replace(full, options=CheckOptions(application="shop:main", **choice))
    assert short.text().splitlines()[0] == "This short check covered 2 of 3 faults."
    assert short.headline == "The check passed. This short check covered 2 of 3 faults."
    assert full.headline == "The check passed."


@pytest.mark.parametrize(
    ("anomaly", "cause"), [("repeated", AnomalyCause.COMMIT_LATE), ("different", AnomalyCause.COUNTED_TWICE)]
)
def test_at_least_once_check_passes_with_duplicates_and_mentions_them(anomaly: str, cause: AnomalyCause) -> None:
    """It never says that nothing was repeated, and it accepts no loss."""
    repeat = make_finding(anomaly, "order-1", 0, [], cause, ["a cure"])
    assert len(verdict(repeat).findings) == 1
    accepted = verdict(repeat, at_least_once=True)
    assert not accepted.findings
    assert "nothing lost; --at-least-once accepts 1 " in accepted.summary
    assert "nothing repeated" not in accepted.text()
    both = verdict(repeat, make_finding("lost", "order-2", 0, [], AnomalyCause.UNKNOWN, []), at_least_once=True)
    assert [each.kind for each in both.findings] == ["lost"]
    assert "nothing" not in both.summary


@pytest.mark.parametrize("anomaly", ["lost", "different", "reordered", "aborted-read", "stuck"])
def test_at_least_once_accepts_no_anomaly_other_than_duplicates(anomaly: str) -> None:
    finding = make_finding(anomaly, "order-1", 0, [], AnomalyCause.STATE_LOST, [])
    assert len(verdict(finding, at_least_once=True).findings) == 1


def test_program_output_in_a_finding_has_passwords_masked_and_is_omitted_from_json() -> None:
    """Only the page of `--report` shows it."""
    output = ["connected to postgresql://app:hunter2@db/shop"]
    found = verdict(make_finding("lost", "order-1", 0, [], AnomalyCause.UNKNOWN, [], fatal_s=1.0, output=output))
    assert found.findings[0].output == ["connected to postgresql://app:***@db/shop"]
    assert not {"output", "fatal_s", "marks"} & found.findings[0].as_dict().keys()


def test_finding_has_the_same_kind_in_python_and_in_json() -> None:
    finding = make_finding("repeated", "order-1", 0, [], AnomalyCause.COMMIT_LATE, [])
    assert finding.as_dict()["kind"] == finding.kind == "repeated"


@pytest.mark.parametrize(("repeats", "failing"), [("none", 2), ("unavoidable", 1), ("any", 0)])
def test_report_shows_the_event_history_of_avoidable_duplicates_but_not_of_unavoidable_ones(repeats, failing):
    findings = [
        make_finding("repeated", "order-1", 0, ["a bug"], AnomalyCause.READ_AGAIN, []),
        make_finding("repeated", "order-2", 0, ["bad luck"], AnomalyCause.COMMIT_LATE, [], is_avoidable=False),
    ]
    options = CheckOptions(program=("worker",), repeats=repeats)
    judged = build_verdict(options, "", [JudgedRun(0, ["a kill"], findings)], [], {})
    assert [finding.record for finding in judged.findings] == ["order-1", "order-2"][:failing]
    assert ("a bug" in judged.text()) == (failing > 0)
    assert "bad luck" not in judged.text()
    assert judged.text().endswith("--repeats any." if failing else "The check passed.")


def test_finding_is_named_after_the_scenario_with_the_fewest_faults():
    episodes = {"error-middle+rebalance": ["a 503", "a rebalance"], "error-middle": ["a 503"]}
    trials = [
        JudgedRun(
            None,
            faults,
            [make_finding("lost", "order-1", 0, [], AnomalyCause.UNKNOWN, [], episode=name, faults=faults)],
            name,
        )
        for name, faults in episodes.items()
    ]
    text = build_verdict(CheckOptions(program=("worker",)), "", trials, [], {}).text()
    assert "Lost: order-1 (a 503)" in text
    assert "Again: minikafka check --episode error-middle -- worker" in text
