"""The outputs in which two releases contradict each other, so that the code can follow only one."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from tests.release.shapes import Facts, differences

__all__ = ["CONTRADICTIONS", "Contradiction", "unexplained"]


class Contradiction(NamedTuple):
    """Facts of some releases that no longer hold.

    Args:
        releases: oldest first.
        group: of the probes.
        probe: a regular expression for the names of the probes.
        fact: a regular expression for the keys of the facts.
        changelog: the bold title of the entry in CHANGELOG.md that has the upgrade step.
    """

    releases: tuple[str, ...]
    group: str
    probe: str
    fact: str
    changelog: str


BEFORE_0_3 = ("0.1.0", "0.2.0")
CONTRADICTIONS = [
    Contradiction(
        ("0.1.0",),
        "benchmarks",
        "minikafka bench failover --acks all .*",
        r"column \d+|\$\[\]\.(min|uncl|acked|.* s|dup|order|before|during|after|verdict)",
        "The piped columns of `bench failover`",
    ),
    Contradiction(
        ("0.2.0",),
        "benchmarks",
        "minikafka bench (failover|unclean|rolling-restart|commit-frequency) .*",
        r"column \d+",
        "The order of piped columns",
    ),
    Contradiction(
        ("0.2.0",),
        "benchmarks",
        "minikafka bench failover --json missing/results.json",
        "exit code",
        "A benchmark that cannot write its file",
    ),
    Contradiction(
        ("0.2.0",),
        "checks",
        "what check gives to a program",
        "argument {port} is unchanged",
        "Placeholders in a program's arguments.",
    ),
    Contradiction(("0.2.0",), "checks", "what check gives to a program", "id of .*", "Ids of input records"),
    Contradiction(BEFORE_0_3, "library", "simulation", "delays .*", "`heal()` in a simulation"),
    Contradiction(BEFORE_0_3, "library", "simulation", "host .*", "`s.cluster.stop(2)` in a simulation"),
    Contradiction(("0.2.0",), "library", "node.id", "brokers", "`node.id`"),
    Contradiction(("0.2.0",), "library", "default user .*", "warnings", "The default user and unsigned tokens"),
    Contradiction(
        ("0.2.0",),
        "running_cluster",
        r"registry: GET /subjects \(other host name\)",
        ".*",
        "The schema registry checks the Host header.",
    ),
]


def unexplained(
    version: str, recorded: Mapping[str, Facts], present: Mapping[str, Facts], known: Sequence[Contradiction]
) -> list[str]:
    """Return the differences from a release that no entry explains, and the unused entries."""
    entries = [each for each in known if version in each.releases]
    complaints, used = [], set()
    for probe, facts in recorded.items():
        if probe not in present:
            complaints.append(f"{version}: {probe}: the probe is gone; record the release again")
            continue
        for fact, change in differences(facts, present[probe]).items():
            fitting = {each for each in entries if re.fullmatch(each.probe, probe) and re.fullmatch(each.fact, fact)}
            used |= fitting
            if not fitting:
                complaints.append(f"{version}: {probe}: {fact} {change}")
    stale = [each for each in entries if each not in used]
    return complaints + [f"{version}: {each} no longer applies; remove it" for each in stale]
