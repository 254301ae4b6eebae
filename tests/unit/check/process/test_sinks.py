"""What becomes of a held write."""

import asyncio
from itertools import repeat

import pytest

from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.sinks import GatedSink, WriteFaultGate

pytestmark = pytest.mark.realtime


def holding_gate(*, discards_abandoned):
    gate = WriteFaultGate(repeat("hold"), StepRecorder(float, ()))
    gate.discards_abandoned = discards_abandoned
    return gate


async def test_abandoned_write_is_discarded_and_recorded_before_the_fault_ends():
    """The step must come before the commit that follows the timeout."""
    sink = GatedSink("the store")
    gate = holding_gate(discards_abandoned=True)
    with sink.intercept_writes(gate):
        assert await sink.await_fault_action_for_write(lambda: True) == "cut"
        assert [step.kind for step in gate.recorder.steps] == ["failed"]


@pytest.mark.parametrize(("discards_abandoned", "has_left"), [(True, False), (False, False), (False, True)])
async def test_any_other_held_write_is_stored_when_the_fault_ends(discards_abandoned, has_left):
    sink = GatedSink("the store")
    with sink.intercept_writes(holding_gate(discards_abandoned=discards_abandoned)):
        write = asyncio.create_task(sink.await_fault_action_for_write(lambda: has_left))
        await asyncio.sleep(0)
        assert not write.done()
    assert await write == "pass"


async def test_held_write_that_arrives_just_after_the_kill_is_discarded_too():
    sink = GatedSink("the store")
    gate = holding_gate(discards_abandoned=False)
    with sink.intercept_writes(gate):
        gate.recorder.add_process_exit("killed")
        write = asyncio.create_task(sink.await_fault_action_for_write(lambda: True))
        await asyncio.sleep(0)
        gate.let_writes_through(discard=True)
    assert await write == "cut"
