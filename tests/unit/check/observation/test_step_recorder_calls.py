"""What the recorder makes of values, calls and offsets."""

from minikafka.check.observation.application_run import Position, RunStep
from minikafka.check.observation.step_recorder import StepRecorder


def test_in_flight_commit_of_a_killed_process_is_recorded_before_the_kill() -> None:
    recorder = StepRecorder(lambda: 1.0, ["orders"])
    recorder.add_step("received", position=Position("orders", 0, 4))
    recorder.committing += 1
    recorder.add_process_exit("killed")
    recorder._add_commit_steps([Position("orders", 0, 5)], automatic=True)
    recorder.add_process_start()
    committed = RunStep(1.0, "committed", position=Position("orders", 0, 5))
    assert recorder.steps[1] == committed
    assert [step.kind for step in recorder.steps] == ["received", "committed", "killed", "started"]
