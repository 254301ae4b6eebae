"""Trials that reach a state which few seeds reach."""

from __future__ import annotations

from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.selftest.trial import run_trial


@pytest.mark.long
def test_trial_requests_an_unclean_election_if_only_a_removed_replica_is_eligible(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    elections = []
    elect_leader = AsyncCluster.elect_leader

    async def record_election(cluster: AsyncCluster, topic: str, partition: int, **options: Any) -> int:
        elections.append((topic, partition, options))
        return await elect_leader(cluster, topic, partition, **options)

    monkeypatch.setattr(AsyncCluster, "elect_leader", record_election)
    assert run_trial(70013, seconds=30, profile="storm").violations == []
    assert elections[-1:] == [("orders", 2, {"unclean": True})], "find another seed that strands a partition"


@pytest.mark.long
def test_refused_renewal_of_a_share_lock_is_no_violation() -> None:
    assert run_trial(70097, seconds=30, profile="groups").violations == []
