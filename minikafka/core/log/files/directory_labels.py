"""`partition.metadata`: the topic to which a directory belongs.

Counterpart: PartitionMetadataFile. KIP-516.
"""

from minikafka.core.base.ids import TopicId, format_base64_uuid, parse_base64_uuid
from minikafka.core.log.files.unreadable_file import UnreadableFile


def encode_partition_metadata(topic_id: TopicId) -> str:
    """Return the content of `partition.metadata`."""
    return f"version: 0\ntopic_id: {format_base64_uuid(topic_id)}"


def decode_partition_metadata(text: str, name: str) -> TopicId:
    """Return the topic id in `partition.metadata`.

    Raises:
        UnreadableFile: a line is wrong or missing.
    """
    lines = (line.partition(":") for line in text.splitlines() if line[:1] != "#")
    fields = {key.strip(): value.strip() for key, separator, value in lines if separator}
    version = fields.get("version")
    if version is None:
        raise UnreadableFile(name, "is damaged: it has no version")
    if version != "0":
        raise UnreadableFile(name, f"has version {version}, but only 0 is known")
    try:
        return parse_base64_uuid(fields["topic_id"])
    except KeyError, ValueError:
        reason = f"is damaged: topic_id must be an id, not {fields.get('topic_id')!r}"
        raise UnreadableFile(name, reason) from None
