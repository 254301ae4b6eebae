"""Applies the settings of a start that protect records, if the metadata has other values.

The metadata does not show who has stored a value. So `settings.json` records the values as the starts
have left them. A value that differs from this record comes from an admin client, and stays in force, as
in Kafka. Any other value, also one without a record, gives way to a safer one.
"""

from collections.abc import Iterator, Mapping
from copy import deepcopy

import msgspec

from minikafka.cluster.admin.controller import TIMEOUT_S, in_process_admin_client
from minikafka.cluster.nodes.data_directory import (
    JSON_DAMAGE,
    SETTINGS_FILE,
    refuse_directory_on_os_error,
    replace_file_durably,
)
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.polling import ChangeNotifier
from minikafka.cluster.stored.safer_values import MIN_ISR, PROTECTING_CONFIGS, Change, judge_change
from minikafka.cluster.stored.stored_notes import INTERNAL_TOPICS
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.words import format_count
from minikafka.core.config.values import BROKER_KEYS, BrokerConfig, LogConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BROKER_RESOURCE, TOPIC_RESOURCE
from minikafka.core.metadata.leadership import all_partitions
from minikafka.unpatched.files import Path

logger = BrokerLogger(__name__)

IN_SYNC_S = 60.0
"""How long a change of `min.insync.replicas` waits for the leaders and ISRs."""
PARTITIONS = "partitions"
REPLICATION_FACTOR = "replication_factor"
_ADD_REPLICAS = "add replicas with kafka-reassign-partitions.sh or Cluster.reassign"


class _TopicRecord(msgspec.Struct):
    """The configs of a declared topic, with its `PARTITIONS` and `REPLICATION_FACTOR`.

    Args:
        values: as the starts have left them.
        declared: the configs whose values come from a declaration.
    """

    values: dict[str, str]
    declared: list[str] = []


class _Record(msgspec.Struct):
    """The content of `settings.json`. `brokers` has the few broker configs that the metadata stores."""

    brokers: dict[str, str] = {}
    topics: dict[str, _TopicRecord] = {}


class Refusal(msgspec.Struct, frozen=True):
    """A stored value that endangers records, and that only the user may change."""

    problem: str
    cure: str

    def describe(self, *, is_running: bool = False) -> str:
        """Return the error message. The cure needs a running cluster."""
        before = "" if is_running else "start the cluster without declaring this topic, and "
        return f"{self.problem}; to change that, {before}{self.cure}"


class StartSettings:
    """Compares the settings of a start with the metadata. Create it while the folder is locked.

    Args:
        folder: None for a cluster in memory, which has no record.
        is_new: the folder has no data yet.

    Raises:
        DataDirectoryRefused: the file cannot be read.
    """

    def __init__(self, folder: Path | None, *, is_new: bool = False) -> None:
        self._file = None if folder is None else folder / SETTINGS_FILE
        self._saved = None if is_new or self._file is None else _read_record(self._file)
        self._record = deepcopy(self._saved) or _Record()

    async def apply_to_brokers(self, view: ClusterView, config: BrokerConfig) -> None:
        """Apply `min.insync.replicas` and the configs of the internal topics.

        Raises:
            DataDirectoryRefused: the cluster would keep records less safely than `config` asks.
        """
        await self._apply_min_isr(view, config)
        for prefix, topic in INTERNAL_TOPICS.items():
            await self._apply_to_internal_topic(view, config, prefix, topic)
        self._save()

    async def _apply_min_isr(self, view: ClusterView, config: BrokerConfig) -> None:
        known = self._record.brokers
        wanted = config.min_insync_replicas
        stored = int(view.image().configs.get((BROKER_RESOURCE, ""), {}).get(MIN_ISR, wanted))
        if stored != wanted:
            is_from_a_start = known[MIN_ISR] == str(stored) if MIN_ISR in known else wanted > stored
            if MIN_ISR not in config.explicit or not is_from_a_start:
                return
            await _alter_configs(view, None, {MIN_ISR: str(wanted)})
        known[MIN_ISR] = str(wanted)

    async def _apply_to_internal_topic(self, view: ClusterView, config: BrokerConfig, prefix: str, topic: str) -> None:
        known = self._record.brokers
        image = view.image()
        for name, key in ((f"{prefix}.min.isr", MIN_ISR), (f"{prefix}.replication.factor", REPLICATION_FACTOR)):
            if name not in config.explicit or name not in BROKER_KEYS:
                if topic not in image.topics:
                    known.pop(name, None)
                continue
            wanted = config.get_int(name)
            if topic not in image.topics:  # it will be created with this value
                known[name] = str(wanted)
                continue
            stored = int(_stored_values(image, topic).get(key, image.topic_config(topic).min_insync_replicas))
            if stored != wanted and known.get(name, str(stored)) != str(stored):
                continue
            if stored < wanted and key == REPLICATION_FACTOR:
                raise DataDirectoryRefused(
                    f"{topic} was created with {format_count(stored, 'replica')}, but {name} asks for {wanted}; "
                    f"to change that, start the cluster with {name}={stored}, and {_ADD_REPLICAS}"
                )
            if stored < wanted:
                await _alter_configs(view, topic, {MIN_ISR: str(wanted)})
            known[name] = str(max(stored, wanted))

    def on_topic_created(self, view: ClusterView, topic: str, config: Mapping[str, object]) -> None:
        """Record a topic that a start has created with these declared configs."""
        self._record.topics[topic] = _TopicRecord(_stored_values(view.image(), topic), list(config))
        self._save()

    async def apply_to_topic(
        self, view: ClusterView, topic: str, replication_factor: int | None, config: Mapping[str, str]
    ) -> Refusal | None:
        """Give an existing topic each declared config that protects its records at least as well as the stored one.

        A config that was declared before and is left out now asks for the default.

        Raises:
            ConfigError, KafkaError: a config is invalid.
            DataDirectoryRefused: the partitions have not got their leaders and ISRs in time.
        """
        stored = _stored_values(view.image(), topic)
        known = self._record.topics.setdefault(topic, _TopicRecord(dict(stored)))
        wanted: dict[str, str | None] = {**dict.fromkeys(known.declared), **config}
        altered = self.altered_by_admin(view, topic)
        differing = {
            name: text
            for name, text in wanted.items()
            if name in PROTECTING_CONFIGS and name not in altered and text != stored.get(name)
        }
        if changes := {name: text for name, text in differing.items() if _judge(view, topic, name, text) == "safe"}:
            await _alter_configs(view, topic, changes)
            stored = _stored_values(view.image(), topic)
        if replication_factor is not None:
            wanted[REPLICATION_FACTOR] = str(replication_factor)
        _record_agreement(known, stored, wanted)
        self._save()
        for name, text in differing.items():
            if _judge(view, topic, name, text) == "conflicting":
                return _refuse_config(view.image(), topic, name, text)
        replicas = int(stored[REPLICATION_FACTOR])
        if replicas < (replication_factor or 0) and REPLICATION_FACTOR not in altered:
            problem = f"the stored topic {topic!r} has the replication factor {replicas}, not {replication_factor}"
            return Refusal(problem, _ADD_REPLICAS)
        return None

    def altered_by_admin(self, view: ClusterView, topic: str) -> list[str]:
        """Return the settings of a declared topic that have changed since a start recorded them."""
        known, stored = self._record.topics[topic].values, _stored_values(view.image(), topic)
        return [name for name in known | stored if known.get(name) != stored.get(name)]

    def _save(self) -> None:
        if self._file is not None and self._record != self._saved:
            replace_file_durably(self._file, msgspec.json.format(msgspec.json.encode(self._record)))
            self._saved = deepcopy(self._record)


def _read_record(file: Path) -> _Record | None:
    with refuse_directory_on_os_error(file):
        if not file.exists():
            return None
        content = file.read_bytes()
    try:
        return msgspec.json.decode(content, type=_Record)
    except JSON_DAMAGE as error:
        raise DataDirectoryRefused(
            f"{file} is damaged: {error}. Delete it, and the next start applies each value that is safer "
            "than the stored one"
        ) from error


def _stored_values(image: MetadataImage, topic: str) -> dict[str, str]:
    partitions = image.topics[topic].partitions
    factor = min(len(partition.replicas) for partition in partitions)
    return {**image.topic_overrides(topic), PARTITIONS: str(len(partitions)), REPLICATION_FACTOR: str(factor)}


def _record_agreement(known: _TopicRecord, stored: Mapping[str, str], wanted: Mapping[str, str | None]) -> None:
    """Count each stored value that equals the wanted one as given by this start."""
    for name, text in wanted.items():
        if text != stored.get(name):
            continue
        if text is None:
            known.values.pop(name, None)
            known.declared.remove(name)
        else:
            known.values[name] = text
            if name not in (*known.declared, REPLICATION_FACTOR):
                known.declared.append(name)


def _resolve(image: MetadataImage, name: str, text: str | None) -> LogConfig:
    return LogConfig.resolve(image.broker_config(), {} if text is None else {name: text})


def _judge(view: ClusterView, topic: str, name: str, text: str | None) -> Change:
    image = view.image()
    return judge_change(name, image.topic_config(topic), _resolve(image, name, text))


def _refuse_config(image: MetadataImage, topic: str, name: str, text: str | None) -> Refusal:
    old, new = (",".join(each.cleanup_policy) for each in (image.topic_config(topic), _resolve(image, name, text)))
    return Refusal(
        f"the stored topic {topic!r} has {name}={old}, which deletes records that {name}={new} would keep. "
        f"Changing it can delete other records, so declare {name}={old} to keep it",
        f"run: minikafka topics alter {topic} --config {name}={new}",
    )


async def _alter_configs(view: ClusterView, topic: str | None, changes: Mapping[str, str | None]) -> None:
    """Change the configs of a topic, or with None of all brokers, and wait until the brokers apply them."""
    if MIN_ISR in changes:
        await _wait_until_elr_is_not_needed(view, topic)
    await in_process_admin_client(view).alter_configs(topic, changes)
    resource = (BROKER_RESOURCE, "") if topic is None else (TOPIC_RESOURCE, topic)

    def describe_lag() -> str | None:
        configs = [image.configs.get(resource, {}) for image in view.metadata_of_reachable_brokers()]
        is_applied = all(each.get(name) == text for each in configs for name, text in changes.items())
        return None if is_applied else f"not all brokers have applied {', '.join(changes)}"

    await ChangeNotifier().wait_until(describe_lag, TIMEOUT_S, str)
    listed = ", ".join(f"the default {name}" if text is None else f"{name}={text}" for name, text in changes.items())
    logger.info("%s now has %s", "the cluster" if topic is None else f"the topic {topic}", listed)


async def _wait_until_elr_is_not_needed(view: ClusterView, topic: str | None) -> None:
    """A change of `min.insync.replicas` clears the ELR, which may name the only replica with all records."""

    def first_waiting() -> str | None:
        return next(_partitions_in_recovery(view.image(), topic), None)

    try:
        await ChangeNotifier().wait_until(first_waiting, IN_SYNC_S, str, rest_min_s=0.02)
    except TimeoutError:
        if (partition := first_waiting()) is not None:
            raise DataDirectoryRefused(
                f"cannot change {MIN_ISR}, because {partition} still lacks its leader or an in-sync replica after "
                f"{IN_SYNC_S:g} s; start all brokers with the former value, run `minikafka wait in-sync`, and try again"
            ) from None


def _partitions_in_recovery(image: MetadataImage, only_topic: str | None) -> Iterator[str]:
    for topic, number, state in all_partitions(image):
        if state.has_leader:
            is_recovering = any(image.is_broker_active(each) and each not in state.isr for each in state.replicas)
        else:
            is_recovering = bool(state.last_known_elr)
        if only_topic in (None, topic.name) and (is_recovering or state.elr):
            yield f"{topic.name}-{number}"
