"""The requests of a transactional client that only the trials send."""

from collections.abc import Sequence
from random import Random

from minikafka.cluster.client.errors import Backoff, raise_for_error_code
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.shapes import group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.clients.coordinator_link import CoordinatorLink
from minikafka.sim.clients.own_producer import (
    ProducerBatch,
    TransactionalProducer,
    build_offset_commit_topic,
    partition_error_code,
)

_NAMED = 9  # the last version of OffsetFetch with topic names


class TrialProducer(TransactionalProducer):
    """A producer that can also hold a batch back, and commit an offset without a transaction."""

    def rewind_sequence_to(self, sent: ProducerBatch) -> None:
        """Reuse the sequence number of a batch that will not be sent."""
        self._sequences[sent.topic_partition] = sent.sequence

    def advance_sequence(self, sent: ProducerBatch) -> None:
        """Advance the sequence number past an accepted batch, if its epoch is still current."""
        if sent.epoch == self.epoch:
            self._sequences[sent.topic_partition] = sent.sequence + len(sent.values)

    async def commit_offset_outside_transaction(self, partition: TopicPartition, offset: int) -> None:
        """Commit an offset outside of any transaction; raises KafkaError, ConnectionLost."""
        shape = {
            "group_id": self.offsets_group_id,
            "generation_id_or_member_epoch": -1,
            "member_id": "",
            "group_instance_id": None,
            "topics": [build_offset_commit_topic(partition, offset)],
        }
        await self._call_coordinator(ApiKey.OFFSET_COMMIT, shape, partition_error_code, self._groups, 8)


async def fetch_stable_offsets(
    link: CoordinatorLink, group: str, partitions: Sequence[TopicPartition], draws: Random
) -> dict[TopicPartition, int]:
    """Return a group's committed offsets, once no transaction has pending offsets (KIP-447).

    There is no time limit. Cancellation: safe.
    """
    wanted = group_entries_by_topic(partitions, partitions_field="partition_indexes")
    shape = {"groups": [{"group_id": group, "topics": wanted}], "require_stable": True}
    backoff = Backoff(draws)
    while True:
        try:
            answer = await link.send_request(ApiKey.OFFSET_FETCH, shape, _NAMED)
            [result] = answer.groups
            results = [(topic.name, partition) for topic in result.topics for partition in topic.partitions]
            for code in (result.error_code, *(partition.error_code for _, partition in results)):
                raise_for_error_code(int(code))
        except ConnectionLost:
            await backoff.wait()
        except KafkaError:
            await link.disconnect()
            await backoff.wait()
        else:
            await link.disconnect()
            return {
                TopicPartition(name, partition.partition_index): partition.committed_offset
                for name, partition in results
                if partition.committed_offset >= 0
            }
