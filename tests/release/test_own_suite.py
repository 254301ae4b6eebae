"""The earlier releases' own tests of the public API pass with the current package."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.release.own_suite import GATE, NIGHTLY, run_suite
from tests.release.releases import recordings, version_key

*_, PREVIOUS = recordings("surface.txt")

_REPEATED_STATE = "it expects a failure's report to repeat the state that the error shows; the current test does not"
OUTDATED: dict[str, dict[str, str]] = {
    "0.4.0": {
        "test_marker_lists_the_options_of_a_cluster": "`Cluster` now takes `topics`, too",
        "test_same_tests_pass_here_and_there": _REPEATED_STATE,
    },
    "0.6.0": {
        "test_only_the_commit_of_a_transaction_with_writes_can_fail": "a SELECT can write, so its COMMIT fails too",
    },
    "0.7.0": {
        "test_plugin_imports_neither_brokers_nor_an_event_loop": "it lists the plugin's internal modules by name",
        "test_kafka_marker_help_lists_the_cluster_arguments_with_their_defaults": "`Cluster` now takes `races`, too",
    },
    "0.8.0": {"test_same_tests_pass_on_an_embedded_and_an_existing_cluster": _REPEATED_STATE},
}
"""By release, the tests that check something that it does not promise, each with the reason."""


@pytest.mark.parametrize(
    ("release", "paths"),
    [
        pytest.param(release, paths, id=f"{release}-{name}", marks=() if is_in_gate else pytest.mark.nightly)
        for release in recordings("tests.tar.xz")
        for name, paths in {"gate": GATE, "nightly": NIGHTLY}.items()
        for is_in_gate in [(release, name) == (PREVIOUS, "gate")]
    ],
)
def test_own_tests_of_a_release_pass(release: str, paths: tuple[str, ...], tmp_path: Path) -> None:
    """A test that a later release has outdated is outdated in the earlier ones, too."""
    outdated = [
        name for since, names in OUTDATED.items() if version_key(since) >= version_key(release) for name in names
    ]
    selection = " and ".join(f"not {name}" for name in outdated)
    archive = recordings("tests.tar.xz")[release]
    done = run_suite(archive, tmp_path, "--tier", "quick,test,long", "-k", selection, *paths)
    assert done.returncode == 0, done.stdout + done.stderr
