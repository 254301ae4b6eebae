"""`retention.json`: the configs of a data folder that decide what is deleted.

Kafka reads them from the same server.properties at every start. Here they are options, and one
start that leaves out `log.retention.ms=-1` would delete the old records for good.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from minikafka.cluster.nodes.data_directory import RETENTION_FILE, refuse_directory_on_os_error, replace_file_durably
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.core.base.config import BROKER_KEYS, ConfigError, format_config_value
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.base.logs import BrokerLogger
from minikafka.unpatched.files import Path

logger = BrokerLogger(__name__)

_RETENTION_TIME = ("log.retention.ms", "log.retention.minutes", "log.retention.hours")
"""Three units of one setting. The first one that is set applies."""
_REMEMBERED = (
    *_RETENTION_TIME,
    "log.retention.bytes",
    "log.retention.check.interval.ms",
    "log.initial.task.delay.ms",
    "log.cleanup.policy",
    "log.cleaner.enable",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.min.cleanable.ratio",
    "log.cleaner.min.compaction.lag.ms",
    "log.cleaner.max.compaction.lag.ms",
    "offsets.retention.minutes",
    "offsets.retention.check.interval.ms",
)
_NO_EXPIRY = {"log.retention.ms": "-1", "offsets.retention.minutes": str(2**31 - 1)}
"""For a folder with data but without the file, whose earlier retention cannot be known."""


def merge_retention(remembered: Mapping[str, str], given: Mapping[str, str]) -> dict[str, str]:
    """Return the configs in force: the remembered ones, unless the start gives another value.

    >>> merge_retention({"log.retention.ms": "-1", "log.cleaner.enable": "false"}, {"log.retention.hours": "24"})
    {'log.cleaner.enable': 'false', 'log.retention.hours': '24'}

    Kafka's own server.properties has `log.retention.hours=168`. Repeating that is no other value:

    >>> merge_retention({"log.retention.ms": "-1", "log.retention.hours": "168"}, {"log.retention.hours": "168"})
    {'log.retention.ms': '-1', 'log.retention.hours': '168'}
    """
    has_other_time = any(given[name] != remembered.get(name) for name in _RETENTION_TIME if name in given)
    replaced = _RETENTION_TIME if has_other_time else ()
    return {name: text for name, text in remembered.items() if name not in replaced} | dict(given)


class RetentionNote:
    """The retention of one start. Create it while the folder is locked, and before a broker runs.

    Args:
        config: the broker configs of this start.
        is_new: the folder has no data yet.

    Attributes:
        inherited: the configs that the brokers need in addition to `config`.

    Raises:
        DataDirectoryRefused: the file cannot be read or written.
    """

    def __init__(self, folder: Path, config: Mapping[str, ConfigInput], *, is_new: bool) -> None:
        self._file = folder / RETENTION_FILE
        given = {name: format_config_value(config[name]).strip() for name in _REMEMBERED if name in config}
        self._stored = None if is_new else self._read()
        self._is_unknown = self._stored is None and not is_new
        self._in_force = merge_retention(_NO_EXPIRY if self._is_unknown else self._stored or {}, given)
        self.inherited = {name: text for name, text in self._in_force.items() if name not in given}
        units = [name for name in _RETENTION_TIME if name in self._in_force]
        self._overrides_given_time = any(name in given for name in units) and units[0] not in given
        if is_new:
            self.save()

    def _read(self) -> dict[str, str] | None:
        with refuse_directory_on_os_error(self._file):
            if not self._file.exists():
                return None
            content = self._file.read_bytes()
        try:
            stored = msgspec.json.decode(content, type=dict[str, str])
            for name, text in stored.items():
                if name not in _REMEMBERED:
                    raise ConfigError(f"{name} is not a config of retention")
                BROKER_KEYS[name].parse(text)
        except (msgspec.DecodeError, UnicodeError, ConfigError) as error:
            raise DataDirectoryRefused(
                f"{self._file} is damaged: {error}. Delete it, and nothing expires until you set a retention again"
            ) from error
        return stored

    def save(self) -> None:
        """Store the configs in force. Call this once the start has succeeded, so that a failed one changes nothing."""
        if self._in_force != self._stored:
            replace_file_durably(self._file, msgspec.json.format(msgspec.json.encode(self._in_force)))
            self._stored = self._in_force
        if not self.inherited:
            return
        listed = ", ".join(f"{name}={text}" for name, text in self.inherited.items())
        if self._is_unknown:
            problem = f"{self._file.parent} has not recorded its retention"
            logger.warning("%s, so it gets %s until you give another value", problem, listed)
        else:
            log = logger.warning if self._overrides_given_time else logger.info
            log("%s keeps %s from an earlier start, until you give another value", self._file.parent, listed)
