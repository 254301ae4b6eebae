"""Violations of the invariants on the KRaft quorum."""

from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.core.log.storage import MemoryStorage
from minikafka.core.quorum.election import LogEnd, VoteRequest
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotId, SnapshotStore, encode_snapshot
from minikafka.core.quorum.state_store import ElectionState
from minikafka.core.quorum.voters import static_voters
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.model.partition_model import ClusterModel, PartitionModel
from minikafka.sim.rules import quorum_rules
from minikafka.sim.rules.invariants import ABOUT, REGISTERED, Hook, OpenEvent
from tests.support.builders import append, open_log, quorum_machine

VOTERS = (1, 2, 3)


def wrong(hook: Hook, event: Any) -> list[str]:
    """Return the names of the rules of the quorum that an event breaks."""
    rules = [each for each in REGISTERED[hook] if each[1].__module__ == quorum_rules.__name__]
    rules = [each for each in rules if each[1] not in ABOUT or event.api_key in ABOUT[each[1]]]
    return [name for name, rule in rules if rule(event) is not None]


def machine(storage: MemoryStorage | None = None, node: int = 1) -> QuorumMachine:
    """Return a node of a quorum of three."""
    return quorum_machine(node, VOTERS, storage)


def leading() -> QuorumMachine:
    """Return a node that has been elected leader."""
    leader = machine()
    leader.start(0)
    for _ in range(2):
        request = leader._ballot.request if leader._ballot is not None else None
        assert request is not None
        answer = machine(node=2).on_vote_request(request, 0)
        leader.on_vote_answer(2, request, answer, 0)
    assert leader.is_leader
    return leader


def living(node: QuorumMachine, ticked_ms: int = 0) -> Any:
    """Return a broker around a node, whose timer went off at `ticked_ms`."""
    quorum = SimpleNamespace(machine=node, ticked_ms=ticked_ms)
    config = SimpleNamespace(controller_quorum_fetch_timeout_ms=2_000)
    return SimpleNamespace(node_id=node.node_id, quorum=quorum, config=config)


def answered(node: QuorumMachine, model: ClusterModel, *, ticked_ms: int = 0, **asked: Any) -> Any:
    """Return the event of a granted vote, or of some other answer without `asked`."""
    told = {"partition_index": 0, "leader_epoch": node.epoch, "vote_granted": True}
    partition = SimpleNamespace(**{"pre_vote": False, "last_offset_epoch": 0, **asked})
    return SimpleNamespace(
        broker=living(node, ticked_ms),
        model=model,
        api_key=ApiKey.VOTE if asked else ApiKey.METADATA,
        request=SimpleNamespace(topics=[SimpleNamespace(partitions=[partition])]),
        response={"topics": [{"partitions": [told]}]},
    )


def voted(epoch: int = 3) -> QuorumMachine:
    """Return a node that has voted for node 2."""
    node = machine()
    assert node.on_vote_request(VoteRequest(epoch, 2, LogEnd(-1, 0)), 0).granted
    return node


def test_durable_vote_for_an_up_to_date_candidate_violates_no_invariant() -> None:
    event = answered(voted(), ClusterModel(), replica_epoch=3, replica_id=2, last_offset=0)
    assert wrong("answered", event) == []


def test_second_vote_in_an_epoch_is_reported_as_violation_k7() -> None:
    model = ClusterModel()
    model.votes[1, 3] = 3
    event = answered(voted(), model, replica_epoch=3, replica_id=2, last_offset=0)
    assert wrong("answered", event) == ["K7"]


def test_vote_that_is_not_on_the_disk_is_reported_as_violation_k7() -> None:
    """A vote must be stored, or the node could vote again after a restart."""
    node = voted()
    node._store.write(ElectionState(3))
    event = answered(node, ClusterModel(), replica_epoch=3, replica_id=2, last_offset=0)
    assert wrong("answered", event) == ["K7"]


def test_vote_for_a_log_that_is_behind_is_reported_as_violation_k8() -> None:
    """The voter has something that the candidate lacks."""
    node = voted()
    append(node.log, 2)
    event = answered(node, ClusterModel(), replica_epoch=3, replica_id=2, last_offset=0)
    assert wrong("answered", event) == ["K8"]


def test_pre_vote_granted_by_a_leader_is_reported_as_violation_k12() -> None:
    node = leading()
    event = answered(node, ClusterModel(), replica_epoch=1, replica_id=2, last_offset=9, pre_vote=True)
    event.request.topics[0].partitions[0].last_offset_epoch = 9
    assert wrong("answered", event) == ["K12"]


def test_leader_that_stays_after_its_check_quorum_timeout_is_reported_as_violation_k15() -> None:
    """It resigns one and a half fetch timeouts, with its stagger, after a majority's last fetch."""
    node = leading()
    assert wrong("answered", answered(node, ClusterModel(), ticked_ms=3_015)) == []
    assert wrong("answered", answered(node, ClusterModel(), ticked_ms=3_016)) == ["K15"]


def test_quorum_epoch_forgotten_on_restart_is_reported_as_violation_k9() -> None:
    model = ClusterModel()
    model.quorum_epochs[1] = 4
    event = SimpleNamespace(broker=living(voted(3)), model=model)
    assert wrong("started", event) == ["K9"]
    model.quorum_epochs[1] = 3
    assert wrong("started", event) == []


def test_uncommitted_metadata_that_is_applied_is_reported_as_violation_c8() -> None:
    """The image is ahead of the watermark."""
    node, model = machine(), ClusterModel()
    model.brokers[1] = living(node)
    image = SimpleNamespace(offset=1)
    assert wrong("applied", SimpleNamespace(broker=1, image=image, model=model)) == ["C8"]
    image.offset = 0
    assert wrong("applied", SimpleNamespace(broker=1, image=image, model=model)) == []


def led(node: QuorumMachine, model: ClusterModel, broker: int = 1, epoch: int = 1) -> Any:
    """Return the event of a node that leads, or commits."""
    partition = PartitionModel("__cluster_metadata-0", internal=True)
    chain = partition.chains[broker] = BatchHashChain(node.log)
    for batch in node.log.batches():
        chain.append(batch)
    model.brokers[broker] = living(node)
    return SimpleNamespace(broker=broker, epoch=epoch, log=node.log, expected=partition, model=model, chain=chain)


def test_two_leaders_of_an_epoch_are_reported_as_violations_k1_and_k10() -> None:
    """Only one incarnation of one node may lead in an epoch."""
    model, node = ClusterModel(), leading()
    assert wrong("led", led(node, model)) == []
    assert wrong("led", led(node, model, broker=2)) == ["K1"]
    assert wrong("led", led(leading(), model)) == ["K10"]


@pytest.mark.parametrize(("durable", "broken"), [(1, []), (0, ["K6"])])
def test_commit_without_a_durable_majority_is_reported_as_violation_k6(durable: int, broken: list[str]) -> None:
    node, model = leading(), ClusterModel()
    node.log.advance_high_watermark(1)
    event = led(node, model)
    other = leading().log
    other.durable_end_offset = durable
    event.expected.chains[2] = BatchHashChain(other)
    assert wrong("watermark", event) == broken


def test_commit_without_a_record_of_the_current_epoch_is_reported_as_violation_k6() -> None:
    """A majority holds the older one, and it may yet be overwritten (Raft, 5.4.2)."""
    node, model = leading(), ClusterModel()
    node.log.advance_high_watermark(1)
    event = led(node, model, epoch=2)
    event.expected.chains[2] = BatchHashChain(leading().log)
    assert wrong("watermark", event) == ["K6"]


def test_log_start_offset_not_covered_by_a_snapshot_is_reported_as_violation_k14() -> None:
    node, model = leading(), ClusterModel()
    node.log.advance_high_watermark(1)
    event = led(node, model)
    assert "K14" not in wrong("watermark", event)
    node.log.log_start_offset = 1
    assert "K14" in wrong("watermark", event)


def test_leading_after_removal_from_the_voters_is_reported_as_violation_k16() -> None:
    node = leading()
    node.history.add(node.log.log_end_offset, static_voters((2, 3)))
    append(node.log, epoch=1)
    assert wrong("answered", answered(node, ClusterModel())) == []
    node.log.advance_high_watermark(node.log.log_end_offset)
    assert wrong("answered", answered(node, ClusterModel())) == ["K16"]


@pytest.mark.parametrize(("epoch", "voters", "broken"), [(1, VOTERS, []), (1, (2, 3), ["K17"]), (2, (2, 3), [])])
def test_voters_that_differ_from_the_last_voters_record_are_reported_as_violation_k17(
    epoch: int, voters: tuple[int, ...], broken: list[str]
) -> None:
    node, model = leading(), ClusterModel()
    event = led(node, model)
    model.voter_records[0, epoch] = static_voters(voters)
    assert [each for each in wrong("watermark", event) if each == "K17"] == broken


@pytest.mark.parametrize("kept", [0, 80])
def test_snapshot_that_a_crash_has_torn_is_reported_as_violation_k14(kept: int) -> None:
    """A snapshot must be durable before it gets its final name."""
    storage, snapshot = MemoryStorage(), SnapshotId(1, 1)
    log = open_log(storage)
    expected = PartitionModel("__cluster_metadata-0", internal=True)
    event = OpenEvent(1, log, expected, BatchHashChain(log), None)
    store = SnapshotStore(storage, str(log.partition))
    store.write(snapshot, encode_snapshot([b"x"], snapshot, 0))
    assert wrong("opened", event) == []
    storage.truncate(storage.list(str(log.partition))[-1], kept)
    assert wrong("opened", event) == ["K14"]


def test_trimmed_metadata_log_opened_without_its_snapshot_is_reported_as_violation_k14() -> None:
    """As after a power loss before it was durable."""
    log = open_log(MemoryStorage())
    log.truncate_fully(3)
    expected = PartitionModel("__cluster_metadata-0", internal=True)
    assert wrong("opened", OpenEvent(1, log, expected, BatchHashChain(log), None)) == ["K14"]


def test_decreasing_quorum_epoch_is_reported_as_violation_k9() -> None:
    model = ClusterModel()
    model.quorum_epochs[1] = 4
    event = answered(voted(3), model, pre_vote=True, replica_epoch=3, replica_id=3, last_offset=0)
    assert wrong("answered", event) == ["K9"]


@pytest.mark.parametrize(("given", "broken"), [(2, []), (None, ["K12"])])
def test_pre_vote_persisted_as_a_vote_is_reported_as_violation_k12(given: int | None, broken: list[str]) -> None:
    model = ClusterModel()
    if given is not None:
        model.votes[1, 3] = given
    event = answered(voted(3), model, pre_vote=True, replica_epoch=3, replica_id=2, last_offset=0)
    assert wrong("answered", event) == broken
