"""Gives the settings of a file to each client library, and checks them before a run.

A file may use Kafka's names, such as `linger.ms`, or those of the library, such as `linger_ms`.
Only a library that is used gets imported.
"""

import inspect
import zlib
from collections.abc import Collection, Mapping
from importlib import import_module
from importlib.util import find_spec
from typing import Any, NamedTuple

lazy import confluent_kafka

from minikafka.bench.experiment import ClientPlan, ConsumerPlan, ProducerPlan
from minikafka.cluster.client.values import partition_for_key
from minikafka.core.base.extras import install_instruction
from minikafka.core.base.words import format_list

_MODULES = {"aiokafka": "aiokafka", "confluent-kafka": "confluent_kafka", "kafka-python": "kafka"}
_RESERVED_SETTINGS = {
    "bootstrap.servers": "",
    "metadata.broker.list": "",
    "client.id": " (use the key name)",
    "group.id": " (use the key group)",
    "enable.auto.commit": " (use the key commit)",
    "auto.commit.interval.ms": ' (use commit = "auto-MS")',
}
_WRITER_SETTINGS = ("transactional.id", "transaction.timeout.ms")
"""The settings of a consumer that go to its producer for `writes_to`."""
_LIBRDKAFKA_NAMES = """acks batch.size batch.num.messages compression.type delivery.timeout.ms
    enable.idempotence linger.ms max.in.flight max.in.flight.requests.per.connection message.timeout.ms
    message.max.bytes queue.buffering.max.messages queue.buffering.max.kbytes request.timeout.ms retries
    retry.backoff.ms retry.backoff.max.ms reconnect.backoff.ms reconnect.backoff.max.ms socket.timeout.ms
    auto.offset.reset fetch.min.bytes fetch.wait.max.ms group.instance.id group.protocol heartbeat.interval.ms
    max.poll.interval.ms session.timeout.ms partition.assignment.strategy topic.metadata.refresh.interval.ms
    metadata.max.age.ms"""
LIBRDKAFKA_NAMES = _LIBRDKAFKA_NAMES.split()
"""Frequent names, for a hint. librdkafka does not list its names."""
_LIBRDKAFKA_DEFAULTS = {"acks": "all", "enable.idempotence": False, "request.timeout.ms": 30_000}
"""The defaults of the settings that the built-in experiments may repeat."""
_CODECS = ("gzip", "snappy", "lz4", "zstd")
_NUMBERS = (".ms", ".bytes", ".size", ".records", ".per.connection", "retries")
"""The endings of the settings whose values are numbers. The Python libraries find a text only when they use it."""
_ASSIGNORS = {
    "range": "range.RangePartitionAssignor",
    "roundrobin": "roundrobin.RoundRobinPartitionAssignor",
    "sticky": "sticky.sticky_assignor.StickyPartitionAssignor",
}


class UnknownSetting(ValueError):
    """A library has no setting of this name."""


class CommitPolicy(NamedTuple):
    """When a consumer commits.

    Attributes:
        every: commit after so many records; 0 for the client's automatic commits.
        waits: wait for the response of each commit.
        interval_ms: the interval of automatic commits.
    """

    every: int = 0
    waits: bool = True
    interval_ms: int = 5_000

    @classmethod
    def parse(cls, name: str) -> CommitPolicy:
        """Parse a policy such as "every-100"; raise ValueError if it is invalid."""
        kind, _, number = name.strip().lower().partition("-")
        named = {"each": cls(1), "async": cls(1, waits=False), "auto": cls()}
        if kind in named and not number:
            return named[kind]
        if kind not in ("every", "auto") or not number.isdecimal() or not int(number):
            raise ValueError(f"commit must be each, every-N, async or auto-MS, not {name!r}")
        return cls(int(number)) if kind == "every" else cls(interval_ms=int(number))


def initial_member_client_ids(plan: ConsumerPlan) -> list[str]:
    """Return the client ids of the members with which a group starts."""
    return [f"{plan.name}-{number}" for number in range(1, plan.members + 1)]


def is_library_installed(client: str) -> bool:
    """Return True if a library can be imported."""
    return find_spec(_MODULES[client]) is not None


def check_client_library_installed(client: str) -> None:
    """Raise ValueError if a library cannot be imported."""
    if not is_library_installed(client):
        raise ValueError(f"{client} is not installed; {install_instruction(client)}")


def check_library_accepts_setting(plan: ClientPlan, name: str) -> None:
    """Raise ValueError if the library of a plan does not take one of its settings."""
    dotted = to_dotted_setting_name(name)
    if dotted in _RESERVED_SETTINGS:
        raise ValueError(f"remove {name}, which the experiment sets{_RESERVED_SETTINGS[dotted]}")
    if dotted in _WRITER_SETTINGS:
        if not is_transactional(plan):
            key = "transaction_records = 10"
            key = key if isinstance(plan, ProducerPlan) else 'writes_to = "TOPIC"'
            raise ValueError(f"{dotted} has no effect without transactions: remove it, or add a line {key}")
        return
    if dotted == "partitioner" and not (getattr(plan, "keys", None) or getattr(plan, "partitioner", None)):
        raise ValueError(
            'partitioner has no effect without keys: remove it, or add keys = 100 or partitioner = "client"'
        )
    if dotted == "partitioner" and plan.client != "confluent-kafka" and getattr(plan, "partitioner", None):
        raise ValueError(f"a file cannot name a partitioner of {plan.client}: remove this setting")
    is_acks = dotted in ("acks", "request.required.acks")
    if is_acks and isinstance(plan, ProducerPlan) and acks_of(plan) != -1 and is_idempotent(plan):
        raise ValueError('idempotence and transactions need acks = "all"')
    value = _convert_setting_for_library(plan.client, dotted, plan.config[name])
    if plan.client == "confluent-kafka":
        _validate_with_librdkafka(dotted, value)
    elif dotted not in setting_names_of(plan):
        raise UnknownSetting(name)
    else:
        _check_value_for_python_client(plan.client, dotted, value)


def _check_value_for_python_client(client: str, name: str, value: Any) -> None:
    if name.endswith(_NUMBERS) and isinstance(value, str):
        raise ValueError(f"{name} must be a number, not {value!r}")
    if name == "metric.reporters":
        raise ValueError(f"a file cannot name a class for {name}: remove it")
    if name == "compression.type" and value is not None:
        if value not in _CODECS:
            raise ValueError(f"{name} must be {format_list(('none', *_CODECS), 'or')}, not {value!r}")
        if not getattr(import_module(f"{_MODULES[client]}.codec"), f"has_{value}")():
            raise ValueError(f"{client} lacks the library for {value}: install {client}[{value}], or remove {name}")


def build_client_config(plan: ClientPlan, name: str, *, for_output_producer: bool = False) -> dict[str, Any]:
    """Return the arguments of a client with the id `name`, without its address and login.

    Args:
        for_output_producer: return those of the producer with which a consumer writes its results.
    """
    config: dict[str, Any] = {"client.id": name}
    is_consumer = isinstance(plan, ConsumerPlan)
    if isinstance(plan, ConsumerPlan) and not for_output_producer:
        commits = CommitPolicy.parse(plan.commit)
        config |= {
            "group.id": plan.group,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": not commits.every and not is_transactional(plan),
            "auto.commit.interval.ms": commits.interval_ms,
        }
    elif is_transactional(plan):
        config["transactional.id"] = name
    for key, value in plan.config.items():
        given = value.replace("{name}", name) if isinstance(value, str) else value
        if not is_consumer or for_output_producer == (to_dotted_setting_name(key) in _WRITER_SETTINGS):
            config[to_dotted_setting_name(key)] = _convert_setting_for_library(
                plan.client, to_dotted_setting_name(key), given
            )
    if plan.client == "confluent-kafka":
        return {"log_level": 0} | config
    return {key.replace(".", "_"): value for key, value in config.items()}


def client_setting_value(plan: ClientPlan, name: str, default: Any = None) -> Any:
    """Return the value that the file gives a setting, by Kafka's name."""
    values = (value for key, value in plan.config.items() if to_dotted_setting_name(key) == name)
    value = next(values, default)
    return None if value is None else _convert_setting_for_library("confluent-kafka", name, value)


def fetch_wait_setting(plan: ClientPlan) -> tuple[str, Any]:
    """Return the name and the milliseconds of the longest time for which a leader may hold a member's fetch."""
    name = "fetch.wait.max.ms" if plan.client == "confluent-kafka" else "fetch.max.wait.ms"
    return name, client_setting_value(plan, name, 500)


def resets_offset_to_latest(plan: ConsumerPlan) -> bool:
    """Return True if a member without a valid offset skips the stored records."""
    return client_setting_value(plan, "auto.offset.reset") in ("latest", "largest", "end")


def uses_read_committed(plan: ConsumerPlan) -> bool:
    """Return True if a member waits for the end of each transaction, as librdkafka does by default."""
    default = "read_committed" if plan.client == "confluent-kafka" else None
    return bool(client_setting_value(plan, "isolation.level", default) == "read_committed")


def is_transactional(plan: ClientPlan) -> bool:
    """Return True if a producer writes its records in transactions, or a consumer its results."""
    if isinstance(plan, ConsumerPlan):
        return None not in (plan.writes_to, client_setting_value(plan, "transactional.id"))
    return isinstance(plan, ProducerPlan) and plan.transaction_records is not None


def transactional_id_of(plan: ClientPlan, name: str) -> str:
    """Return the transactional id of a transactional client with the id `name`."""
    return str(client_setting_value(plan, "transactional.id", "{name}")).replace("{name}", name)


def is_idempotent(plan: ProducerPlan) -> bool:
    """Return True if the brokers discard the producer's retries of a stored batch."""
    default = plan.client == "kafka-python" and library_default(plan, "enable.idempotence")
    is_set = client_setting_value(plan, "enable.idempotence", default and acks_of(plan) == -1)
    return is_transactional(plan) or bool(is_set)


def partition_for_each_key(plan: ProducerPlan, partitions: int) -> list[int]:
    """Return the partition that the client's partitioner chooses for each key of `keys`."""
    keys = [b"key-%d" % number for number in range(plan.keys or 0)]
    default = "consistent" if plan.client == "confluent-kafka" else "murmur2"
    name = str(client_setting_value(plan, "partitioner", default)).removesuffix("_random")
    if name not in (default, "murmur2"):
        raise ValueError(f"keys needs the client's default partitioner or murmur2, not {name}")
    if name == "consistent":
        return [zlib.crc32(key) % partitions for key in keys]
    return [partition_for_key(key, partitions) for key in keys]


def acks_of(plan: ProducerPlan) -> int:
    """Return 0, 1, or -1 for all; without the setting, the default of the library."""
    default = library_default(plan, "acks")
    acks = client_setting_value(plan, "acks", client_setting_value(plan, "request.required.acks", default))
    return -1 if acks == "all" else int(acks)


def library_default(plan: ClientPlan, name: str) -> Any:
    """Return the default of a setting, by Kafka's name; None if it is unknown."""
    if plan.client == "confluent-kafka":
        return _LIBRDKAFKA_DEFAULTS.get(name)
    if (plan.client, name) == ("aiokafka", "acks"):  # its signature has a placeholder
        return "all" if isinstance(plan, ProducerPlan) and is_idempotent(plan) else 1
    return _python_client_defaults(plan).get(name.replace(".", "_"))


def _python_client_defaults(plan: ClientPlan) -> Mapping[str, Any]:
    kind = "KafkaConsumer" if isinstance(plan, ConsumerPlan) else "KafkaProducer"
    module = import_module(_MODULES[plan.client])
    if plan.client == "kafka-python":
        return dict(getattr(module, kind).DEFAULT_CONFIG)
    parameters = inspect.signature(getattr(module, f"AIO{kind}")).parameters
    return {name: parameter.default for name, parameter in parameters.items()}


def to_dotted_setting_name(name: str) -> str:
    """Return the name of a setting in Kafka's spelling."""
    plain = name.strip().lower()
    return plain if plain == "log_level" else plain.replace("_", ".")


def _convert_setting_for_library(client: str, name: str, value: Any) -> Any:
    """Return a value in the type that a library expects, also if it is written in quotes."""
    if isinstance(value, str) and not name.endswith(".id"):
        word = value.strip().lower()
        words = {"true": True, "false": False, "all": "all"}
        value = int(word) if word.removeprefix("-").isdecimal() else words.get(word, value)
    if name == "acks" and (value not in (0, 1, -1, "all") or isinstance(value, bool)):
        raise ValueError(f'acks must be 0, 1 or "all", not {value!r}')
    if client == "confluent-kafka":
        return value
    if name == "partition.assignment.strategy":
        if value not in _ASSIGNORS:
            raise ValueError(f"with {client}, {name} must be range, roundrobin or sticky")
        module, _, kind = _ASSIGNORS[value].rpartition(".")
        return [getattr(import_module(f"{_MODULES[client]}.coordinator.assignors.{module}"), kind)]
    return None if (name, value) == ("compression.type", "none") else value


def setting_names_of(plan: ClientPlan) -> Collection[str]:
    """Return the dotted names of a library's settings; for confluent-kafka, only the frequent ones."""
    if plan.client == "confluent-kafka":
        return LIBRDKAFKA_NAMES
    return list(map(to_dotted_setting_name, _python_client_defaults(plan)))


def _validate_with_librdkafka(name: str, value: Any) -> None:
    """Raise ValueError if librdkafka rejects a setting."""
    try:
        # The unknown second setting keeps librdkafka from creating a real producer.
        confluent_kafka.Producer({name: value, "the.end": ""})
    except confluent_kafka.KafkaException as error:
        text = error.args[0].str()
        if "the.end" not in text:
            # librdkafka recognizes some settings of Java, only to refuse them.
            is_unknown = "No such" in text or "Java" in text
            raise (UnknownSetting(name) if is_unknown else ValueError(f"confluent-kafka: {text}")) from None
