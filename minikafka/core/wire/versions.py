"""The table of APIs: the versions that are served, and the first flexible one.

`releases` limits them to the versions of one Kafka release, for ApiVersions responses and requests
of clients. A test compares the flexible versions with the schemas. Counterpart: ApiKeys. KIP-482,
KIP-511.
"""

from enum import IntEnum
from typing import Self

_TO_CLIENTS = False
_BETWEEN_BROKERS = True
_NO_SASL = "only on listeners with SASL"
_TOKENS = "only for clients that are authenticated, and not by a token"
_ACLS = "rejected without `authorizer.class.name`"
_TELEMETRY = "listed while there is a subscription of client metrics"
_ANY_VERSION = "other versions get a response in version 0; the response header is always v0"


class ApiKey(IntEnum):
    """The served APIs by Kafka's numbers, with their versions; all versions are inclusive.

    Attributes:
        flexible_from: the first version in which an API has request header v2, response header v1 and
            compact types (KIP-482); above `max` if there is no such version.
        internal: served to other brokers, and not advertised to clients.
        note: a remark for docs/reference/apis.md.
    """

    _value_: int
    min: int
    max: int
    flexible_from: int
    internal: bool
    note: str

    def __new__(
        cls, key: int, lowest: int, highest: int, flexible_from: int, internal: bool = _TO_CLIENTS, note: str = ""
    ) -> Self:
        """Make one row of the table."""
        row = int.__new__(cls, key)
        row._value_ = key
        row.min = lowest
        row.max = highest
        row.flexible_from = flexible_from
        row.internal = internal
        row.note = note
        return row

    @property
    def pascal_case_name(self) -> str:
        """The name in Kafka's documents, such as `ListOffsets`."""
        return "".join(word.capitalize() for word in self.name.split("_"))

    # key, lowest and highest served version, first flexible version
    PRODUCE = 0, 0, 13, 9
    FETCH = 1, 0, 18, 12
    LIST_OFFSETS = 2, 0, 11, 6
    METADATA = 3, 0, 13, 9
    OFFSET_COMMIT = 8, 0, 10, 8
    OFFSET_FETCH = 9, 0, 10, 6
    FIND_COORDINATOR = 10, 0, 6, 3
    JOIN_GROUP = 11, 0, 9, 6
    HEARTBEAT = 12, 0, 4, 4
    LEAVE_GROUP = 13, 0, 5, 4
    SYNC_GROUP = 14, 0, 5, 4
    DESCRIBE_GROUPS = 15, 0, 6, 5
    LIST_GROUPS = 16, 0, 5, 3
    SASL_HANDSHAKE = 17, 0, 1, 2, _TO_CLIENTS, _NO_SASL
    API_VERSIONS = 18, 0, 5, 3, _TO_CLIENTS, _ANY_VERSION
    CREATE_TOPICS = 19, 0, 7, 5
    DELETE_TOPICS = 20, 0, 6, 4
    DELETE_RECORDS = 21, 0, 2, 2
    INIT_PRODUCER_ID = 22, 0, 5, 2
    OFFSET_FOR_LEADER_EPOCH = 23, 0, 4, 4
    ADD_PARTITIONS_TO_TXN = 24, 0, 5, 3
    ADD_OFFSETS_TO_TXN = 25, 0, 4, 3
    END_TXN = 26, 0, 5, 3
    WRITE_TXN_MARKERS = 27, 0, 2, 1
    TXN_OFFSET_COMMIT = 28, 0, 6, 3
    DESCRIBE_ACLS = 29, 0, 3, 2, _TO_CLIENTS, _ACLS
    CREATE_ACLS = 30, 0, 3, 2, _TO_CLIENTS, _ACLS
    DELETE_ACLS = 31, 0, 3, 2, _TO_CLIENTS, _ACLS
    DESCRIBE_CONFIGS = 32, 0, 4, 4
    ALTER_CONFIGS = 33, 0, 2, 2
    ALTER_REPLICA_LOG_DIRS = 34, 0, 2, 2
    DESCRIBE_LOG_DIRS = 35, 0, 5, 2
    SASL_AUTHENTICATE = 36, 0, 2, 2, _TO_CLIENTS, _NO_SASL
    CREATE_PARTITIONS = 37, 0, 3, 2
    CREATE_DELEGATION_TOKEN = 38, 0, 3, 2, _TO_CLIENTS, _TOKENS
    RENEW_DELEGATION_TOKEN = 39, 0, 2, 2, _TO_CLIENTS, _TOKENS
    EXPIRE_DELEGATION_TOKEN = 40, 0, 2, 2, _TO_CLIENTS, _TOKENS
    DESCRIBE_DELEGATION_TOKEN = 41, 0, 3, 2, _TO_CLIENTS, _TOKENS
    DELETE_GROUPS = 42, 0, 3, 2
    ELECT_LEADERS = 43, 0, 2, 2
    INCREMENTAL_ALTER_CONFIGS = 44, 0, 1, 1
    ALTER_PARTITION_REASSIGNMENTS = 45, 0, 1, 0
    LIST_PARTITION_REASSIGNMENTS = 46, 0, 0, 0
    OFFSET_DELETE = 47, 0, 0, 1
    DESCRIBE_CLIENT_QUOTAS = 48, 0, 1, 1
    ALTER_CLIENT_QUOTAS = 49, 0, 1, 1, _TO_CLIENTS
    DESCRIBE_USER_SCRAM_CREDENTIALS = 50, 0, 0, 0
    ALTER_USER_SCRAM_CREDENTIALS = 51, 0, 0, 0
    VOTE = 52, 0, 2, 0, _BETWEEN_BROKERS
    BEGIN_QUORUM_EPOCH = 53, 0, 1, 1, _BETWEEN_BROKERS
    END_QUORUM_EPOCH = 54, 0, 1, 1, _BETWEEN_BROKERS
    DESCRIBE_QUORUM = 55, 0, 2, 0
    ALTER_PARTITION = 56, 2, 3, 0, _BETWEEN_BROKERS
    UPDATE_FEATURES = 57, 0, 2, 0
    ENVELOPE = 58, 0, 0, 0, _BETWEEN_BROKERS
    FETCH_SNAPSHOT = 59, 0, 1, 0, _BETWEEN_BROKERS
    DESCRIBE_CLUSTER = 60, 0, 2, 0
    DESCRIBE_PRODUCERS = 61, 0, 0, 0
    BROKER_REGISTRATION = 62, 0, 4, 0, _BETWEEN_BROKERS
    BROKER_HEARTBEAT = 63, 0, 1, 0, _BETWEEN_BROKERS
    UNREGISTER_BROKER = 64, 0, 0, 0
    DESCRIBE_TRANSACTIONS = 65, 0, 0, 0
    LIST_TRANSACTIONS = 66, 0, 2, 0
    ALLOCATE_PRODUCER_IDS = 67, 0, 0, 0, _BETWEEN_BROKERS
    CONSUMER_GROUP_HEARTBEAT = 68, 0, 1, 0
    CONSUMER_GROUP_DESCRIBE = 69, 0, 1, 0
    GET_TELEMETRY_SUBSCRIPTIONS = 71, 0, 0, 0, _TO_CLIENTS, _TELEMETRY
    PUSH_TELEMETRY = 72, 0, 0, 0, _TO_CLIENTS, _TELEMETRY
    LIST_CONFIG_RESOURCES = 74, 0, 1, 0
    DESCRIBE_TOPIC_PARTITIONS = 75, 0, 0, 0
    SHARE_GROUP_HEARTBEAT = 76, 1, 1, 0
    SHARE_GROUP_DESCRIBE = 77, 1, 1, 0
    SHARE_FETCH = 78, 1, 2, 0
    SHARE_ACKNOWLEDGE = 79, 1, 2, 0
    ADD_RAFT_VOTER = 80, 0, 1, 0
    REMOVE_RAFT_VOTER = 81, 0, 0, 0
    UPDATE_RAFT_VOTER = 82, 0, 0, 0, _BETWEEN_BROKERS
    INITIALIZE_SHARE_GROUP_STATE = 83, 0, 0, 0
    READ_SHARE_GROUP_STATE = 84, 0, 0, 0
    WRITE_SHARE_GROUP_STATE = 85, 0, 1, 0
    DELETE_SHARE_GROUP_STATE = 86, 0, 0, 0
    READ_SHARE_GROUP_STATE_SUMMARY = 87, 0, 1, 0
    STREAMS_GROUP_HEARTBEAT = 88, 0, 1, 0
    STREAMS_GROUP_DESCRIBE = 89, 0, 1, 0
    DESCRIBE_SHARE_GROUP_OFFSETS = 90, 0, 1, 0
    ALTER_SHARE_GROUP_OFFSETS = 91, 0, 0, 0
    DELETE_SHARE_GROUP_OFFSETS = 92, 0, 0, 0
    STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE = 93, 0, 0, 0
    UNREGISTER_CONTROLLER = 94, 0, 0, 0


SERVED: dict[int, ApiKey] = {int(key): key for key in ApiKey}


def request_is_flexible(api_key: int, api_version: int) -> bool:
    """Return True if requests have header v2, which ends in tagged fields.

    Raises:
        KeyError: the API is not served.
    """
    return api_version >= SERVED[api_key].flexible_from


def response_header_is_flexible(api_key: int, api_version: int) -> bool:
    """Return True if responses have header v1.

    ApiVersions always has v0: a client reads that response before it has the versions of the
    broker (KIP-511).

    Raises:
        KeyError: the API is not served.
    """
    return api_key != ApiKey.API_VERSIONS and api_version >= SERVED[api_key].flexible_from
