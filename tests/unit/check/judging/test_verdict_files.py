"""A verdict as JUnit XML and as HTML."""

from html import unescape
from pathlib import Path
from xml.etree.ElementTree import Element, parse

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.verdict import JudgedRun, build_verdict
from minikafka.check.judging.verdict_files import write_junit_and_html_reports
from minikafka.check.remarks import Remark
from tests.support.check_findings import make_finding

MARKUP = '<em a="1">é &amp; ]]></em>'
TEXT = MARKUP + "\x1b\0\udcff"


def options_in(folder: Path) -> CheckOptions:
    """Return options that ask for both files."""
    return CheckOptions(folder=str(folder), program=(TEXT,), junit="a.xml", report="a.html")


def suite_in(folder: Path) -> Element:
    """Return the suite of the XML, after a check that both files have the markup only as text."""
    page = (folder / "a.html").read_text("utf-8")
    assert "<em" not in page
    assert MARKUP in unescape(page)
    (suite,) = parse(folder / "a.xml").getroot()
    assert suite.find(".//em") is None
    assert MARKUP in "".join(suite.itertext())
    return suite


def test_markup_in_user_text_is_escaped_in_junit_and_html_reports(tmp_path: Path) -> None:
    options = options_in(tmp_path)
    finding = make_finding("lost", TEXT, 0, [TEXT], AnomalyCause.UNKNOWN, [TEXT], marks=[(1.0, "stored", True)])
    runs = [JudgedRun(0, ["a kill"], [finding]), JudgedRun(1, ["SIGTERM"], [])]
    write_junit_and_html_reports(options, build_verdict(options, TEXT, runs, [Remark(TEXT)], {"a pause": TEXT}))
    suite = suite_in(tmp_path)
    assert [suite.get(name) for name in ("tests", "failures", "skipped")] == ["3", "1", "1"]


def test_inconclusive_check_is_an_error_in_the_junit_report(tmp_path: Path) -> None:
    """The files have the reason and the program's output."""
    write_junit_and_html_reports(options_in(tmp_path), CheckImpossible(TEXT, [TEXT]))
    assert suite_in(tmp_path).get("errors") == "1"
