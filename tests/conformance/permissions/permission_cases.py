"""Requests that clients can send, with the permissions that they need."""

import re
from typing import Any
from uuid import UUID

from minikafka.core.base.ids import format_base64_uuid
from tests.conformance.batches import batch
from tests.conformance.cases.groups import PROTOCOLS, coordinator
from tests.conformance.cases.streams_groups import counting, joining, part
from tests.conformance.cases.transactions import add, added, ended, owner
from tests.conformance.permissions.permitted import (
    ACTION,
    ALTER,
    ALTER_CONFIGS,
    CLUSTER,
    CREATE,
    DELETE,
    DESCRIBE,
    DESCRIBE_CONFIGS,
    GROUP,
    ID,
    IDEMPOTENT,
    READ,
    TOPIC,
    WRITE,
    UserScript,
    needs,
)

MEBI = 1 << 20
MEMBER = "AAAAAAAAAAAAAAAAAAAAAQ"
ONE = batch(b"a")
UNKNOWN, OTHER_UNKNOWN = UUID(int=7), UUID(int=8)


def topics(s: UserScript) -> dict[str, Any]:
    """Create two topics, and return their names with their ids, and two names without a topic.

    The permissions of most cases are for the first and the last one.
    """
    found = {name: s.id(name) for name in (s.create(), s.create("-other"))}
    return {**found, s.name("-none"): UNKNOWN, s.name("-gone"): OTHER_UNKNOWN}


def group(s: UserScript, topic: str, name: str = "-g") -> str:
    """Commit an offset for a group, and return the group's name."""
    coordinator(s, name)
    offset = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}
    partitions = [{"name": topic, "partitions": [offset]}]
    s.other(8, 7, group_id=s.name(name), generation_id_or_member_epoch=-1, topics=partitions)
    return s.name(name)


# --- records -----------------------------------------------------------------------------


@needs(0, (9, 13), (WRITE, TOPIC, ""), (WRITE, TOPIC, "-gone"))
def produce(s: UserScript) -> None:
    data = [
        {"name": name, "topic_id": each, "partition_data": [{"index": 0, "records": ONE}]}
        for name, each in topics(s).items()
    ]
    s.ask("all", acks=-1, timeout=10_000, topic_data=data)


@needs(0, (9, 12), (WRITE, ID, "-id"), (WRITE, TOPIC, ""))
def produce_in_a_transaction(s: UserScript) -> None:
    topic, name = s.create(), s.name("-id")
    producer = owner(s, name)
    add(s, name, producer, topic, 0)
    records = batch(b"a", attributes=0x10, producer=(*producer, 0))
    data = [{"name": topic, "partition_data": [{"index": 0, "records": records}]}]
    s.ask("in one", acks=-1, timeout=10_000, transactional_id=name, topic_data=data)


def fetching(s: UserScript, names: dict[str, Any], **more: Any) -> dict[str, Any]:
    """Return a Fetch request for partition 0 of topics."""
    partition = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": MEBI}
    asked = [{"topic": name, "topic_id": each, "partitions": [partition]} for name, each in names.items()]
    fields = {"replica_id": -1, "max_wait": 0, "min_bytes": 1, "max_bytes": MEBI}
    return {**fields, "session_epoch": -1, "topics": asked, **more}


@needs(1, (4, 11, 17), (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def fetch(s: UserScript) -> None:
    names = topics(s)
    s.produce(s.name(), ONE)
    s.ask("all", **fetching(s, names))


@needs(1, (11, 17), (READ, TOPIC, ""))
def fetch_in_a_session(s: UserScript) -> None:
    names = topics(s)
    s.produce(s.name(), ONE)
    answer = s.ask("first", **fetching(s, names, session_epoch=0))
    session = {"session_id": answer.session_id}
    s.ask("second", **fetching(s, {}, session_epoch=1, **session))
    s.ask("third", **fetching(s, {}, session_epoch=2, **session))


@needs(1, (11, 17), (READ, TOPIC, ""), (READ, TOPIC, "-other"))
def fetch_without_the_permission_of_the_session(s: UserScript) -> None:
    names = topics(s)
    s.produce(s.name(), ONE)
    answer = s.ask("with", **fetching(s, names, session_epoch=0))
    s.withdraw()
    s.ask("without", **fetching(s, {}, session_epoch=1, session_id=answer.session_id))
    del s.answers["without"]["responses"]["(order)"]  # that of the first response


@needs(1, 11, (ACTION, CLUSTER, ""))
def fetch_as_a_follower(s: UserScript) -> None:
    s.ask("all", **fetching(s, topics(s), replica_id=9))


@needs(2, 7, (DESCRIBE, TOPIC, ""), (DESCRIBE, TOPIC, "-gone"))
def list_offsets(s: UserScript) -> None:
    partition = {"partition_index": 0, "timestamp": -1}
    asked = [{"name": name, "partitions": [partition]} for name in topics(s)]
    s.ask("all", replica_id=-1, topics=asked)


@needs(21, 2, (DELETE, TOPIC, ""), (DELETE, TOPIC, "-gone"))
def delete_records(s: UserScript) -> None:
    asked = [{"name": name, "partitions": [{"partition_index": 0, "offset": 0}]} for name in topics(s)]
    s.ask("all", topics=asked, timeout=10_000)


def epochs(s: UserScript) -> None:
    """Ask for the ends of epochs."""
    asked = [{"topic": name, "partitions": [{"partition": 0, "leader_epoch": 0}]} for name in topics(s)]
    s.ask("all", replica_id=-1, topics=asked)


@needs(23, 4, (DESCRIBE, TOPIC, ""), (DESCRIBE, TOPIC, "-gone"))
def epochs_as_a_client(s: UserScript) -> None:
    epochs(s)


@needs(23, 4, (ACTION, CLUSTER, ""))
def epochs_as_a_broker(s: UserScript) -> None:
    epochs(s)


# --- topics ------------------------------------------------------------------------------


@needs(3, (0, 1, 9, 12), (DESCRIBE, TOPIC, ""), (DESCRIBE, TOPIC, "-gone"))
def metadata_of_named_topics(s: UserScript) -> None:
    names = [{"name": name} for name in topics(s)]
    s.ask("named", topics=names, allow_auto_topic_creation=False)


@needs(3, (0, 1, 12), (DESCRIBE, TOPIC, ""))
def metadata_of_all_topics(s: UserScript) -> None:
    topics(s)
    s.ask("all", topics=None if s.version else [])
    s.only_mine("all")


@needs(3, 12, (DESCRIBE, TOPIC, ""))
def metadata_by_id(s: UserScript) -> None:
    ids = [{"name": None, "topic_id": each} for each in list(topics(s).values())[:3]]
    s.ask("by id", topics=ids, include_topic_authorized_operations=True)


@needs(3, (4, 12), (DESCRIBE, TOPIC, "-new"), (CREATE, TOPIC, "-new"))
def creation_by_metadata(s: UserScript) -> None:
    names = [{"name": s.name("-new")}, {"name": s.name("-no")}]
    s.ask("new", topics=names, allow_auto_topic_creation=True)


@needs(3, 12, (DESCRIBE, TOPIC, "-new"), (CREATE, CLUSTER, ""))
def creation_by_metadata_in_the_cluster(s: UserScript) -> None:
    names = [{"name": s.name("-new")}, {"name": s.name("-no")}]
    s.ask("new", topics=names, allow_auto_topic_creation=True)


@needs(3, 8, (ALTER, TOPIC, ""), (DESCRIBE, CLUSTER, ""), (ALTER, CLUSTER, ""))
def operations_in_metadata(s: UserScript) -> None:
    flags = {"include_topic_authorized_operations": True}
    flags["include_cluster_authorized_operations"] = True
    s.ask("topics", topics=[{"name": name} for name in topics(s)], **flags)


@needs(75, 0, (DESCRIBE, TOPIC, ""), (READ, TOPIC, "-gone"))
def describe_topic_partitions(s: UserScript) -> None:
    names = [{"name": name} for name in topics(s)]
    s.ask("named", topics=names, response_partition_limit=100)
    s.ask("one", topics=names, response_partition_limit=1)
    s.ask("all", topics=[], response_partition_limit=2000)
    s.only_mine("all")
    s.answers["all"]["next_cursor"] = None
    for each in s.answers.values():
        # The order of refused topics is that of a hash table.
        each["topics"] = {**dict(each["topics"]), "(order)": None}


def creating(s: UserScript) -> None:
    """Create four topics, one of them twice."""
    one = {"num_partitions": 1, "replication_factor": 1, "assignments": [], "configs": []}
    names = [s.name(end) for end in ("-new", "-more", "-twice", "-twice")]
    asked = [{"name": name, **one} for name in [*names, "__cluster_metadata", "in valid"]]
    s.ask("new", topics=asked, timeout=10_000)
    found = s.answers["new"]["topics"]
    for each in found.values():
        if each.get("configs"):
            each["configs"] = len(each["configs"])


@needs(19, (4, 7), (CREATE, TOPIC, "-new"), (DESCRIBE_CONFIGS, TOPIC, "-new"))
def create_topics(s: UserScript) -> None:
    creating(s)


@needs(19, 7, (CREATE, CLUSTER, ""))
def create_topics_in_the_cluster(s: UserScript) -> None:
    creating(s)


def deleting(s: UserScript) -> None:
    """Delete topics by name and, if the version allows it, by id."""
    names = topics(s)
    third = s.create("-third")
    if s.version < 6:
        s.ask("names", topic_names=[*names, third, third], timeout=10_000)
        return
    asked: list[dict[str, Any]] = [{"name": name} for name in names]
    asked += [{"name": None, "topic_id": each} for each in (s.id(third), UNKNOWN)]
    asked += [{"name": third, "topic_id": s.id(third)}, {"name": None}]
    answer = s.ask("names and ids", topics=asked, timeout=10_000)
    found = (s.shown(each) for each in answer.responses)
    s.note("names and ids", sorted(found, key=repr))  # Kafka shuffles them


@needs(20, (5, 6), (DELETE, TOPIC, ""), (DELETE, TOPIC, "-gone"), (DELETE, TOPIC, "-third"))
def delete_topics(s: UserScript) -> None:
    deleting(s)


@needs(20, 6, (DESCRIBE, TOPIC, ""), (DESCRIBE, TOPIC, "-third"))
def delete_visible_topics(s: UserScript) -> None:
    deleting(s)


@needs(20, 6, (DELETE, CLUSTER, ""))
def delete_topics_in_the_cluster(s: UserScript) -> None:
    deleting(s)


@needs(37, 3, (ALTER, TOPIC, ""), (ALTER, TOPIC, "-gone"))
def create_partitions(s: UserScript) -> None:
    names = list(topics(s))
    asked = [{"name": name, "count": 2} for name in [*names, s.name("-twice"), s.name("-twice")]]
    s.ask("two", topics=asked, timeout=10_000, validate_only=False)


# --- groups ------------------------------------------------------------------------------


@needs(10, (0, 3, 4), (DESCRIBE, GROUP, "-g"))
def find_group(s: UserScript) -> None:
    coordinator(s)
    keys = [s.name("-g"), s.name("-other")]
    s.ask("group", key=keys[0], key_type=0, coordinator_keys=keys)


@needs(10, (3, 4), (DESCRIBE, ID, "-id"))
def find_transaction(s: UserScript) -> None:
    owner(s, s.name("-id"))
    keys = [s.name("-id"), s.name("-other")]
    s.ask("id", key=keys[0], key_type=1, coordinator_keys=keys)


@needs(10, 6, (ACTION, CLUSTER, ""))
def find_shares(s: UserScript) -> None:
    s.ask("no share", key_type=2, coordinator_keys=["g:nonsense:0"])


@needs(8, (2, 9, 10), (READ, GROUP, "-g"), (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def offset_commit(s: UserScript) -> None:
    coordinator(s)
    offset = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}
    asked = [{"name": name, "topic_id": each, "partitions": [offset]} for name, each in topics(s).items()]
    s.ask("all", group_id=s.name("-g"), generation_id_or_member_epoch=-1, member_id="", topics=asked)


@needs(9, (1, 5, 8, 10), (DESCRIBE, GROUP, "-g"), (DESCRIBE, TOPIC, ""))
def offset_fetch(s: UserScript) -> None:
    names = topics(s)
    group(s, s.name())
    group(s, s.name("-other"))
    asked = [{"name": name, "topic_id": each, "partition_indexes": [0]} for name, each in names.items()]

    def ask(label: str, which: Any) -> None:
        if s.version < 8:
            s.ask(label, group_id=s.name("-g"), topics=which)
        else:
            s.ask(label, groups=[{"group_id": s.name(end), "topics": which} for end in ("-g", "-h")])

    ask("named", asked)
    if s.version > 1:
        ask("all", None)


@needs(47, 0, (DELETE, GROUP, "-g"), (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def offset_delete(s: UserScript) -> None:
    names = topics(s)
    group(s, s.name())
    asked = [{"name": name, "partitions": [{"partition_index": 0}]} for name in names]
    s.ask("all", group_id=s.name("-g"), topics=asked)


@needs(11, (3, 9), (READ, GROUP, "-g"))
def join_group(s: UserScript) -> None:
    coordinator(s)
    fields = {"session_timeout": 10_000, "rebalance_timeout": 10_000, "member_id": "unknown"}
    fields |= {"protocol_type": "consumer", "protocols": PROTOCOLS}
    s.ask("unknown member", group_id=s.name("-g"), **fields)


@needs(12, 4, (READ, GROUP, "-g"))
def heartbeat(s: UserScript) -> None:
    coordinator(s)
    s.ask("unknown member", group_id=s.name("-g"), generation_id=1, member_id="unknown")


@needs(13, (2, 5), (READ, GROUP, "-g"))
def leave_group(s: UserScript) -> None:
    coordinator(s)
    s.ask("unknown member", group_id=s.name("-g"), member_id="unknown", members=[{"member_id": "unknown"}])


@needs(14, (4, 5), (READ, GROUP, "-g"))
def sync_group(s: UserScript) -> None:
    coordinator(s)
    fields = {"group_id": s.name("-g"), "generation_id": 1, "member_id": "unknown"}
    s.ask("unknown member", **fields, protocol_type="consumer", protocol_name="range")
    s.ask("without a protocol", **fields, protocol_type=None, protocol_name=None)


@needs(15, (2, 5, 6), (DESCRIBE, GROUP, "-g"), (DELETE, GROUP, "-h"))
def describe_groups(s: UserScript) -> None:
    topic = s.create()
    names = [group(s, topic, end) for end in ("-g", "-h", "-other")]
    names.append(s.name("-none"))
    s.ask("all", groups=names, include_authorized_operations=s.version > 2)


def listing(s: UserScript) -> None:
    """List groups, of which only those of this run are compared."""
    topic = s.create()
    group(s, topic)
    group(s, topic, "-other")
    s.ask("all")
    s.only_mine("all", "groups")


@needs(16, 4, (DESCRIBE, GROUP, "-g"))
def list_groups(s: UserScript) -> None:
    listing(s)


@needs(16, 4, (DESCRIBE, CLUSTER, ""))
def list_groups_of_the_cluster(s: UserScript) -> None:
    listing(s)


@needs(42, 2, (DELETE, GROUP, "-g"))
def delete_groups(s: UserScript) -> None:
    topic = s.create()
    s.ask("two", groups_names=[group(s, topic), group(s, topic, "-other")])


def beating(s: UserScript, *names: str, **more: Any) -> dict[str, Any]:
    """Return the first heartbeat of a member."""
    fields = {"group_id": s.name("-g"), "member_id": MEMBER, "member_epoch": 0}
    return {**fields, "subscribed_topic_names": names, **more}


@needs(68, 1, (READ, GROUP, "-g"), (DESCRIBE, TOPIC, ""), (DESCRIBE, TOPIC, "-gone"))
def consumer_group_heartbeat(s: UserScript) -> None:
    topic = s.create()
    coordinator(s)
    more = {"rebalance_timeout": 60_000, "topic_partitions": []}
    s.ask("join", **beating(s, topic, s.name("-gone"), **more))
    s.ask("leave", group_id=s.name("-g"), member_id=MEMBER, member_epoch=-1)


@needs(68, 1, (READ, GROUP, "-g"), (DESCRIBE, TOPIC, ""))
def consumer_group_member_without_its_permission(s: UserScript) -> None:
    topic = s.create()
    coordinator(s)
    more = {"rebalance_timeout": 60_000, "topic_partitions": []}
    s.ask("with", **beating(s, topic, **more))
    s.withdraw()
    s.ask("without", group_id=s.name("-g"), member_id=MEMBER, member_epoch=1)


def assigned(s: UserScript, api_key: int, answer: Any, end: str = "-g") -> Any:
    """Send heartbeats as the super user until the member has partitions; return the last answer."""

    def has_partitions() -> bool:
        nonlocal answer
        if answer.assignment is not None and answer.assignment.topic_partitions:
            return True
        fields = {"group_id": s.name(end), "member_id": MEMBER}
        answer = s.other(api_key, 1, **fields, member_epoch=answer.member_epoch)
        return False

    s.wait(has_partitions, "nothing is assigned")
    return answer


@needs(68, 1, (READ, GROUP, "-g"), (DESCRIBE, TOPIC, ""), (DESCRIBE, TOPIC, "-third"))
def consumer_group_with_an_expression(s: UserScript) -> None:
    topics(s)
    s.create("-third")
    coordinator(s)
    more = {"rebalance_timeout": 60_000, "topic_partitions": []}
    more |= {"subscribed_topic_names": None, "subscribed_topic_regex": f"{s.name()}.*"}
    answer = s.ask("join", **beating(s, **more))
    if answer.error_code == 0:
        found = assigned(s, 68, answer).assignment.topic_partitions
        s.note("topics", sorted(s.names.topic_id(each.topic_id) for each in found))


def consuming(s: UserScript, api_key: int) -> None:
    """Have two groups whose members have a topic each."""
    names = list(topics(s))
    for end, topic in (("-g", names[0]), ("-h", names[1])):
        coordinator(s, end)
        more: dict[str, Any] = {"group_id": s.name(end)}
        if api_key == 68:
            more |= {"rebalance_timeout": 60_000, "topic_partitions": []}
        assigned(s, api_key, s.other(api_key, 1, **beating(s, topic, **more)), end)


@needs(69, 1, (DESCRIBE, GROUP, "-g"), (DESCRIBE, TOPIC, ""), (READ, GROUP, "-h"))
def consumer_group_describe(s: UserScript) -> None:
    consuming(s, 68)
    names = [s.name(end) for end in ("-g", "-h", "-none")]
    s.ask("all", group_ids=names, include_authorized_operations=True)


# --- share groups ------------------------------------------------------------------------


@needs(76, 1, (READ, GROUP, "-g"), (DESCRIBE, TOPIC, ""))
def share_group_heartbeat(s: UserScript) -> None:
    topic = s.create()
    coordinator(s)
    s.ask("join", **beating(s, topic))
    s.ask("no member", **{**beating(s, topic), "member_id": ""})


@needs(77, 1, (DESCRIBE, GROUP, "-g"), (DESCRIBE, TOPIC, ""), (READ, GROUP, "-h"))
def share_group_describe(s: UserScript) -> None:
    consuming(s, 76)
    names = [s.name(end) for end in ("-g", "-h", "-none")]
    s.ask("all", group_ids=names, include_authorized_operations=True)


@needs(78, 1, (READ, GROUP, "-g"), (READ, TOPIC, ""))
def share_fetch(s: UserScript) -> None:
    names = topics(s)
    coordinator(s)
    assigned(s, 76, s.other(76, 1, **beating(s, s.name())))
    asked = [{"topic_id": each, "partitions": [{"partition_index": 0}]} for each in list(names.values())[:2]]
    fields = {"group_id": s.name("-g"), "member_id": MEMBER, "max_wait": 500, "min_bytes": 1}
    fields |= {"max_bytes": MEBI, "max_records": 10, "batch_size": 10}
    s.ask("first", **fields, share_session_epoch=0, topics=asked)
    acks = {"first_offset": 0, "last_offset": 0, "acknowledge_types": [1]}
    for each in asked:
        each["partitions"] = [{"partition_index": 0, "acknowledgement_batches": [acks]}]
    s.ask("acknowledge", **fields, share_session_epoch=1, topics=asked)


@needs(79, 1, (READ, GROUP, "-g"), (READ, TOPIC, ""))
def share_acknowledge(s: UserScript) -> None:
    names = topics(s)
    coordinator(s)
    assigned(s, 76, s.other(76, 1, **beating(s, s.name())))
    place = [{"partition_index": 0}]
    fields = {"group_id": s.name("-g"), "member_id": MEMBER}
    limits = {"max_wait": 0, "min_bytes": 0, "max_bytes": MEBI, "max_records": 10}
    s.other(
        78,
        1,
        **fields,
        **limits,
        batch_size=10,
        share_session_epoch=0,
        topics=[{"topic_id": s.id(s.name()), "partitions": place}],
    )
    acks = {"first_offset": 0, "last_offset": 0, "acknowledge_types": [1]}
    place = [{"partition_index": 0, "acknowledgement_batches": [acks]}]
    asked = [{"topic_id": each, "partitions": place} for each in list(names.values())[:2]]
    s.ask("all", **fields, share_session_epoch=1, topics=asked)


@needs(90, 1, (DESCRIBE, GROUP, "-g"), (DESCRIBE, TOPIC, ""))
def describe_share_group_offsets(s: UserScript) -> None:
    consuming(s, 76)
    asked = [{"topic_name": name, "partitions": [0]} for name in (s.name(), s.name("-other"))]
    s.ask("named", groups=[{"group_id": s.name("-g"), "topics": asked}])
    s.ask("all", groups=[{"group_id": s.name(end), "topics": None} for end in ("-g", "-h")])


@needs(91, 0, (READ, GROUP, "-g"), (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def alter_share_group_offsets(s: UserScript) -> None:
    coordinator(s)
    partition = {"partition_index": 0, "start_offset": 0}
    asked = [{"topic_name": name, "partitions": [partition]} for name in topics(s)]
    s.ask("all", group_id=s.name("-g"), topics=asked)


@needs(92, 0, (DELETE, GROUP, "-g"), (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def delete_share_group_offsets(s: UserScript) -> None:
    names = list(topics(s))
    coordinator(s)
    partition = {"partition_index": 0, "start_offset": 0}
    s.other(91, 0, group_id=s.name("-g"), topics=[{"topic_name": names[0], "partitions": [partition]}])
    s.ask("all", group_id=s.name("-g"), topics=[{"topic_name": name} for name in names])


def share_state(api_key: int, version: int, **partition: Any) -> None:
    """Register a request that brokers send for share groups."""

    def body(s: UserScript) -> None:
        topic = {"topic_id": UNKNOWN, "partitions": [{"partition": 0, **partition}]}
        fields = {"group_id": s.name("-g"), "topics": [topic]}

        def has_coordinator() -> bool:
            s.other(10, 6, key_type=2, coordinator_keys=[f"{s.name('-g')}:{format_base64_uuid(UNKNOWN)}:0"])
            return s.other(api_key, version, **fields).results[0].partitions[0].error_code not in (14, 15, 16)

        s.wait(has_coordinator, "no share coordinator")
        s.ask("unknown", **fields)

    body.__name__ = "share_state"
    needs(api_key, version, (ACTION, CLUSTER, ""))(body)


share_state(84, 0, leader_epoch=1)
share_state(87, 1, leader_epoch=1)


# --- streams groups ----------------------------------------------------------------------


@needs(
    88,
    1,
    (READ, GROUP, "-g"),
    (DESCRIBE, TOPIC, ""),
    (CREATE, TOPIC, "-words"),
    (CREATE, TOPIC, "-counts"),
    (DESCRIBE, TOPIC, "-words"),
    (DESCRIBE, TOPIC, "-counts"),
)
def streams_group_heartbeat(s: UserScript) -> None:
    topic = s.create()
    coordinator(s)
    answer = s.ask("join", **joining(s, counting(s, topic)))
    # The order of topics in the text is that of a hash table.
    texts = [s.names.short(each.status_detail) for each in answer.status or ()]
    s.note("status", [sorted(re.findall(r"[\w~-]+", text)) for text in texts])
    s.answers["join"].pop("status")


@needs(89, 1, (DESCRIBE, GROUP, "-g"), (DESCRIBE, TOPIC, ""), (READ, GROUP, "-h"))
def streams_group_describe(s: UserScript) -> None:
    names = list(topics(s))
    for end, topic in (("-g", names[0]), ("-h", names[1])):
        coordinator(s, end)
        s.other(88, 1, **{**joining(s, [part("0", topic)]), "group_id": s.name(end)})
    asked = [s.name(end) for end in ("-g", "-h", "-none")]
    s.ask("all", group_ids=asked, include_authorized_operations=True)


@needs(93, 0, (READ, GROUP, "-g"))
def streams_group_topology_description_update(s: UserScript) -> None:
    s.ask("none", group_id=s.name("-g"), member_id=MEMBER)


# --- transactions ------------------------------------------------------------------------


@needs(22, (1, 4), (WRITE, ID, "-id"))
def init_transactional_producer(s: UserScript) -> None:
    owner(s, s.name("-id"))
    s.ask("id", transactional_id=s.name("-id"), transaction_timeout=60_000)


@needs(22, 4, (IDEMPOTENT, CLUSTER, ""))
def init_idempotent_producer(s: UserScript) -> None:
    s.ask("none", transactional_id=None, transaction_timeout=0)


@needs(22, 4, (WRITE, TOPIC, ""))
def init_producer_of_any_topic(s: UserScript) -> None:
    s.ask("none", transactional_id=None, transaction_timeout=0)


@needs(24, 3, (WRITE, ID, "-id"), (WRITE, TOPIC, ""))
def add_partitions_to_txn(s: UserScript) -> None:
    names = list(topics(s))
    producer = owner(s, s.name("-id"))
    s.ask("own", **added(s.name("-id"), producer, names[0], 0))
    fields = added(s.name("-id"), producer, names[0], 0)
    fields["v3_and_below_topics"] += [{"name": name, "partitions": [0]} for name in names[1:]]
    s.ask("all", **fields)
    s.ask("internal", **added(s.name("-id"), producer, "__consumer_offsets", 0))


@needs(24, 5, (ACTION, CLUSTER, ""))
def add_partitions_as_a_broker(s: UserScript) -> None:
    topic, name = s.create(), s.name("-id")
    producer = owner(s, name)
    asked = {"transactional_id": name, "producer_id": producer[0], "producer_epoch": producer[1]}
    topic_partitions = [{"name": topic, "partitions": [0]}]
    s.ask("own", transactions=[{**asked, "verify_only": True, "topics": topic_partitions}])


@needs(25, 3, (WRITE, ID, "-id"), (READ, GROUP, "-g"))
def add_offsets_to_txn(s: UserScript) -> None:
    coordinator(s)
    producer = owner(s, s.name("-id"))
    fields = {"transactional_id": s.name("-id"), "group_id": s.name("-g")}
    s.ask("own", **fields, producer_id=producer[0], producer_epoch=producer[1])


@needs(26, (3, 5), (WRITE, ID, "-id"))
def end_txn(s: UserScript) -> None:
    s.ask("empty", **ended(s.name("-id"), owner(s, s.name("-id"))))


@needs(27, 1, (ACTION, CLUSTER, ""))
def markers_as_a_broker(s: UserScript) -> None:
    markers(s)


@needs(27, 1, (ALTER, CLUSTER, ""))
def markers_as_an_administrator(s: UserScript) -> None:
    markers(s)


def markers(s: UserScript) -> None:
    """Write the marker of a producer without records."""
    place = [{"name": s.create(), "partition_indexes": [0]}]
    marker = {"producer_id": 9_000, "producer_epoch": 0, "transaction_result": False}
    s.ask("one", markers=[{**marker, "topics": place, "coordinator_epoch": 0}])


@needs(28, (3, 6), (WRITE, ID, "-id"), (READ, GROUP, "-g"), (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def txn_offset_commit(s: UserScript) -> None:
    names = topics(s)
    coordinator(s)
    producer = owner(s, s.name("-id"))
    fields = {"transactional_id": s.name("-id"), "group_id": s.name("-g")}
    fields |= {"producer_id": producer[0], "producer_epoch": producer[1]}
    s.other(25, 3, **fields)
    offset = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}
    asked = [{"name": name, "topic_id": each, "partitions": [offset]} for name, each in names.items()]
    s.ask("all", **fields, generation_id_or_member_epoch=-1, member_id="", topics=asked)


@needs(61, 0, (READ, TOPIC, ""), (READ, TOPIC, "-gone"))
def describe_producers(s: UserScript) -> None:
    names = [*topics(s), "in valid"]
    s.ask("all", topics=[{"name": name, "partition_indexes": [0]} for name in names])


@needs(65, 0, (DESCRIBE, ID, "-id"), (DESCRIBE, TOPIC, ""))
def describe_transactions(s: UserScript) -> None:
    names = list(topics(s))
    producer = owner(s, s.name("-id"))
    for each in names[:2]:
        add(s, s.name("-id"), producer, each, 0)
    s.ask("all", transactional_ids=[s.name("-id"), s.name("-other")])


@needs(66, 1, (DESCRIBE, ID, "-id"))
def list_transactions(s: UserScript) -> None:
    owner(s, s.name("-id"))
    owner(s, s.name("-other"))
    answer = s.ask("all", state_filters=[], producer_id_filters=[])
    mine = [each.transactional_id for each in answer.transaction_states]
    s.note("all", sorted(s.names.short(each) for each in mine))


# --- configs -----------------------------------------------------------------------------


@needs(32, 4, (DESCRIBE_CONFIGS, TOPIC, ""), (DESCRIBE_CONFIGS, GROUP, "-g"), (DESCRIBE_CONFIGS, CLUSTER, ""))
def describe_configs(s: UserScript) -> None:
    names = list(topics(s))
    places = [(2, names[1]), (2, names[0]), (2, names[2]), (4, "1"), (32, s.name("-g"))]
    keys = ["retention.ms", "log.retention.ms", "consumer.session.timeout.ms"]
    asked = [{"resource_type": kind, "resource_name": name, "configuration_keys": keys} for kind, name in places]
    s.ask("all", resources=asked)


@needs(44, 1, (ALTER_CONFIGS, TOPIC, ""), (ALTER_CONFIGS, GROUP, "-g"), (ALTER_CONFIGS, CLUSTER, ""))
def incremental_alter_configs(s: UserScript) -> None:
    names = list(topics(s))
    places = [
        (2, names[1], "retention.ms", "1000000"),
        (2, names[0], "retention.ms", "1000000"),
        (2, names[2], "retention.ms", "1000000"),
        (4, "1", "log.retention.ms", "1000000"),
        (8, "1", "kafka.nothing", "INFO"),
        (32, s.name("-g"), "consumer.session.timeout.ms", "50000"),
        (16, s.name("-m"), "interval.ms", "10000"),
    ]
    asked = [
        {
            "resource_type": kind,
            "resource_name": name,
            "configs": [{"name": key, "config_operation": 0, "value": value}],
        }
        for kind, name, key, value in places
    ]
    s.ask("all", resources=asked, validate_only=True)


@needs(33, 2, (ALTER_CONFIGS, TOPIC, ""), (ALTER_CONFIGS, CLUSTER, ""))
def alter_configs(s: UserScript) -> None:
    names = list(topics(s))
    places = [(2, names[1]), (2, names[0]), (2, names[2]), (4, "1")]
    asked = [{"resource_type": kind, "resource_name": name, "configs": []} for kind, name in places]
    s.ask("all", resources=asked, validate_only=True)


@needs(74, (0, 1), (DESCRIBE_CONFIGS, CLUSTER, ""))
def list_config_resources(s: UserScript) -> None:
    s.ask("groups", resource_types=[16])
    s.answers["groups"].pop("config_resources")


# --- the cluster -------------------------------------------------------------------------


@needs(34, 2, (ALTER, CLUSTER, ""))
def alter_replica_log_dirs(s: UserScript) -> None:
    place = {"path": "/nowhere", "topics": [{"name": s.create(), "partitions": [0]}]}
    s.ask("one", dirs=[place])


@needs(35, (1, 4), (DESCRIBE, CLUSTER, ""))
def describe_log_dirs(s: UserScript) -> None:
    answer = s.ask("none", topics=[])
    s.answers["none"]["results"] = len(answer.results)


@needs(43, 2, (ALTER, CLUSTER, ""))
def elect_leaders(s: UserScript) -> None:
    place = [{"topic": s.create(), "partitions": [0]}]
    s.ask("one", election_type=0, topic_partitions=place, timeout=10_000)


@needs(45, 0, (ALTER, CLUSTER, ""))
def alter_partition_reassignments(s: UserScript) -> None:
    partition = {"partition_index": 0, "replicas": None}
    s.ask("none", topics=[{"name": s.create(), "partitions": [partition]}], timeout=10_000)


@needs(46, 0, (DESCRIBE, CLUSTER, ""))
def list_partition_reassignments(s: UserScript) -> None:
    topic = s.create()
    s.ask("one", topics=[{"name": topic, "partition_indexes": [0]}], timeout=10_000)


@needs(48, 1, (DESCRIBE_CONFIGS, CLUSTER, ""))
def describe_client_quotas(s: UserScript) -> None:
    filters = [{"entity_type": "user", "match_type": 0, "match": s.name()}]
    s.ask("none", components=filters, strict=False)


@needs(49, 1, (ALTER_CONFIGS, CLUSTER, ""))
def alter_client_quotas(s: UserScript) -> None:
    entity = [{"entity_type": "user", "entity_name": s.name()}]
    ops = [{"key": "producer_byte_rate", "value": 1024.0, "remove": False}]
    s.ask("one", entries=[{"entity": entity, "ops": ops}], validate_only=True)


@needs(50, 0, (DESCRIBE, CLUSTER, ""))
def describe_user_scram_credentials(s: UserScript) -> None:
    s.ask("none", users=[{"name": s.name()}])


@needs(51, 0, (ALTER, CLUSTER, ""))
def alter_user_scram_credentials(s: UserScript) -> None:
    s.ask("none", deletions=[{"name": s.name(), "mechanism": 1}], upsertions=[])


@needs(55, 2, (DESCRIBE, CLUSTER, ""))
def describe_quorum(s: UserScript) -> None:
    place = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 7}]}]
    s.ask("unknown", topics=place)


@needs(57, (1, 2), (ALTER, CLUSTER, ""))
def update_features(s: UserScript) -> None:
    update = {"feature": "nonsense", "max_version_level": 1, "upgrade_type": 1}
    s.ask("unknown", timeout=10_000, feature_updates=[update], validate_only=True)


@needs(60, 1, (DESCRIBE, CLUSTER, ""), (CREATE, CLUSTER, ""))
def describe_cluster(s: UserScript) -> None:
    s.ask("operations", include_cluster_authorized_operations=True)
    s.ask("without", include_cluster_authorized_operations=False)


@needs(64, 0, (ALTER, CLUSTER, ""))
def unregister_broker(s: UserScript) -> None:
    s.ask("unknown", broker_id=99)


@needs(80, 1, (ALTER, CLUSTER, ""))
def add_raft_voter(s: UserScript) -> None:
    s.ask("invalid", timeout=1_000, voter_id=-1, voter_directory_id=UNKNOWN, listeners=[])


@needs(81, 0, (ALTER, CLUSTER, ""))
def remove_raft_voter(s: UserScript) -> None:
    s.ask("invalid", voter_id=-1, voter_directory_id=UNKNOWN)


@needs(94, 0, (ALTER, CLUSTER, ""))
def unregister_controller(s: UserScript) -> None:
    s.ask("unknown", controller_id=99)


@needs(29, 3, (DESCRIBE, CLUSTER, ""))
def describe_acls(s: UserScript) -> None:
    fields = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1}
    s.ask("none", **fields, permission_type=1, principal_filter=f"User:{s.name()}")


@needs(30, 3, (ALTER, CLUSTER, ""))
def create_acls(s: UserScript) -> None:
    acl = {"resource_name": "t", "principal": f"User:{s.name()}", "host": "*", "resource_type": 2}
    s.ask("one", creations=[{**acl, "operation": 3, "permission_type": 3}])


@needs(31, 3, (ALTER, CLUSTER, ""))
def delete_acls(s: UserScript) -> None:
    fields = {"resource_type_filter": 2, "operation": 1, "permission_type": 1}
    s.ask("none", filters=[{**fields, "principal_filter": f"User:{s.name()}"}])
