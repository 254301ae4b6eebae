"""The HTTP API refuses the records that `produce` refuses."""

import zlib

from tests.support.http_api import serving

ONE = "/v1/topics/orders/records"


async def test_record_that_retention_would_delete_is_refused() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders")
        old = {"value": "tea", "timestamp_ms": 5}
        for path, body in ((ONE, old), ("/v1/topics/orders/partitions/0/records", {"records": [{"value": "a"}, old]})):
            assert (await api.post(path, body)).error == (409, "INVALID_TIMESTAMP")
        assert api.cluster.records("orders") == []


async def test_key_needs_a_partitioner_if_the_topic_contradicts_the_default() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders", partitions=4)
        for key in (b"%d" % number for number in range(20)):
            await api.cluster.produce("orders", "first", key=key, partition=zlib.crc32(key) % 4)
        record = {"key": "7", "value": "again"}
        refused = await api.post(ONE, record)
        assert refused.status == 409
        assert '"librdkafka"' in refused.value["error"]["message"]
        assert (await api.post(ONE, record | {"partitioner": "java", "partition": 0})).status == 400
        await api.post(ONE, record | {"partitioner": "librdkafka"})
        places = [each.partition for each in api.cluster.records("orders") if each.key == b"7"]
        assert places == [zlib.crc32(b"7") % 4] * 2


async def test_key_needs_no_partitioner_if_the_topic_is_empty_or_follows_the_default() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders", partitions=4)
        for key in "abcdefgh":
            assert (await api.post(ONE, {"key": key, "value": "tea"})).status == 200
