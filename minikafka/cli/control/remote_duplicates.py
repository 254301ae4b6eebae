"""`minikafka duplicates` for brokers whose HTTP API is not known, such as those of Apache Kafka."""

import asyncio
from contextlib import aclosing, suppress
from functools import partial

from minikafka.cli.control.duplicates_screen import COMMAND, Findings, is_application_topic
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cluster.client.consumer import HiddenByTransaction, IncompleteRead, RemoteConsumer
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import KafkaError
from minikafka.http.duplicate_causes import Comparison, DuplicatesBody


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
        with suppress(CommandFailed):  # the records can be compared without the token of the API
            api_url = await asyncio.get_running_loop().run_in_executor(None, clients.find_http_api, COMMAND, url)
        if api_url is None:
            await _compare_topics(clients, findings)

    if target.run_with_clients(COMMAND, work, effect="reads"):
        raise KeyboardInterrupt
    return api_url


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


async def _compare(topic: str, records: list[Record], is_by_key: bool) -> DuplicatesBody:
    """Return what the HTTP API would send."""
    comparison = Comparison(topic, is_by_key=is_by_key)
    comparison.add(records)
    for _ in comparison.find_in_steps():
        await asyncio.sleep(0)  # lets Ctrl-C end the command
    return comparison.overview()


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
