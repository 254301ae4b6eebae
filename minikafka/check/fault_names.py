"""The faults that a check can cause, by the names that `--fault` takes."""

from __future__ import annotations

from collections.abc import Mapping

__all__ = ["FAULTS", "OF_SIMULATION"]

FAULTS: Mapping[str, str] = {
    "kill": "a kill",
    "stop": "SIGTERM",
    "lose-response": "a lost response",
    "refuse": "a refused result",
    "http-503": "a receiver that answers 503",
    "second-instance": "another member of the group",
    "pause": "a pause past the session",
    "power-loss": "a leader that loses power",
    "rolling-restart": "a rolling restart",
    "abort-input": "aborted input",
    "bad-record": "a record that cannot be parsed",
}
"""The words for each fault in a verdict."""

OF_SIMULATION = (
    "kill",
    "stop",
    "lose-response",
    "refuse",
    "second-instance",
    "power-loss",
    "abort-input",
)
"""The faults that exist for a simulated application, too."""
