"""Reads the offsets that the groups have committed in one partition.

A description of each group would also read all its other partitions, of which there can be thousands.
"""

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.cluster.views.committed_logs import CommittedLogs
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import ZERO_ID, Offset, TopicPartition
from minikafka.core.metadata.image import MetadataImage


def committed_offsets_in(
    logs: CommittedLogs, image: MetadataImage, partition: TopicPartition
) -> tuple[dict[str, Offset], bool]:
    """Return the committed offset of each group, and False if a coordinator's groups are missing."""
    topic = image.topics.get(OFFSETS_TOPIC)
    coordinators = sorted({state.leader for state in (() if topic is None else topic.partitions)})
    running = [broker for broker in coordinators if broker in logs.view.nodes]
    is_complete = running == coordinators
    source = LocalGroups(logs)
    topic_ids = (ZERO_ID, image.topics[partition.topic].topic_id)  # other ids belong to a former topic of this name
    offsets: dict[str, Offset] = {}
    for broker in running:
        try:
            states = source.coordinator_states(broker)
        except KafkaError:
            is_complete = False
            continue
        for state in states:
            for group_id, committed in state.committed_offsets_in(partition).items():
                if committed.offset >= 0 and committed.topic_id in topic_ids:
                    offsets[group_id] = committed.offset
    return dict(sorted(offsets.items())), is_complete
