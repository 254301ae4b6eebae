"""A member of a share group for the simulator, where no library has one. It needs a cluster of one broker."""

import asyncio
from typing import Any
from uuid import UUID

from aiokafka.record.memory_records import MemoryRecords

from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.ids import format_base64_uuid
from minikafka.core.wire.versions import ApiKey
from tests.judges.waits.services import HEARTBEAT_MS, Process, Received

_ACCEPT = 1


class ShareService:
    """Sends heartbeats in the background, and fetches only when it has handled its records, as librdkafka does."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._identity = {
            "group_id": process.member.group,
            "member_id": format_base64_uuid(UUID(int=process.number + 2)),
        }
        self._assigned: dict[UUID, list[int]] = {}
        self._has_partitions = asyncio.Event()

    async def run(self) -> None:
        """Run until the process is killed."""
        await asyncio.gather(self._send_heartbeats(), self._consume())

    async def _connect(self) -> ClientConnection:
        host, port = self._process.servers.rsplit(":", 1)
        return await ClientConnection.open(host, int(port), self._process.member.client_id or "share", 30)

    async def _send_heartbeats(self) -> None:
        member = self._process.member
        call = (await self._connect()).request_from_fields
        await call(ApiKey.FIND_COORDINATOR, {"key_type": 0, "coordinator_keys": [member.group]})
        epoch = 0
        while True:
            fields = {**self._identity, "member_epoch": epoch, "subscribed_topic_names": member.topics}
            response = await call(ApiKey.SHARE_GROUP_HEARTBEAT, fields)
            epoch = 0 if response.error_code else response.member_epoch
            if response.assignment is not None:
                assigned = {each.topic_id: sorted(each.partitions) for each in response.assignment.topic_partitions}
                if assigned != self._assigned:
                    await asyncio.sleep(member.listener_s)
                    self._assigned = assigned
                    self._has_partitions.set()
                    self._process.note("assigned")
            await asyncio.sleep(HEARTBEAT_MS / 1000)

    async def _consume(self) -> None:
        call = (await self._connect()).request_from_fields
        everything = {"topics": None, "allow_auto_topic_creation": False, "include_topic_authorized_operations": False}
        names = {topic.topic_id: topic.name for topic in (await call(ApiKey.METADATA, everything)).topics}
        await self._has_partitions.wait()
        epoch = 0
        records: list[Received] = []
        while True:
            response = await call(ApiKey.SHARE_FETCH, self._fetch_request(epoch, names, handled=records))
            assert not response.error_code, response
            epoch += 1
            records = [
                *_acquired_records(names[topic.topic_id], partition)
                for topic in response.responses
                for partition in topic.partitions
            ]
            self._process.note_records("received", records)
            for record in records:
                await asyncio.sleep(self._process.member.handling_s)
                self._process.note_records("handled", [record])

    def _fetch_request(self, epoch: int, names: dict[UUID, str], handled: list[Received]) -> dict[str, Any]:
        def partition(topic: str, number: int) -> dict[str, Any]:
            accepted = [
                {"first_offset": record.offset, "last_offset": record.offset, "acknowledge_types": [_ACCEPT]}
                for record in handled
                if record[:2] == (topic, number)
            ]
            return {"partition_index": number, "acknowledgement_batches": accepted}

        topics = [
            {"topic_id": topic_id, "partitions": [partition(names[topic_id], number) for number in numbers]}
            for topic_id, numbers in self._assigned.items()
        ]
        limits = {"max_wait": 500, "min_bytes": 1, "max_bytes": 1 << 20, "max_records": 500, "batch_size": 500}
        return {**self._identity, **limits, "share_session_epoch": epoch, "topics": topics, "forgotten_topics_data": []}


def _acquired_records(topic: str, partition: Any) -> list[Received]:
    batches = MemoryRecords(bytes(partition.records or b""))
    return [
        Received(topic, partition.partition_index, record.offset, record.value)
        for batch in iter(batches.next_batch, None)
        for record in batch
        if any(each.first_offset <= record.offset <= each.last_offset for each in partition.acquired_records)
    ]
