"""UpdateFeatures (57, versions 0 to 2), and the levels that ApiVersions then lists."""

from typing import Any

from tests.conformance.case import Script, case

KEY = 57
UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
GROUP, METADATA, ELIGIBLE = ("group.version", "metadata.version", "eligible.leader.replicas.version")


def update(name: str, level: int, kind: int = UPGRADE) -> dict[str, Any]:
    """Return one update, with the fields of every version."""
    return {"feature": name, "max_version_level": level, "upgrade_type": kind, "allow_downgrade": kind != UPGRADE}


def finalized_levels(s: Script) -> dict[str, int]:
    """Return the levels that the broker has applied. It learns of an update after the controller has answered."""
    answer = s.other(18, 4, client_software_name="a", client_software_version="1")
    return {each.name: each.max_version_level for each in answer.finalized_features}


def levels(s: Script, label: str) -> None:
    """Record the finalized levels."""
    s.note(label, dict(sorted(finalized_levels(s).items())))


@case(KEY, (0, 2))
def refused_updates(s: Script) -> None:
    for label, *given in (
        ("unknown", "no.such.feature", 1),
        ("unknown, off", "no.such.feature", 0),
        ("empty name", "", 1),
        ("too high", GROUP, 9),
        ("negative", GROUP, -1),
        ("lower without downgrade", GROUP, 0),
        ("downgrade to higher", "share.version", 3, SAFE_DOWNGRADE),
        ("downgrade of the quorum", "kraft.version", 0, SAFE_DOWNGRADE),
        ("metadata too low", METADATA, 1, SAFE_DOWNGRADE),
        ("metadata too high", METADATA, 999),
        ("metadata lost", METADATA, 20, SAFE_DOWNGRADE),
    ):
        s.ask(label, feature_updates=[update(*given)])
    s.ask("nothing", feature_updates=[])
    s.ask("one of two", feature_updates=[update(GROUP, 0, SAFE_DOWNGRADE), update(ELIGIBLE, 7)])
    levels(s, "unchanged")


@case(KEY, (1, 2))
def kinds_of_updates(s: Script) -> None:
    for kind in (0, 4, -1):
        s.ask(f"kind {kind}", feature_updates=[update(GROUP, 1, kind)])
    s.ask("lossy", feature_updates=[update(METADATA, 20, UNSAFE_DOWNGRADE)])
    s.ask("same level down", feature_updates=[update(GROUP, 1, SAFE_DOWNGRADE)])
    down = [update(GROUP, 0, SAFE_DOWNGRADE)]
    s.ask("dry run", feature_updates=down, validate_only=True)
    levels(s, "unchanged")


@case(KEY, (0, 2))
def levels_change(s: Script) -> None:
    names = (GROUP, "transaction.version", "streams.version", "kraft.version")
    s.ask("same", feature_updates=[update(name, 1) for name in (GROUP, "kraft.version")])
    down = s.ask("down", feature_updates=[update(name, 0, SAFE_DOWNGRADE) for name in names[:3]])
    s.wait(lambda: down.error_code or GROUP not in finalized_levels(s), "the downgrade is not applied")
    levels(s, "after down")
    s.check("heartbeat", 68, 1, group_id="g", member_id="m", subscribed_topic_names=["t"])
    s.check("describe", 69, 1, group_ids=["g"])
    tops = zip(names, (1, 2, 1), strict=False)
    s.ask("up", feature_updates=[update(name, level) for name, level in tops])
    s.wait(lambda: GROUP in finalized_levels(s), "the upgrade is not applied")
    levels(s, "after up")
