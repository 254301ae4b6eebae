"""Violations of the invariants on share groups."""

from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any, cast
from uuid import UUID

import pytest

from minikafka.core.metadata.image import GROUP_RESOURCE
from minikafka.core.shares.share_partition import AcknowledgementBatch, ShareLimits, SharePartition
from minikafka.core.shares.share_state_records import (
    ShareKey,
    ShareRecord,
    ShareSnapshot,
    ShareUpdate,
    StoredShareState,
    StoredUpdate,
)
from minikafka.core.shares.state_batches import StateBatch
from minikafka.core.wire.fetch import FINAL_EPOCH
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.partition_model import ClusterModel, PartitionModel
from minikafka.sim.rules.invariants import ABOUT, REGISTERED, ResponseEvent
from minikafka.sim.simulation import Simulation

assert Simulation is not None, "importing it registers the rules"

TOPIC = UUID(int=7)
KEY = ShareKey("g", TOPIC, 0)
LOCK_MS, LIMIT = 3_000, 5
ACCEPT, RELEASE, REJECT = 1, 2, 3


class ShareCell:
    """A leader of one share-partition, and what a run knows of it.

    Attributes:
        wrong: names of the rules that were broken, in order.
    """

    def __init__(self) -> None:
        self.wrong: list[str] = []
        self.model = ClusterModel()
        self.model.shares.outspoken["g"] = None
        self.partition = self.model.partitions[TOPIC, 0] = PartitionModel("t-0", internal=False)
        self.leader_epoch = 3
        state = SimpleNamespace(leader_epoch=3)
        setattr(self.model, "committed_partition_state", lambda topic_id, index: state)  # noqa: B010 - a stub
        self.now_ms = 0
        self.configs: dict[Any, dict[str, str]] = {}
        self.sessions: dict[str, SimpleNamespace] = {}
        self.lead()

    def lead(self, *batches: StateBatch) -> None:
        """Start a new leader from these persisted state batches."""
        self.share = SharePartition(0, batches, ShareLimits(LIMIT, LOCK_MS, 2_000))
        self.live = SimpleNamespace(share=self.share, leader_epoch=self.leader_epoch)

    # --- what happens ----------------------------------------------------------------------

    def give(self, member_id: str, first: int, last: int) -> None:
        """Let a member acquire records."""
        self.sessions.setdefault(member_id, SimpleNamespace(epoch=2))
        acquired = self.share.acquire(
            member_id, first, [(first, last)], max_records=last - first + 1, batch_size=99, now_ms=self.now_ms
        )
        self.told(member_id, acquired)

    def told(self, member_id: str, acquired: Sequence[tuple[int, int, int]]) -> None:
        """Let the rules look at an answer that gives records."""
        self.answer(ApiKey.SHARE_FETCH, member_id, 1, (), 0, acquired)

    def say(self, member_id: str, offset: int, kind: int, *, written: bool = True) -> None:
        """Let a member acknowledge a record, and have it written down."""
        self.model.shares.release_acquisition_locks(KEY, [offset])
        said = [AcknowledgementBatch(offset, offset, (kind,))]
        transition = self.share.acknowledge(member_id, said)
        self.share.complete_transition(transition, ok=True)
        if written:
            self.fold(ShareUpdate(KEY, self.change(*transition.batches)))
        self.answer(ApiKey.SHARE_ACKNOWLEDGE, member_id, 2, ((offset, kind),), 0)

    def end(self, member_id: str) -> None:
        """Let a member end its session."""
        self.sessions.pop(member_id)
        self.answer(ApiKey.SHARE_ACKNOWLEDGE, member_id, FINAL_EPOCH, (), 0)

    def change(self, *batches: StateBatch, start: int = 0, leader: int = 3) -> StoredUpdate:
        """Return an update."""
        return StoredUpdate(0, leader, start, batches)

    def fold(self, record: ShareRecord) -> None:
        """Let a record be committed."""
        self.model.shares._apply_record(record)

    def written(self) -> None:
        """Check a WriteShareGroupState response."""
        self.answer(ApiKey.WRITE_SHARE_GROUP_STATE, "", 0, (), 0)

    def answer(
        self,
        key: ApiKey,
        member_id: str,
        epoch: int,
        said: Sequence[tuple[int, int]],
        code: int,
        acquired: Sequence[tuple[int, int, int]] = (),
    ) -> None:
        """Let the rules look at an answer."""
        batches = [SimpleNamespace(first_offset=at, last_offset=at, acknowledge_types=(kind,)) for at, kind in said]
        asked = SimpleNamespace(partition_index=0, acknowledgement_batches=batches)
        request = SimpleNamespace(
            group_id="g",
            member_id=member_id,
            share_session_epoch=epoch,
            topics=[SimpleNamespace(topic_id=TOPIC, partitions=[asked])],
        )
        told = {
            "partition_index": 0,
            "error_code": code,
            "acknowledge_error_code": code,
            "acquired_records": [
                {"first_offset": first, "last_offset": last, "delivery_count": count} for first, last, count in acquired
            ],
        }
        response = {"responses": [{"topic_id": TOPIC, "partitions": [told]}]}
        event = ResponseEvent(cast("Any", self._broker()), self.model, int(key), 1, request, response, False)
        for name, rule in REGISTERED["answered"]:
            applies = rule.__module__.endswith("share_rules") and key in ABOUT[rule]
            if applies and rule(event) is not None:
                self.wrong.append(name)

    def _broker(self) -> Any:
        def find(key: Any) -> object:
            return self.sessions.get(key.member_id)

        return SimpleNamespace(
            node_id=1,
            image=SimpleNamespace(topic_names={TOPIC: "t"}, configs=self.configs),
            clock=SimpleNamespace(monotonic_ms=lambda: self.now_ms),
            config=SimpleNamespace(get_int=lambda name: LIMIT),
            shares=SimpleNamespace(find=lambda key: self.live, sessions=SimpleNamespace(find=find)),
        )


def test_normal_share_group_lifecycle_violates_no_invariant() -> None:
    cell = ShareCell()
    cell.give("a", 0, 3)
    cell.say("a", 0, ACCEPT)
    cell.say("a", 1, RELEASE)
    cell.say("a", 2, REJECT)
    cell.give("b", 1, 1)
    cell.now_ms += LOCK_MS
    expired = cell.share.release_expired_locks(cell.now_ms)
    cell.fold(ShareUpdate(KEY, cell.change(*expired)))
    cell.give("a", 1, 3)
    transition = cell.share.release_acquired_records("a")
    cell.share.complete_transition(transition, ok=True)
    cell.end("a")
    cell.give("b", 1, 3)
    cell.written()
    assert cell.wrong == []


@pytest.mark.parametrize("kind", [ACCEPT, REJECT])
def test_redelivery_of_an_accepted_or_rejected_record_is_reported_as_violation_g11(kind: int) -> None:
    cell = ShareCell()
    cell.give("a", 0, 1)
    cell.say("a", 0, kind)
    cell.lead(StateBatch(0, 0, 0, 1))
    cell.give("b", 0, 0)
    assert cell.wrong == ["G11"]


def test_redelivery_of_a_record_persisted_as_acknowledged_is_reported_as_violation_g11() -> None:
    cell = ShareCell()
    cell.give("a", 0, 0)
    cell.fold(ShareUpdate(KEY, cell.change(StateBatch(0, 0, 2, 1))))
    cell.lead(StateBatch(0, 0, 0, 1))
    cell.give("b", 0, 0)
    assert cell.wrong == ["G11"]


@pytest.mark.parametrize("why", ["lost", "deposed", "taken over", "state lost"])
def test_accepted_record_may_be_redelivered_by_a_deposed_leader_or_after_data_loss(why: str) -> None:
    cell = ShareCell()
    cell.give("a", 0, 0)
    cell.say("a", 0, ACCEPT)
    cell.lead(StateBatch(0, 0, 0, 1))
    match why:
        case "lost":
            cell.partition.permitted_losses = 1
        case "deposed":
            cell.live.leader_epoch = 2
        case "taken over":
            cell.told("b", [(0, 0, 2)])
        case _:
            lost = cell.model.partitions[UUID(int=9), 0] = PartitionModel("__share_group_state-0", internal=True)
            lost.permitted_losses = 1
    if why != "taken over":
        cell.give("b", 0, 0)
    assert cell.wrong == []


def test_record_acquired_by_two_members_is_reported_as_violation_g12() -> None:
    cell = ShareCell()
    cell.give("a", 0, 0)
    cell.now_ms += LOCK_MS - 1
    cell.share.release_expired_locks(cell.now_ms + 1)
    cell.give("b", 0, 0)
    assert cell.wrong == ["G12"]


@pytest.mark.parametrize("way", ["spoke", "session", "leader"])
def test_acquired_record_may_go_to_another_member_after_release_new_session_or_new_leader(way: str) -> None:
    cell = ShareCell()
    cell.give("a", 0, 0)
    cell.share.release_expired_locks(LOCK_MS)
    match way:
        case "spoke":
            cell.model.shares.release_acquisition_locks(KEY, [0])
        case "session":
            cell.sessions["a"] = SimpleNamespace(epoch=2)
        case _:
            cell.lead(StateBatch(0, 0, 0, 1))
    cell.give("b", 0, 0)
    assert cell.wrong == []


@pytest.mark.parametrize("epoch", [1, 2, 3, None])
def test_duplicate_delivery_is_a_violation_only_in_the_current_share_session_epoch(epoch: int | None) -> None:
    cell = ShareCell()
    cell.give("a", 0, 0)
    if epoch is None:
        cell.sessions.pop("a")
    else:
        cell.sessions["a"].epoch = epoch
    cell.told("a", [(0, 0, 1)])
    assert cell.wrong == (["G12", "G15"] if epoch == 2 else [])


def test_acquired_record_may_be_redelivered_if_the_model_cannot_see_acknowledgements() -> None:
    """The model cannot know which acknowledgements are in flight."""
    cell = ShareCell()
    cell.model.shares.outspoken.clear()
    cell.give("a", 0, 0)
    cell.share.release_expired_locks(LOCK_MS)
    cell.give("b", 0, 0)
    assert cell.wrong == []


def test_record_still_acquired_after_its_session_closes_is_reported_as_violation_g12() -> None:
    """Others would have to wait for its lock."""
    cell = ShareCell()
    cell.give("a", 0, 0)
    cell.end("a")
    assert cell.wrong == ["G12"]


def test_delivery_count_not_incremented_or_over_the_limit_is_reported_as_violation_g13() -> None:
    cell = ShareCell()
    cell.fold(ShareUpdate(KEY, cell.change(StateBatch(0, 0, 0, 1))))
    cell.give("a", 0, 0)
    assert cell.wrong == ["G13"]
    cell.give("a", 1, 1)
    cell.model.shares.get_or_create_share_partition(KEY).holds.clear()
    cell.told("a", [(1, 1, LIMIT + 1)])
    assert cell.wrong == ["G13", "G13"]


@pytest.mark.parametrize(("count", "wrong"), [(LIMIT + 1, []), (LIMIT + 2, ["G13"])])
def test_delivery_count_invariant_uses_the_groups_limit_instead_of_the_brokers(count: int, wrong: list[str]) -> None:
    """`share.delivery.count.limit` overrides the config of the broker."""
    cell = ShareCell()
    cell.configs[GROUP_RESOURCE, "g"] = {"share.delivery.count.limit": str(LIMIT + 1)}
    cell.give("a", 0, 0)
    cell.model.shares.get_or_create_share_partition(KEY).holds.clear()
    cell.told("a", [(0, 0, count)])
    assert cell.wrong == wrong


@pytest.mark.parametrize("kind", [ACCEPT, REJECT])
def test_unpersisted_acknowledgement_is_reported_as_violation_g14(kind: int) -> None:
    """The next leader would not know of it."""
    cell = ShareCell()
    cell.give("a", 0, 1)
    cell.say("a", 1, RELEASE, written=False)
    assert cell.wrong == ["G15"]
    cell.say("a", 0, kind, written=False)
    assert cell.wrong == ["G15", "G14"]


@pytest.mark.parametrize(
    "record",
    [
        ShareUpdate(KEY, StoredUpdate(0, 2, 5)),
        ShareUpdate(KEY, StoredUpdate(0, 3, 4)),
        ShareSnapshot(KEY, StoredShareState(1, 0, 3, 5, 0, 0)),
        ShareUpdate(KEY, StoredUpdate(0, 3, 5, (StateBatch(6, 6, 0, 2),))),
    ],
    ids=["leader epoch", "start offset", "state epoch", "what was done"],
)
def test_regressing_share_partition_state_is_reported_as_violation_g14(record: ShareRecord) -> None:
    cell = ShareCell()
    done = StateBatch(6, 6, 2, 1)
    cell.fold(ShareSnapshot(KEY, StoredShareState(0, 1, 3, 5, 0, 0, (done,))))
    cell.model.shares.get_or_create_share_partition(KEY).confirmed[6] = "a has said is done"
    cell.written()
    assert cell.wrong == []
    cell.fold(record)
    cell.written()
    assert cell.wrong == ["G14"]


def test_share_state_may_regress_after_deletion_or_a_new_state_epoch() -> None:
    cell = ShareCell()
    cell.fold(ShareSnapshot(KEY, StoredShareState(0, 1, 3, 5, 0, 0)))
    cell.fold(ShareSnapshot(KEY, StoredShareState(1, 2, 3, 0, 0, 0)))
    cell.fold(ShareSnapshot(KEY, None))
    cell.fold(ShareSnapshot(KEY, StoredShareState(0, 1, 0, -1, 0, 0)))
    cell.written()
    assert cell.wrong == []
