"""Quick stand-ins for the simulated runs of `minikafka check`."""

from collections.abc import Mapping
from typing import Any

import msgspec

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.judging.findings import RunOutcome
from minikafka.check.observation.application_run import Position, RunStep
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import AppResult
from minikafka.sim.runner.job import Report
from tests.support.check_findings import make_finding

__all__ = ["check_importable", "report_input_topics", "run_application"]


def _name(setup: Mapping[str, Any]) -> str:
    return setup["options"]["application"].partition(":")[2]


def _report(seed: int, value: object) -> Report:
    return Report(seed, text=msgspec.json.encode(value).decode())


def check_importable(setup: Mapping[str, Any]) -> None:
    """Refuse one application."""
    if _name(setup) == "wrong":
        raise ValueError("wrong is wrong")


def report_input_topics(seed: int, trace_file: str | None = None, *, setup: Mapping[str, Any]) -> Report:
    """Report one topic, or none for the application `idle`."""
    return _report(seed, ([] if _name(setup) == "idle" else ["orders"], ObservedRun([], {}, [])))


def run_application(seed: int, trace_file: str | None = None, *, setup: Mapping[str, Any]) -> Report:
    """Find a loss in odd seeds, unless the application is `clean`."""
    name = _name(setup)
    if name == "broken":
        return Report(seed, violations=["error:Leak"], text="Traceback\n  line\nLeak: a thread")
    if "baseline" not in setup:
        inputs = {each["name"]: Position("orders", 0, 0) for each in setup["input"]["records"]}
        results = [AppResult(Position("invoices", 0, 0), None, each) for each in inputs]
        steps = [RunStep(0, "received")]
        return _report(seed, ObservedRun(steps, inputs, [] if name == "mute" else results))
    anomaly, cause, records = {
        "reader": ("aborted-read", AnomalyCause.READ_ABORTED, 2),
        "skipper": ("lost", AnomalyCause.SKIPPED, 1),
        "repeater": ("repeated", AnomalyCause.COMMIT_LATE, 1),
    }.get(name, ("lost", AnomalyCause.COMMITTED_EARLY, 2))
    if name == "skipper" and "settings" in setup:  # it has no group
        repeat = make_finding("repeated", "order-1", seed, [], AnomalyCause.FROM_BEGINNING, [])
        return _report(seed, RunOutcome(["a kill"], [repeat]))
    story = ["it was", "and is not"][: 3 - seed // 2]
    finding = make_finding(anomaly, f"order-{seed}", seed, story, cause, ["one", "another"], records)
    is_found = seed % 2 and name != "clean" and "settings" not in setup
    return _report(seed, RunOutcome(["a kill"], [finding] if is_found else []))
