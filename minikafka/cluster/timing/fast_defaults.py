"""Shorter defaults for the brokers of a test.

With Kafka's own defaults, nearly every test of a consumer or of a failure would wait for seconds.
"""

from collections.abc import Mapping

from minikafka.core.base.arguments import require_one_of
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.own import HEARTBEAT_SAFEGUARDS, SESSION_GRACE, SHORTCUTS
from minikafka.core.config.values import BROKER_KEYS, format_config_value

# DIVERGENCE(groups-sooner): Kafka's values, in this order, are 3 s, 5 s, 5 s, 1 s;
# 3 s, 1 s, 5 s, 5 s; 1 s, 5 s, 5 s; 50 partitions.
# kafka-python joins before it has the metadata of its topics. It requests that metadata 100 ms
# after its first metadata request (retry_backoff_ms), and would get an empty first assignment
# after a shorter delay.
_GROUPS_SOONER: Mapping[str, ConfigInput] = frozendict(
    {
        "group.initial.rebalance.delay.ms": 120,
        "group.consumer.min.heartbeat.interval.ms": 100,
        "group.consumer.heartbeat.interval.ms": 100,
        "group.consumer.assignment.interval.ms": 50,
        "group.streams.initial.rebalance.delay.ms": 30,
        "group.streams.assignment.interval.ms": 0,
        "group.streams.min.heartbeat.interval.ms": 100,
        "group.streams.heartbeat.interval.ms": 100,
        "group.share.assignment.interval.ms": 0,
        "group.share.min.heartbeat.interval.ms": 100,
        "group.share.heartbeat.interval.ms": 100,
        "offsets.topic.num.partitions": 5,
        "transaction.state.log.num.partitions": 5,
        "share.coordinator.state.topic.num.partitions": 5,
    }
)

_MEMBER_HEARTBEAT = "group.consumer.heartbeat.interval.ms"
_SESSION = "broker.session.timeout.ms"
_HEARTBEAT = "broker.heartbeat.interval.ms"
_FETCH = "controller.quorum.fetch.timeout.ms"
_REQUEST = "controller.quorum.request.timeout.ms"
_ELECTION = "controller.quorum.election.timeout.ms"
_BACKOFF = "controller.quorum.election.backoff.max.ms"

# DIVERGENCE(failover-sooner): all timeouts of a failover follow from these two values.
_SESSION_MS = 600
_ROUND_TRIP_MS = 400
"""The slowest round trip between two voters that causes no election."""

_HEARTBEATS_PER_SESSION = 3


def faster_timing_defaults(
    user_config: Mapping[str, ConfigInput], defaults: str | None = None, *, failover: bool = True
) -> dict[str, ConfigInput]:
    """Return the configs that replace Kafka's defaults.

    Args:
        user_config: the configs of the user, which have precedence.
        defaults: "kafka" replaces none, and turns the brokers' shortcuts off.
        failover: True for a cluster whose clock stops while its brokers cannot run.

    Raises:
        ValueError: `defaults` is unknown, or a bound is not a number.
    """
    if require_one_of("defaults", defaults or "minikafka", ("minikafka", "kafka")) == "kafka":
        return {SHORTCUTS: False}
    configs = {
        name: value for name, value in _GROUPS_SOONER.items() if _meets_configured_minimum(name, value, user_config)
    }
    if _MEMBER_HEARTBEAT in configs and _MEMBER_HEARTBEAT not in user_config:
        configs[HEARTBEAT_SAFEGUARDS] = True
    return {**configs, **short_failover_timeouts(user_config)} if failover else configs


def configs_needed_by(user_config: Mapping[str, ConfigInput]) -> dict[str, ConfigInput]:
    """Return the configs whose default in Kafka does not work with the user's timeouts."""
    needed: dict[str, ConfigInput] = {}
    if _SESSION in user_config or _HEARTBEAT in user_config:
        needed |= _session_timeouts(user_config)
    for bound, lowest in _GROUPS_SOONER.items():
        if ".min." in bound and bound.replace(".min.", ".") in user_config:
            needed[bound] = lowest
    return needed


def short_failover_timeouts(user_config: Mapping[str, ConfigInput]) -> dict[str, int]:
    """Return the timeouts of sessions and of the quorum that fit those in `user_config`."""
    timeouts = _session_timeouts(user_config) | _quorum_timeouts(user_config)
    if _SESSION in user_config and _FETCH in user_config:
        return timeouts  # the user has chosen how the two relate
    # Kafka's session also covers a change of the controller, because it lasts several of the
    # quorum's timeouts. A short session cannot, so the grace period keeps that relation.
    config = {**timeouts, **user_config}
    quorum_ms = max(_ms(_FETCH, config), _ms(_REQUEST, config))
    kafka_session_ms = _ms(_SESSION, {})
    grace_ms = min(kafka_session_ms, quorum_ms * kafka_session_ms // _ms(_FETCH, {}))
    if grace_ms > _ms(_SESSION, config):
        timeouts[SESSION_GRACE] = grace_ms
    return timeouts


def _session_timeouts(user_config: Mapping[str, ConfigInput]) -> dict[str, int]:
    """Return what the user has left open of the session timeout and the heartbeat interval."""
    if _SESSION not in user_config and _HEARTBEAT not in user_config:
        return {_SESSION: _SESSION_MS, _HEARTBEAT: _SESSION_MS // _HEARTBEATS_PER_SESSION}
    # Kafka's default holds for the other config, unless healthy brokers would be fenced with it.
    session_ms = _ms(_SESSION, user_config)
    heartbeat_ms = _ms(_HEARTBEAT, user_config)
    if 2 * session_ms >= 3 * heartbeat_ms:
        return {}
    if _HEARTBEAT not in user_config:
        return {_HEARTBEAT: max(1, session_ms // _HEARTBEATS_PER_SESSION)}
    if _SESSION not in user_config:
        return {_SESSION: min(heartbeat_ms * _HEARTBEATS_PER_SESSION, 2**31 - 1)}
    return {}


def _quorum_timeouts(user_config: Mapping[str, ConfigInput]) -> dict[str, int]:
    """Return the quorum's timeouts. If the user has set one, the others keep Kafka's defaults."""
    margin_ms = _ROUND_TRIP_MS // 4
    # Besides its round trip, a fetch waits at the leader for a third of its timeout.
    fetch_ms = (_ROUND_TRIP_MS + margin_ms) * 3 // 2
    timeouts = {_ELECTION: _ROUND_TRIP_MS + margin_ms // 2, _BACKOFF: margin_ms, _FETCH: fetch_ms, _REQUEST: fetch_ms}
    return {} if any(name in user_config for name in timeouts) else timeouts


def _ms(name: str, config: Mapping[str, ConfigInput]) -> int:
    """Return the value of a timeout in `config`, or else Kafka's default."""
    key = BROKER_KEYS[name]
    value = key.parse(format_config_value(config[name]) if name in config else key.default)
    assert isinstance(value, int)
    return value


def _meets_configured_minimum(name: str, value: ConfigInput, user_config: Mapping[str, ConfigInput]) -> bool:
    """Return False if the user's lower bound rules out the value, so that Kafka's default holds."""
    *kind, rest = name.split(".", 2)
    bound = ".".join([*kind, "min", rest])
    if bound not in user_config or bound not in BROKER_KEYS:
        return True
    lowest = BROKER_KEYS[bound].parse(format_config_value(user_config[bound]))
    return isinstance(lowest, int) and lowest <= int(value)
