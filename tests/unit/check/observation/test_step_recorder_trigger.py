"""When the fault of a run comes."""

from minikafka.check.observation.step_recorder import StepRecorder


def test_fault_fires_once_right_after_its_trigger_step() -> None:
    steps = StepRecorder(lambda: 0.0, ["orders"])
    seen: list[int] = []
    with steps.call_after_nth_step("sent", lambda: seen.append(len(steps.steps)), 2) as has_fired:
        for kind in ("sent", "committed", "sent", "sent"):
            assert has_fired() == bool(seen)
            steps.add_step(kind)
    assert seen == [3]
    assert not steps.on_step
