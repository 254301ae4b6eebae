"""Findings of `minikafka check` from plain text."""

from collections.abc import Sequence
from typing import Any

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.cures import Fix
from minikafka.check.judging.findings import Finding


def make_finding(
    kind: str,
    record: str,
    seed: int,
    story: Sequence[str],
    cause: AnomalyCause,
    cures: Sequence[str],
    *more: Any,
    **fields: Any,
) -> Finding:
    """Return a finding whose story has no times."""
    steps = [(None, text) for text in story]
    return Finding(kind, record, seed, steps, cause, [Fix(text) for text in cures], *more, **fields)


def sentences_of(finding: Finding) -> list[str]:
    """Return the story of a finding without its times."""
    return [text for _, text in finding.steps]
