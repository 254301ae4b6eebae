"""One running server, and what the current program knows of it: ids, epochs, sequence numbers.

Sends requests, waits until the effects of earlier ones are visible on all brokers, and returns
normalised responses. Does not know whether the server is Apache Kafka or minikafka.

Kafka counterpart: none.
"""

import dataclasses
import re
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple
from uuid import NAMESPACE_OID, UUID, uuid5

from tests.conformance.batches import batch
from tests.conformance.case import API_NAMES
from tests.conformance.drawn.applied import PAUSES_S, AppliedMetadata
from tests.conformance.drawn.comparable import make_comparable
from tests.conformance.drawn.program import Step
from tests.conformance.plain import Names, normalise
from tests.conformance.raw_client import (
    ConnectionClosedError,
    NoAnswerError,
    RawClient,
    UndecodableAnswerError,
    build,
    decode_response,
    encode_request,
    frame,
)

__all__ = ["Received", "Server", "is_transient", "leaves"]

PATIENCE_S: Final = 90.0
ARRIVAL_POLLS: Final = 12
FOLLOWER_FETCH_VERSION: Final = 11
"""The first version of Fetch with which a consumer can read from a follower (KIP-392)."""
PROBE_LINE: Final = -1
"""A connection that no program uses, so it has no requests in flight."""
# A response with one of these errors is not the last word: the client sends the request again.
TRANSIENT: Final = frozenset(
    {
        "14 COORDINATOR_LOAD_IN_PROGRESS",
        "15 COORDINATOR_NOT_AVAILABLE",
        "16 NOT_COORDINATOR",
        "51 CONCURRENT_TRANSACTIONS",
    }
)
TO_CONTROLLER: Final = frozenset(
    {
        "create_topics", "delete_topics", "create_partitions", "incremental_alter_configs", "alter_configs",
        "alter_partition_reassignments", "elect_leaders", "alter_client_quotas",
        "alter_user_scram_credentials",
    }
)  # fmt: skip
ENDS_TRANSACTIONS: Final = frozenset({"end_txn", "init_producer_id"})
IN_TRANSACTIONS: Final = frozenset(
    {"end_txn", "init_producer_id", "add_partitions_to_txn", "add_offsets_to_txn", "txn_offset_commit"}
)
AT_TRANSACTIONS: Final = IN_TRANSACTIONS - {"txn_offset_commit"} | {"describe_transactions"}
"""Sent to the coordinator of a transactional id."""
WITH_PRODUCERS: Final = frozenset(
    {
        "init_producer_id", "end_txn", "describe_producers", "describe_transactions", "list_transactions",
        "fetch", "share_fetch",
    }
)  # fmt: skip
"""Their responses can contain producer ids, which have a meaning on one server only."""
# kio refuses the start of a transaction that has not begun, -1.
NO_START: Final = "negative timestamp"
REFERENCE: Final = re.compile(r"\$([\w-]+\.(\w+))([+-]\d+)?")
UNKNOWN: Final[Mapping[str, Any]] = {
    "id": -1, "epoch": -1, "topic": UUID(int=0), "member": "", "generation": -1, "session": 0,
    "owned": [], "number": 0, "dir": "",
}  # fmt: skip
"""What stands for something that no response has contained yet."""


def leaves(value: Any) -> Iterator[Any]:
    """Yield the plain values in a response."""
    if isinstance(value, dict):
        for each in value.values():
            yield from leaves(each)
    elif isinstance(value, list):
        for each in value:
            yield from leaves(each)
    else:
        yield value


def is_transient(api: str, codes: set[str]) -> bool:
    """Return whether a client would send the request again, by the codes of the response."""
    return not TRANSIENT.isdisjoint(codes) or (api.endswith("_raft_voter") and "6 NOT_LEADER_OR_FOLLOWER" in codes)


def _plain(value: Any) -> Any:
    """Return a part of a response in the form of a request's fields."""
    if dataclasses.is_dataclass(value):
        return {each.name: _plain(getattr(value, each.name)) for each in dataclasses.fields(value)}
    if isinstance(value, tuple):
        return [_plain(each) for each in value]
    return value


def _at(entity: Any, path: str) -> Any:
    """Return what is at a path in a response, or None."""
    for name in path.split("."):
        if entity is None:
            return None
        if name.isdigit():
            entity = entity[int(name)] if int(name) < len(entity) else None
        else:
            entity = getattr(entity, name, None)
    return entity


class Received(NamedTuple):
    """A response.

    Attributes:
        data: its bytes; empty if the server did not respond.
        answer: decoded.
        shown: normalised, for the comparison.
        codes: all error codes in it.
    """

    data: bytes
    answer: Any
    shown: dict[str, Any]
    codes: set[str]

    @property
    def has_error(self) -> bool:
        """Whether the request has failed, at least in part."""
        if "error_code" in self.shown:
            return bool(self.shown["error_code"] != "0 NONE")
        return not self.codes <= {"0 NONE"}


def _failure(error: Exception) -> dict[str, Any]:
    if NO_START in str(error):
        return {"undecodable": "the transaction has no start"}
    ends = {ConnectionClosedError: "closed", NoAnswerError: "silent"}
    return {"connection": ends.get(type(error), f"undecodable {error}")}


class Server:
    """A cluster under comparison. Connections stay open from one program to the next.

    Attributes:
        versions: lowest and highest served version by name of API.
        is_complete: false if the last response lacks what its step waits for.
    """

    def __init__(self, bootstrap_servers: str, applied: AppliedMetadata) -> None:
        self._applied = applied
        self._clients: dict[tuple[int, int], RawClient] = {}
        self._known: dict[str, Any] = {}
        self.names = Names("")
        self._coordinators: dict[str, int] = {}
        self._topics: set[str] = set()
        self._is_settled = True
        self._unsent: dict[tuple[int, int], bytearray] = {}
        self._awaited: dict[tuple[int, int], int] = {}
        self._lost: dict[tuple[int, int], int] = {}
        self._ahead: dict[str, int] = {}
        self.is_complete = True
        self._ending: dict[str, int | str] = {}
        self._unnamed = False
        with RawClient.to(bootstrap_servers) as client:
            self.versions = _served(client)
            brokers = client.send(3, 12, topics=[]).brokers
            self._addresses = {each.node_id: (each.host, each.port) for each in brokers}
            self._prepare(client)

    @property
    def brokers(self) -> int:
        """Number of brokers."""
        return len(self._addresses)

    def close(self) -> None:
        """Close all connections."""
        for client in self._clients.values():
            client.close()
        self._clients.clear()

    def begin(self, prefix: str) -> None:
        """Forget the last program, and delete its topics."""
        if self._topics:
            named = [{"name": self._named(each)} for each in sorted(self._topics)]
            names = [each["name"] for each in named]
            fields = {"topics": named, "topic_names": names, "timeout": 10_000}
            self._client(min(self._addresses), 0).send(20, 6, **fields)
        self._known = {}
        self.names = Names(prefix)
        self._coordinators = {}
        self._topics = set()
        self._ending = {}
        self._unsent = {}
        self._awaited = {}
        self._lost = {}
        self._ahead = {}

    # --- requests and responses

    def fields(self, step: Step) -> dict[str, Any]:
        """Return the fields of a step's request, with this server's ids in them."""
        fields: dict[str, Any] = self._resolved(step.fields)
        return fields

    def line(self, step: Step) -> tuple[int, int]:
        """Return the broker and the number of the connection that a step's request goes to."""
        return self._node(step), step.line

    def send(self, step: Step, data: bytes) -> None:
        """Send an encoded request with the next `flush`."""
        line = self.line(step)
        self._unsent.setdefault(line, bytearray()).extend(frame(data))
        self._awaited[line] = self._awaited.get(line, 0) + 1
        for name, path in step.keep.items():
            if name.startswith("sequence "):
                self._ahead[name] = self._ahead.get(name, 0) + int(path)

    def flush(self) -> None:
        """Send all requests that are ready."""
        for line, data in self._unsent.items():
            try:
                self._client(*line).write(data)
            except ConnectionClosedError:
                # Closed after an earlier response; the next connection is a new one.
                self._drop(*line)
                self._client(*line).write(data)
        self._unsent.clear()

    def receive(self, step: Step, twin: Received | None = None) -> Received:
        """Return the response to what was sent last on a step's connection.

        Args:
            twin: response of the other server; equal bytes are decoded once.
        """
        line = self.line(step)
        self._awaited[line] -= 1
        for name, path in step.keep.items():
            if name.startswith("sequence "):
                self._ahead[name] -= int(path)
        try:
            if self._lost.get(line):
                self._lost[line] -= 1
                raise ConnectionClosedError
            data = self._client(*line).read()
            if twin and data == twin.data and step.api not in WITH_PRODUCERS:
                answer, shown, codes = twin.answer, twin.shown, twin.codes
                self._learn(step, answer)
            else:
                answer, codes = decode_response(step.api_key, step.version, data), set[str]()
                self._learn(step, answer)
                shown = normalise(step.api_key, answer, self.names, codes)
                make_comparable(step.api, shown)
        except (ConnectionClosedError, NoAnswerError, UndecodableAnswerError) as error:
            if not self._lost.get(line):
                # The responses to the requests behind this one are lost as well.
                self._lost[line] = self._awaited[line]
                self._drop(*line)
            return Received(b"", None, _failure(error), set())
        received = Received(data, answer, shown, codes)
        if not is_transient(step.api, codes):
            self._keep(step, received)
        # A topic that brokers create by themselves is unknown at first.
        failed = received.has_error and step.api != "metadata"
        self.is_complete = not step.until or failed or bool(_at(answer, step.until))
        return received

    def exchange(self, step: Step) -> Received:
        """Send a step's request and return the response."""
        self.send(step, encode_request(build(step.api_key, step.version, **self.fields(step))))
        self.flush()
        return self.receive(step)

    def await_rebalance(self, step: Step) -> None:
        """Wait until a JoinGroup has arrived whose response needs another member.

        It is answered at once if it is refused, so the wait is short.
        """
        asked = Step("describe_groups", 0, {"groups": [step.at]}, at=step.at)
        for pause_s in PAUSES_S[:ARRIVAL_POLLS]:
            groups = self.exchange(asked).shown.get("groups", {})
            if any(each["group_state"] == "PreparingRebalance" for each in groups.values()):
                return
            time.sleep(pause_s)

    def abandon(self, step: Step) -> None:
        """Close a connection with a response that nobody will read."""
        self._drop(self._node(step), step.line)

    def _client(self, node: int, line: int) -> RawClient:
        found = self._clients.get((node, line))
        if found is None:
            host, port = self._addresses[node]
            found = self._clients[node, line] = RawClient(host, port, PATIENCE_S)
        return found

    def _drop(self, node: int, line: int) -> None:
        client = self._clients.pop((node, line), None)
        if client is not None:
            client.close()

    def _node(self, step: Step) -> int:
        """Return the broker that a step's request goes to."""
        if isinstance(step.at, int):
            return step.at if step.at in self._addresses else min(self._addresses)
        if len(self._addresses) == 1:
            return min(self._addresses)
        key = f"{step.at} {step.api in AT_TRANSACTIONS}"
        if key not in self._coordinators:
            self._coordinators[key] = self._coordinator(step.at, step.api)
        return self._coordinators[key]

    def _coordinator(self, key: str, api: str) -> int:
        kind = 1 if api in AT_TRANSACTIONS else 0
        name = self._named(key)
        for pause_s in PAUSES_S:
            answer = self._client(min(self._addresses), 0).send(10, 3, key=name, key_type=kind)
            if answer.error_code == 0:
                return int(answer.node_id)
            time.sleep(pause_s)
        raise NoAnswerError(f"no coordinator for {name}")

    # --- what a program has learnt

    def _named(self, text: str) -> str:
        return text.replace("~", self.names.prefix)

    def _resolved(self, value: Any) -> Any:
        if isinstance(value, str):
            found = REFERENCE.fullmatch(value)
            if found is None:
                return self._named(value)
            known = self._known.get(found[1], UNKNOWN[found[2]])
            return known + int(found[3]) if found[3] else known
        if isinstance(value, Mapping):
            if "batch" in value:
                return self._batch(**value)
            if "hex" in value:
                return bytes.fromhex(value["hex"])
            if "uuid" in value:
                own = uuid5(NAMESPACE_OID, self.names.prefix)
                return own if value["uuid"] == "own" else UUID(int=value["uuid"])
            return {key: self._resolved(each) for key, each in value.items()}
        if isinstance(value, (list, tuple)):
            return [self._resolved(each) for each in value]
        return value

    def _batch(self, batch: list[str], producer: str = "", to: str = "", shift: int = 0, **more: Any) -> bytes:
        """Return a batch; `shift` is added to the right sequence number of the producer."""
        sequence = (-1, -1, -1)
        if producer:
            number = self._known.get(self._sequence(producer, to), 0)
            number += self._ahead.get(f"sequence {producer} {to}", 0)
            id_, epoch = (self._known.get(f"{producer}.{name}", -1) for name in ("id", "epoch"))
            sequence = (id_, epoch, max(0, number + shift))
        return _batch_of(batch, sequence, more)

    def _sequence(self, producer: str, to: str) -> str:
        known = [self._known.get(f"{producer}.{name}", -1) for name in ("id", "epoch")]
        return f"sequence {known} {to}"

    def _learn(self, step: Step, answer: Any) -> None:
        """Take names for what the server made up, before the response is normalised."""
        for name, path in step.keep.items():
            found = None if path[0] in "+=" else _at(answer, path)
            if name.endswith(".id") and isinstance(found, int) and found >= 0:
                self.names.producers[found] = f"<{name}>"
            elif name.endswith(".member") and found:
                self.names.aliases[found] = f"<{name}>"

    def _keep(self, step: Step, received: Received) -> None:
        answer, shown = received.answer, received.shown
        if step.api == "metadata" and step.until:
            self._topics |= {each["name"] for each in step.fields["topics"]}
            self._is_settled = False
            self._unnamed = True
        if step.api in TO_CONTROLLER and "0 NONE" in received.codes:
            self._is_settled = False
            self._unnamed |= step.api == "create_topics"
            self._topics |= {each for each in leaves(_listed(step.fields)) if isinstance(each, str) and "~" in each}
        if step.api in ENDS_TRANSACTIONS and isinstance(step.at, str):
            self._ending[step.at] = step.at
        # The response that demands a member id contains it.
        if received.has_error and shown.get("error_code") != "79 MEMBER_ID_REQUIRED":
            return
        for name, path in step.keep.items():
            if name.startswith("sequence "):
                _, producer, to = name.split(" ")
                key = self._sequence(producer, to)
                self._known[key] = self._known.get(key, 0) + int(path)
            elif path.startswith("+"):
                self._known[name] = self._known.get(name, 0) + int(path)
            elif path.startswith("="):
                self._known[name] = int(path[1:])
            else:
                found = _at(answer, path)
                if found is not None:
                    self._known[name] = _plain(found)

    # --- effects that come later than the response

    @property
    def is_settled(self) -> bool:
        """Whether all effects of earlier requests are there."""
        return self._is_settled and not self._ending

    def settle(self, step: Step) -> None:
        """Wait until a request does not depend on how far the effects of earlier ones are."""
        if not self._is_settled and step.api not in TO_CONTROLLER:
            nodes = sorted(self._addresses)
            self._applied.wait(nodes, lambda node: self._client(node, 0))
            self._is_settled = True
            if self._unnamed:
                self._learn_topic_ids()
        if self._ending and step.api not in IN_TRANSACTIONS:
            self._settle_transactions()
        if step.api == "fetch" and step.version >= FOLLOWER_FETCH_VERSION and self.brokers > 1:
            self._settle_high_watermarks(step)

    def _prepare(self, client: RawClient) -> None:
        """Let the server make its internal topics and the first producer id."""
        # The first producer id is 0, which also stands for none.
        client.send(22, 4, transactional_id=None, transaction_timeout=60_000)
        for kind, key in enumerate(("first", "first", "first:AAAAAAAAAAAAAAAAAAAAAQ:0")):
            for pause_s in PAUSES_S:
                answer = client.send(10, 6, key_type=kind, coordinator_keys=[key])
                if answer.coordinators[0].error_code == 0:
                    break
                time.sleep(pause_s)

    def _learn_topic_ids(self) -> None:
        self._unnamed = False
        names = [{"name": self._named(each)} for each in sorted(self._topics)]
        answer = self._client(min(self._addresses), 0).send(3, 12, topics=names, allow_auto_topic_creation=False)
        for each in answer.topics:
            if each.error_code == 0:
                self.names.ids[each.topic_id] = each.name
                short = each.name.replace(self.names.prefix, "")
                self._known[f"{short}.topic"] = each.topic_id

    def _settle_high_watermarks(self, step: Step) -> None:
        """Wait until the replicas of the partitions that a step fetches have one high watermark.

        A follower learns it from the leader's next response, which may come after the producer's.
        """
        topics = self.fields(step).get("topics", [])
        for pause_s in PAUSES_S:
            watermarks = defaultdict(set)
            for node in self._addresses:
                answer = self._client(node, PROBE_LINE).send(
                    step.api_key, FOLLOWER_FETCH_VERSION, replica_id=-1, max_wait=0, topics=topics
                )
                for topic in answer.responses:
                    for partition in topic.partitions:
                        if partition.error_code == 0:
                            key = topic.topic, partition.partition_index
                            watermarks[key].add(partition.high_watermark)
            if all(len(offsets) == 1 for offsets in watermarks.values()):
                return
            time.sleep(pause_s)

    def _settle_transactions(self) -> None:
        """Wait until the markers of ended transactions are written."""
        for key in list(self._ending):
            name = self._named(key)
            step = Step("init_producer_id", 0, {}, at=key)
            for pause_s in PAUSES_S:
                client = self._client(self._node(step), 0)
                try:
                    answer = client.send(65, 0, transactional_ids=[name])
                except UndecodableAnswerError:
                    break
                if not answer.transaction_states[0].transaction_state.startswith("Prepare"):
                    break
                time.sleep(pause_s)
        self._ending.clear()


def _served(client: RawClient) -> dict[str, tuple[int, int]]:
    listed = client.send(18, 3, client_software_name="drawn", client_software_version="1").api_keys
    return {API_NAMES[each.api_key]: (each.min_version, each.max_version) for each in listed}


def _listed(fields: Mapping[str, Any]) -> Any:
    """Return the part of a request to the controller that has names of topics."""
    return [each.get("name") for each in fields.get("topics", []) if isinstance(each, Mapping)]


def _batch_of(values: list[str], producer: tuple[int, int, int], more: Mapping[str, Any]) -> bytes:
    pairs = [(b"k", each.encode()) for each in values]
    return batch(*pairs, producer=producer, **more)
