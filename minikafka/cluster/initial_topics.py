"""The argument `topics` of a cluster and of the pytest marker: the topics that exist from the start."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeAlias

from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.values import format_config_value
lazy from minikafka.cluster.overview import Overview
lazy from minikafka.cluster.stored.start_settings import StartSettings
lazy from minikafka.cluster.stored.stored_notes import describe_stored_topic_mismatch
lazy from minikafka.cluster.views.observe import ClusterView

logger = BrokerLogger(__name__)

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


async def apply_to_stored_topic(
    settings: StartSettings, view: ClusterView, overview: Callable[[], Overview], name: str, arguments: dict[str, Any]
) -> None:
    """Give a stored topic the configs that protect its records better, and warn of an admin client's changes.

    Raises:
        ValueError: the topic differs from the arguments of `create_topic` in another way.
    """
    config = {key: format_config_value(value) for key, value in arguments.get("config", {}).items()}
    # -1 stands for the broker's default.
    shape = {key: count for key, count in arguments.items() if key != "config" and count != -1}
    if refusal := await settings.apply_to_topic(view, name, shape.get("replication_factor"), config):
        raise ValueError(refusal.describe())
    stored = overview()

    def describe_mismatch(without: Sequence[str]) -> str:
        counts = {key: count for key, count in shape.items() if key not in without}
        configs = {key: text for key, text in config.items() if key not in without}
        return describe_stored_topic_mismatch(stored, name, config=configs, **counts)

    if differs := describe_mismatch(without=settings.altered_by_admin(view, name)):
        raise ValueError(
            f"the stored topic {name!r} has {differs}: start the cluster without declaring this topic, and change it "
            "with an admin client or `minikafka topics alter`, or use another folder for data"
        )
    if differs := describe_mismatch(without=()):
        logger.warning("the stored topic %r has %s, because an admin client has changed it", name, differs)
