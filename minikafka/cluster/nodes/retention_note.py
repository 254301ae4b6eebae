"""`retention.json`: the configs of a data folder that decide what is deleted.

Kafka reads them from the same server.properties at every start. Here they are options, and one
start that leaves out `log.retention.ms=-1` would delete the old records for good. A value that
deletes sooner than the default applies only to the start that gives it, because it would go on
deleting after its option is gone. A start must repeat a cleanup policy other than the default: new topics
would silently keep it, and refuse records without a key, but without it, compacted records would expire.
"""

from collections.abc import Mapping
from math import inf

import msgspec

from minikafka.cluster.nodes.data_directory import (
    JSON_DAMAGE,
    RETENTION_FILE,
    refuse_directory_on_os_error,
    replace_file_durably,
)
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.values import BROKER_KEYS, ConfigError, format_config_value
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
_POLICY = "log.cleanup.policy"
_NO_NUMBERS = (_POLICY, "log.cleaner.enable")
"""For all other remembered configs, a higher number keeps records longer, and a negative one has no limit."""
_UNIT_MS = dict(zip(_RETENTION_TIME, (1, 60_000, 3_600_000), strict=True))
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


def lasting_retention(configs: Mapping[str, str]) -> dict[str, str]:
    """Return the configs without those that delete sooner than their defaults.

    >>> lasting_retention({"log.retention.ms": "1000", "log.retention.hours": "999", "log.cleanup.policy": "compact"})
    {'log.cleanup.policy': 'compact'}
    """
    unit = next((name for name in _RETENTION_TIME if name in configs), "")
    return {
        name: text
        for name, text in configs.items()
        if name in _NO_NUMBERS or not _deletes_sooner(unit if name in _RETENTION_TIME else name, configs)
    }


def _deletes_sooner(name: str, configs: Mapping[str, str]) -> bool:
    def limit(name: str, text: str | None) -> float:
        number = float(str(text))
        return inf if number < 0 else number * _UNIT_MS.get(name, 1)

    with_default = _RETENTION_TIME[-1] if name in _RETENTION_TIME else name
    return limit(name, configs[name]) < limit(with_default, BROKER_KEYS[with_default].default)


def _refuse_omitted_policy(folder: Path, remembered: str) -> None:
    key = BROKER_KEYS[_POLICY]
    if key.parse(remembered) != key.default_value():
        raise DataDirectoryRefused(
            f"an earlier start of {folder} had {_POLICY}={remembered}, and this one has no value. Give that config "
            f"again, or give {_POLICY}={key.default}, with which old records expire in each topic that has no "
            "cleanup.policy of its own"
        )


class RetentionNote:
    """The retention of one start. Create it while the folder is locked, and before a broker runs.

    Args:
        config: the broker configs of this start.
        is_new: the folder has no data yet.

    Attributes:
        inherited: the configs that the brokers need in addition to `config`.

    Raises:
        DataDirectoryRefused: the file cannot be read or written, or `config` omits a remembered cleanup policy.
    """

    def __init__(self, folder: Path, config: Mapping[str, ConfigInput], *, is_new: bool) -> None:
        self._file = folder / RETENTION_FILE
        given = {name: format_config_value(config[name]).strip() for name in _REMEMBERED if name in config}
        self._stored = None if is_new else self._read()
        self._is_unknown = self._stored is None and not is_new
        # Release 0.12.0 has stored every value.
        earlier = _NO_EXPIRY if self._is_unknown else lasting_retention(self._stored or {})
        if _POLICY in earlier and _POLICY not in given:
            _refuse_omitted_policy(folder, earlier[_POLICY])
        in_force = merge_retention(earlier, given)
        self._lasting = merge_retention(earlier, lasting_retention(given))
        self.inherited = {name: text for name, text in in_force.items() if name not in given}
        units = [name for name in _RETENTION_TIME if name in in_force]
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
        except (*JSON_DAMAGE, ConfigError) as error:
            raise DataDirectoryRefused(
                f"{self._file} is damaged: {error}. Delete it, and nothing expires until you set a retention again"
            ) from error
        return stored

    def save(self) -> None:
        """Store the lasting configs. Call this once the start has succeeded, so that a failed one changes nothing."""
        if self._lasting != self._stored:
            replace_file_durably(self._file, msgspec.json.format(msgspec.json.encode(self._lasting)))
            self._stored = self._lasting
        if not self.inherited:
            return
        listed = ", ".join(f"{name}={text}" for name, text in self.inherited.items())
        if self._is_unknown:
            problem = f"{self._file.parent} has not recorded its retention"
            logger.warning("%s, so it gets %s until you give another value", problem, listed)
        else:
            log = logger.warning if self._overrides_given_time else logger.info
            log("%s keeps %s from an earlier start, until you give another value", self._file.parent, listed)
