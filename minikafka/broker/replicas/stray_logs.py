"""Sets aside the stored logs that the metadata does not assign to a broker.

Counterpart: LogManager (KAFKA-14616).
"""

from collections.abc import Container, Mapping

from minikafka.core.base.ids import TopicId
from minikafka.core.log.checkpoint import DAMAGED_METADATA
from minikafka.core.log.damage.own_files import log_names
from minikafka.core.log.directory import belongs_to_other_partition, owning_topic_id, set_directory_aside
from minikafka.core.log.storage import Storage


def set_aside_stray_logs(
    storage: Storage, hosted: Container[str], topic_names: Mapping[TopicId, str], now_ms: int = 0
) -> list[str]:
    """Set aside the logs that the metadata does not assign to this broker; return their names.

    Usually their topic was deleted or their replica moved while the broker was down, but the
    metadata may also come from an old backup. A user's copy of a log under another name stays.

    Args:
        hosted: names of the logs that stay.
        topic_names: the names of the existing topics.
    """
    if storage.list(f"{DAMAGED_METADATA}/"):
        return []  # if no voter had the metadata, every log would look like a stray
    strays = []
    for name in log_names(storage):
        topic = name.rpartition("-")[0]
        topic_id = None if name in hosted else owning_topic_id(storage, name)
        is_own = topic_id is not None and topic_names.get(topic_id, topic) == topic
        if is_own and not belongs_to_other_partition(storage, name, None):
            set_directory_aside(storage, name, now_ms)
            strays.append(name)
    return strays
