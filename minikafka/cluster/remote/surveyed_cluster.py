"""SurveyedCluster: connections that look topics and coordinators up on all brokers, instead of trusting one.

If the answers are equal, a lookup is one round of parallel requests. Otherwise a second round reads the
leader epochs of all topics, and the answers of the brokers that are behind do not count.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Literal, override

from minikafka.cluster.client.cluster_connections import RemoteBroker, RemoteCluster
from minikafka.cluster.client.errors import RETRY_S, ConnectionClosed
from minikafka.cluster.remote.broker_views import (
    Facts,
    facts_of,
    find_disagreement,
    find_outdated_brokers,
    listed_brokers,
)
from minikafka.core.base.addresses import format_host_port
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.cluster.client.client_security import ClientSecurity

type Agreement = Literal["none", "leaders", "replicas"]
"""What the current brokers must agree on: nothing, the topics and their leaders, or also replicas and ISRs."""

LOOKUPS = (ApiKey.METADATA, ApiKey.FIND_COORDINATOR, ApiKey.DESCRIBE_CONFIGS)
AGREEMENT_S = 2.0
"""The time in which brokers that follow the controller apply the same change."""
_DISAGREEMENTS_MIN = 3
"""A single round can take all that time, and meet a change that is just being applied."""
PATIENCE_S = 0.8
"""How long the lookups wait for a silent broker, all together."""
_ROUND_TRIPS_MAX = 6
"""On a slow network, a broker gets this many round trips instead, for its handshakes and its response."""
_TICK_S = 0.1
"""Waiting is counted in ticks, so that a stall of this process does not make the brokers look silent."""
_BROKERS_MAX = 32
_LOST_RESPONSES_MAX = 3
_ALL_TOPICS: Shape = {"topics": None, "allow_auto_topic_creation": False}
_NO_TOPICS: Shape = {**_ALL_TOPICS, "topics": []}


class SurveyedCluster(RemoteCluster):
    """A `RemoteCluster` that a broker with outdated metadata does not mislead.

    Attributes:
        agreement: a lookup fails unless the current brokers agree on this. With "none", the caller
            retries anyway, because a former leader accepts no change.
    """

    def __init__(
        self, bootstrap: list[tuple[str, int]], timeout_s: float, security: ClientSecurity | None = None
    ) -> None:
        super().__init__(bootstrap, timeout_s, security)
        self.agreement: Agreement = "none"
        self._named: dict[int, RemoteBroker] = {}
        """The brokers that any answer has named, even if the current ones report them as fenced."""
        self._probes: dict[asyncio.Task[Any], int] = {}
        """The unfinished requests of lookups. Cancelling one would close a connection that others use."""
        self._silent_s: dict[tuple[str, int], float] = {}
        """How long we have waited for each address since its last response."""
        self._round_trip_s = 0.0
        self._probe_ended = asyncio.Event()
        self._responders: frozenset[int] = frozenset()

    @property
    def silent_brokers(self) -> set[int]:
        """The brokers in the metadata that have not responded to the last lookup."""
        return self.brokers.keys() - self._responders

    @override
    async def close(self) -> None:
        """End the unanswered lookups, and close all connections."""
        probes = list(self._probes)
        for probe in probes:
            probe.cancel()
        await asyncio.gather(*probes, return_exceptions=True)
        await super().close()

    @override
    async def send_admin_request(
        self, broker_id: int | None, key: ApiKey, shape: Shape, max_version: int | None
    ) -> Any:
        """Send a request of an `AdminClient`. A lookup that names no broker goes to all of them."""
        if broker_id is None and key in LOOKUPS:
            return await self._request_from_any_broker(key, shape)
        return await super().send_admin_request(broker_id, key, shape, max_version)

    @override
    async def _request_from_any_broker(self, key: ApiKey, shape: Shape) -> Any:
        if key not in LOOKUPS or not self.brokers:
            return await self._request_from_first_broker(key, shape)
        response = await self._look_up(key, shape)
        if response is None:  # all brokers are slow, or their advertised addresses are out of reach
            response = await self._request_from_first_broker(key, shape)
            if any(map(self._may_wait, self.brokers)):
                self._silent_s.clear()
                response = await self._look_up(key, shape) or response
        if key is ApiKey.METADATA:
            self.brokers = _brokers_of(response)
        return response

    async def _request_from_first_broker(self, key: ApiKey, shape: Shape) -> Any:
        """Return the response of the first broker or bootstrap server that answers."""
        return await super()._request_from_any_broker(key, shape)

    async def _look_up(self, key: ApiKey, shape: Shape) -> Any:
        """Return the answer of the brokers that are not behind; None if no broker answers.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if these brokers keep disagreeing.
        """
        now = asyncio.get_running_loop().time
        disagreed_at: list[float] = []
        first: dict[int, Facts] = {}
        while responses := await self._ask_all(key, shape):
            with_replicas = self.agreement == "replicas"
            facts = {broker: facts_of(key, each, with_replicas=with_replicas) for broker, each in responses.items()}
            if find_disagreement(facts) or (key is ApiKey.METADATA and _list_different_brokers(responses)):
                outdated = find_outdated_brokers(await self._ask_all(ApiKey.METADATA, _ALL_TOPICS))
                facts = {broker: each for broker, each in facts.items() if broker not in outdated} or facts
            disagreement = find_disagreement(facts)
            first = facts | first
            # If all answers keep changing, all brokers follow the controller of a busy cluster.
            if not disagreement or self.agreement == "none" or all(facts[each] != first[each] for each in facts):
                return max((responses[broker] for broker in facts), key=partial(_count_partitions, key))
            disagreed_at.append(now())
            if len(disagreed_at) >= _DISAGREEMENTS_MIN and now() - disagreed_at[0] >= AGREEMENT_S:
                subject, one, other = disagreement
                raise KafkaError(
                    ErrorCode.BROKER_NOT_AVAILABLE,
                    f"brokers {one} and {other} disagree about {subject}, so one of them is cut off or serves "
                    "outdated metadata; repair that, and try again",
                )
            await asyncio.sleep(RETRY_S)
        return None

    async def _ask_all(self, key: ApiKey, shape: Shape) -> dict[int, Any]:
        """Return the responses of the known brokers, and of those that they name, by broker id."""
        self._named |= self.brokers
        responses: dict[int, Any] = {}
        asked: dict[int, asyncio.Task[Any]] = {}
        wanted = sorted(self.brokers)
        while True:
            for broker in wanted:
                if broker not in asked and len(asked) < _BROKERS_MAX and not self._is_still_silent(broker):
                    asked[broker] = self._start_probe(broker, key, shape)
            waiting = [broker for broker, probe in asked.items() if not probe.done() and self._may_wait(broker)]
            if waiting:
                await self._wait_one_tick(waiting, next(iter(responses), None))
            done = {broker: probe.result() for broker, probe in asked.items() if probe.done()}
            new = {broker: each for broker, each in done.items() if each is not None and broker not in responses}
            responses |= new
            named = {broker: each for response in new.values() for broker, each in _brokers_of(response).items()}
            self._named = named | self._named
            wanted = sorted(named)
            if not (waiting or new):
                self._responders = frozenset(responses)
                return dict(sorted(responses.items()))

    async def _wait_one_tick(self, brokers: Sequence[int], witness: int | None) -> None:
        """Wait until any probe ends, or else note that these brokers are silent.

        Args:
            witness: a broker that has responded.
        """
        self._probe_ended.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(_TICK_S):
                await self._probe_ended.wait()
            return
        for broker in brokers:
            self._note_silence(self._address(broker), _TICK_S)
        if witness is not None and self.agreement != "none" and not all(map(self._may_wait, brokers)):
            # Brokers in one process stall together. If that is why they are silent, they respond meanwhile.
            for _ in range(_ROUND_TRIPS_MAX):
                await self._probe(witness, ApiKey.METADATA, _NO_TOPICS)

    def _start_probe(self, broker: int, key: ApiKey, shape: Shape) -> asyncio.Task[Any]:
        probe = asyncio.create_task(self._probe(broker, key, shape))
        self._probes[probe] = broker
        probe.add_done_callback(self._probes.pop)
        probe.add_done_callback(lambda _: self._probe_ended.set())
        return probe

    async def _probe(self, broker: int, key: ApiKey, shape: Shape) -> Any:
        """Return a broker's response; None if it gives none, or if another cluster has its address."""
        for _ in range(_LOST_RESPONSES_MAX):
            # If no broker answers, the request to the first one reports the reason.
            with suppress(ConnectionError, KafkaError):
                try:
                    response = await self._request_and_note_time(broker, key, shape)
                except ConnectionClosed:
                    continue
                return response if field_or_default(response, "cluster_id", None) in (None, self.cluster_id) else None
            break
        return None

    async def _request_and_note_time(self, broker: int, key: ApiKey, shape: Shape) -> Any:
        now = asyncio.get_running_loop().time
        await self._connection(broker)
        began = now()
        response = await RemoteCluster.request(self, broker, key, shape)
        # The quickest response shows the network; others have waited behind a fetch or for a pause.
        self._round_trip_s = min(self._round_trip_s or now() - began, now() - began)
        self._silent_s.pop(self._address(broker), None)
        return response

    def _note_silence(self, address: tuple[str, int], seconds: float) -> None:
        self._silent_s[address] = self._silent_s.get(address, 0.0) + seconds

    def _may_wait(self, broker: int) -> bool:
        patience_s = max(PATIENCE_S, _ROUND_TRIPS_MAX * self._round_trip_s)
        return self._silent_s.get(self._address(broker), 0.0) + _TICK_S / 2 < patience_s

    def _is_still_silent(self, broker: int) -> bool:
        return broker in self._probes.values() and not self._may_wait(broker)

    @override
    def _address(self, broker_id: int) -> tuple[str, int]:
        if broker_id in self.brokers or broker_id not in self._named:
            return super()._address(broker_id)
        advertised = self._named[broker_id].host, self._named[broker_id].port
        return self.routes.get(format_host_port(*advertised), advertised)


def _brokers_of(response: Any) -> dict[int, RemoteBroker]:
    return {
        int(broker.node_id): RemoteBroker(broker.node_id, broker.host, broker.port, broker.rack)
        for broker in field_or_default(response, "brokers", ())
    }


def _list_different_brokers(responses: Mapping[int, Any]) -> bool:
    return len({tuple(listed_brokers(response)) for response in responses.values()}) > 1


def _count_partitions(key: ApiKey, response: Any) -> int:
    """Rank the answers of a lookup that needs no agreement, so that a new topic is found at once."""
    return sum(len(topic.partitions) for topic in response.topics) if key is ApiKey.METADATA else 0
