"""Judges the elections and pauses in a row by the cluster's own events, in virtual time or on sockets.

The run sees only responses and its own list of faults. This judge has the history of events, the
requests that the brokers answered, and samples of their links and connections.
"""

import asyncio
import re
from bisect import bisect_left, bisect_right
from collections import defaultdict
from contextlib import contextmanager
from typing import NamedTuple
from unittest import mock

from minikafka.bench.run import clusters, row_run
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.broker.requests.request_journal import RequestJournal
from minikafka.broker.requests.request_log import Exchange, RecordedRequest
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.core.base.ids import TopicPartition, java_hash

LAG_TIMEOUT = "replica.lag.time.max.ms"
SESSION_TIMEOUT = "broker.session.timeout.ms"
SAMPLE_S = 0.1
ELECTION_S = 0.5
"""The reported time of an election may differ by this much from that of its event."""
FETCH_TIMEOUT_S = 2.0
"""Only brokers answer the run, and they may look for a new dedicated controller this late."""
PHASE_S = 1.5
"""A state may be named for this much longer than it held. The run polls the coordinators less often."""

PHASES = re.compile(r"For (\d+\.\d) s, (.*?)\.(?= For \d|$)")
OF_CLIENTS = re.compile(
    r"writes paused, too|the cause is unknown|backlog of|(writes|polls) of \S+ failed|had exited with"
    r"|was (down|paused|shutting down|starting|processing|waiting for (its commit|room)|filling)|linger\.ms|its member "
    r"|was unfinished, which|no member had got"
)
"""States of a client's own process. The cluster cannot see them, so `PauseTruth` and `GroupTruth` judge them."""
_ROLE = re.compile(r"(?:reach|reached|to|as) the (?:new )?(leader|\w+ coordinator)(?: of (\S+))?, (?:broker (\d+)|but)")
_WORK = {
    "leader": ("Produce", "Fetch"),
    "group coordinator": ("OffsetCommit", "Heartbeat", "OffsetFetch", "TxnOffsetCommit"),
    "transaction coordinator": ("AddPartitionsToTxn", "EndTxn", "AddOffsetsToTxn"),
}


class Sample(NamedTuple):
    """The cluster at one time.

    Attributes:
        reach: for each node that runs and is not paused, the nodes that it can exchange data with.
        served: the nodes that reach a controller, or a voter that can become one.
        leading: the partitions and brokers of the replicas that act as leaders.
        ends: the log end offsets, by partition and broker.
        connections: client, broker and state of the connections that are not closed.
        links: the cuts and slow links that have not been healed.
    """

    at_s: float
    reach: dict
    has_quorum: bool
    served: set
    leading: set
    ends: dict
    connections: set
    links: tuple


class EventTruth:
    """Watches the cluster of one experiment."""

    def __init__(self, experiment):
        self.experiment = experiment
        self._samples = []
        self._requests = defaultdict(list)  # by client id: the time and the request
        self._links = ()
        self._internal_counts = {}
        self._zero_ms = None

    @contextmanager
    def watching(self):
        """Watch the cluster of the run that takes place in this block."""
        wrap, begin, close = clusters.wrap_local_cluster, ClusterMonitor.mark_load_start, ClusterMonitor.close
        add = RequestJournal.add_socket_request

        def spied_wrap(cluster, *arguments):
            self._cluster = cluster
            cluster.on_fault.append(self._on_fault)
            return wrap(cluster, *arguments)

        def spied_begin(monitor):
            begin(monitor)
            self._zero_ms = brokers_of(self._cluster).hosting.clock.wall_ms()
            self._sample()

        async def spied_close(monitor):
            if self._zero_ms is not None:
                self._timer.cancel()
            self._events = list(self._cluster.events)
            await close(monitor)

        def spied_add(journal, broker, header, *rest):
            entry = add(journal, broker, header, *rest)
            if self._zero_ms is not None:
                request = RecordedRequest(Exchange(*entry), lambda _: None)
                self._requests[header.client_id].append((self._now_s(), request))
            return entry

        with (
            mock.patch.object(clusters, "wrap_local_cluster", spied_wrap),
            mock.patch.object(row_run, "wrap_local_cluster", spied_wrap),
            mock.patch.object(ClusterMonitor, "mark_load_start", spied_begin),
            mock.patch.object(ClusterMonitor, "close", spied_close),
            mock.patch.object(RequestJournal, "add_socket_request", spied_add),
        ):
            yield self

    def _now_s(self):
        return self._seconds(brokers_of(self._cluster).hosting.clock.wall_ms())

    def _seconds(self, time_ms):
        return (time_ms - self._zero_ms) / 1000

    def _on_fault(self, fault):
        if fault.name in ("partition", "set_link"):
            self._links += (fault,)
        elif fault.name == "heal":
            self._links = ()

    def _sample(self):
        self._timer = asyncio.get_running_loop().call_later(SAMPLE_S, self._sample)
        view = brokers_of(self._cluster).view
        health = QuorumHealth(view)
        awake = {broker for broker in view.nodes if not view.is_paused(broker)}
        replicas = {
            (partition, broker): replica
            for partition in self._needed_partitions(view)
            for broker, node in view.nodes.items()
            if (replica := node.broker.replicas.partition(partition))
        }
        sample = Sample(
            at_s=self._now_s(),
            reach={broker: awake.intersection(view.brokers_reachable_from(broker)) for broker in awake},
            has_quorum=bool(health.electable),
            served={broker for broker in awake if health.is_reachable_from(broker)},
            leading={key for key, replica in replicas.items() if replica.leader},
            ends={
                key: replica.log.log_end_offset
                for key, replica in replicas.items()
                if replica.leader or replica.follower
            },
            connections={(c.client_id, c.broker, c.state) for c in self._cluster.connections if c.state != "closed"},
            links=self._links,
        )
        self._samples.append(sample)

    def _needed_partitions(self, view):
        topics = self.experiment.topics
        needed = [TopicPartition(name, number) for name in topics for number in range(topics[name].partitions)]
        for node in list(view.nodes.values())[:1]:
            for name in ("__consumer_offsets", "__transaction_state"):
                if name in node.broker.image.topics:
                    self._internal_counts[name] = len(node.broker.image.topics[name].partitions)
        names = [*(plan.group for plan in self.experiment.consumers), *filter(None, self._requests)]
        names += [plan.name for plan in self.experiment.producers]
        return {*needed, *(self._internal(topic, name) for topic in self._internal_counts for name in names)}

    def _internal(self, topic, name):
        return TopicPartition(topic, abs(java_hash(name)) % self._internal_counts[topic])

    # --- the history -------------------------------------------------------------------------

    def _events_of(self, kinds, partition):
        return [e for e in self._events if e.kind in kinds and (e.topic, e.partition) == tuple(partition)]

    def _roles_over_time(self, partition):
        """Return the times of a partition's changes, and its leader and ISR after each."""
        times, roles, leader, isr = [], [], None, ()
        for event in self._events_of(("replicas", "leader", "isr"), partition):
            if event.kind == "replicas" and event.reason == "created":
                leader, isr = event.replicas[0], event.replicas
            elif event.kind == "leader":
                leader = event.broker
            elif event.kind == "isr":
                isr = event.isr
            times.append(self._seconds(event.time_ms))
            roles.append((leader, isr))
        return times, roles

    def _requests_between(self, client, from_s, to_s):
        own = self._requests[client]
        first, end = (bisect_left(own, at_s, key=lambda entry: entry[0]) for at_s in (from_s, to_s))
        return [request for _, request in own[first:end]]

    def has_timed_out(self, member):
        """Return True if a coordinator has removed a member that it did not hear from."""
        return any(
            e.kind == "rebalance" and e.reason.endswith("timeout") and e.client_id == member for e in self._events
        )

    def was_cut_off(self, client):
        """Return True if a link of a client was cut at any time."""
        return any(link.name == "partition" and client in link.endpoints for s in self._samples for link in s.links)

    # --- comparing ---------------------------------------------------------------------------

    def differences(self, row):
        """Return a line for each election, figure or cause of a pause that contradicts the truth."""
        return [*self.late_elections(row), *self.false_figures(row), *self.false_causes(row)]

    def election_errors_s(self, row):
        """Return each election during the load, with the error of its reported time; None if it has none."""
        errors = {}
        for event in self._events:
            at_s = self._seconds(event.time_ms)
            if event.kind not in ("leader", "controller") or event.broker is None or not 0 < at_s < row.seconds:
                continue
            if event.kind == "controller":
                of, epoch = "controller", -1
            elif event.topic in self.experiment.topics and event.reason != "epoch":
                of, epoch = f"{event.topic}-{event.partition}", event.leader_epoch
            else:
                continue
            reports = [
                role.at_s - at_s
                for role in row.roles
                if (role.of, role.leader) == (of, event.broker) and role.leader_epoch >= epoch and role.at_s > 0
            ]
            errors[f"{of} at {at_s:.2f} s"] = min(reports, key=abs, default=None)
        return errors

    def _tolerance_s(self, election):
        is_dedicated = election.startswith("controller") and self.experiment.cluster.controllers
        return ELECTION_S + FETCH_TIMEOUT_S * bool(is_dedicated)

    def late_elections(self, row):
        """Yield a line for each election that the row lacks, or has at another time."""
        for election, error_s in self.election_errors_s(row).items():
            if error_s is None or abs(error_s) > self._tolerance_s(election):
                yield f"the election of {election} is {'missing' if error_s is None else f'{error_s:.2f} s off'}"

    def false_figures(self, row):
        """Yield a line for each time until an election that no pair of a fault and an event has."""
        for figure, kind in (("new_leader_s", "leader"), ("new_controller_s", "controller")):
            times = [self._seconds(e.time_ms) for e in self._events if e.kind == kind and e.broker is not None]
            true = [at_s - fault.at_s for at_s in times for fault in row.faults if at_s > fault.at_s - ELECTION_S]
            value = getattr(row, figure)
            if value is not None and not any(abs(value - each) <= self._tolerance_s(kind) for each in true):
                yield f"{figure} is {value}, but no election followed a fault by that time"

    def false_causes(self, row):
        """Yield a line for each state that a pause had for a shorter time than the row says."""
        for stall in row.stalls:
            first, end = (bisect_left(self._samples, t, key=lambda s: s.at_s) for t in (stall.from_s, stall.to_s))
            for seconds, claim in PHASES.findall(stall.cause):
                holds = _Claim(self, stall, claim).test()
                if holds is None:
                    yield f"{stall.partition}: nothing judges {claim!r}"
                    continue
                # A busy machine takes fewer samples.
                false = [s for s in self._samples[first:end] if not holds(s)]
                true_s = (stall.to_s - stall.from_s) * (1 - len(false) / max(1, end - first))
                if float(seconds) > true_s + PHASE_S:
                    yield f"{stall.partition}: {claim!r} held for {true_s:.1f} s, not for {seconds} s"


class _Claim:
    """One clause about a pause."""

    def __init__(self, truth, stall, text):
        self._truth = truth
        self._stall = stall
        self._text = text
        self._client = text.split()[0]
        role = _ROLE.search(text)
        self._role, self._broker = (role[1], role[3] and int(role[3])) if role else (None, None)
        named = re.search(r"needed (\S+), where", text)
        topic, _, number = ((named and named[1]) or (role and role[2]) or stall.partition).rpartition("-")
        self._partition = TopicPartition(topic, int(number))
        if self._role == "group coordinator":
            self._partition = truth._internal("__consumer_offsets", stall.group)
        elif self._role == "transaction coordinator":
            self._partition = truth._internal("__transaction_state", stall.producer or self._client)
        self._times, self._roles = truth._roles_over_time(self._partition)

    def test(self):
        """Return a function that tells whether the clause is true of a sample; None for an unknown clause."""
        tests = {
            r"quorum had no majority": lambda s: not s.has_quorum,
            r"had no leader": lambda s: self._leader(s) is None,
            r"no new leader had been elected": self._leader_is_gone,
            r"waited for its ISR to shrink": self._follower_is_gone,
            r"smaller than min.insync.replicas=(\d+)": lambda s, least: len(self._isr(s)) < int(least),
            r"broker (\d+) had been replaced": self._is_replaced,
            r"rebalancing, and (\S+) could not take part": self._is_unheard,
            r"the group was rebalancing": self._is_rebalancing,
            r"could not reach": lambda s: self._has_role(s) and _has_link(s, "partition", self._client, self._broker),
            r"reached .* over a slow link": lambda s: (
                self._has_role(s) and self._was_slow(s, self._client, self._broker)
            ),
            r"waited for broker (\d+) over a slow link": self._waits_for_slow_follower,
            r"had not switched": self._has_not_switched,
            r"waited on a dead connection": lambda s: any(c[::2] == (self._client, "silent") for c in s.connections),
            r"had to connect again": lambda s: True,  # it is shorter than the tolerance
            r"could not open a connection": lambda s: (self._client, self._broker, "open") not in s.connections,
            r"link between (?:broker )?(\S+) and broker (\d+) had been repaired": self._has_not_recovered,
            r"had to repeat requests": lambda s: any(r.faults for r in self._recent_requests(s, 1.5)),
            r"held the fetch of (\S+) back for fetch.min.bytes=(\d+)": self._is_fetch_held,
            r"was throttled": lambda s: any(
                getattr(r.response, "throttle_time_ms", 0) for r in self._recent_requests(s, 60)
            ),
        }
        for pattern, test in tests.items():
            if found := re.search(pattern, self._text.partition(" (")[0]):
                return lambda sample: test(sample, *found.groups())
        return (lambda _: True) if OF_CLIENTS.search(self._text) else None

    def _leader(self, sample):
        return self._roles[bisect_right(self._times, sample.at_s) - 1][0]

    def _isr(self, sample):
        return self._roles[bisect_right(self._times, sample.at_s) - 1][1]

    def _has_role(self, sample):
        return self._leader(sample) == self._broker

    def _recent_requests(self, sample, seconds):
        return self._truth._requests_between(self._client, sample.at_s - seconds, sample.at_s + SAMPLE_S)

    def _leader_is_gone(self, sample):
        leader = self._leader(sample)
        return (
            leader not in sample.served or (self._partition, leader) not in sample.leading or "shut down" in self._text
        )

    def _follower_is_gone(self, sample):
        """The timeout that the clause names must be the reason for which a follower then left the ISR."""
        leader = self._leader(sample)
        gone = [
            b
            for b in self._isr(sample)
            if b not in sample.reach.get(leader, ()) or (self._partition, b) not in sample.ends
        ]
        later = (
            e
            for e in self._truth._events_of(("isr",), self._partition)
            if self._truth._seconds(e.time_ms) > sample.at_s
        )
        expired = next((LAG_TIMEOUT if e.reason == "lag" else SESSION_TIMEOUT for e in later if e.left), None)
        named = [name for name in (LAG_TIMEOUT, SESSION_TIMEOUT) if name in self._text]
        return bool(gone) and (not named or expired in named)

    def _is_fetch_held(self, sample, member, least):
        """The next fetch of the member that the leader answers asks for that many bytes."""
        later = self._truth._requests_between(member, sample.at_s, float("inf"))
        return next((r.request.min_bytes for r in later if r.api == "Fetch"), None) == int(least)

    def _is_replaced(self, sample, broker):
        return self._leader(sample) != int(broker) and (self._partition, int(broker)) in sample.leading

    def _is_unheard(self, sample, member):
        requests = self._truth._requests_between(member, sample.at_s - SAMPLE_S, sample.at_s + SAMPLE_S)
        return self._is_rebalancing(sample) and not any(r.api in ("Heartbeat", "JoinGroup") for r in requests)

    def _is_rebalancing(self, sample):
        """A member had not finished joining: it has a SyncGroup ahead of it, or does not return at all."""
        members = [name for name in self._truth._requests if str(name).startswith(f"{self._stall.group}-")]
        for name in members:
            later = self._truth._requests_between(name, sample.at_s, float("inf"))
            steps = (r.api for r in later if r.api in ("SyncGroup", "Heartbeat", "OffsetCommit") and not r.errors)
            if next(steps, "SyncGroup") == "SyncGroup":
                return True
        return False

    def _was_slow(self, sample, one, other):
        """Data keeps the delay that it had when it entered the link."""
        samples = self._truth._samples
        first = samples[min(bisect_left(samples, self._stall.from_s, key=lambda s: s.at_s), len(samples) - 1)]
        return any(_has_link(each, "set_link", one, other) for each in (sample, first))

    def _waits_for_slow_follower(self, sample, follower):
        return int(follower) in self._isr(sample) and self._was_slow(sample, self._leader(sample), int(follower))

    def _has_not_switched(self, sample):
        elected_s = self._times[bisect_right(self._times, sample.at_s) - 1]
        requests = self._truth._requests_between(self._client, max(elected_s, self._stall.from_s), sample.at_s)
        has_worked = any(
            r.broker == self._broker and r.api in _WORK[self._role] and self._is_for_partition(r) for r in requests
        )
        return self._has_role(sample) and not has_worked

    def _is_for_partition(self, request):
        if request.api not in ("Produce", "Fetch"):
            return not request.errors
        numbers = [each.index for topic in request.request.topics for each in topic.partitions]
        return self._partition.partition in numbers and not request.errors

    def _has_not_recovered(self, sample, one, other):
        if one.isdecimal():  # a follower that fetches again has the leader's records at once
            return any(
                partition == of and sample.ends.get((partition, int(other)), -1) < end
                for partition in {key[0] for key in sample.ends}
                for (of, broker), end in sample.ends.items()
                if broker == int(one)
            )
        requests = self._truth._requests_between(one, sample.at_s - 1, sample.at_s)
        work = {*apis for apis in _WORK.values()}
        return not any(r.broker == int(other) and r.api in work and not r.errors for r in requests)


def _has_link(sample, kind, one, other):
    return any(
        f.name == kind and ((one in f.a and other in f.b) or (one in f.b and other in f.a)) for f in sample.links
    )


def explained_seconds(stalls):
    """Return the paused time that has a cause, and all paused time.

    A part that is too short to be named has no cause. A group that waits for writes has one only as far as they do.
    """

    def explained_share(stall):
        known_s = 0.0
        for seconds, claim in PHASES.findall(stall.cause):
            if claim == "writes paused, too":
                writes = (other for other in stalls if (other.group, other.partition) == (None, stall.partition))
                longest = max(writes, key=lambda other: min(other.to_s, stall.to_s) - max(other.from_s, stall.from_s))
                known_s += float(seconds) * explained_share(longest)
            elif "cause is unknown" not in claim:
                known_s += float(seconds)
        return min(1.0, known_s / (stall.to_s - stall.from_s))

    lengths = [stall.to_s - stall.from_s for stall in stalls]
    return sum(length * explained_share(stall) for length, stall in zip(lengths, stalls, strict=True)), sum(lengths)
