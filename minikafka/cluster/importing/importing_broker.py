"""Fills the empty disk of a single broker with the topics of Apache Kafka's log directories.

The voters of a cluster run in processes of their own. Each of them imports the same directories, and
finds the same topics, replicas and metadata, because nothing depends on time or randomness.
"""

from collections.abc import Collection, Iterable

from msgspec.structs import replace

from minikafka.cluster.client.admin_client import default_replication_factor
from minikafka.cluster.importing.imported_disks import build_imported_metadata_image, describe_imported_topics
from minikafka.cluster.importing.imported_logs import abort_open_transactions, load_log, newest_replica_directories
from minikafka.cluster.importing.partition_directories import find_partitions
from minikafka.cluster.importing.segment_files import ImportRefused, refuse_import_on_os_error
from minikafka.cluster.snapshots.restored_metadata import encode_metadata_snapshot, store_metadata
from minikafka.core.base.ids import NO_LEADER, ZERO_ID, BrokerId
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.config.values import BrokerConfig
from minikafka.core.log.clean_shutdown import write_clean_shutdown
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.storage import Storage
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, TopicImage
from minikafka.core.quorum.voters import static_voters
from minikafka.unpatched.files import Path

_EPOCH = 1
_MEMORY_BYTES = 16 << 20


def import_logs_into_storage(
    storage: Storage, sources: Iterable[Path], config: BrokerConfig, voters: Collection[BrokerId], cluster_id: str
) -> None:
    """Write logs and metadata, as if the cluster had shut down cleanly.

    Raises:
        ImportRefused: the files cannot be imported, or the broker does not vote.
    """
    if config.node_id not in voters:
        message = f"broker {config.node_id} cannot import: only the voters can, each the same DIR"
        raise ImportRefused(message)
    generator = Seeds(cluster_id).new_generator("import")
    factor = default_replication_factor(voters)
    with refuse_import_on_os_error():
        directories = newest_replica_directories(find_partitions(sources))
        topics = describe_imported_topics(directories.values(), config, factor, lambda: random_id(generator))
        memory = LogMemory(_MEMORY_BYTES)
        logs = {
            partition: load_log(directory, topics[partition.topic], config, storage, memory)
            for partition, directory in directories.items()
        }
    abort_open_transactions(logs.values())
    brokers = {
        voter: BrokerImage(voter, epoch, ZERO_ID, "", 0, None, fenced=False)
        for epoch, voter in enumerate(sorted(voters), 1)
    }
    image = _image_after_shutdown(build_imported_metadata_image(config, brokers, topics, logs, factor, generator))
    for log in logs.values():
        log.flush()
    checkpoint = encode_metadata_snapshot(image, _EPOCH, static_voters(tuple(voters)), 0)
    store_metadata(storage, image.offset, _EPOCH, checkpoint)
    write_clean_shutdown(storage, brokers[config.node_id].broker_epoch, {})


def _image_after_shutdown(image: MetadataImage) -> MetadataImage:
    """Return the metadata after all brokers have shut down: no partition has a leader."""
    topics = {
        name: TopicImage(
            name, topic.topic_id, tuple(replace(partition, leader=NO_LEADER) for partition in topic.partitions)
        )
        for name, topic in image.topics.items()
    }
    brokers = {broker: replace(registration, fenced=True) for broker, registration in image.brokers.items()}
    return replace(image, offset=len(brokers) + 1, topics=topics, brokers=brokers)
