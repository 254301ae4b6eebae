"""Runs one program on both servers in step, up to the first difference, and shortens it.

Kafka counterpart: none.
"""

import json
import re
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from tests.conformance.compare import Difference, differences, explanation
from tests.conformance.drawn.applied import PAUSES_S
from tests.conformance.drawn.program import Program, Step
from tests.conformance.drawn.server import Received, Server, is_transient, leaves
from tests.conformance.raw_client import build, encode_request

__all__ = ["Outcome", "Pair", "kind_of", "shortened"]

ITEM: Final = re.compile(r"\[[~<?0-9][^]]*\]")
# A request that Apache Kafka fails on; minikafka answers with the matching error, or accepts it.
SERVER_ERROR: Final = "-1 UNKNOWN_SERVER_ERROR"
IN_FLIGHT_MAX: Final = 5
"""As many as Java's producer sends."""
PIPELINED: Final = frozenset(
    {
        "api_versions", "consumer_group_describe", "consumer_group_heartbeat", "delete_records",
        "describe_acls", "describe_client_quotas", "describe_cluster", "describe_configs", "describe_groups",
        "describe_log_dirs", "describe_producers", "describe_topic_partitions",
        "describe_user_scram_credentials", "fetch", "find_coordinator", "heartbeat", "list_config_resources",
        "list_groups", "list_offsets", "list_transactions", "metadata", "offset_commit", "offset_delete",
        "offset_fetch", "offset_for_leader_epoch", "produce", "share_group_describe",
        "streams_group_describe", "streams_group_heartbeat",
    }
)  # fmt: skip
"""Their responses are final, and their effects are there with the response."""


@dataclass
class Outcome:
    """What a program has shown.

    Attributes:
        requests: number of compared responses by API and version.
        explained: number of responses with a listed difference, by API and entry.
        differences: the first that nothing explains, all of one response.
        answers: the responses of Apache Kafka and minikafka to that request.
        repeated: number of responses with known differences only, by API.
        ended: the rest of the program is not comparable, because the servers differ in state.
    """

    requests: Counter[tuple[str, int]] = field(default_factory=Counter)
    explained: Counter[tuple[str, str]] = field(default_factory=Counter)
    differences: list[Difference] = field(default_factory=list)
    answers: tuple[Any, Any] = (None, None)
    repeated: Counter[str] = field(default_factory=Counter)
    ended: bool = False

    @property
    def kind(self) -> str:
        """Kind of the first difference: what a shorter program must show as well."""
        return kind_of(self.differences[0]) if self.differences else ""


def kind_of(difference: Difference) -> str:
    """Return API and field of a difference, and both values of an error code."""
    api = difference.where.partition("/")[0]
    path = ITEM.sub("", difference.path.lstrip(":."))
    if path.endswith("error_code"):
        return f"{api} {path} {difference.kafka} {difference.ours}"
    return f"{api} {path}"


def _has_searched_a_deleted_segment(step: Step, found: Sequence[Difference], outcome: Outcome) -> bool:
    """Return True if only Kafka finds no record for a timestamp, after the program has sent DeleteRecords."""
    if step.api != "list_offsets" or all(api != "delete_records" for api, _ in outcome.requests):
        return False
    return all(each.kafka == -1 for each in found) and any(each.path.endswith(".timestamp") for each in found)


class Pair:
    """Apache Kafka and minikafka, playing the same programs.

    Attributes:
        known: kinds of differences that were found before. A program goes on after them, unless
            an error code differs: the servers have different states then.
        brokers: number of brokers in each cluster.
        versions: lowest and highest version that both serve, by name of API.
    """

    def __init__(self, kafka: Server, ours: Server) -> None:
        self.servers = (kafka, ours)
        self.known: set[str] = set()
        self.brokers = kafka.brokers
        self.versions = {
            api: (max(low, ours.versions[api][0]), min(high, ours.versions[api][1]))
            for api, (low, high) in kafka.versions.items()
            if api in ours.versions
        }
        # Topics of earlier runs are still there if Apache Kafka was not started for this one.
        self._run = f"{time.time_ns() // 1_000_000 % 10**8:08}"
        self._played = 0

    def play(self, program: Program, prefix: str) -> Outcome:
        """Run a program, and compare each response."""
        self._played += 1
        for server in self.servers:
            server.begin(f"{self._run}-{prefix}-{self._played}-")
        outcome = Outcome()
        flight: list[Step] = []
        held: list[Step] = []
        for step in program:
            if flight and not self._may_follow(step, flight):
                self._collect(flight, outcome)
            if outcome.ended:
                break
            self._send(step)
            if not step.waits:
                held.append(step)
                for server in self.servers:
                    server.flush()
                    server.await_rebalance(step)
                continue
            flight.append(step)
            if held or step.until or step.api not in PIPELINED:
                # The last one first: the others may wait for it.
                self._collect(flight, outcome)
                held.reverse()
                self._collect(held, outcome)
        self._collect(flight, outcome)
        for step in (*flight, *held):
            for server in self.servers:
                server.abandon(step)
        return outcome

    def _may_follow(self, step: Step, flight: Sequence[Step]) -> bool:
        """Return whether a request can be sent before the responses to these have arrived.

        Both servers handle the requests of a connection in their order. So a request waits only
        if it contains something of those responses, goes to another connection, or if the
        effects of an earlier request come later than its response.
        """
        if step.api not in PIPELINED or step.until or not step.waits or len(flight) == IN_FLIGHT_MAX:
            return False
        kept = [name for each in flight for name in each.keep if "." in name and " " not in name]
        text = str(step.fields) if kept else ""
        return not any(f"${name}" in text for name in kept) and all(
            server.is_settled and server.line(step) == server.line(flight[-1]) for server in self.servers
        )

    def _collect(self, sent: list[Step], outcome: Outcome) -> None:
        """Compare the responses to requests that were sent, up to the end of the program."""
        for server in self.servers:
            server.flush()
        while sent and not outcome.ended:
            self._compare(sent.pop(0), outcome)

    def _send(self, step: Step) -> None:
        last: tuple[Any, bytes] | None = None
        for server in self.servers:
            server.settle(step)
            fields = server.fields(step)
            if last is None or fields != last[0]:
                last = fields, encode_request(build(step.api_key, step.version, **fields))
            server.send(step, last[1])

    def _final_answers(self, step: Step) -> list[Any]:
        """Return each server's response, asking again after a transient error."""
        received: Received | None = None
        answers = []
        for server in self.servers:
            received = server.receive(step, received)
            for pause_s in PAUSES_S:
                if not is_transient(step.api, received.codes) and server.is_complete:
                    break
                time.sleep(pause_s)
                received = server.exchange(step)
            answers.append(received.shown)
        return answers

    def _compare(self, step: Step, outcome: Outcome) -> None:
        kafka, ours = self._final_answers(step)
        outcome.requests[step.api, step.version] += 1
        if kafka == ours:
            return
        kafka, ours = json.loads(json.dumps([kafka, ours]))
        found = differences(f"{step.api}/drawn/v{step.version}", {"": kafka}, {"": ours})
        if SERVER_ERROR in leaves(kafka):
            outcome.explained[step.api, "server-errors"] += 1
            outcome.ended = True
            return
        if found and _has_searched_a_deleted_segment(step, found, outcome):
            outcome.explained[step.api, "segments-deleted-at-once"] += 1
            return
        unexplained = []
        for each in found:
            entry = explanation(each)
            if entry is None:
                unexplained.append(each)
            else:
                outcome.explained[step.api, entry.entry] += 1
        kinds = {kind_of(each) for each in unexplained}
        if kinds <= self.known:
            if kinds:
                outcome.repeated[step.api] += 1
            outcome.ended = any("error_code" in kind for kind in kinds)
            return
        # The new ones first: they name the finding.
        outcome.differences = sorted(unexplained, key=lambda each: kind_of(each) in self.known)
        outcome.answers = kafka, ours
        outcome.ended = True


def shortened(pair: Pair, program: Program, kind: str, prefix: str) -> Sequence[Step]:
    """Return a part of a program that still shows a difference of this kind.

    Leaves out ever smaller pieces, the last requests first.
    """
    left = list(program)
    size = max(1, len(left) // 2)
    while True:
        at = len(left) - size
        while at > -size:
            tried = left[: max(0, at)] + left[max(0, at) + size :]
            if len(tried) < len(left) and pair.play(tried, prefix).kind == kind:
                left = tried
            at -= size
        if size == 1:
            return left
        size = max(1, size // 2)
