"""Resets the cluster that the tests of a session share, after each test and after each wider fixture."""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import NamedTuple

from minikafka.cluster.internals import brokers_of, snapshots_of
from minikafka.cluster.snapshots.merging import apply_snapshot_difference, copy_snapshot
from minikafka.cluster.snapshots.saved_cluster import SavedCluster, log_offsets_by_broker
from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of
from minikafka.pytest_plugin.arrangement import (
    Arrangement,
    apply_arrangement_difference,
    put_arrangement_back,
    save_arrangement,
)
lazy from minikafka.broker.requests.fault_rules import ActiveFault

_NOT_KEPT = (
    "The reset after this test would undo what a fixture with a wider scope has written, because brokers were stopped or started. "
    "Request the fixture before the test's first fault."
)


class _State(NamedTuple):
    saved: SavedCluster
    arrangement: Arrangement

    def with_changes(self, before: _State, after: _State) -> _State:
        if before is after:
            return self
        if self is before:
            return after
        return _State(
            apply_snapshot_difference(self.saved, before.saved, after.saved),
            apply_arrangement_difference(self.arrangement, before.arrangement, after.arrangement),
        )


class _Layer(NamedTuple):
    """What one fixture has changed. `before` is `after` if that is nothing."""

    fixture: object
    before: _State
    after: _State


class ClusterResetter:
    """Keeps one snapshot of a cluster up to date between tests, and restores it after them.

    It also keeps the state before and after the set-up of each active fixture. Fixtures need not end
    in reverse order, so the end of one applies the changes of the later ones to the state before it.

    `ExistingCluster` has the same `clean_up_after_test`.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._inner, self._thread = async_cluster_and_thread_of(cluster)
        self._brokers = brokers_of(self._inner)
        self._snapshots = snapshots_of(self._inner)
        self._latest: _State | None = None
        self._is_latest_in_layer = False
        self._version: object = None
        self._start_of_test: tuple[object, _State] | None = None
        self._after_test: _State | None = None
        self._layers: list[_Layer] = []
        self._firings_in_tests: Counter[ActiveFault] = Counter()

    @contextmanager
    def clean_up_after_test(self, was_used: Callable[[], object]) -> Iterator[None]:
        """Undo the changes of a test at its end, unless `was_used()` is false."""
        start = self._after_test = self._thread.call(self._current_state)
        self._start_of_test = (self._version, start)
        self.cluster.events.clear()  # those of the start, and of fixtures with a wider scope
        try:
            yield
        finally:
            target, self._after_test = self._after_test, None
            if target is not start or was_used():
                for fault, (firings, _) in target.arrangement.rules.items():
                    self._firings_in_tests[fault] += fault.firings - firings
                self._thread.run(self._reset(target, may_rewind=target is start))

    def restart_placement(self, test_id: str) -> None:
        """Place the next topics in the same way in every run of a test, whichever tests came before."""
        self._thread.call(self._seed_placement, test_id)

    def _seed_placement(self, test_id: str) -> None:
        for node in self._brokers.nodes.values():
            if (controller := node.broker.quorum.controller) is not None:
                controller.place_replicas_with(self._brokers.seeds.new_generator(f"placement:{test_id}"))

    def cluster_was_used(self) -> bool:
        """Return True if the cluster got a request, or has changed, since the test began."""
        assert self._start_of_test is not None
        version, start = self._start_of_test
        return len(self.cluster.requests) > 0 or self._thread.call(self._fingerprint) != (version, start.arrangement)

    def begin_changes_of(self, fixture: object) -> Callable[[], None]:
        """Let the changes last until `end_fixture`, from now until the returned function is called."""
        before = self._try_state_for_layer()
        content = None if self._after_test is None else self._thread.call(self._content)

        def end_changes() -> None:
            after = self._try_state_for_layer()
            base = self._after_test
            if base is None:
                if before and after:
                    self._layers.append(_Layer(fixture, before, after))
            elif before and after and base.saved.running == before.saved.running:
                self._after_test = base.with_changes(before, after)
                self._layers.append(_Layer(fixture, base, self._after_test))
            elif self._thread.call(self._content) != content:
                raise RuntimeError(_NOT_KEPT)

        return end_changes

    def begin_teardown_of(self, fixture: object) -> Callable[[], None]:
        """Return the function that undoes the changes of a fixture after its teardown."""
        for layer in self._layers:
            if layer.fixture is fixture:
                # Each test has counted from the start. The teardown sees the total.
                for fault in layer.after.arrangement.rules.keys() - layer.before.arrangement.rules.keys():
                    fault.firings += self._firings_in_tests.pop(fault, 0)
        fingerprint = self._thread.call(self._fingerprint)
        return lambda: self._end_fixture(fixture, has_changed=self._thread.call(self._fingerprint) != fingerprint)

    def _end_fixture(self, fixture: object, *, has_changed: bool) -> None:
        layers = self._layers
        own = [index for index, layer in enumerate(layers) if layer.fixture is fixture]
        if not own or not (has_changed or any(layers[index].before is not layers[index].after for index in own)):
            self._layers = [layer for layer in layers if layer.fixture is not fixture]
            return
        self._layers = layers[: own[0]]
        state = layers[own[0]].before
        for layer in layers[own[0] :]:
            if layer.fixture is not fixture:
                self._layers.append(
                    _Layer(layer.fixture, state, state := state.with_changes(layer.before, layer.after))
                )
        if self._after_test is None:
            self._thread.run(self._reset(state, may_rewind=False))
        else:
            self._after_test = state

    async def _reset(self, state: _State, *, may_rewind: bool) -> None:
        self._brokers.on_fault[:] = state.arrangement.callbacks
        try:
            await self._snapshots.reset(state.saved, may_rewind=may_rewind)
        finally:  # also if a warning of the reset is an error
            await put_arrangement_back(self._inner, state.arrangement, state.saved.image)

    def _try_state_for_layer(self) -> _State | None:
        self._is_latest_in_layer |= self._after_test is not None  # the running test needs it
        with suppress(RuntimeError):  # most brokers are stopped
            state = self._thread.call(self._current_state)
            self._is_latest_in_layer = True
            return state
        return None

    def _content(self) -> object:
        """Return what a fixture can change and a failover does not. Unlike a snapshot, this needs no quorum."""
        marks = log_offsets_by_broker(self._brokers.nodes)
        ends = {partition: end for own in marks.values() for partition, (_, _, end, _) in own.items()}
        configs = [node.broker.image.configs for node in self._brokers.nodes.values()]
        return sorted(marks), ends, configs, save_arrangement(self._inner)

    def _fingerprint(self) -> tuple[object, Arrangement]:
        return self._snapshots.state_fingerprint(), save_arrangement(self._inner)

    def _current_state(self) -> _State:
        version, arrangement = self._fingerprint()
        latest = self._latest
        if latest is None or (version, arrangement) != (self._version, latest.arrangement):
            # Saving changes the disks of the previous snapshot.
            previous = latest and (copy_snapshot(latest.saved) if self._is_latest_in_layer else latest.saved)
            latest = self._latest = _State(self._snapshots.save(previous), arrangement)
            self._version = version
            self._is_latest_in_layer = False
        return latest
