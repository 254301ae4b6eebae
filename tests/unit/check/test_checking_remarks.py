"""A check reports what it did to the program's arguments, with a verdict and without one."""

import sys

import pytest

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import read_options
from minikafka.check.checking import run_check_and_write_reports
from minikafka.check.judging.verdict import Verdict
from minikafka.check.remarks import Remark

CODE = "print(f'{host}')"
REMARK = "the placeholder {host} was replaced in the program's inline code"


def test_braces_that_are_not_placeholders_are_accepted() -> None:
    program = ["worker", "--format", "{value}", "--to={adress}", "{{http}}"]
    assert list(read_options(None, {"program": program}).program) == program


def test_check_report_warns_that_a_placeholder_was_expanded_inside_inline_code() -> None:
    options = read_options(None, {"program": [sys.executable, "-c", CODE]})

    def drive(work):
        work.close()
        return Verdict(options, "basis", 1, notes=[Remark("of a run")])

    first, second = run_check_and_write_reports(options, run_coroutine=drive).remarks
    assert first.startswith(REMARK)
    assert second == "of a run"


@pytest.mark.long
def test_error_mentions_the_replaced_placeholder_that_broke_the_program() -> None:
    options = read_options(None, {"program": [sys.executable, "-c", "hosts = {host}"]})
    with pytest.raises(CheckImpossible) as caught:
        run_check_and_write_reports(options)
    assert any("SyntaxError" in line for line in caught.value.output)
    assert caught.value.output[-1].startswith(f"Remark: {REMARK}")
