"""AlterConfigs (33), ListConfigResources (74), UnregisterController (94), and the configs of
client metrics and of running brokers."""

from typing import Any

from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.groups import GROUP_KEYS
from minikafka.core.config.keys import ConfigKey, UpdateMode
from minikafka.core.config.topics import TOPIC_KEYS
from tests.conformance.case import Script, case

LEGACY, ALTER, DESCRIBE, LIST, UNREGISTER = 33, 44, 32, 74, 94
TOPIC, BROKER, LOGGER, METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND = 0, 1, 2

# What the current configs of a broker forbid, and their neighbours that it accepts.
DYNAMIC = (
    ("num.io.threads", "3"), ("num.io.threads", "4"), ("num.io.threads", "17"),
    ("num.network.threads", "7"), ("num.replica.fetchers", "3"), ("background.threads", "21"),
    ("num.recovery.threads.per.data.dir", "5"), ("log.cleaner.threads", "0"),
    ("log.cleaner.threads", "2"), ("log.cleaner.threads", "3"),
    ("log.cleaner.dedupe.buffer.size", "1"), ("log.local.retention.ms", "2147483648"),
    ("log.local.retention.ms", "-1"), ("log.local.retention.ms", "5"),
    ("log.local.retention.bytes", "5"), ("log.remote.copy.lag.ms", "2147483648"),
    ("log.retention.ms", "0"), ("log.roll.ms", "0"), ("remote.log.reader.threads", "1"),
    ("max.connections", "0"), ("max.connections.per.ip", "0"),
    ("max.connections.per.ip.overrides", "x"), ("max.connection.creation.rate", "0"),
    ("group.consumer.assignment.interval.ms", "20000"), ("log.cleanup.policy", "delete,delete"),
    ("log.cleanup.policy", ""), ("cordoned.log.dirs", "/x"), ("ssl.keystore.location", "/x"),
    ("listener.name.plaintext.ssl.keystore.location", "/x"), ("sasl.jaas.config", "x"),
    ("leader.replication.throttled.rate", "-1"), ("num.partitions", "3"), ("nope", "1"),
)  # fmt: skip
THROTTLES = (
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
)


def _changes(kind: int, name: str, *configs: tuple[str, int, str | None]) -> dict[str, Any]:
    changes = [{"name": n, "config_operation": o, "value": v} for n, o, v in configs]
    return {"resource_type": kind, "resource_name": name, "configs": changes}


def _values(kind: int, name: str, **configs: str | None) -> dict[str, Any]:
    values = [{"name": n.replace("_", "."), "value": v} for n, v in configs.items()]
    return {"resource_type": kind, "resource_name": name, "configs": values}


def _settle(s: Script, kind: int, name: str, config: str, value: str) -> None:
    asked = [{"resource_type": kind, "resource_name": name, "configuration_keys": [config]}]

    def applied() -> bool:
        found = s.other(DESCRIBE, 4, resources=asked).results[0].configs
        return bool(found) and found[0].value == value

    s.wait(applied, f"{config} does not become {value}")


def _described(s: Script, label: str, kind: int, name: str, *keys: str) -> None:
    asked = [{"resource_type": kind, "resource_name": name, "configuration_keys": keys}]
    s.check(label, DESCRIBE, 4, resources=asked, include_synonyms=True)


@case(LEGACY, (0, 2))
def topics_replaced(s: Script) -> None:
    topic = s.create(retention_ms="777", cleanup_policy="compact")
    s.ask("replace", resources=[_values(TOPIC, topic, segment_ms="60000")])
    _settle(s, TOPIC, topic, "segment.ms", "60000")
    _described(s, "after", TOPIC, topic, "retention.ms", "cleanup.policy", "segment.ms")
    s.ask("validated", resources=[_values(TOPIC, topic)], validate_only=True)
    s.ask("null", resources=[_values(TOPIC, topic, segment_ms=None)])
    s.ask("none")
    resources = [
        _values(TOPIC, s.name("-absent")), _values(TOPIC, "a b"), _values(TOPIC, ""),
        _values(TOPIC, topic, nope="1"), _values(LOGGER, "1", root="INFO"), _values(99, "x"),
        _values(METRICS, ""), _values(GROUP, ""), _values(BROKER, "9"), _values(BROKER, "x"),
    ]  # fmt: skip
    for index, resource in enumerate(resources):
        s.ask(f"refused {index}", resources=[resource])


@case(LEGACY, (2, 2))
def brokers_replaced(s: Script) -> None:
    s.ask("read-only", resources=[_values(BROKER, "1", num_partitions="5")])
    s.ask("without min isr", resources=[_values(BROKER, "", log_retention_bytes="-1")])
    s.ask("bad value", resources=[_values(BROKER, "1", log_retention_ms="x")])


@case(ALTER, (1, 1))
def running_brokers(s: Script) -> None:
    for name, value in DYNAMIC:
        for broker in ("", "1"):
            resources = [_changes(BROKER, broker, (name, SET, value))]
            s.ask(f"{name}={value} of '{broker}'", resources=resources, validate_only=True)
    for name in ("num.io.threads", "nope", "log.retention.ms"):
        s.ask(f"append {name}", resources=[_changes(BROKER, "1", (name, APPEND, "1"))])


def _tried(key: ConfigKey) -> list[str]:
    """Return values at the bounds of a config, and two that hardly any config accepts."""
    low, dots, rest = key.valid.partition("..")
    high = rest.partition("|")[0]
    ends = [each for each in (low, high) if dots and each.lstrip("-").isdecimal()]
    beside = [str(int(end) + step) for end, step in zip(ends, (-1, 1), strict=False)]
    return [*ends, *beside, "x", "a,a"]


@case(ALTER, (1, 1))
def every_bound(s: Script) -> None:
    topic = s.create()
    for kind, name, keys in ((TOPIC, topic, TOPIC_KEYS), (GROUP, "g", GROUP_KEYS), (BROKER, "", BROKER_KEYS)):
        for config, key in keys.items():
            # The classes of Java are not known here, and a listener belongs to one broker.
            if key.mode in (UpdateMode.READ_ONLY, UpdateMode.PER_BROKER) or "report" in config:
                continue
            codes = {}
            for value in _tried(key):
                resources = [_changes(kind, name, (config, SET, value))]
                answer = s.other(ALTER, 1, resources=resources, validate_only=True)
                codes[value] = int(answer.responses[0].error_code)
            s.note(f"{kind} {config}", codes)


@case(ALTER, (1, 1))
def throttles(s: Script) -> None:
    s.ask("set", resources=[_changes(BROKER, "1", *((n, SET, "1000") for n in THROTTLES))])
    _settle(s, BROKER, "1", THROTTLES[0], "1000")
    _described(s, "shown", BROKER, "1", *THROTTLES)
    s.ask("delete", resources=[_changes(BROKER, "1", *((n, DELETE, None) for n in THROTTLES))])


@case(ALTER, (1, 1))
def client_metrics(s: Script) -> None:
    name = s.name()
    for config, value in (
        ("interval.ms", "1000"), ("interval.ms", "99"), ("interval.ms", "x"), ("nope", "1"),
        ("match", "client_id=a.*"), ("match", "client_id"), ("match", "odd=1"),
        ("match", "client_id=["), ("metrics", "a.,b."), ("metrics", "a,a"), ("metrics", ""),
    ):  # fmt: skip
        s.ask(f"{config}={value}", resources=[_changes(METRICS, name, (config, SET, value))])
    s.ask("append", resources=[_changes(METRICS, name, ("metrics", APPEND, "c."))])
    s.ask("no name", resources=[_changes(METRICS, "", ("interval.ms", SET, "1000"))])
    _settle(s, METRICS, name, "match", "client_id=a.*")
    _described(s, "shown", METRICS, name)
    _described(s, "absent", METRICS, s.name("-absent"))
    s.ask("delete", resources=[_changes(METRICS, name, ("match", DELETE, None))])
    s.other(LEGACY, 2, resources=[_values(METRICS, name)], validate_only=False)


@case(ALTER, (1, 1))
def root_logger(s: Script) -> None:
    for node, operation, level in (
        ("1", SET, "ERROR"), ("1", SET, "error"), ("1", DELETE, None), ("1", APPEND, "INFO"),
        ("1", 7, "INFO"), ("2", SET, "INFO"), ("", SET, "INFO"), ("x", SET, "INFO"),
    ):  # fmt: skip
        label = f"{node}: {operation} {level}"
        s.ask(label, resources=[_changes(LOGGER, node, ("root", operation, level))])
    s.ask("unknown", resources=[_changes(LOGGER, "1", ("nope", SET, "INFO"))])
    _described(s, "shown", LOGGER, "1", "root")


@case(LIST, (0, 1))
def listed(s: Script) -> None:
    mine = {METRICS: s.name("-m"), GROUP: s.name("-g")}
    resources = [
        _changes(METRICS, mine[METRICS], ("interval.ms", SET, "1000")),
        _changes(GROUP, mine[GROUP], ("consumer.session.timeout.ms", SET, "50000")),
    ]
    s.other(ALTER, 1, resources=resources, validate_only=False)
    _settle(s, GROUP, mine[GROUP], "consumer.session.timeout.ms", "50000")
    for kinds in ([METRICS], [GROUP], [BROKER], [LOGGER]) if s.version else ([],):
        answer = s.other(LIST, s.version, resource_types=kinds)
        found = [each.resource_name for each in answer.config_resources]
        s.note(f"types {kinds}", [name for name in found if name in (*mine.values(), "1")])
    if s.version:
        s.ask("unknown type", resource_types=[99])
    for kind, name in mine.items():
        s.other(LEGACY, 2, resources=[_values(kind, name)], validate_only=False)


@case(UNREGISTER, (0, 0))
def controllers(s: Script) -> None:
    s.ask("the active one", controller_id=1)
    s.ask("unknown", controller_id=9)
