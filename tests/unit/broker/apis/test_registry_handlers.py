"""All handlers together: none missing, and each answers in every version it is served in."""

import uuid
from pathlib import Path
from typing import Any

import pytest

from minikafka.broker.apis import registry
from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.envelope import wrap_request
from minikafka.broker.forwarded_client import ForwardedClient
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import ANONYMOUS
from minikafka.core.wire.codec import encode_response
from minikafka.core.wire.schemas import response_class
from minikafka.core.wire.shapes import build_request, build_response
from minikafka.core.wire.versions import SERVED, ApiKey
from tests.support.broker_stub import CLUSTER_ID, BrokerStub, registered

TOPIC_NAMES = [{"name": "t"}, {"name": "nope"}]
OF_TIME = [{"partition_index": 0, "timestamp": -1}, {"partition_index": 9, "timestamp": 0}]
ISR = [{"broker_id": 1, "broker_epoch": 0}, {"broker_id": 2, "broker_epoch": 2}]
QUORUM = "__cluster_metadata"
VOTE = {"partition_index": 0, "replica_epoch": 1, "replica_id": 2, "last_offset": 9}
LEADER = {"partition_index": 0, "leader_id": 1, "leader_epoch": 1}
COMMIT = {"partition_index": 0, "committed_offset": 5, "committed_metadata": "m"}
LISTENERS = [{"name": "CONTROLLER", "host": "h", "port": 1}]
ACKED = {"first_offset": 0, "last_offset": 1, "acknowledge_types": [1]}
OF_SHARES = [{"topic_id": uuid.UUID(int=5), "partitions": [{"partition_index": 0, "acknowledgement_batches": [ACKED]}]}]
ADDED = [{"name": "t", "partitions": [0]}]
ALTERED = {"partition_index": 0, "start_offset": 1}


def of_state(**fields: Any) -> dict[str, Any]:
    """Return a request to a share coordinator."""
    topic = {"topic_id": uuid.UUID(int=5), "partitions": [{"partition": 0, **fields}]}
    return {"group_id": "g", "topics": [topic]}


def in_an_envelope() -> dict[str, Any]:
    """Return a request that a broker has forwarded for a client."""
    request = build_request(ApiKey.CREATE_TOPICS, 7, {"topics": [], "timeout": 9})
    envelope = wrap_request(19, 7, request, ForwardedClient("c", ANONYMOUS, "10.0.0.1"))
    names = ("request_data", "request_principal", "client_host_address")
    return {name: getattr(envelope, name) for name in names}


# A request of each API that uses as many fields as it has; what a version lacks is dropped.
REQUESTS: dict[int, dict[str, Any]] = {
    ApiKey.LIST_OFFSETS: {"replica_id": -1, "topics": [{"name": "t", "partitions": OF_TIME}]},
    ApiKey.METADATA: {"topics": TOPIC_NAMES},
    ApiKey.FIND_COORDINATOR: {"key": "g", "key_type": 0, "coordinator_keys": ["g", "h"]},
    ApiKey.SASL_HANDSHAKE: {"mechanism": "PLAIN"},
    ApiKey.API_VERSIONS: {"client_software_name": "a", "client_software_version": "1.0"},
    ApiKey.CREATE_TOPICS: {"topics": [{"name": "u", "num_partitions": 2, "replication_factor": 2}], "timeout": 9},
    ApiKey.OFFSET_COMMIT: {
        "group_id": "g",
        "generation_id_or_member_epoch": -1,
        "member_id": "",
        "topics": [{"name": "t", "partitions": [COMMIT]}],
    },
    ApiKey.OFFSET_FETCH: {
        "group_id": "g",
        "topics": [{"name": "t", "partition_indexes": [0]}],
        "groups": [{"group_id": "g", "topics": [{"name": "t", "partition_indexes": [0]}]}],
    },
    ApiKey.JOIN_GROUP: {
        "group_id": "g",
        "session_timeout": 10_000,
        "rebalance_timeout": 10_000,
        "protocol_type": "consumer",
        "protocols": [{"name": "range", "metadata": b"m"}],
    },
    ApiKey.HEARTBEAT: {"group_id": "g", "generation_id": 1, "member_id": "m"},
    ApiKey.LEAVE_GROUP: {"group_id": "g", "member_id": "m", "members": [{"member_id": "m"}]},
    ApiKey.SYNC_GROUP: {
        "group_id": "g",
        "generation_id": 1,
        "member_id": "m",
        "protocol_type": "consumer",
        "protocol_name": "range",
    },
    ApiKey.DESCRIBE_GROUPS: {"groups": ["g"], "include_authorized_operations": True},
    ApiKey.LIST_GROUPS: {"states_filter": ["stable"], "types_filter": ["classic"]},
    ApiKey.DELETE_GROUPS: {"groups_names": ["g"]},
    ApiKey.OFFSET_DELETE: {"group_id": "g", "topics": [{"name": "t", "partitions": [{"partition_index": 0}]}]},
    ApiKey.DELETE_TOPICS: {"topics": TOPIC_NAMES, "topic_names": ["t", "nope"], "timeout": 9},
    ApiKey.DELETE_RECORDS: {"topics": [{"name": "t", "partitions": [{"partition_index": 0, "offset": 0}]}]},
    ApiKey.INIT_PRODUCER_ID: {"transactional_id": None, "transaction_timeout": 1000},
    ApiKey.OFFSET_FOR_LEADER_EPOCH: {"topics": [{"topic": "t", "partitions": [{"partition": 0, "leader_epoch": 0}]}]},
    ApiKey.ADD_PARTITIONS_TO_TXN: {
        "transactions": [{"transactional_id": "x", "producer_id": 1, "topics": ADDED}],
        "v3_and_below_transactional_id": "x",
        "v3_and_below_topics": ADDED,
    },
    ApiKey.END_TXN: {"transactional_id": "x", "producer_id": 1, "producer_epoch": 0, "committed": True},
    ApiKey.WRITE_TXN_MARKERS: {"markers": [{"producer_id": 1, "topics": [{"name": "t", "partition_indexes": [0, 9]}]}]},
    ApiKey.ADD_OFFSETS_TO_TXN: {"transactional_id": "x", "producer_id": 1, "group_id": "g"},
    ApiKey.TXN_OFFSET_COMMIT: {
        "transactional_id": "x",
        "group_id": "g",
        "producer_id": 1,
        "topics": [{"name": "t", "partitions": [COMMIT]}],
    },
    ApiKey.DESCRIBE_TRANSACTIONS: {"transactional_ids": ["x", ""]},
    ApiKey.LIST_TRANSACTIONS: {"state_filters": ["Ongoing"], "transactional_id_pattern": "x.*"},
    ApiKey.DESCRIBE_ACLS: {"resource_type_filter": 1, "operation": 1, "permission_type": 1},
    ApiKey.CREATE_ACLS: {
        "creations": [
            {
                "resource_type": 2,
                "resource_name": "t",
                "principal": "User:a",
                "host": "*",
                "operation": 3,
                "permission_type": 3,
            }
        ]
    },
    ApiKey.DELETE_ACLS: {"filters": [{"resource_type_filter": 2, "operation": 3, "permission_type": 3}]},
    ApiKey.SASL_AUTHENTICATE: {"auth_bytes": b"token"},
    ApiKey.CREATE_DELEGATION_TOKEN: {
        "renewers": [{"principal_type": "User", "principal_name": "a"}],
        "max_lifetime": 9,
    },
    ApiKey.RENEW_DELEGATION_TOKEN: {"hmac": b"x", "renew_period": 9},
    ApiKey.EXPIRE_DELEGATION_TOKEN: {"hmac": b"x", "expiry_time_period": 9},
    ApiKey.DESCRIBE_DELEGATION_TOKEN: {"owners": None},
    ApiKey.DESCRIBE_CLIENT_QUOTAS: {"components": [{"entity_type": "user", "match_type": 2}], "strict": True},
    ApiKey.ALTER_CLIENT_QUOTAS: {
        "entries": [
            {
                "entity": [{"entity_type": "user", "entity_name": "a"}],
                "ops": [{"key": "request_percentage", "value": 0.5, "remove": False}],
            }
        ]
    },
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: {"users": None},
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: {
        "deletions": [{"name": "a", "mechanism": 1}],
        "upsertions": [{"name": "b", "mechanism": 1, "iterations": 4096, "salt": b"s", "salted_password": b"p"}],
    },
    ApiKey.DESCRIBE_CONFIGS: {
        "resources": [{"resource_type": 2, "resource_name": "t", "configuration_keys": None}],
        "include_synonyms": True,
    },
    ApiKey.ALTER_CONFIGS: {
        "resources": [{"resource_type": 2, "resource_name": "t", "configs": [{"name": "retention.ms", "value": "1"}]}]
    },
    ApiKey.ALTER_REPLICA_LOG_DIRS: {
        "dirs": [{"path": "/tmp/kafka-logs", "topics": [{"name": "t", "partitions": [0]}]}]
    },
    ApiKey.DESCRIBE_LOG_DIRS: {"topics": [{"topic": "t", "partitions": [0]}]},
    ApiKey.CREATE_PARTITIONS: {"topics": [{"name": "t", "count": 2, "assignments": None}], "timeout": 9},
    ApiKey.ELECT_LEADERS: {"election_type": 0, "topic_partitions": [{"topic": "t", "partitions": [0]}], "timeout": 9},
    ApiKey.INCREMENTAL_ALTER_CONFIGS: {
        "resources": [
            {
                "resource_type": 2,
                "resource_name": "t",
                "configs": [{"name": "retention.ms", "config_operation": 0, "value": "1"}],
            }
        ]
    },
    ApiKey.ALTER_PARTITION_REASSIGNMENTS: {
        "timeout": 9,
        "allow_replication_factor_change": True,
        "topics": [{"name": "t", "partitions": [{"partition_index": 0, "replicas": [2]}]}],
    },
    ApiKey.LIST_PARTITION_REASSIGNMENTS: {"timeout": 9, "topics": [{"name": "t", "partition_indexes": [0]}]},
    ApiKey.VOTE: {"voter_id": 1, "topics": [{"topic_name": QUORUM, "partitions": [VOTE]}]},
    ApiKey.BEGIN_QUORUM_EPOCH: {"voter_id": 1, "topics": [{"topic_name": QUORUM, "partitions": [LEADER]}]},
    ApiKey.END_QUORUM_EPOCH: {"topics": [{"topic_name": QUORUM, "partitions": [LEADER]}]},
    ApiKey.DESCRIBE_QUORUM: {"topics": [{"topic_name": QUORUM, "partitions": [{"partition_index": 0}]}]},
    ApiKey.ALTER_PARTITION: {
        "broker_id": 1,
        "broker_epoch": 0,
        "topics": [{"partitions": [{"partition_index": 0, "new_isr": [1], "new_isr_with_epochs": ISR}]}],
    },
    ApiKey.FETCH_SNAPSHOT: {
        "topics": [
            {
                "name": QUORUM,
                "partitions": [{"partition": 0, "snapshot_id": {"end_offset": 3, "epoch": 1}, "position": 0}],
            }
        ]
    },
    ApiKey.DESCRIBE_PRODUCERS: {"topics": [{"name": "t", "partition_indexes": [0, 1]}]},
    ApiKey.UPDATE_FEATURES: {"feature_updates": [{"feature": "group.version", "max_version_level": 1}]},
    ApiKey.ENVELOPE: in_an_envelope(),
    ApiKey.DESCRIBE_CLUSTER: {"include_cluster_authorized_operations": True},
    ApiKey.BROKER_REGISTRATION: {
        "broker_id": 4,
        "cluster_id": CLUSTER_ID,
        "listeners": [{"name": "PLAINTEXT", "host": "h", "port": 1, "security_protocol": 0}],
    },
    ApiKey.BROKER_HEARTBEAT: {"broker_id": 1, "broker_epoch": 0, "current_metadata_offset": 99},
    ApiKey.UNREGISTER_BROKER: {"broker_id": 3},
    ApiKey.ALLOCATE_PRODUCER_IDS: {"broker_id": 1, "broker_epoch": 0},
    ApiKey.CONSUMER_GROUP_HEARTBEAT: {"group_id": "g", "member_id": "m", "member_epoch": 1, "topic_partitions": None},
    ApiKey.CONSUMER_GROUP_DESCRIBE: {"group_ids": ["g"]},
    ApiKey.GET_TELEMETRY_SUBSCRIPTIONS: {"client_instance_id": None},
    ApiKey.PUSH_TELEMETRY: {"client_instance_id": uuid.UUID(int=5), "subscription_id": 1, "metrics": b"x"},
    ApiKey.LIST_CONFIG_RESOURCES: {"resource_types": [2]},
    ApiKey.DESCRIBE_TOPIC_PARTITIONS: {"topics": TOPIC_NAMES, "response_partition_limit": 10},
    ApiKey.UNREGISTER_CONTROLLER: {"controller_id": 3},
    ApiKey.ADD_RAFT_VOTER: {"voter_id": 2, "voter_directory_id": uuid.UUID(int=2), "listeners": LISTENERS},
    ApiKey.REMOVE_RAFT_VOTER: {"voter_id": 1, "voter_directory_id": uuid.UUID(int=1)},
    ApiKey.UPDATE_RAFT_VOTER: {"voter_id": 1, "voter_directory_id": uuid.UUID(int=1), "listeners": LISTENERS},
    ApiKey.SHARE_GROUP_HEARTBEAT: {
        "group_id": "g",
        "member_id": "m",
        "member_epoch": 0,
        "subscribed_topic_names": ["t"],
    },
    ApiKey.SHARE_GROUP_DESCRIBE: {"group_ids": ["g"]},
    ApiKey.SHARE_FETCH: {
        "group_id": "g",
        "member_id": "m",
        "share_session_epoch": 0,
        "max_wait": 0,
        "min_bytes": 1,
        "max_bytes": 1_000,
        "max_records": 10,
        "batch_size": 10,
        "topics": OF_SHARES,
        "forgotten_topics_data": [],
    },
    ApiKey.SHARE_ACKNOWLEDGE: {"group_id": "g", "member_id": "m", "share_session_epoch": 1, "topics": OF_SHARES},
    ApiKey.INITIALIZE_SHARE_GROUP_STATE: of_state(state_epoch=1, start_offset=0),
    ApiKey.READ_SHARE_GROUP_STATE: of_state(leader_epoch=0),
    ApiKey.WRITE_SHARE_GROUP_STATE: of_state(state_epoch=1, leader_epoch=0, start_offset=0, state_batches=[]),
    ApiKey.DELETE_SHARE_GROUP_STATE: of_state(),
    ApiKey.READ_SHARE_GROUP_STATE_SUMMARY: of_state(),
    ApiKey.STREAMS_GROUP_HEARTBEAT: {"group_id": "g", "member_id": "m", "member_epoch": -1},
    ApiKey.STREAMS_GROUP_DESCRIBE: {"group_ids": ["g"], "include_topology_description": True},
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: {
        "groups": [{"group_id": "g", "topics": [{"topic_name": "nope", "partitions": [0]}]}]
    },
    ApiKey.ALTER_SHARE_GROUP_OFFSETS: {"group_id": "g", "topics": [{"topic_name": "t", "partitions": [ALTERED]}]},
    ApiKey.DELETE_SHARE_GROUP_OFFSETS: {"group_id": "g", "topics": [{"topic_name": "t"}]},
    ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE: {"group_id": "g", "member_id": "m", "topology_description": {}},
}
HAND_WRITTEN = (ApiKey.PRODUCE, ApiKey.FETCH)


def in_version(api_key: int, version: int, fields: dict[str, Any]) -> dict[str, Any]:
    """Leave out what only the version's neighbours have."""
    drop = {
        ApiKey.OFFSET_FETCH: {"group_id", "topics"} if version >= 8 else {"groups"},
        ApiKey.LEAVE_GROUP: {"member_id"} if version >= 3 else {"members"},
        ApiKey.ADD_PARTITIONS_TO_TXN: {name for name in fields if name.startswith("v3") == (version > 3)},
        ApiKey.FIND_COORDINATOR: {"key"} if version >= 4 else {"coordinator_keys"},
        ApiKey.ELECT_LEADERS: set() if version else {"election_type"},
        ApiKey.DELETE_TOPICS: {"topic_names"} if version >= 6 else {"topics"},
    }.get(api_key, set())
    return {name: value for name, value in fields.items() if name not in drop}


def test_each_supported_api_has_one_handler_in_a_module_named_after_it() -> None:
    assert [REGISTERED[key].key for key in SERVED] == list(ApiKey)
    folder = Path(registry.__file__).parent
    files = sorted(path.stem for path in folder.glob("k[0-9]*.py"))
    assert files == [f"k{key:02d}_{key.name.lower()}" for key in sorted(ApiKey)]
    assert sorted(REQUESTS) == sorted(set(SERVED) - set(HAND_WRITTEN))


@pytest.mark.wide
@pytest.mark.parametrize("api_key", REQUESTS)
@pytest.mark.slow
async def test_every_handler_returns_an_encodable_response_in_every_version(api_key: int) -> None:
    for version in registered(api_key):
        stub = BrokerStub()
        await stub.create("t", [[1]])
        fields = in_version(api_key, version, REQUESTS[api_key])
        answer = await stub.ask(api_key, version, **fields)
        stub.close()
        assert type(answer) is response_class(api_key, version)
        assert "unknown_server_error" not in repr(answer)


@pytest.mark.wide
@pytest.mark.parametrize("api_key", REQUESTS)
@pytest.mark.slow
def test_every_api_can_encode_a_request_level_error_in_every_version(api_key: int) -> None:
    on_error = REGISTERED[api_key].on_error
    assert on_error is not None
    for version in registered(api_key):
        fields = in_version(api_key, version, REQUESTS[api_key])
        request = build_request(api_key, version, fields)
        shape = on_error(request, KafkaError(ErrorCode.REQUEST_TIMED_OUT, "late"), version)
        response = build_response(api_key, version, shape)
        assert encode_response(api_key, version, 1, response)
        assert "request_timed_out" in repr(response)
