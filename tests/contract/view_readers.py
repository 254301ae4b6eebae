"""Each way to read a cluster, with its comparison against what the clients have been told.

A reader raises AssertionError or an error of the cluster if its answer is wrong.
"""

import inspect
import re
from dataclasses import dataclass, field

import pytest

from minikafka import KafkaError
from tests.contract.view_clients import GROUP, TOPIC, TRANSACTIONAL_ID


@dataclass
class Told:
    """What the clients have been told is done.

    Attributes:
        values: the committed records of the partition.
        end: the offset after the last of them.
        committed: the group's offset, which is never beyond the last record.
        extra_topic: a topic that an admin client creates and deletes, and whether it exists.
        leader, coordinator: the broker that a test has chosen; None for any.
        crashed: a broker that has been replaced.
    """

    values: list[bytes] = field(default_factory=list)
    end: int = 0
    committed: int | None = None
    extra_topic: tuple[str, bool] = ("unused", False)
    retention_ms: int | None = None
    leader: int | None = None
    coordinator: int | None = None
    crashed: int | None = None

    def check_leader(self, leader):
        assert leader not in (None, self.crashed)
        assert self.leader in (None, leader)

    def check_topics(self, names):
        name, exists = self.extra_topic
        assert (name in names) == exists

    def check_retention(self, text):
        assert self.retention_ms is None or text == str(self.retention_ms)


async def result_of(value):
    """Return the result of a method of either kind of cluster."""
    return await value if inspect.isawaitable(value) else value


async def records(kafka, told):
    assert [record.value for record in kafka.records(TOPIC)] == told.values


async def uncommitted_records(kafka, told):
    values = [record.value for record in kafka.records(TOPIC, 0, isolation="read_uncommitted")]
    assert [value for value in values if not value.startswith(b"aborted")] == told.values


async def records_of_new_topic(kafka, told):
    name, exists = told.extra_topic
    if exists:
        assert kafka.records(name) == []
    else:
        with pytest.raises(KafkaError, match="UNKNOWN_TOPIC_OR_PARTITION"):
            kafka.records(name)


async def wait_for_records(kafka, told):
    found = await result_of(kafka.wait_for_records(TOPIC, 1, timeout=0))
    assert [record.value for record in found] == told.values


async def wait_consumed(kafka, told):
    with pytest.raises(TimeoutError, match=f"{TOPIC}-0 at {told.committed} of [0-9]"):
        await result_of(kafka.wait_consumed(GROUP, timeout=0))


def _check_partition(state, told):
    told.check_leader(state.leader)
    offsets = state.replica_states[state.leader]
    assert told.end <= offsets.last_stable_offset <= offsets.high_watermark <= offsets.log_end_offset


async def describe(kafka, told):
    _check_partition(kafka.describe(TOPIC, 0), told)


async def leader_and_isr(kafka, told):
    told.check_leader(kafka.leader(TOPIC, 0))
    assert told.crashed not in kafka.isr(TOPIC, 0)


async def overview(kafka, told):
    topics = kafka.overview().topics
    _check_partition(topics[TOPIC].partitions[0], told)
    told.check_topics(topics)
    told.check_retention(topics[TOPIC].config.get("retention.ms"))


async def status(kafka, told):
    leader, logs = re.search(rf"^{TOPIC}-0: leader=b(\d+) (.*)", kafka.status(), re.MULTILINE).groups()
    told.check_leader(int(leader))
    assert int(re.search(rf"b{leader}\S+ hw=(\d+)", logs)[1]) >= told.end


async def summary(kafka, told):
    assert re.search(rf"^{TOPIC}-0: .*, {len(told.values)} records?\b", kafka.summary(), re.MULTILINE)


def _check_group(found, told):
    assert found.committed == {(TOPIC, 0): told.committed}
    assert found.lag >= told.end - told.committed
    assert told.coordinator in (None, found.coordinator)


async def group(kafka, told):
    _check_group(kafka.group(GROUP), told)


async def groups(kafka, told):
    (found,) = kafka.groups()
    _check_group(found, told)


async def coordinator(kafka, told):
    found = await result_of(kafka.coordinator(group=GROUP))
    assert found != told.crashed
    assert told.coordinator in (None, found)


async def log_bytes(kafka, told):
    assert told.values[-1] in kafka.log_bytes(kafka.leader(TOPIC, 0), TOPIC, 0)


EXISTING_READERS = (
    *(records, uncommitted_records, records_of_new_topic, wait_for_records, wait_consumed),
    *(describe, leader_and_isr, overview, status, summary, group, groups, coordinator),
)
READERS = (*EXISTING_READERS, log_bytes)


async def _body(request):
    answer = await request
    assert answer.status == 200, answer.value
    return answer.value


async def http_fetch(api, told):
    query = "offset=0&isolation=read_committed&max_wait_ms=0"
    body = await _body(api.get(f"/v1/topics/{TOPIC}/partitions/0/records?{query}"))
    assert [record["value"].encode() for record in body["records"]] == told.values


async def http_search(api, told):
    search = {"isolation": "read_committed", "limit": 1}
    body = await _body(api.post(f"/v1/topics/{TOPIC}/search", search))
    assert [record["value"].encode() for record in body["records"]] == told.values[-1:]


async def http_topic(api, told):
    body = await _body(api.get(f"/v1/topics/{TOPIC}"))
    (partition,) = body["partitions"]
    told.check_leader(partition["leader"])
    told.check_retention(body["config"].get("retention.ms"))
    (log,) = (log for log in partition["logs"] if log["broker"] == partition["leader"])
    assert log["last_stable_offset"] >= told.end


async def http_topics(api, told):
    told.check_topics([topic["name"] for topic in (await _body(api.get("/v1/topics")))["topics"]])


async def http_configs(api, told):
    configs = (await _body(api.get(f"/v1/topics/{TOPIC}/configs")))["configs"]
    told.check_retention(next(config["value"] for config in configs if config["name"] == "retention.ms"))


async def http_groups(api, told):
    (found,) = (await _body(api.get("/v1/groups")))["groups"]
    (offset,) = found["offsets"]
    assert offset["committed_offset"] == told.committed
    assert offset["lag"] is not None
    assert offset["lag"] >= told.end - told.committed


async def http_transactions(api, told):
    (found,) = (await _body(api.get("/v1/transactions")))["transactions"]
    assert found["transactional_id"] == TRANSACTIONAL_ID
    assert found["state"] != "Ongoing"


HTTP_READERS = (http_fetch, http_search, http_topic, http_topics, http_configs, http_groups, http_transactions)
