"""`minikafka duplicates` for brokers whose HTTP API is not known, such as those of Apache Kafka."""

import asyncio
from contextlib import aclosing, closing, suppress
from functools import partial
from typing import Any

import msgspec

from minikafka.cli.control.duplicates_screen import COMMAND, Findings, is_application_topic
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.known_clusters import DEFAULT_HTTP
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cluster.client.consumer import HiddenByTransaction, IncompleteRead, RemoteConsumer
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import KafkaError
from minikafka.http.duplicate_causes import Comparison
from minikafka.http.media import encode

_GUESS_SECONDS = 2.0


def find_api_or_compare(target: ConnectionOptions, url: str | None, findings: Findings) -> str | None:
    """Return the URL of the brokers' HTTP API. If they have none, read the topics and fill `findings`.

    Args:
        url: an HTTP API that may belong to these brokers.

    Raises:
        KeyboardInterrupt: a signal has ended the read.
    """
    api_url = None

    async def work(clients: ClusterClients) -> None:
        nonlocal api_url
        api_url = await asyncio.get_running_loop().run_in_executor(None, _find_api, clients, url)
        if api_url is None:
            await _compare_topics(clients, findings)

    if target.run_with_clients(COMMAND, work, effect="reads"):
        raise KeyboardInterrupt
    return api_url


def _find_api(clients: ClusterClients, url: str | None) -> str | None:
    addresses = clients.addresses
    if url is None and not addresses.is_named and addresses.recorded is None:
        url = (addresses.declared and addresses.declared.http_url) or DEFAULT_HTTP
    if url is not None:
        # Any program, or none, can have this address.
        with closing(ApiClient(COMMAND, url, _GUESS_SECONDS)) as api, suppress(CommandFailed):
            if api.describe_cluster()["cluster_id"] == clients.cluster.cluster_id:
                return url
    return None


async def _compare_topics(clients: ClusterClients, findings: Findings) -> None:
    findings.is_from_api = False
    if findings.topic is None:
        topics = sorted(filter(is_application_topic, await clients.cluster.describe_topics()))
    else:
        topics = [findings.topic]
    for topic in topics:
        try:
            records = await _read_topic(clients, topic)
        except HiddenByTransaction as error:  # --isolation is no cure here, because aborted records are no duplicates
            findings.problems[topic] = f"{error.problem}; end the transaction, or raise --timeout"
        except (KafkaError, IncompleteRead) as error:
            findings.problems[topic] = str(error)
        else:
            findings.answers.append(await _compare(topic, records, findings.is_by_key))


async def _compare(topic: str, records: list[Record], is_by_key: bool) -> dict[str, Any]:
    """Return what the HTTP API would send."""
    comparison = Comparison(topic, is_by_key=is_by_key)
    comparison.add(records)
    for _ in comparison.find_in_steps():
        await asyncio.sleep(0)  # lets Ctrl-C end the command
    answer: dict[str, Any] = msgspec.json.decode(encode(comparison.overview(), "json"))
    return answer


async def _read_topic(clients: ClusterClients, topic: str) -> list[Record]:
    """Return the committed records that exist now, ordered by partition and offset."""
    consumer = RemoteConsumer(clients.cluster, topic, retry_s=clients.options.timeout_s)
    await clients.admin.call_with_retries(partial(consumer.start, tail=None))
    by_partition: dict[int, list[Record]] = {}
    async with aclosing(consumer.fetch(stop_at_end=True)) as fetches:
        async for (_, number), fetched in fetches:
            by_partition.setdefault(number, []).extend(
                Record(topic, number, offset, timestamp_ms, key, value, tuple(headers))
                for offset, timestamp_ms, key, value, headers in fetched
            )
    return [*by_partition[number] for number in sorted(by_partition)]
