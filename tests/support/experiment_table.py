"""An experiment for each kind of fault, each role of its victim, and each kind of client.

Five brokers keep the roles apart. The topic is on the brokers 4 (its leader), 5 and 3, the group's
coordinator is broker 1, and that of the transactions is broker 2. The voters are the first three,
so the controller also has one of these roles, unless it is a dedicated one.
"""

from typing import NamedTuple

from tests.support.experiment_files import toml

CLIENT_KINDS = ("plain", "idempotent", "transactional")
LEADER = "leader of orders-0"
BROKER_ROLES = {
    "leader": LEADER,
    "follower": 5,
    "controller": "controller",
    "dedicated controller": "controller",
    "group coordinator": "coordinator of billing",
    "transaction coordinator": 2,
}
CLIENT_ROLES = {"producer": "shop", "member": "billing-1"}
AT_S = 3


class Row(NamedTuple):
    """Some steps that hit a victim. `fault_s` in a step stands for the length of the fault."""

    fault: str
    victim: str
    steps: list[dict]
    cluster: dict = {}  # noqa: RUF012 - never changed

    @property
    def name(self):
        return f"{self.fault} / {self.victim}"

    @property
    def kinds(self):
        return {step["do"] for step in self.steps}

    @property
    def needs_sockets(self):
        return bool({"security", "schema_registry"} & self.cluster.keys())


def _lasting(do, **arguments):
    return {"do": do, **arguments, "seconds": "fault_s"}


def _repaired_by(step, repair):
    return [step, {**repair, "after": "fault_s"}]


def _faults_of_broker(broker, is_dedicated):
    one = {"broker": broker}
    faults = {
        "kill": [_lasting("crash", **one)],
        "power loss": [_lasting("crash", mode="power", **one)],
        "quick restart": [{"do": "crash", **one, "seconds": 1}],
        "stop": [_lasting("stop", **one)],
        "pause": [_lasting("pause", **one)],
        "isolate": [_lasting("isolate", **one)],
        "cut inbound": [_lasting("partition", a="others", b=broker, oneway=True)],
        "cut outbound": [_lasting("partition", a=broker, b="others", oneway=True)],
        "cut from the leader": [_lasting("partition", a=broker, b=3 if broker == LEADER else 4)],
        "slow links": [_lasting("set_link", a=broker, b="others", latency=0.4)],
    }
    if is_dedicated:
        return faults
    return faults | {
        "cut from the controller": [_lasting("partition", a=broker, b=4 if broker == "controller" else "controller")],
        "cut from the clients": [_lasting("partition", a=broker, b="clients")],
        "slow link to the clients": [_lasting("set_link", a=broker, b="clients", latency=0.6)],
        "stale metadata": [
            {"do": "freeze_metadata", **one},
            {"do": "move_leader", "topic": "orders", "partition": 0, "to": 5},
        ],
        "no new connections": [
            {"do": "drop_connects", **one},
            {"do": "disconnect", "client": "shop"},
            {"do": "heal", "after": "fault_s"},
        ],
    }


def _faults_of_client(client):
    one = {"client": client}
    is_producer = client == "shop"
    api = {"api": "Produce" if is_producer else "Fetch", "client_id": client}
    rate = {"producer_byte_rate" if is_producer else "consumer_byte_rate": 300}
    coordinated = {"api": "EndTxn" if is_producer else "OffsetCommit", "client_id": client, "times": 8}
    return {
        "kill": [_lasting("crash", **one)],
        "stop": [_lasting("stop", **one)],
        "pause": [_lasting("pause", **one)],
        "kill and restart": _repaired_by({"do": "crash", **one}, {"do": "restart", **one}),
        "pause and resume": _repaired_by({"do": "pause", **one}, {"do": "resume", **one}),
        "cut from all": [_lasting("partition", a=client, b="all")],
        "cut from the leader": [_lasting("partition", a=LEADER, b=client)],
        "cut from its coordinator": [_lasting("partition", a=client, b=2 if is_producer else 1)],
        "slow link": [_lasting("set_link", a=client, b="all", latency=0.5, jitter=0.1)],
        "narrow link": [_lasting("set_link", a=client, b=LEADER, bandwidth=300)],
        **{f"disconnect ({how})": [{"do": "disconnect", "how": how, **one}] for how in ("close", "reset", "silent")},
        "refused requests": [{"do": "fail_next", "error": "NOT_LEADER_OR_FOLLOWER", "times": 20, **api}],
        "refusing coordinator": [{"do": "fail_next", "error": "COORDINATOR_LOAD_IN_PROGRESS", **coordinated}],
        "lost responses": [{"do": "lose_response", "times": 5, **api}],
        "quota": [_lasting("set_quotas", client_id=client, **rate)],
    }


def _new_disk(broker):
    return [{"do": do, "broker": broker} for do in ("stop", "replace_disk", "restart")]


_ORDERS = {"topic": "orders", "partition": 0}
_REGISTRY = {"schema_registry": True}
_OTHERS = [
    Row("new disk", "leader", _new_disk(4)),
    Row("new disk", "follower", _new_disk(5)),
    Row("lost vote", "both coordinators", [*_new_disk(2), _lasting("crash", broker=[1, 4], after=4)]),
    Row(
        "restored vote",
        "both coordinators",
        [
            *_new_disk(2),
            {"do": "remove_voter", "broker": 2, "after": 4},
            {"do": "add_voter", "broker": 2},
            _lasting("crash", broker=[1, 4]),
        ],
    ),
    Row("lost quorum", "both coordinators", [_lasting("crash", broker=[1, 2])]),
    Row("pause and resume", "leader", _repaired_by({"do": "pause", "broker": 4}, {"do": "resume", "broker": 4})),
    Row("stop", "both followers", [_lasting("stop", broker=[3, 5])]),
    Row("cut from the leader", "both followers", [_lasting("partition", a=[3, 5], b=LEADER)]),
    Row("move", "leader", [{"do": "move_leader", **_ORDERS, "to": 5}]),
    Row("move", "group coordinator", [{"do": "move_coordinator", "group": "billing", "to": 3}]),
    Row("move", "transaction coordinator", [{"do": "move_coordinator", "transactional_id": "shop", "to": 3}]),
    Row("preferred election", "leader", [{"do": "stop", "broker": 4, "seconds": 2}, {"do": "elect_leader", **_ORDERS}]),
    Row(
        "unclean election",
        "leader",
        [
            {"do": "stop", "broker": 5},
            {"do": "crash", "broker": [3, 4], "after": 2},
            {"do": "restart", "broker": 5, "after": 12},
            {"do": "elect_leader", **_ORDERS, "unclean": True, "after": 4},
            {"do": "restart", "broker": [3, 4]},
        ],
    ),
    Row(
        "reassign to a new broker",
        "leader",
        [{"do": "add_broker"}, {"do": "reassign", **_ORDERS, "replicas": [6, 5, 3]}],
    ),
    Row(
        "higher minimum",
        "follower",
        [{"do": "set_config", "topic": "orders", "config": {"min.insync.replicas": 3}}, _lasting("stop", broker=5)],
    ),
    Row(
        "thawed metadata",
        "follower",
        _repaired_by({"do": "freeze_metadata", "broker": 5}, {"do": "thaw_metadata", "broker": 5}),
    ),
    Row("idle connections", "both clients", [{"do": "drop_idle", "after": 1, "seconds": "fault_s"}]),
    Row("join", "member", [{"do": "join", "group": "billing"}, {"do": "wait", "seconds": 1}]),
    Row(
        "expired certificate",
        "leader",
        [
            {"do": "rotate_certificate", "broker": 4, "expired": True},
            {"do": "disconnect", "client": "shop"},
            {"do": "rotate_certificate", "broker": 4, "after": "fault_s"},
        ],
        {"security": "ssl"},
    ),
    Row(
        "outage and errors",
        "schema registry",
        [
            *_repaired_by({"do": "stop_schema_registry"}, {"do": "start_schema_registry"}),
            {"do": "fail_schema_registry", "status": 503},
            {"do": "heal_schema_registry", "after": 1},
        ],
        _REGISTRY,
    ),
]

ROWS = [
    *(
        Row(fault, victim, steps, {"controllers": 3} if victim.startswith("dedicated") else {})
        for victim, broker in BROKER_ROLES.items()
        for fault, steps in _faults_of_broker(broker, victim.startswith("dedicated")).items()
    ),
    *(
        Row(fault, victim, steps)
        for victim, name in CLIENT_ROLES.items()
        for fault, steps in _faults_of_client(name).items()
    ),
    *_OTHERS,
]
ROWS_BY_NAME = {row.name: row for row in ROWS}


def one_row_for_each_kind():
    """Return rows that together have each value of `do`, with the leader or a client as the victim if possible."""
    chosen, covered = [], set()
    for row in sorted(ROWS, key=lambda row: row.victim not in ("leader", "producer")):
        kinds = {(step["do"], "client" in step, step.get("mode")) for step in row.steps}
        if not kinds <= covered:
            chosen.append(row)
            covered |= kinds
    return chosen


def file_of(rows, kind, *, client="aiokafka", fault_s=20, seconds=45, seed=0, gap_s=0.0, cluster=None):
    """Return the text of an experiment in which the steps of each row start `gap_s` after those of the previous one."""
    is_transactional = kind == "transactional"
    faults = [
        {"do": "move_coordinator", "group": "billing", "to": 1},
        {"do": "move_coordinator", "transactional_id": "shop", "to": 2},
    ]
    for number, row in enumerate(rows):
        first, *rest = ({k: fault_s if v == "fault_s" else v for k, v in step.items()} for step in row.steps)
        faults += [{**first, "at": AT_S + number * gap_s}, *rest]
    small = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    producer = {"acks": "all", "enable.idempotence": kind != "plain"}
    consumer = {"isolation.level": "read_committed" if is_transactional else None, "session.timeout.ms": 10_000}
    file = {
        "seconds": seconds,
        "seed": seed,
        "warm_up": AT_S - 0.5,
        "cluster": {
            "brokers": 5,
            "config": small,
            **{k: v for row in rows for k, v in row.cluster.items()},
            **(cluster or {}),
        },
        "topics": {"orders": {"brokers": [4, 5, 3], "config": {"min.insync.replicas": 2}}},
        "producers": [
            {
                "name": "shop",
                "topic": "orders",
                "client": client,
                "rate": 5,
                "config": producer,
                "transaction_records": 1 if is_transactional else None,
            }
        ],
        "consumers": [
            {
                "topic": "orders",
                "group": "billing",
                "client": client,
                "members": 2,
                "commit": "auto" if kind == "plain" else "each",
                "config": consumer,
            }
        ],
        "faults": faults,
    }
    return "".join(f"{key} = {toml(value)}\n" for key, value in file.items())
