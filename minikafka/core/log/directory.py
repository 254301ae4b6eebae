"""Labels a log directory with the topic id and the partition that it belongs to.

A broker that was down while a topic was deleted and created again finds files of the old topic
under the same name. A user can also put the directory of one partition in the place of another, so
a third line names the partition; Kafka ignores it. Counterpart: PartitionMetadataFile. KIP-516.
"""

import re
from uuid import UUID

from minikafka.core.base.ids import ZERO_ID, TopicId, format_base64_uuid
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.checkpoint import DamagedFile, read_checkpoint, write_checkpoint
from minikafka.core.log.damage.own_files import delete_log, files_with_records
from minikafka.core.log.files.directory_labels import decode_partition_metadata, encode_partition_metadata
from minikafka.core.log.files.unreadable_file import UnreadableFile
from minikafka.core.log.set_aside import set_aside_file_tails
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import crc32c

logger = BrokerLogger(__name__)

_FILE = "partition.metadata"
_RESERVED_BITS = 64  # ids such as that of the metadata log are small numbers
_OLD_FORMAT = r"version: 0\ntopic_id: ([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})"


def claim_directory_for_topic(storage: Storage, log_name: str, topic_id: TopicId, now_ms: int = 0) -> None:
    """Assign a log directory to `topic_id`; set the files of any other log in it aside.

    Raises:
        DamagedFile: the file with the topic id is not readable.
    """
    if is_labelled_with_topic_id(storage, log_name, topic_id):
        return
    if belongs_to_other_partition(storage, log_name, topic_id):
        set_directory_aside(storage, log_name, now_ms)
    write_checkpoint(storage, f"{log_name}/{_FILE}", _encode_directory_label(log_name, topic_id))


def is_labelled_with_topic_id(storage: Storage, log_name: str, topic_id: TopicId) -> bool:
    """Return True if a directory has exactly the label that `claim_directory_for_topic` writes."""
    return read_checkpoint(storage, f"{log_name}/{_FILE}") == _encode_directory_label(log_name, topic_id)


def _encode_directory_label(log_name: str, topic_id: TopicId) -> str:
    return encode_partition_metadata(topic_id) + _format_partition_label_line(log_name)


def belongs_to_other_partition(storage: Storage, log_name: str, topic_id: TopicId | None) -> bool:
    """Return True if a directory has the log of another partition, or of another topic id."""
    claimed = owning_topic_id(storage, log_name)
    is_other_topic = topic_id is not None and not is_same_topic(claimed, topic_id)
    return is_other_topic or read_partition_from_label(storage, log_name) not in (None, log_name)


def set_directory_aside(storage: Storage, log_name: str, now_ms: int) -> None:
    """Empty a directory whose log this broker does not host there, and keep its batches."""
    owner = read_partition_from_label(storage, log_name) or log_name
    of_topic = f"{owner} with the topic id {format_base64_uuid(owning_topic_id(storage, log_name) or ZERO_ID)}"
    files = [(name, None) for name in files_with_records(storage, log_name)]
    if where := set_aside_file_tails(storage, owner, files, now_ms):
        logger.warning("%s had records of %s, which do not belong there.%s", log_name, of_topic, where)
    delete_log(storage, log_name)


def read_partition_from_label(storage: Storage, log_name: str) -> str | None:
    """Return the partition in the label; None if that line is damaged, or older than 0.4.0."""
    text = read_checkpoint(storage, f"{log_name}/{_FILE}") or ""
    match = re.search(r"\npartition: (\S+) [0-9]+", text)
    return match[1] if match and match[0] == _format_partition_label_line(match[1]) else None


def _format_partition_label_line(log_name: str) -> str:
    return f"\npartition: {log_name} {crc32c(memoryview(log_name.encode()))}"


def owning_topic_id(storage: Storage, log_name: str) -> TopicId | None:
    """Return the topic that a log directory belongs to, or None if it is new.

    Raises:
        DamagedFile: the file with the topic id is not readable.
    """
    name = f"{log_name}/{_FILE}"
    text = read_checkpoint(storage, name)
    if text is None:
        return None
    try:
        return read_topic_id(text, name)
    except UnreadableFile as error:
        fix = "Restore it, or delete it: then the log belongs to the current topic of this name."
        raise DamagedFile(name, error.reason, fix) from error


def read_topic_id(text: str, name: str) -> TopicId:
    """Return the topic id in `partition.metadata`, which release 0.1.0 wrote in hexadecimal.

    Raises:
        UnreadableFile: a line is wrong or missing.
    """
    old = re.fullmatch(_OLD_FORMAT, text)
    return decode_partition_metadata(text, name) if old is None else UUID(old[1])


def is_same_topic(stored_topic_id: TopicId | None, topic_id: TopicId) -> bool:
    """Return True if a directory with the id `stored_topic_id` can belong to the topic.

    Topic ids are random. So an id that differs in one character is damaged, and not the id of an
    earlier topic.
    """
    if stored_topic_id is None or stored_topic_id == topic_id:
        return True
    texts = encode_partition_metadata(stored_topic_id), encode_partition_metadata(topic_id)
    is_random = topic_id.int.bit_length() > _RESERVED_BITS
    return is_random and sum(one != other for one, other in zip(*texts, strict=True)) == 1


def missing_records_marker_name(log_name: str) -> str:
    """Return the name of the file that `mark_missing_records` writes."""
    return f"{log_name}/missing-records"


def is_marked_missing_records(storage: Storage, log_name: str) -> bool:
    """Return True if `mark_missing_records` has marked a log."""
    return storage.size(missing_records_marker_name(log_name)) > 0


def mark_missing_records(storage: Storage, log_name: str, reason: str) -> None:
    """Mark a log whose files are known to be lost or outdated; `reason` is for people.

    Such a log may lack records anywhere. A follower therefore copies it again from the start, and a
    leader first catches up with the other replicas. The mark stays until then, also across a restart.
    """
    write_checkpoint(storage, missing_records_marker_name(log_name), f"{log_name} {reason}\n")
