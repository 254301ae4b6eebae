"""The argument `topics` of a cluster and of the pytest marker: the topics that exist from the start."""

from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias

lazy from minikafka.cluster.overview import Overview
lazy from minikafka.cluster.stored.stored_notes import describe_stored_topic_mismatch

type TopicsInput = Sequence[str] | Mapping[str, int | Mapping[str, Any]]
"""Names, or for each name the number of partitions or the options of the topic."""
Topics: TypeAlias = dict[str, dict[str, Any]]
"""The arguments of `create_topic`, by the name of the topic."""


def parse_topics(topics: object) -> Topics:
    """Return the topics that the argument `topics` describes.

    Raises:
        ValueError: the argument has none of the known forms.
    """
    if topics is None:
        return {}
    if isinstance(topics, (list, tuple)) and all(isinstance(name, str) for name in topics):
        return {name: {} for name in topics}
    if not isinstance(topics, Mapping):
        raise ValueError(f"topics must be {{name: partitions}} or [name, ...], not {topics!r}")
    return {str(name): _parse_topic(f"topics[{name!r}]", value) for name, value in topics.items()}


def _parse_topic(error_location: str, topic_options: object) -> dict[str, Any]:
    """Return the arguments of `create_topic`; a key with a dot is a topic config."""
    keys = dict(topic_options) if isinstance(topic_options, Mapping) else {"partitions": topic_options}
    partitions = keys.get("partitions", 1)
    config = keys.pop("config", None) or {}
    if not isinstance(partitions, int) or isinstance(partitions, bool) or partitions < 1:
        raise ValueError(f"{error_location} must be a number of partitions, not {partitions!r}")
    if not isinstance(config, Mapping):
        raise ValueError(f"the config of {error_location} must be {{name: value}}, not {config!r}")
    config = {**config, **{key: keys.pop(key) for key in tuple(keys) if "." in str(key)}}
    for key in keys:
        if key not in ("partitions", "replication_factor"):
            raise ValueError(
                f"{error_location} has no key {key!r}: use partitions, replication_factor, "
                "or a topic config such as 'cleanup.policy'"
            )
    return {**keys, "config": config}


def topics_missing_from_folder(stored: Overview, topics: Topics) -> Topics:
    """Return the topics that a stored cluster lacks.

    Raises:
        ValueError: it has one of them with other settings.
    """
    for name, arguments in topics.items():
        if name in stored.topics and (differs := describe_stored_topic_mismatch(stored, name, **arguments)):
            raise ValueError(f"the stored topic {name!r} has {differs}: use another folder for data")
    return {name: arguments for name, arguments in topics.items() if name not in stored.topics}
