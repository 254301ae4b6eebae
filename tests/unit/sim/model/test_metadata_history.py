"""Committed records, one by one, from a running cluster."""

from minikafka.core.metadata.metadata_records import BrokerRegistered, TopicCreated
from minikafka.sim.model.metadata_history import MetadataRecordEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


def test_history_reports_each_metadata_record_once_with_images_before_and_after() -> None:
    seen: list[MetadataRecordEvent] = []

    async def scenario(s: Simulation) -> None:
        s.invariants.add_check("none", "recorded", seen.append)
        await s.cluster.create_topic("u", partitions=2)
        await s.sleep(1)
        history, image = s.invariants.history, s.invariants.model.image
        assert history.image is not None
        assert image is not None
        assert (history.image.offset, history.image.topics) == (image.offset, image.topics)
        assert sorted(former or 0 for former, _ in history.registrations.values()) == [0, 0, 0]

    result = run(scenario, seed=1, topics={"t": 1}, keep_trace=False)
    assert result.error is None, result.text()
    created = [each for each in seen if isinstance(each.record, TopicCreated)]
    assert [each.record.topic for each in created if isinstance(each.record, TopicCreated)] == ["u"]
    [one] = created
    assert "u" not in one.before.topics
    assert one.after.topics["u"].partitions == ()
    assert len(one.after_batch.topics["u"].partitions) == 2
    offsets = [each.offset for each in seen]
    assert offsets == sorted(set(offsets))
    assert not any(isinstance(each.record, BrokerRegistered) for each in seen)
