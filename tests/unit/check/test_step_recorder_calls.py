"""What the recorder makes of values, calls and offsets."""

from __future__ import annotations

from minikafka.check.application_run import Position, RunStep
from minikafka.check.step_recorder import StepRecorder


def test_commit_of_a_dead_process_comes_before_its_end() -> None:
    """The next process reads an offset whose commit nobody heard of."""
    recorder = StepRecorder(lambda: 1.0, ["orders"])
    recorder.add("received", position=Position("orders", 0, 4))
    recorder.committing += 1
    recorder.ended("killed")
    recorder._commit([Position("orders", 0, 5)], automatic=True)
    recorder.started()
    committed = RunStep(1.0, "committed", position=Position("orders", 0, 5))
    assert recorder.steps[1] == committed
    assert [step.kind for step in recorder.steps] == [
        "received",
        "committed",
        "killed",
        "started",
    ]
