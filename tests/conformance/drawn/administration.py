"""Draws requests about the cluster, its quorum, features, users and security.

Other programs run on the same cluster, so no request changes what they depend on.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

from tests.conformance.drawn.world import World

__all__ = ["ACTIONS"]

OWN_LINE: Final = 9
"""Of requests after which a broker can close the connection."""
ABSENT: Final = 99
ZERO: Final = {"uuid": 0}
STRANGER: Final = {"uuid": 0x77}
ACL: Final = {
    "resource_type": 2, "resource_name": "~t", "principal": "User:a", "host": "*",
    "operation": 3, "permission_type": 3,
}  # fmt: skip
ACLS: Final = {"resource_type_filter": 2, "operation": 3, "permission_type": 3}
CLOSES: Final = frozenset({"sasl_handshake", "sasl_authenticate"})


def _user(world: World) -> list[dict[str, Any]]:
    return [{"entity_type": "user", "entity_name": f"~{world.pick(('u', 'w'))}"}]


def _quota(world: World) -> dict[str, Any]:
    name = world.pick(("producer_byte_rate", "consumer_byte_rate", "request_percentage", "nonsense"))
    value = world.pick((1024.0, 50.0, 0.0, 1.5))
    change = {"key": name, "value": value, "remove": world.odd(0.3)}
    return {"entries": [{"entity": _user(world), "ops": [change]}], "validate_only": world.odd()}


def _quotas(world: World) -> dict[str, Any]:
    name = _user(world)[0]["entity_name"]
    wanted = {"entity_type": "user", "match_type": 0, "match": name}
    return {"components": [wanted], "strict": world.odd(0.5)}


def _credential(world: World) -> dict[str, Any]:
    user = {"name": f"~{world.pick(('u', 'w'))}", "mechanism": world.pick((1, 2, 2, 9))}
    if world.odd(0.3):
        return {"deletions": [user], "upsertions": []}
    secret = {"salt": {"hex": "73616c74"}, "salted_password": {"hex": "70" * 32}}
    iterations = world.pick((4096, 8192, 4095, 16385))
    return {"deletions": [], "upsertions": [{**user, "iterations": iterations, **secret}]}


def _feature(world: World) -> dict[str, Any]:
    """Return an update that is refused or changes nothing."""
    name, level, kind = world.pick(
        (
            ("group.version", 1, 1),
            ("group.version", 9, 1),
            ("group.version", 0, 1),
            ("no.such.feature", 1, 1),
            ("share.version", 9, 2),
            ("metadata.version", 999, 1),
            ("kraft.version", 0, 2),
            ("", 1, 1),
        )
    )
    update = {"feature": name, "max_version_level": level, "upgrade_type": kind}
    return {"feature_updates": [update | {"allow_downgrade": kind != 1}]}


def _quorum(world: World) -> dict[str, Any]:
    name = world.pick(("__cluster_metadata", "__cluster_metadata", "~none"))
    partition = {"partition_index": 1 if world.odd() else 0}
    return {"topics": [{"topic_name": name, "partitions": [partition]}]}


def _voter(world: World) -> dict[str, Any]:
    listener = {"name": "CONTROLLER", "host": "127.0.0.1", "port": 1}
    refused = world.pick(({"cluster_id": "another", "voter_id": ABSENT}, {"cluster_id": None, "voter_id": -1}))
    return {**refused, "voter_directory_id": STRANGER, "listeners": [listener], "timeout": 200}


def _voter_less(world: World) -> dict[str, Any]:
    voter = world.pick((ABSENT, -1, 1))
    return {"cluster_id": None, "voter_id": voter, "voter_directory_id": STRANGER}


def _directory(world: World) -> dict[str, Any]:
    topic = world.topic()
    wanted = {"name": topic, "partitions": [world.partition(topic)]}
    return {"dirs": [{"path": world.pick(("/nowhere", "nowhere")), "topics": [wanted]}]}


def _software(world: World) -> dict[str, Any]:
    name = world.pick(("drawn", "drawn", "-", ""))
    return {"client_software_name": name, "client_software_version": "1"}


QUESTIONS: Final[Mapping[str, Callable[[World], dict[str, Any]]]] = {
    "add_raft_voter": _voter,
    "alter_client_quotas": _quota,
    "alter_replica_log_dirs": _directory,
    "alter_user_scram_credentials": _credential,
    "api_versions": _software,
    "create_acls": lambda world: {"creations": [ACL] * world.rng.randrange(3)},
    "create_delegation_token": lambda _: {"renewers": [], "max_lifetime": -1},
    "delete_acls": lambda world: {"filters": [ACLS] * world.rng.randrange(3)},
    "describe_acls": lambda _: {**ACLS, "resource_type_filter": 1},
    "describe_client_quotas": _quotas,
    "describe_delegation_token": lambda world: {"owners": world.pick((None, []))},
    "describe_quorum": _quorum,
    "describe_user_scram_credentials": lambda world: {"users": [{"name": f"~{world.pick('uw')}"}]},
    "expire_delegation_token": lambda _: {"hmac": {"hex": "78"}, "expiry_time_period": -1},
    "get_telemetry_subscriptions": lambda _: {"client_instance_id": ZERO},
    "list_config_resources": lambda world: {"resource_types": [world.pick((16, 32, 99))]},
    "push_telemetry": lambda _: {"client_instance_id": {"uuid": "own"}, "subscription_id": 5},
    "remove_raft_voter": _voter_less,
    "renew_delegation_token": lambda _: {"hmac": {"hex": "78"}, "renew_period": 1000},
    "sasl_authenticate": lambda _: {"auth_bytes": {"hex": "0061"}},
    "sasl_handshake": lambda world: {"mechanism": world.pick(("PLAIN", "odd"))},
    "unregister_broker": lambda _: {"broker_id": ABSENT},
    "unregister_controller": lambda _: {"controller_id": ABSENT},
    "update_features": _feature,
}


def _ask(world: World) -> None:
    api = world.pick(sorted(QUESTIONS))
    if api == "describe_quorum" and world.brokers > 1:
        return  # the active controller is up to chance
    line = OWN_LINE if api in CLOSES else 0
    world.ask(api, QUESTIONS[api](world), line=line)


ACTIONS = {_ask: 10}
"""What can be drawn, and how often."""
