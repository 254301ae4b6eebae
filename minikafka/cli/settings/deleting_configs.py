"""Recognizes the configs whose change can cost records, so that no command changes them in passing."""

_PARTS_OF_NAMES = (
    "retention",
    "cleanup",
    "compaction.lag",
    "log.cleaner.enable",
    "log.initial.task.delay",
    "replica.comparison",
)


def may_delete_data(config_name: str) -> bool:
    """Return True if a config of brokers or topics decides when records or offsets are deleted.

    >>> [may_delete_data(name) for name in ("log.retention.ms", "cleanup.policy", "num.partitions")]
    [True, True, False]
    """
    return any(part in config_name for part in _PARTS_OF_NAMES)
