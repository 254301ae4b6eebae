"""Scenarios about the whole cluster: its description, users, tokens, quotas and permissions."""

import uuid

from minikafka.cluster.client.connection import password_login
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import METADATA_PARTITION, TopicPartition
from minikafka.core.metadata.image_parts import BROKER_RESOURCE, TOPIC_RESOURCE
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from tests.trials.admin.admin_client import (
    TIMEOUT_MS,
    Admin,
    Coordinator,
    build_fetch_request,
    build_keyed_batch,
    build_produce_request,
    produce,
)

_LOGGERS = 8
_CLIENT_METRICS = 16
_LITERAL = 3
_DENY = 2
_ALLOW = 3
_UNKNOWN_NODE = 99


async def describe_cluster_quorum_and_configs(admin: Admin) -> None:
    """Read the brokers, the quorum, the features and the configs, as tools do."""
    broker = await admin.resolve_broker(None)
    software = {"client_software_name": "trial", "client_software_version": "1"}
    cluster_id = (await admin.request(ApiKey.METADATA, {"topics": []}, broker, 2)).cluster_id
    reached = {"cluster_id": cluster_id, "node_id": broker}
    await admin.request(ApiKey.API_VERSIONS, software | reached, broker, 3)
    shape = {"include_cluster_authorized_operations": True, "include_fenced_brokers": True}
    response = await admin.request(ApiKey.DESCRIBE_CLUSTER, shape | {"endpoint_type": 1}, None, 2)
    ids = [host.id for host in admin.simulation.brokers]
    admin.check_equal("the list of brokers", sorted(b.broker_id for b in response.brokers), ids)
    topic = {"topic_name": METADATA_PARTITION.topic, "partitions": [{"partition_index": 0}]}
    await admin.request(ApiKey.DESCRIBE_QUORUM, {"topics": [topic]})
    await admin.request(ApiKey.LIST_CONFIG_RESOURCES, {"resource_types": []})
    everything = {"topics": [], "response_partition_limit": 5, "cursor": None}
    await admin.request(ApiKey.DESCRIBE_TOPIC_PARTITIONS, everything)
    resources = [
        {"resource_type": kind, "resource_name": name, "configuration_keys": ["num.io.threads"]}
        for kind, name in ((BROKER_RESOURCE, ""), (BROKER_RESOURCE, str(broker)), (_LOGGERS, str(broker)))
    ]
    await admin.request(ApiKey.DESCRIBE_CONFIGS, {"resources": resources}, broker)
    update = {"feature": "group.version", "max_version_level": 1, "upgrade_type": 1}
    await admin.request(ApiKey.UPDATE_FEATURES, {"feature_updates": [update], "timeout": TIMEOUT_MS})
    unknown = ErrorCode.BROKER_ID_NOT_REGISTERED
    await admin.expect_error(unknown, ApiKey.UNREGISTER_BROKER, {"broker_id": _UNKNOWN_NODE})
    unknown = ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    await admin.expect_error(unknown, ApiKey.UNREGISTER_CONTROLLER, {"controller_id": _UNKNOWN_NODE})


async def subscribe_and_push_client_metrics(admin: Admin) -> None:
    """Subscribe to the metrics of a client, and push them."""
    config = {"metrics": "*", "interval.ms": 1_000, "match": f"client_id={admin.name}"}
    await admin.alter_configs(_CLIENT_METRICS, admin.name, config)

    async def is_subscription_listed() -> bool:
        shape = {"resource_types": [_CLIENT_METRICS]}
        response = await admin.request(ApiKey.LIST_CONFIG_RESOURCES, shape)
        return any(resource.resource_name == admin.name for resource in response.config_resources)

    admin.expect_value_at_end_of_trial("the subscription exists", is_subscription_listed, True)
    await admin.wait_for_metadata_propagation()
    broker = await admin.resolve_broker(None)
    instance = {"client_instance_id": uuid.UUID(int=admin.draws.getrandbits(128))}
    response = await admin.request(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, instance, broker)
    admin.check_equal("the interval of the metrics", response.push_interval.total_seconds(), 1)
    push = {"subscription_id": response.subscription_id, "terminating": True, "metrics": b""}
    await admin.request(ApiKey.PUSH_TELEMETRY, instance | push, broker)


async def set_and_exceed_client_quotas(admin: Admin) -> None:
    """Limit a client, and exceed its limits."""
    partition = await admin.create_topic()
    limits = {
        "producer_byte_rate": 100.0,
        "consumer_byte_rate": 100.0,
        "request_percentage": 50.0,
        "controller_mutation_rate": 0.15,
    }
    entity = [{"entity_type": "client-id", "entity_name": admin.name}]
    ops = [{"key": key, "value": value} for key, value in limits.items()]
    await admin.request(ApiKey.ALTER_CLIENT_QUOTAS, {"entries": [{"entity": entity, "ops": ops}]})

    async def describe_quotas() -> dict[str, float]:
        match = {"entity_type": "client-id", "match_type": 0, "match": admin.name}
        reader = admin.create_additional_client("reader")
        response = await reader.request(ApiKey.DESCRIBE_CLIENT_QUOTAS, {"components": [match]})
        return {quota.key: quota.value for entry in response.entries for quota in entry.values}

    admin.expect_value_at_end_of_trial("the quotas", describe_quotas, limits)
    await admin.wait_for_metadata_propagation()
    for _ in range(2):
        await produce(admin, partition, build_keyed_batch(admin, [b"k"], b"v" * 380))
    for _ in range(2):
        await admin.request(ApiKey.FETCH, build_fetch_request(admin, partition, 1, session_epoch=0), partition, 8)
    await admin.create_topic("-more", 2)


async def create_and_delete_scram_credentials(admin: Admin) -> None:
    """Store two credentials of a user, and delete one."""
    secret = {"iterations": 4_096, "salt": b"salt", "salted_password": b"p" * 32}
    key = ApiKey.ALTER_USER_SCRAM_CREDENTIALS
    for mechanism in (1, 2):
        await admin.request(key, {"upsertions": [{"name": admin.name, "mechanism": mechanism, **secret}]})
    await admin.request(key, {"deletions": [{"name": admin.name, "mechanism": 1}]})

    async def describe_mechanisms() -> list[int]:
        shape = {"users": admin.draws.choice((None, [{"name": admin.name}]))}
        response = await admin.request(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, shape)
        own = [result for result in response.results if result.user == admin.name]
        return [info.mechanism for result in own for info in result.credential_infos]

    admin.expect_value_at_end_of_trial("the mechanisms of the user", describe_mechanisms, [2])


async def renew_and_expire_delegation_tokens(admin: Admin) -> None:
    """Log in, create two tokens, renew one, and let the other one expire."""
    renewer = {"principal_type": "User", "principal_name": admin.name}
    create = {"renewers": [renewer], "max_lifetime": -1}
    anonymous = ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
    await admin.expect_error(anonymous, ApiKey.CREATE_DELEGATION_TOKEN, create)
    try:
        await admin.create_additional_client("thief", password_login("PLAIN", "app", "wrong")).connection(1)
        admin.check_equal("the result of a wrong password", "a login", "an error")
    except KafkaError as error:
        admin.check_equal("its error", error.code, ErrorCode.SASL_AUTHENTICATION_FAILED)
    user = admin.create_additional_client("user", password_login("PLAIN", "app", "secret"))
    kept, gone = [await user.request(ApiKey.CREATE_DELEGATION_TOKEN, create) for _ in range(2)]
    await user.request(ApiKey.RENEW_DELEGATION_TOKEN, {"hmac": kept.hmac, "renew_period": 10**7})
    await user.request(ApiKey.EXPIRE_DELEGATION_TOKEN, {"hmac": gone.hmac, "expiry_time_period": -1})

    async def describe_token_ids() -> set[str]:
        shape = {"owners": admin.draws.choice((None, [renewer]))}
        response = await user.request(ApiKey.DESCRIBE_DELEGATION_TOKEN, shape)
        return {token.token_id for token in response.tokens} & {kept.token_id, gone.token_id}

    admin.expect_value_at_end_of_trial("the tokens", describe_token_ids, {kept.token_id})


async def deny_and_allow_access_with_acls(admin: Admin) -> None:
    """Deny all access to a topic, a group and a transactional id, and then allow the last one."""
    partition = await admin.create_topic()
    kinds = (ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID)
    denial = {"operation": Operation.ALL.value, "permission_type": _DENY}
    acl = {"resource_name": admin.name, "resource_pattern_type": _LITERAL, **denial}
    creations = [{"resource_type": kind.value, "principal": "User:*", "host": "*", **acl} for kind in kinds]
    # A permission for the cluster would replace the one for the topic.
    cluster = {**creations[0], "resource_type": ResourceType.CLUSTER.value, "resource_name": CLUSTER_NAME}
    creations.append(cluster | {"permission_type": _ALLOW})
    creations += [cluster | {"operation": operation.value} for operation in (Operation.CREATE, Operation.DELETE)]
    await admin.request(ApiKey.CREATE_ACLS, {"creations": creations})
    await admin.wait_for_metadata_propagation()
    for key, request, version in _requests_needing_topic_acl(admin, partition):
        to = Coordinator(f"{admin.name}-free") if key is ApiKey.OFFSET_FETCH else None
        await admin.expect_error(ErrorCode.TOPIC_AUTHORIZATION_FAILED, key, request, to, version)
    for key, request, version in _requests_needing_group_acl(admin.name):
        await admin.expect_error(ErrorCode.GROUP_AUTHORIZATION_FAILED, key, request, None, version)
    code = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    await admin.expect_error(code, ApiKey.DESCRIBE_TRANSACTIONS, {"transactional_ids": [admin.name]})
    await admin.expect_error(code, ApiKey.ADD_PARTITIONS_TO_TXN, {
        "v3_and_below_transactional_id": admin.name,
        "v3_and_below_topics": [{"name": partition.topic, "partitions": [0]}],
    }, None, (0, 3))  # fmt: skip
    own = {"resource_name_filter": admin.name, "pattern_type_filter": _LITERAL, **denial}
    last = {"resource_type_filter": kinds[-1].value, **own}
    await admin.request(ApiKey.DELETE_ACLS, {"filters": [last]})

    async def denied_resource_types() -> list[int]:
        shape = {"resource_type_filter": ResourceType.ANY.value, **own}
        response = await admin.request(ApiKey.DESCRIBE_ACLS, shape)
        return sorted(resource.resource_type for resource in response.resources)

    admin.expect_value_at_end_of_trial("the types of the denied resources", denied_resource_types, list(kinds[:-1]))


def _requests_needing_topic_acl(admin: Admin, partition: TopicPartition) -> list[tuple[ApiKey, object, int]]:
    """Return requests that need a permission for a topic, each with its oldest version."""
    name = partition.topic
    topic_id = admin.topic_id(partition.topic)
    group = f"{admin.name}-free"
    parts = {"topics": [{"name": name, "partitions": [{"partition_index": 0}]}]}
    numbers = {"topics": [{"name": name, "partition_indexes": [0]}]}
    resources = {"resources": [{"resource_type": TOPIC_RESOURCE, "resource_name": name}]}
    timeout = {"timeout": TIMEOUT_MS}
    data = bytes(build_keyed_batch(admin, [b"k"], b"v").view)
    committed = {"name": name, "topic_id": topic_id, "partitions": [{"partition_index": 0}]}
    fetched = {"name": name, "topic_id": topic_id, "partition_indexes": [0]}
    joining = {"group_id": group, "member_id": "m", "subscribed_topic_names": [name]}
    return [
        (ApiKey.PRODUCE, build_produce_request(admin, partition, data), 3),
        (ApiKey.FETCH, build_fetch_request(admin, partition, 0), 4),
        (ApiKey.LIST_OFFSETS, {"replica_id": -1, **parts}, 1),
        (ApiKey.METADATA, {"topics": [{"name": name}]}, 0),
        (ApiKey.DESCRIBE_TOPIC_PARTITIONS, {"topics": [{"name": name}], "cursor": None}, 0),
        (ApiKey.DELETE_RECORDS, parts | timeout, 0),
        (ApiKey.DELETE_TOPICS, {"topics": [{"name": name}], "topic_names": [name]} | timeout, 0),
        (ApiKey.DELETE_TOPICS, {"topics": [{"name": None, "topic_id": topic_id}]} | timeout, 6),
        (ApiKey.CREATE_PARTITIONS, {"topics": [{"name": name, "count": 2}]} | timeout, 0),
        (ApiKey.DESCRIBE_PRODUCERS, numbers, 0),
        (ApiKey.DESCRIBE_CONFIGS, resources, 0),
        (ApiKey.INCREMENTAL_ALTER_CONFIGS, resources, 0),
        (ApiKey.OFFSET_COMMIT, {"group_id": group, "topics": [committed]}, 2),
        (ApiKey.OFFSET_FETCH, {"group_id": group, "groups": [{"group_id": group, "topics": [fetched]}]}, 8),
        (ApiKey.SHARE_GROUP_HEARTBEAT, joining, 1),
    ]


def _requests_needing_group_acl(name: str) -> list[tuple[ApiKey, Shape, int]]:
    """Return requests that need a permission for a group, each with its oldest version."""
    group = {"group_id": name}
    groups = {"groups": [{"group_id": name, "topics": None}]}
    return [
        (ApiKey.FIND_COORDINATOR, {"key": name, "coordinator_keys": [name]}, 0),
        (ApiKey.DESCRIBE_GROUPS, {"groups": [name]}, 0),
        (ApiKey.DELETE_GROUPS, {"groups_names": [name]}, 0),
        (ApiKey.OFFSET_FETCH, {**group, **groups}, 2),
        (ApiKey.OFFSET_DELETE, group, 0),
        (ApiKey.CONSUMER_GROUP_DESCRIBE, {"group_ids": [name]}, 0),
        (ApiKey.STREAMS_GROUP_DESCRIBE, {"group_ids": [name]}, 0),
        (ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, groups, 0),
        (ApiKey.ALTER_SHARE_GROUP_OFFSETS, group, 0),
        (ApiKey.DELETE_SHARE_GROUP_OFFSETS, group, 0),
    ]


CLUSTER_SCENARIOS = {
    "described_cluster": describe_cluster_quorum_and_configs,
    "client_metrics": subscribe_and_push_client_metrics,
    "quotas": set_and_exceed_client_quotas,
    "scram_users": create_and_delete_scram_credentials,
    "delegation_tokens": renew_and_expire_delegation_tokens,
    "permissions": deny_and_allow_access_with_acls,
}
"""Every scenario of this file by its id, in a fixed order."""
