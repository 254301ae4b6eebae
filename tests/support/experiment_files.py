"""A Hypothesis strategy for the files of experiments, with small loads and harsh faults."""

import json

from hypothesis import strategies as st

LEADER = "leader of orders-0"
BROKERS = [LEADER, LEADER, "follower of orders-0", "controller", "random", "followers of orders-0", "all"]
SHORT_TIMEOUTS = {
    "broker.session.timeout.ms": 3000,
    "broker.heartbeat.interval.ms": 500,
    "replica.lag.time.max.ms": 3000,
}
RETENTION = {"log.retention.check.interval.ms": 1000, "log.initial.task.delay.ms": 0}


def toml(value):
    """Return a value as inline TOML. None leaves a key out."""
    if isinstance(value, dict):
        return "{" + ", ".join(f'"{k}" = {toml(v)}' for k, v in value.items() if v is not None) + "}"
    return f"[{', '.join(map(toml, value))}]" if isinstance(value, list) else json.dumps(value)


def _producer(pick):
    kind = pick(["acks=1", "acks=1", "acks=all", "acks=all", "acks=0", "idempotent", "transactions"])
    config = {"request.timeout.ms": pick([None, 2000, 5000]), "linger.ms": pick([None, 100])}
    if kind.startswith("acks"):
        config["acks"] = kind.partition("=")[2]
    config["enable.idempotence"] = kind == "idempotent" or None
    return {
        "topic": "orders",
        "rate": pick([3, 7]),
        "config": config,
        "transaction_records": 4 if kind == "transactions" else None,
        "keys": pick([None, None, 5]),
    }


def _consumer(pick):
    writes = pick([None, None, None, "plain", "transactions"])
    config = {
        "auto.offset.reset": pick([None, None, "latest"]),
        "max.poll.records": pick([None, 20]),
        "max.poll.interval.ms": pick([None, None, 2000]),
        "isolation.level": pick([None, "read_committed"]),
        "transactional.id": "{name}" if writes == "transactions" else None,
    }
    return {
        "topic": "orders",
        "group": "billing",
        "members": pick([1, 2]),
        "commit": pick(["auto", "auto-300", "each", "every-7", "async"]),
        "work_ms": pick([0, 0, 40, 150]),
        "start": pick([0, 0, 0, 4]),
        "writes_to": writes and "invoices",
        "config": config,
    }


def _fault(pick, has_group):
    lasting = {"seconds": pick([0.5, 2, 5, 12])}
    faults = [
        {"do": "crash", "broker": pick(BROKERS), "mode": "power", **lasting},
        {"do": "crash", "broker": pick(BROKERS), "mode": pick(["kill", "power"]), **lasting},
        {"do": pick(["isolate", "pause", "stop"]), "broker": pick(BROKERS[:5]), **lasting},
        {"do": "isolate", "broker": LEADER, **lasting},
        {"do": "partition", "a": LEADER, "b": "followers of orders-0"},
        {"do": "partition", "a": "not controller", "b": "controller", **lasting},
        {"do": "set_link", "a": LEADER, "b": pick(["others", "producer-1"]), "latency": pick([0.3, 1.5])},
        {"do": "partition", "a": LEADER, "b": "producer-1", **pick([lasting, {}])},
        {"do": "disconnect", "client": "producer-1", "how": pick(["reset", "close"])},
        {"do": "lose_response", "api": "Produce", "times": pick([1, 3])},
        {"do": "fail_next", "api": "Produce", "error": pick(["NOT_ENOUGH_REPLICAS", "INVALID_RECORD"])},
        {"do": pick(["crash", "stop", "pause"]), "client": "producer-1", **lasting},
    ]
    if has_group:
        faults += 2 * [{"do": pick(["crash", "crash", "stop", "pause"]), "client": "billing-1", **lasting}]
        faults += [
            {"do": "join", "group": "billing"},
            {"do": "fail_next", "api": "OffsetCommit", "error": "REBALANCE_IN_PROGRESS"},
        ]
    return {"after": pick([0, 0.7, 2.1, 4.3]), **pick(faults)}


@st.composite
def experiment_files(draw):
    """Return the text of a file with one row."""
    # Uniform choices: Hypothesis would prefer the first and mildest value of each list.
    return file_text(draw_tables(draw(st.randoms(use_true_random=True)).choice))


def file_text(tables):
    return "".join(f"{key} = {toml(value)}\n" for key, value in tables.items())


def draw_tables(pick):
    """Return the keys of a file with one row. `pick` chooses an item of a list."""
    partitions, brokers, expires = (pick([1, 1, 2, 3]), pick([3, 3, 4, 5]), pick([False] * 4 + [True]))
    replicas = pick([1, 2, 3, 3, 3])
    config = {
        "min.insync.replicas": min(replicas, pick([1, 1, 2])),
        "unclean.leader.election.enable": pick([False, True]),
        **({"retention.ms": pick([1000, 4000]), "segment.ms": 1000} if expires else {}),
    }
    topics = {
        "orders": {
            "partitions": partitions,
            "replication_factor": replicas,
            "records": pick([0, 0, 30]),
            "config": config,
        }
    }
    consumers = [_consumer(pick) for _ in range(pick([0, 1, 1]))]
    if any(each["writes_to"] for each in consumers):
        topics["invoices"] = {"partitions": partitions}
    faults = [_fault(pick, bool(consumers)) for _ in range(pick([1, 2, 3, 4]))]
    return {
        "seconds": pick([8, 16, 28]),
        "seed": pick(range(1000)),
        "cluster": {"brokers": brokers, "config": {**pick([{}, SHORT_TIMEOUTS]), **(RETENTION if expires else {})}},
        "topics": topics,
        "producers": [_producer(pick) for _ in range(pick([1, 1, 2]))],
        "consumers": consumers,
        "faults": [each for each in faults if replicas > 1 or "follower" not in str(each)],
    }
