"""Refuses a config of `--config` or of the project file that would be ignored to the user's harm.

A server.properties and the variables of a container were written for Kafka, with its plugins and its
other releases, so their settings are only listed.
"""

from collections.abc import Collection

from minikafka.cli.settings.up_options import LOG_DIR_CONFIGS
from minikafka.core.base.words import escape_control_characters
from minikafka.core.config.brokers import DYNAMIC_KEYS
from minikafka.core.config.names import REMOVED_IN, unknown_configs_with_suggestions
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.wire.releases import normalize_kafka_version


def refuse_harmful_typed_configs(names: Collection[str], version: str | None, *, has_data: bool) -> None:
    """Raise ValueError for a config that the emulated release does not know, or for a directory that stays empty.

    Args:
        has_data: the logs are in files.
    """
    release = NEWEST_RELEASE if version is None else normalize_kafka_version(version)
    former = [*removed for since, removed in REMOVED_IN.items() if release < since]
    prefixes = tuple(name for name in former if name.endswith("."))
    doubtful = [name for name in names if name not in (*former, *DYNAMIC_KEYS) and not name.startswith(prefixes)]
    if unknown := unknown_configs_with_suggestions(doubtful):
        listed = escape_control_characters(", ".join(unknown))
        raise ValueError(f"Kafka's brokers do not know these configs, so correct or remove them: {listed}")
    for name in LOG_DIR_CONFIGS:
        if name in names and not has_data:
            raise ValueError(f"the config {name} would leave the data in memory; give the folder with --data instead")


def refuse_unread_security_configs(names: Collection[str], unread: Collection[str]) -> None:
    """Raise ValueError if the user believes that a config protects the cluster, and it does not.

    Args:
        unread: the configs of security that no listener and no authorizer reads.
    """
    if typed := [name for name in unread if name in names]:
        raise ValueError(
            f"these configs would protect nothing, because no listener and no authorizer reads them: "
            f"{', '.join(typed)}; add the --security or the authorizer.class.name that they need, or remove them"
        )
