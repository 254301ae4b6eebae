"""The rules of replication, elections and producers that changed between releases of Kafka.

tests/contract/test_release_rules.py compares them with the real brokers, except for
`keeps_fenced_sessions`, which tests/histories/outages.py measures on the newest release. A rule
that a feature level controls is in `core/wire/releases.py` instead.
"""

from collections.abc import Mapping
from functools import cache

from msgspec import Struct

_OLDER_DEFAULTS = (
    ("4.0", "log.message.timestamp.after.max.ms", str(2**63 - 1)),
    ("3.6", "transaction.partition.verification.enable", "false"),
    ("3.4", "producer.id.expiration.ms", str(7 * 24 * 3_600_000)),
)
"""A release, a config, and the value that gives the behaviour before that release."""


class ReleaseRules(Struct, frozen=True):
    """The rules of one release; the defaults are those of the newest.

    Attributes:
        watermark_needs_min_isr: the high watermark stops while the ISR is smaller than
            min.insync.replicas (KAFKA-15583).
        caps_min_isr: min.insync.replicas counts as at most the number of replicas.
        obeys_unclean_config: unclean.leader.election.enable has an effect. Early KRaft controllers
            elect an unclean leader only on request.
        elects_on_config_change: enabling that config causes an election at once.
        isr_shrink_bumps_epoch: a smaller ISR starts a new leader epoch (KAFKA-15021).
        reduction_awaits_all: a reassignment to fewer replicas ends only when all of them are in
            sync (KAFKA-15665). Otherwise, it waits only for the added replicas.
        move_awaits_all: the same for any other reassignment.
        verifies_offset_commits: TxnOffsetCommit must belong to an open transaction (KIP-890).
        keeps_fenced_sessions: the heartbeats of a fenced broker count as a session, too. So the next
            process of a broker must wait for that session even after a controlled shutdown.
    """

    watermark_needs_min_isr: bool = True
    caps_min_isr: bool = True
    obeys_unclean_config: bool = True
    elects_on_config_change: bool = False
    isr_shrink_bumps_epoch: bool = False
    reduction_awaits_all: bool = True
    move_awaits_all: bool = False
    verifies_offset_commits: bool = True
    keeps_fenced_sessions: bool = True


NEWEST_RULES = ReleaseRules()


@cache
def rules_of_release(release: str, *, has_zookeeper: bool) -> ReleaseRules:
    """Return the rules of a release, such as "3.6"."""
    has_zookeeper = has_zookeeper and release < "4.0"
    return ReleaseRules(
        watermark_needs_min_isr=release >= "3.7",
        caps_min_isr=release >= "3.7",
        obeys_unclean_config=has_zookeeper or release >= "3.9",
        elects_on_config_change=has_zookeeper,
        isr_shrink_bumps_epoch=not has_zookeeper and release < "3.6",
        reduction_awaits_all=has_zookeeper or release >= "3.8",
        move_awaits_all=has_zookeeper or "3.8" <= release < "4.3",
        verifies_offset_commits=release >= "3.7",
        keeps_fenced_sessions=release >= "4.0",
    )


@cache
def config_defaults_of_release(release: str) -> Mapping[str, str]:
    """Return the defaults of broker configs that differ from those of the newest release."""
    return {config: value for since, config, value in _OLDER_DEFAULTS if release < since}
