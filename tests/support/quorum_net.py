"""Several quorum machines, and their undelivered messages, which a test delivers in any order.

No sockets and no loop: time moves when the test says so. What must hold of a quorum is checked
after every step: election safety, log matching, leader completeness, durable commits.
"""

import random
import uuid
from collections.abc import Callable, Iterable

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.quorum.control import voter_sets, voters_record
from minikafka.core.quorum.effects import Effect, LeaderElected, SendBeginEpoch, SendEndEpoch, SendVote
from minikafka.core.quorum.machine import QuorumMachine, Timing
from minikafka.core.quorum.roles import Role
from minikafka.core.quorum.snapshots import SnapshotId, encode_snapshot
from minikafka.core.quorum.voter_changes import add_voter, remove_voter
from minikafka.core.quorum.voters import Voter, VoterSet
from tests.support.builders import open_log, quorum_machine

TIMING = Timing(election_timeout_ms=100, fetch_timeout_ms=200, election_backoff_max_ms=100, retry_backoff_ms=10)

Message = tuple[int, int, Callable[[], None]]
"""Source, target, and what happens when it arrives."""


class QuorumNet:
    """A quorum whose messages arrive in any order, or never.

    Args:
        seed: of the election timeouts.
    """

    def __init__(self, voters: Iterable[int] = (1, 2, 3), seed: int = 0) -> None:
        self.nodes = tuple(voters)
        self.now_ms = 0
        self.rng = random.Random(seed)
        self.machines: dict[int, QuorumMachine] = {}
        self.storages = {node: MemoryStorage() for node in self.nodes}
        self.disks = dict.fromkeys(self.nodes, 1)
        self.first = VoterSet(Voter(node, self.disk(node)) for node in self.nodes)
        self.bag: list[Message] = []
        self.cut: set[tuple[int, int]] = set()
        self.leaders: dict[int, int] = {}
        self.votes: dict[tuple[int, int], int] = {}
        self.identity: dict[tuple[int, int], int] = {}
        self.named: dict[tuple[int, int], list[VoterSet]] = {}
        self.committed: list[tuple[int, int]] = []
        self.voter_sets = [self.first]
        self.lost: dict[uuid.UUID, int] = {}  # how far the disks went that are gone
        self._checked: dict[int, tuple[object, ...]] = {}
        for node in self.nodes:
            self.boot(node)

    def disk(self, node: int) -> uuid.UUID:
        """Return the directory id of a node's current disk."""
        return uuid.UUID(int=node * 1000 + self.disks[node])

    def join(self, node: int) -> None:
        """Add an observer."""
        self.nodes += (node,)
        self.storages[node], self.disks[node] = MemoryStorage(), 1
        self.boot(node)

    def boot(self, node: int) -> None:
        """Start a node with the contents of its disk."""
        machine = quorum_machine(
            node,
            self.first,
            self.storages[node],
            timing=TIMING,
            draw=random.Random(f"{self.rng.random()}:{node}").randrange,
            directory_id=self.disk(node),
        )
        self.machines[node] = machine
        self.carry(node, machine.start(self.now_ms))

    def crash(self, node: int, *, power: bool) -> None:
        """Stop a node; with `power`, unflushed data is lost."""
        del self.machines[node]
        if power:
            self.storages[node].lose_unflushed()

    def replace_disk(self, node: int) -> None:
        """Give a stopped node an empty disk."""
        self.lost[self.disk(node)] = self._durable_end(node)
        self.storages[node] = MemoryStorage()
        self.disks[node] += 1

    def carry(self, node: int, effects: list[Effect]) -> None:
        """Collect the messages of a machine, and check all invariants."""
        for effect in effects:
            if isinstance(effect, SendVote):
                self._post(node, effect.target, self._vote(node, effect))
            elif isinstance(effect, SendBeginEpoch):
                self._post(node, effect.target, self._begin(node, effect))
            elif isinstance(effect, SendEndEpoch):
                self._post(node, effect.target, self._end(node, effect))
            elif isinstance(effect, LeaderElected):
                assert self.leaders.setdefault(effect.epoch, node) == node, "K1"
        self.check(node)

    def tick(self, ms: int = 10) -> None:
        """Advance the time on every node; followers fetch."""
        self.now_ms += ms
        for node in sorted(self.machines):
            machine = self.machines[node]
            self.carry(node, machine.tick(self.now_ms))
            if machine.role is Role.FOLLOWER:
                if machine.leader_id not in self.machines:
                    machine.on_leader_unavailable(self.now_ms)
                self.fetch(node)
            elif not machine.is_voter:
                self.fetch(node, self.rng.choice([each for each in self.nodes if each != node]))

    def fetch(self, node: int, asked: int | None = None) -> None:
        """Send a fetch of a follower, or the search of an observer for the leader."""
        machine = self.machines[node]
        leader = machine.leader_id if asked is None else asked
        epoch, key = machine.epoch, (node, machine.directory_id)
        end, last = machine.log.log_end_offset, machine.last_epoch

        def arrive() -> None:
            there = self.machines[leader]
            if not there.is_leader or there.epoch != epoch:
                told, told_epoch = there.leader_id, there.epoch

                def refuse() -> None:
                    self._hear(node, told, told_epoch)
                    self.machines[node].on_leader_unavailable(self.now_ms)

                self._post(leader, node, refuse)
                return
            diverging = there.on_fetch(key, end, last, now_ms=self.now_ms, now_timestamp_ms=self.now_ms)
            self.carry(leader, there.take_effects())
            if isinstance(diverging, SnapshotId):
                self._post(leader, node, self._snapshot(node, there, diverging))
                return
            batches = []
            if diverging is None and end < there.log.log_end_offset:
                found = there.log.read(end, 1 << 20, there.log.log_end_offset, at_least_one=True)
                batches = list(found.batches)
            watermark = there.log.high_watermark

            def answer() -> None:
                here = self.machines[node]
                if here is not machine or (here.log.log_end_offset, here.last_epoch) != (end, last):
                    return  # only the answer to the last fetch counts
                if here.role is not Role.FOLLOWER:
                    self._hear(node, leader, epoch)
                effects = here.on_fetch_response(
                    epoch=epoch, high_watermark=watermark, batches=batches, diverging=diverging, now_ms=self.now_ms
                )
                self.carry(node, effects)

            self._post(leader, node, answer)

        self._post(node, leader, arrive)

    def deliver(self, index: int = 0) -> None:
        """Deliver one message; it is lost if its link is cut or its target is down."""
        source, target, arrive = self.bag.pop(index)
        if (source, target) not in self.cut and target in self.machines:
            arrive()

    def settle(self) -> None:
        """Deliver all messages in order."""
        while self.bag:
            self.deliver()

    def run(self, ms: int) -> None:
        """Advance the time and deliver all messages, except over cut links."""
        until = self.now_ms + ms
        while self.now_ms < until:
            self.tick()
            self.settle()

    def isolate(self, node: int) -> None:
        """Disconnect a node from all others in both directions."""
        for other in self.nodes:
            if other != node:
                self.cut |= {(node, other), (other, node)}

    def leader(self) -> QuorumMachine | None:
        """Return the leader of the latest epoch that has one."""
        leading = [machine for machine in self.machines.values() if machine.is_leader]
        return max(leading, key=lambda machine: machine.epoch, default=None)

    def append(self, node: int, payload: bytes = b"x") -> None:
        """Append a batch on a leader."""
        machine = self.machines[node]
        machine.append([payload], self.now_ms, 0)
        self.carry(node, machine.take_effects())

    def change(self, leader: int, *nodes: int) -> None:
        """Ask a leader to add nodes to the voters, or to remove them.

        The leader must reject more than one change at a time.
        """
        machine = self.machines[leader]
        voters = machine.voter_set
        for node in nodes:
            if voters.get(node) is not None:
                voters = remove_voter(voters, node, ZERO_ID)
            elif machine.leadership.has_caught_up((node, self.disk(node))):  # type: ignore[union-attr]
                voters = add_voter(voters, Voter(node, self.disk(node)))
            else:
                return
        machine.change_voters(voters, self.now_ms, 0)
        self.carry(leader, machine.take_effects())

    def without_disk(self, machine: QuorumMachine) -> list[int]:
        """Return the voters, by a node's state, whose disks have been replaced."""
        return [voter.voter_id for voter in machine.voter_set if voter.directory_id != self.disk(voter.voter_id)]

    def is_settled(self, machine: QuorumMachine) -> bool:
        """Return True if a node knows of no pending voter change and no voter without its disk."""
        return machine.voter_set == self.voter_sets[-1] and not self.without_disk(machine)

    # --- what must hold ---

    def check(self, node: int) -> None:
        """Check one node against the whole history, if one of them has changed."""
        machine = self.machines[node]
        if self._checked.get(node) != self._looks(machine):
            self._check(node, machine)
            self._checked[node] = self._looks(machine)

    def _looks(self, machine: QuorumMachine) -> tuple[object, ...]:
        """Return what changes with everything that `_check` compares."""
        log = machine.log
        batches = log.segments[-1].batches
        return (
            machine,
            machine.state,
            machine.role,
            machine.voter_set,
            machine.snapshots.earliest,
            (log.log_start_offset, log.high_watermark, log.log_end_offset),
            batches[-1].crc if batches else None,
            (len(self.committed), self.committed[-1:], len(self.leaders)),
        )

    def _check(self, node: int, machine: QuorumMachine) -> None:
        self.check_machine(machine)
        log = machine.log
        state = machine.state
        if state.voted_id >= 0:
            key = (node, state.epoch)
            assert self.votes.setdefault(key, state.voted_id) == state.voted_id, "K7"
        latest = None
        for batch in log.batches():
            key = (batch.base_offset, batch.leader_epoch)
            if key not in self.identity:
                self.identity[key] = batch.crc
                self.named[key] = [voters for _, voters in voter_sets(batch)]
            assert self.identity[key] == batch.crc, "K2"
            latest = self.named[key][-1] if self.named[key] else latest
        assert latest in (None, machine.voter_set), "K17"
        # What lies below a snapshot has been compared before it was one.
        start, first = log.log_start_offset, machine.snapshots.earliest
        assert (start == 0) == (first is None or first.end_offset > start), "K14"
        assert not start or (first is not None and first.end_offset == start), "K14"
        mine = _entries(log)
        known = [entry for entry in mine if entry[0] < log.high_watermark]
        committed = [entry for entry in self.committed if entry[0] >= start]
        shared = min(len(known), len(committed))
        assert known[:shared] == committed[:shared], "K5"
        if len(known) > len(committed):
            self._check_majority(machine)
            self.committed = [entry for entry in self.committed if entry[0] < start] + known
        if machine.is_leader and not machine.is_voter:
            assert machine.history.latest_offset >= log.high_watermark, "K16"
        if machine.is_leader and machine.epoch == max(self.leaders, default=0):
            assert mine[: len(committed)] == committed, "K4"

    def _check_majority(self, machine: QuorumMachine) -> None:
        end, voters = machine.log.high_watermark, machine.voter_set
        for former in self.voter_sets:
            assert former.count_differing_voters(voters) <= 1 or former is not self.voter_sets[-1], "K13"
        if not self.voter_sets or self.voter_sets[-1] != voters:
            self.voter_sets.append(voters)
        holders = [voter for voter in voters if self._held(voter) >= end]
        assert len(holders) > len(voters) // 2, "K6"

    def _held(self, voter: Voter) -> int:
        if voter.directory_id == self.disk(voter.voter_id):
            return self._durable_end(voter.voter_id)
        return self.lost.get(voter.directory_id, 0)

    def check_machine(self, machine: QuorumMachine) -> None:
        """Check the invariants of one node's state."""
        machine.check_invariants()

    def _durable_end(self, voter: int) -> int:
        machine = self.machines.get(voter)
        if machine is not None:
            return machine.log.durable_end_offset
        return open_log(self.storages[voter]).log_end_offset

    # --- messages ---

    def _post(self, source: int, target: int, arrive: Callable[[], None]) -> None:
        self.bag.append((source, target, arrive))

    def _hear(self, node: int, leader: int, epoch: int) -> None:
        machine = self.machines[node]
        self.carry(node, machine.on_leader_announced(leader, epoch, self.now_ms))

    def _vote(self, node: int, effect: SendVote) -> Callable[[], None]:
        asker = self.machines[node]

        def arrive() -> None:
            voter = self.machines[effect.target]
            known = asker.voter_set.get(effect.target)
            if known is None or known.directory_id != voter.directory_id:
                return  # INVALID_VOTER_KEY
            answer = voter.on_vote_request(effect.request, self.now_ms)
            if answer.granted and not effect.request.pre_vote:
                granted = self.votes.setdefault((effect.target, answer.epoch), node)
                assert granted == node, "K7"
            self.carry(effect.target, voter.take_effects())

            def back() -> None:
                here = self.machines[node]
                if here is asker:
                    effects = here.on_vote_answer(effect.target, effect.request, answer, self.now_ms)
                    self.carry(node, effects)

            self._post(effect.target, node, back)

        return arrive

    def _snapshot(self, node: int, there: QuorumMachine, snapshot: SnapshotId) -> Callable[[], None]:
        data = there.snapshots.read(snapshot, 0, 1 << 30)
        machine, epoch = self.machines.get(node), there.epoch

        def arrive() -> None:
            if machine is not None and self.machines[node] is machine and machine.epoch == epoch:
                machine.install_snapshot(snapshot, data)
                self.carry(node, machine.take_effects())

        return arrive

    def snapshot(self, node: int) -> None:
        """Take a snapshot of a node's committed records, and delete the log below it."""
        machine = self.machines[node]
        end = machine.high_watermark
        if not end or (machine.snapshots.latest is not None and end <= machine.snapshots.latest[0]):
            return
        snapshot = SnapshotId(end, machine.log.epochs.epoch_of(end - 1))
        voters = voters_record(machine.history.voters_before(end), 0)
        machine.snapshots.write(snapshot, encode_snapshot([b"x"], snapshot, 0, [voters]))
        machine.apply_retention(0, -1, 0)
        self.carry(node, machine.take_effects())

    def _begin(self, node: int, effect: SendBeginEpoch) -> Callable[[], None]:
        return lambda: self._hear(effect.target, node, effect.epoch)

    def _end(self, node: int, effect: SendEndEpoch) -> Callable[[], None]:
        def arrive() -> None:
            machine = self.machines[effect.target]
            effects = machine.on_end_quorum_epoch(node, effect.epoch, effect.preferred, self.now_ms)
            self.carry(effect.target, effects)

        return arrive


def _entries(log: PartitionLog) -> list[tuple[int, int]]:
    return [(batch.base_offset, batch.leader_epoch) for batch in log.batches()]
