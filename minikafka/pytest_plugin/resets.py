"""Resets the cluster that the tests of a session share."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from minikafka.cluster.internals import brokers_of, snapshots_of
from minikafka.cluster.snapshots.saved_cluster import SavedCluster, apply_snapshot_difference, to_snapshot
from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of

_NOT_KEPT = (
    "The reset after this test would undo what a fixture with a wider scope has written, because brokers were stopped or started. "
    "Request the fixture before the test's first fault."
)


class ClusterResetter:
    """Keeps one snapshot of a cluster up to date between tests, and restores it after them.

    `ExistingCluster` has the same `clean_up_after_test` and `begin_exempting_changes_from_cleanup`.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        inner, self._thread = async_cluster_and_thread_of(cluster)
        self._brokers = brokers_of(inner)
        self._snapshots = snapshots_of(inner)
        self._saved: SavedCluster | None = None
        self._version: object = None

    @contextmanager
    def clean_up_after_test(self, was_used: Callable[[], object]) -> Iterator[None]:
        """Undo the changes of a test at its end, unless `was_used()` is false."""
        self._thread.call(self._update_snapshot)
        self.cluster.events.clear()  # those of the start, and of fixtures with a wider scope
        try:
            yield
        finally:
            if was_used():
                assert self._saved is not None
                self.cluster.restore(to_snapshot(self._saved), keep_clients=True)

    def restart_placement(self, test_id: str) -> None:
        """Place the next topics in the same way in every run of a test, whichever tests came before."""
        self._thread.call(self._seed_placement, test_id)

    def _seed_placement(self, test_id: str) -> None:
        for node in self._brokers.nodes.values():
            if (controller := node.broker.quorum.controller) is not None:
                controller.place_replicas_with(self._brokers.seeds.new_generator(f"placement:{test_id}"))

    def cluster_was_used(self) -> bool:
        """Return True if the cluster got a request, or has changed, since the test began."""
        has_requests = len(self.cluster.requests) > 0
        return has_requests or self._thread.call(self._snapshots.state_fingerprint) != self._version

    def begin_exempting_changes_from_cleanup(self) -> Callable[[], None]:
        """Exempt the changes from the reset until the returned function is called."""
        before = self._try_snapshot()

        def stop_exempting() -> None:
            after = self._try_snapshot()
            base = self._saved
            if base and before and after and base.running == before.running == after.running:
                self._saved = apply_snapshot_difference(base, before, after)
            else:
                raise RuntimeError(_NOT_KEPT)

        return stop_exempting

    def _try_snapshot(self) -> SavedCluster | None:
        with suppress(RuntimeError):  # the test has stopped most brokers
            return self._thread.call(self._snapshots.save)
        return None

    def _update_snapshot(self) -> None:
        version = self._snapshots.state_fingerprint()
        if version != self._version:
            self._saved = self._snapshots.save(self._saved)
            self._version = version
