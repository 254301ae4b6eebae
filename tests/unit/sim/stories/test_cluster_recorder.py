"""The recorder of a run: which brokers had a record, when, and what happened to them."""

import errno

import pytest

from minikafka.cluster.internals import metadata_image_of
from minikafka.core.base.ids import TopicPartition
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from minikafka.sim.stories.cluster_recorder import PROCESS_KINDS, ClusterRecorder

PLACE = TopicPartition("t", 0)


def recorded(scenario: object, **options: object) -> ClusterRecorder:
    """Run a scenario and return what was recorded of it."""
    result = run(scenario, seed=1, topics={"t": 1}, **options)  # type: ignore[arg-type]
    if result.error is not None:
        raise result.error
    assert result.recorder is not None
    return result.recorder


async def _produced(s: Simulation) -> None:
    client = s.cluster.client()
    await client.produce("t", 0, [b"first"])
    await client.produce("t", 0, [b"second", b"third"])
    await s.sleep(1)


def record_steps(recorder, offset):
    """Return the steps of the record at an offset, and those of its partition's leaders."""
    return [step for step in recorder.steps if step.partition == PLACE and step.concerns_offset(offset)]


def broker_steps(recorder, broker):
    """Return when and why the process of a broker ended and started."""
    return [step for step in recorder.steps if step.kind in PROCESS_KINDS and step.broker == broker]


def test_recorder_tracks_a_record_from_append_to_acknowledgement() -> None:
    recorder = recorded(_produced)
    steps = [step for step in record_steps(recorder, 2) if step.start >= 0]
    assert [step.kind for step in steps] == [
        "stored", "copied", "copied", "committed", "acknowledged",
    ]  # fmt: skip
    leader = steps[0].broker
    assert {step.other for step in steps if step.kind == "copied"} == {leader}
    assert (steps[0].start, steps[0].end) == (1, 3)
    assert steps[-1].text == "all"


def test_commit_by_topic_id_is_recorded_with_the_topic_name() -> None:
    async def commit(s: Simulation) -> None:
        partition = {"partition_index": 0, "committed_offset": 7, "committed_metadata": ""}
        topic_id = metadata_image_of(s.cluster).topics["t"].topic_id
        request = {
            "group_id": "g",
            "generation_id_or_member_epoch": -1,
            "member_id": "",
            "topics": [{"topic_id": topic_id, "partitions": [partition]}],
        }
        coordinator = await s.cluster.coordinator(group="g")
        await s.sleep(1)
        await s.cluster.client().call(coordinator, "OffsetCommit", 10, request)

    steps = [step for step in recorded(commit).steps if step.kind == "offset"]
    assert [(step.partition, step.start) for step in steps] == [(PLACE, 7)]


def test_recorder_does_not_change_the_trace_hash() -> None:
    with_it = run(_produced, seed=3, topics={"t": 1})
    without = run(_produced, seed=3, topics={"t": 1}, keep_trace=False)
    assert without.recorder is None
    assert with_it.hash == without.hash


def test_records_lost_in_a_power_failure_are_recorded_as_missing() -> None:
    async def scenario(s: Simulation) -> None:
        await _produced(s)
        s.broker(1).crash("power")
        s.broker(1).restart()
        await s.converged()

    recorder = recorded(scenario, brokers=1)
    kinds = [step.kind for step in record_steps(recorder, 2)]
    assert "missing" in kinds
    assert [step.kind for step in broker_steps(recorder, 1)] == ["power", "restarted"]


@pytest.mark.long
def test_new_leader_and_truncation_are_recorded() -> None:
    """A leader that was cut off stores a record that the next leader does not have."""

    async def scenario(s: Simulation) -> None:
        await _produced(s)
        old = s.cluster.leader("t", 0)
        assert old is not None
        others = [broker.host for broker in s.brokers if broker.id != old]
        s.network.partition(s.broker(old).host, others)
        await s.cluster.client().produce("t", 0, [b"only here"], acks=1)
        await s.wait_until(lambda: s.cluster.leader("t", 0) not in (old, None), 120)
        s.network.heal()
        await s.converged()

    recorder = recorded(scenario)
    steps = record_steps(recorder, 3)
    stored = next(step for step in steps if step.kind == "stored")
    (elected,) = [step for step in steps if step.kind == "elected" and step.epoch > 0]
    (removed,) = [step for step in steps if step.kind == "truncated"]
    assert stored.broker == removed.broker != elected.broker == removed.other
    assert not elected.unclean


def test_broker_halt_is_recorded_with_its_reason() -> None:
    """A failed write ends the process; that is one step, not a halt and a crash."""

    async def scenario(s: Simulation) -> None:
        s.broker(2).disk.fail_next("append", errno.ENOSPC)
        await s.cluster.client().produce("t", 0, [b"a"])
        await s.wait_until(lambda: not s.broker(2).up)
        s.broker(2).restart()
        await s.converged()

    halted, restarted = broker_steps(recorded(scenario), 2)
    assert (halted.kind, restarted.kind) == ("halted", "restarted")
    assert "No space left" in str(halted.fault)


@pytest.mark.long
def test_failed_broker_start_is_recorded_with_its_reason() -> None:
    async def scenario(s: Simulation) -> None:
        s.broker(2).crash()
        real = s.cluster._brokers.start_node

        async def boot(broker: int) -> None:
            raise ValueError(f"no start\nof {broker}")

        s.cluster._brokers.start_node = boot  # type: ignore[method-assign]
        s.broker(2).restart()
        await s.sleep(1)
        s.cluster._brokers.start_node = real  # type: ignore[method-assign]
        s.broker(2).crash()
        s.broker(2).restart()
        await s.converged()

    steps = broker_steps(recorded(scenario), 2)
    assert [step.kind for step in steps][:3] == ["killed", "restarted", "unstarted"]
    assert steps[2].fault.reason == "ValueError: no start of 2"
