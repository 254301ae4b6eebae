"""What a verdict gives up to fit on one screen, and what it keeps."""

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_options import CheckOptions
from minikafka.check.cures import write_fixes
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.verdict import Verdict
from minikafka.check.remarks import Remark
from minikafka.cli.experiments.check_screen import fit_verdict_to_screen
from minikafka.cli.terminal.text import wrap_line

LATE = Remark("if the program takes up unfinished records after some time, add --late SECONDS")
BAD_RECORD = Remark(
    "with a record that cannot be parsed: 12 records never processed",
    "catch the error, and write the record to a topic for dead letters",
    "To make this a finding, add --fault bad-record",
)
IGNORED = Remark(
    "the values of created_at are not compared: they differ between the runs", rule="varying", level="fact"
)
STEPS = {2: "worker got an error", 9: "worker committed offset 8", 13: "worker was killed"}
CAUSES = [cause for cause in AnomalyCause if cause.cures]
KINDS = ["lost", "different", "repeated", "reordered", "stuck"]


def finding(kind: str, cause: AnomalyCause) -> Finding:
    story = [*((n, STEPS.get(n, "another step")) for n in range(14)), (None, "order-7 has no result")]
    marks = [(2.0, "refused", True), (9.0, "committed", True), (13.0, "killed", False)]
    return Finding(
        kind, "order-7", 0, story, cause, write_fixes(cause.cures), marks=marks, fatal_s=9.0, episode="refuse"
    )


def rows_of(verdict: Verdict, width: int = 80) -> list[str]:
    parts = [*wrap_line(line.text, width) for line in fit_verdict_to_screen(verdict, width)]
    return [part[start : start + width] for part in parts for start in range(0, len(part) or 1, width)]


@pytest.mark.parametrize("command_length", [10, 200, 3000])
@pytest.mark.parametrize("count", [1, 4, 20])
def test_failed_check_fits_and_keeps_each_harm_and_each_doubt(count: int, command_length: int) -> None:
    findings = [finding(KINDS[n % len(KINDS)], cause) for n, cause in enumerate(CAUSES[:count])]
    options = CheckOptions(program=("worker", "x" * command_length))
    rows = rows_of(Verdict(options, "Without faults, all is well", 9, findings, notes=[IGNORED, BAD_RECORD, LATE]))
    text = " ".join(" ".join(rows).split())
    assert len(rows) < 24
    assert rows[0] == "The check failed."
    for words in (
        *STEPS.values(),
        "order-7 has no result",
        str(findings[0].cause),
        findings[0].cures[0],
        "--episode refuse",
    ):
        assert words in text
    for words in ("12 records never processed", "--fault bad-record", str(LATE), "Add --explain"):
        assert words in text
    others = text.partition("Again:")[2].lower()
    assert all(word in others for word in ["different", "repeated", "reordered"][: count - 1])


@pytest.mark.parametrize("count", range(2, 9))
def test_cause_is_shown_whole_or_not_at_all(count: int) -> None:
    findings = [finding("lost", cause) for cause in CAUSES[:count]]
    text = " ".join(" ".join(rows_of(Verdict(CheckOptions(program=("worker",)), "", 9, findings))).split())
    shown = [str(each.cause) for each in findings if str(each.cause)[:40] in text]
    assert all(cause in text for cause in shown)
    assert len(shown) == count or count > 4


def test_cure_that_casts_doubt_on_the_finding_stays_when_other_cures_are_cut() -> None:
    findings = [finding("lost", AnomalyCause.LOST_ON_THE_WAY)] * 4
    assert "--late SECONDS" in "".join(rows_of(Verdict(CheckOptions(program=("worker",)), "", 9, findings)))


def test_pass_with_many_remarks_counts_those_that_only_limit_its_scope() -> None:
    verdict = Verdict(CheckOptions(), "Without faults, all is well", 9, notes=[*[IGNORED] * 12, BAD_RECORD])
    rows = rows_of(verdict)
    assert (rows[0], rows[-1]) == ("The check passed.", "Add --explain for 12 more remarks.")
    assert "never processed" in " ".join(rows)


def test_screen_has_no_hint_if_it_shows_everything() -> None:
    verdict = Verdict(CheckOptions(), "Without faults, all is well", 9, notes=[LATE])
    assert sorted(fit_verdict_to_screen(verdict, 80)) == sorted(verdict.lines())


def test_remark_without_an_action_is_only_counted_even_if_there_is_room() -> None:
    verdict = Verdict(CheckOptions(), "Without faults, all is well", 9, notes=[IGNORED])
    assert [row for row in rows_of(verdict) if "emark" in row] == ["Add --explain for 1 remark."]
    assert f"Remark: {IGNORED.observation} [varying]" in verdict.text()


def test_screen_without_room_drops_whole_parts_of_remarks_and_says_so() -> None:
    verdict = Verdict(CheckOptions(), "Without faults, all is well", 9, notes=[BAD_RECORD] * 8)
    lines = [line.text for line in fit_verdict_to_screen(verdict, 80)]
    assert lines.count(f"Remark: {BAD_RECORD.observation}. {BAD_RECORD.sequel}") == 8
    assert "the remarks in full" in lines[-1]
