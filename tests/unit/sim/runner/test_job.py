"""Jobs and reports, and their serialization between processes."""

import json
import sys
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from minikafka.sim.engine.trace import TraceEvent
from minikafka.sim.runner.job import Job, JobRefused, Report, read_trace, write_trace

TARGETS = "tests.support.trial_targets"


def test_report_round_trips_through_json() -> None:
    report = Report(7, "ab", ["R1", "error:OSError"], 1.5, 0.5, 3, 4, "text", {"python": "3"})
    assert Report.from_dict(json.loads(json.dumps(report.as_dict()))) == report


def test_job_round_trips_through_json() -> None:
    job = Job(f"{TARGETS}:steady", {"bad": [1]}, imports=["json"])
    assert Job(**json.loads(json.dumps(asdict(job)))) == job


def test_run_verdict_names_the_violated_invariant() -> None:
    """It is one word without spaces, for a line that scripts read."""
    assert Report(1).verdict == "ok"
    assert Report(1).ok
    broken = Report(1, violations=["R1", "W1"])
    assert broken.verdict == "violation:R1,W1"
    assert not broken.ok


def test_report_lists_python_and_library_versions_on_one_line() -> None:
    """A replay needs them besides the seed."""
    report = Report(1, versions={"python": "3.11.7", "aiokafka": "0.14.0"})
    assert report.format_versions() == "python 3.11.7, aiokafka 0.14.0"


def test_trace_round_trips_through_a_file(tmp_path: Path) -> None:
    events = [TraceEvent(1 << 40, "tx", "17 b1 c0", b"\x00\xff"), TraceEvent(0, "fault", "é")]
    write_trace(str(tmp_path / "trace"), events)
    assert read_trace(str(tmp_path / "trace")) == events


def test_job_target_can_be_a_function_or_an_object_with_run_seed() -> None:
    assert Job(f"{TARGETS}:steady", {"bad": [3]}).run(3).violations == ["R1"]
    assert Job(f"{TARGETS}:Shop.Till", {"taste": "sweet"}).run(3) == Report(3, "sweet")


def test_job_target_given_as_a_file_is_imported_under_its_module_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A test module need not be found by its name; it is imported once."""
    file = tmp_path / "shop_file.py"
    file.write_text("import sys\ndef name(seed, trace_file=None): return sys.modules[__name__]")
    monkeypatch.setitem(sys.modules, "shop_of_this_test", None)  # puts back what there was
    monkeypatch.delitem(sys.modules, "shop_of_this_test")
    job = Job("shop_of_this_test:name", file=str(file))
    module: Any = job.run(1)
    assert module is job.run(2)
    assert module is sys.modules["shop_of_this_test"]


@pytest.mark.parametrize("target", ["no_such_module:f", f"{TARGETS}:gone", f"{TARGETS}:Shop.x"])
def test_missing_job_target_raises_import_error(target: str) -> None:
    with pytest.raises(ImportError, match=r"no_such_module|no gone in|no Shop\.x in"):
        Job(target).import_modules_and_check_options()


def test_job_options_are_validated_by_its_check_function() -> None:
    options = {"taste": "sour", "price": 3}
    job = Job(f"{TARGETS}:steady", options, check=f"{TARGETS}:check_taste")
    with pytest.raises(JobRefused, match="no taste 'sour'"):
        job.import_modules_and_check_options()
    Job(f"{TARGETS}:steady", {"taste": "sweet"}, check=f"{TARGETS}:check_taste").import_modules_and_check_options()


def test_missing_job_import_fails_before_any_seed_runs() -> None:
    with pytest.raises(ModuleNotFoundError, match="no_such_client"):
        Job(f"{TARGETS}:steady", imports=["no_such_client"]).import_modules_and_check_options()
