"""Profiles of trials: the ranges from which a seed draws faults, clients and the cluster."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any

from minikafka.cluster.timing.fast_defaults import short_failover_timeouts
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.own import SHORTCUTS
from minikafka.core.replication.selector import RACK_AWARE
from minikafka.sim import chaos
from tests.trials.faults.all_kinds import KINDS
from tests.trials.faults.disk import DISK_KINDS, changed_index, changed_log, missing_segment
from tests.trials.faults.producer import PRODUCER_KINDS
from tests.trials.faults.quorum import QUORUM_KINDS
from tests.trials.faults.rare import busy_broker
from tests.trials.faults.replication import DIRECTED_KINDS
from tests.trials.faults.security import SECURITY_KINDS
from tests.trials.logins import SECURE_CONFIG
from tests.trials.mutations.mutation import Acks, Mutation, Protocol


@dataclass(frozen=True)
class Profile:
    """The ranges from which a trial is drawn.

    Args:
        about: a short description.
        kinds: kinds of faults. Each is used in half of the seeds (swarm testing), unless
            `all_kinds` is set.
        every_s: least and most seconds between the starts of two faults.
        gap_s: average seconds between two sends of one producer.
        swarm: draw the cluster, its topics, configs and timeouts too.
        groups: probability of consumer groups, and of faults that aim at them.
        protocol: protocol of the last of these groups; None to draw it.
        members_max: largest number of members of a group. Below four, a trial has one group.
        transactions: probability of transactional applications, and of faults that aim at them.
        memory: probability that brokers have little memory for records and read from disk.
        upkeep: clients write data that expires. Retention, compaction and expiry run every
            second. The trial ends when everything has expired.
        logs_in: clients authenticate with SASL.
        admin: scenarios use every API, and the trial checks what the brokers have confirmed.
        late: brokers apply metadata and send transaction markers after a delay.
        races: clients lose the races that Kafka has without any fault.
        short_timeouts: sessions and elections have the timeouts of a cluster on sockets.
        config: further broker configs.
    """

    about: str
    kinds: tuple[Callable[..., Any], ...] = chaos.ALL_KINDS
    all_kinds: bool = False
    every_s: tuple[float, float] = (0.5, 3.0)
    producers: int = 2
    consumers: int = 2
    down_at_once: int = 1
    gap_s: float = 0.7
    swarm: bool = False
    groups: float = 0.0
    protocol: Protocol | None = None
    members_max: int = 4
    transactions: float = 0.0
    memory: float = 0.0
    upkeep: bool = False
    logs_in: bool = False
    admin: bool = False
    late: bool = False
    races: bool = False
    short_timeouts: bool = False
    config: Mapping[str, ConfigInput] = field(default_factory=dict)


PROFILES: dict[str, Profile] = {
    "default": Profile("3 or 4 brokers, every kind of fault in half of the seeds"),
    "calm": Profile("the same clients and no faults", kinds=()),
    "storm": Profile("every kind of fault in every seed", all_kinds=True, every_s=(0.2, 1.5), down_at_once=3),
    "swarm": Profile(
        "3 to 5 brokers, and topics, promises and timeouts as they come",
        kinds=(*chaos.ALL_KINDS, *DIRECTED_KINDS, *QUORUM_KINDS, *PRODUCER_KINDS),
        swarm=True,
        groups=0.5,
        members_max=3,  # each member costs as much as a consumer
    ),
    "disks": Profile(
        "disks that lose or change data after a clean shutdown",
        kinds=(*DISK_KINDS, chaos.partition, chaos.slow_link),
        all_kinds=True,
        every_s=(2.0, 6.0),
    ),
    "files": Profile(
        "brokers with little memory, which read most records from their disks",
        kinds=(*chaos.ALL_KINDS, *DISK_KINDS),
        every_s=(1.0, 5.0),
        groups=0.3,
        transactions=0.3,
        memory=1.0,
    ),
    "upkeep": Profile(
        "retention, compaction and expiry, in brokers whose steps take time",
        kinds=(
            chaos.partition,
            chaos.kill,
            chaos.pause,
            chaos.slow_disk,
            chaos.reassign,
            chaos.controlled_restart,
            busy_broker,
        ),
        every_s=(1.0, 6.0),
        producers=1,
        consumers=1,
        upkeep=True,
    ),
    "groups": Profile(
        "consumer groups, and faults that hit their members and coordinators",
        consumers=1,
        every_s=(1.0, 5.0),
        groups=1.0,
    ),
    "streams": Profile(
        "groups of Kafka Streams applications, and the same faults",
        # As in Kafka, a clock that jumps back by a year delays the next assignment by a year.
        kinds=tuple(kind for kind in chaos.ALL_KINDS if kind is not chaos.clock_skew),
        consumers=1,
        every_s=(2.0, 9.0),
        groups=1.0,
        protocol="streams",
    ),
    "transactions": Profile(
        "applications with transactions, and faults that hit them and their coordinators",
        producers=1,
        consumers=0,
        every_s=(2.0, 9.0),
        transactions=1.0,
    ),
    "security": Profile(
        "clients that log in, and tokens and certificates that expire",
        kinds=(*SECURITY_KINDS, chaos.partition, chaos.kill, chaos.pause, chaos.slow_link),
        every_s=(1.0, 5.0),
        logs_in=True,
    ),
    "admin": Profile(
        "administrators and rare clients, whose confirmed changes must survive",
        kinds=(
            chaos.partition,
            chaos.isolate,
            chaos.kill,
            chaos.pause,
            chaos.slow_link,
            chaos.controlled_restart,
            chaos.reassign,
            changed_log,
            missing_segment,
            changed_index,
        ),
        every_s=(3.0, 10.0),
        producers=1,
        consumers=0,
        memory=0.5,
        admin=True,
    ),
    "late": Profile("metadata and transaction markers arrive late", groups=0.5, transactions=0.8, late=True),
    "races": Profile(
        "clients lose the races that Kafka has without a fault",
        # Administrators measure timeouts, which a skewed clock would shorten.
        kinds=(chaos.partition, chaos.isolate, chaos.kill, chaos.pause, chaos.slow_link, chaos.controlled_restart),
        every_s=(3.0, 10.0),
        producers=1,
        consumers=1,
        groups=0.3,
        transactions=0.5,
        admin=True,
        races=True,
    ),
    "fixture": Profile(
        "the short timeouts of the fixture and of `minikafka up`", groups=0.3, transactions=0.3, short_timeouts=True
    ),
    "kafka": Profile(
        'brokers without shortcuts, as with defaults="kafka"',
        groups=0.6,
        transactions=0.6,
        # The waits are Kafka's, but a trial must outlast them.
        config={SHORTCUTS: False, "controller.socket.timeout.ms": 5_000},
    ),
}


KEEPS_RECORDS: Mapping[str, ConfigInput] = {"log.retention.ms": -1}
"""No time limit: after a clock jumps by a year, retention would delete expected records."""
UPKEEP_CONFIG: Mapping[str, ConfigInput] = {
    "log.initial.task.delay.ms": 500,
    "log.retention.check.interval.ms": 1_000,
    "log.cleaner.backoff.ms": 500,
    "log.cleaner.io.max.bytes.per.second": 4_000,
    "producer.id.expiration.ms": 5_000,
    "producer.id.expiration.check.interval.ms": 1_000,
    "transactional.id.expiration.ms": 10_000,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 1_000,
    "offsets.retention.minutes": 1,
    "offsets.retention.check.interval.ms": 1_000,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
"""Configs that make all periodic work of a broker run within a trial, and slow compaction."""

CLASSIC: Protocol = "classic"
PROTOCOLS: tuple[tuple[Protocol, float], ...] = (("consumer", 0.35), ("share", 0.4))
"""The probability that a trial's last group uses each protocol instead of the classic one.

A protocol is drawn only if the one before it was not chosen.
"""
CONSUMER_TIMES: Mapping[str, ConfigInput] = {
    "group.consumer.min.session.timeout.ms": 6_000,
    "group.consumer.session.timeout.ms": 6_000,
    "group.consumer.min.heartbeat.interval.ms": 1_000,
    "group.consumer.heartbeat.interval.ms": 1_000,
}
"""Session and heartbeat times of the consumer protocol, like those of classic members here.

They are broker configs in this protocol.
"""
SHARE_CONFIG: Mapping[str, ConfigInput] = {
    "group.share.enable": True,
    "group.share.min.session.timeout.ms": 6_000,
    "group.share.session.timeout.ms": 6_000,
    "group.share.min.heartbeat.interval.ms": 1_000,
    "group.share.heartbeat.interval.ms": 1_000,
    "group.share.min.record.lock.duration.ms": 1_000,
    "group.share.record.lock.duration.ms": 3_000,
    "share.coordinator.state.topic.num.partitions": 2,
    "share.coordinator.snapshot.update.records.per.snapshot": 20,
}
"""Configs that enable share groups, with acquisition locks that expire within a trial."""
STREAMS_CONFIG: Mapping[str, ConfigInput] = {
    "group.streams.min.session.timeout.ms": 6_000,
    "group.streams.session.timeout.ms": 6_000,
    "group.streams.min.heartbeat.interval.ms": 1_000,
    "group.streams.heartbeat.interval.ms": 1_000,
}
"""Session timeout and heartbeat interval of streams groups."""


@dataclass(frozen=True)
class GroupPlan:
    """One consumer group of a trial.

    Args:
        assignor: `range`, `roundrobin` or `sticky`.
        by_hand: members commit manually after processing; otherwise auto-commit is on.
        static: members have a `group.instance.id`.
        rebalance_ms: rebalance timeout.
        protocol: `classic` for aiokafka members. Other protocols use minikafka's own clients,
            and `assignor` is then one of the coordinator's. `share` members use none of these
            settings.
    """

    name: str
    members: int
    assignor: str
    by_hand: bool
    static: bool
    rebalance_ms: int
    protocol: Protocol = "classic"


LEDGER = "ledger"
"""The topic that writers write to."""
APPLIED = "applied"
"""The topic that appliers write to."""
TRANSACTION_CONFIG: Mapping[str, ConfigInput] = {
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1_000,
    "offsets.retention.minutes": 2_000_000,
}
"""Configs that abort timed-out transactions soon, and keep offsets if a clock jumps a year."""
ADMIN_CONFIG: Mapping[str, ConfigInput] = {
    **CONSUMER_TIMES,
    **SHARE_CONFIG,
    **STREAMS_CONFIG,
    **TRANSACTION_CONFIG,
    "listeners": "PLAINTEXT://:9092,SASL_PLAINTEXT://:9093",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "delegation.token.secret.key": "trial",
    "errors.deadletterqueue.auto.create.topics.enable": True,
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 1,
    "log.initial.task.delay.ms": 500,
    "log.cleaner.backoff.ms": 500,
    "log.flush.scheduler.interval.ms": 1_000,
    "max.incremental.fetch.session.cache.slots": 16,
}
"""Configs that enable what scenarios use: all kinds of groups, logins, ACLs and tokens."""


@dataclass(frozen=True)
class TransactionPlan:
    """The transactional applications of a trial.

    Args:
        partitions: number of partitions of `LEDGER` and of `APPLIED`.
        gap_s: average seconds between two transactions of one writer.
    """

    writers: int
    own_writers: int
    appliers: int
    partitions: int
    gap_s: float = 0.7


@dataclass(frozen=True)
class TrialSetup:
    """The cluster and clients of one trial.

    Args:
        topics: topics with their numbers of partitions.
        acks: the `acks` setting of each producer.
        down_at_once: see `Profile`.
        replication_factor: replicas per partition; None for the default of the config.
        racks: racks of the brokers; consumers then fetch from their own rack.
        core: one broker stays down for a while after the faults, and the others must converge.
        groups: consumer groups.
        compacted: the topic of committed offsets is compacted during the trial.
        transactions: transactional applications.
        races: see `Profile`.
    """

    brokers: int
    topics: dict[str, int]
    config: Mapping[str, ConfigInput]
    acks: tuple[Acks, ...]
    down_at_once: int
    core: bool = False
    replication_factor: int | None = None
    racks: tuple[str, ...] | None = None
    groups: tuple[GroupPlan, ...] = ()
    compacted: bool = False
    transactions: TransactionPlan | None = None
    races: bool = False

    @property
    def all_topics(self) -> Mapping[str, int]:
        """All topics, including those of applications."""
        plan = self.transactions
        if plan is None:
            return self.topics
        return {**self.topics, LEDGER: plan.partitions, APPLIED: plan.partitions}


def draw_fault_kinds(profile: Profile, draws: Random, mutation: Mutation | None) -> tuple[Callable[..., Any], ...]:
    """Return the kinds of faults of a trial: those that a planted bug needs, or drawn ones."""
    drawn = tuple(kind for kind in profile.kinds if draws.random() < 0.5 or profile.all_kinds)
    if mutation is not None and mutation.kinds:
        return tuple(KINDS[name] for name in mutation.kinds)
    return drawn or profile.kinds[:1]


def draw_trial_setup(profile: Profile, draws: Random, mutation: Mutation | None) -> TrialSetup:
    """Return the cluster, the topics and the clients of a trial."""
    shape = _draw_fully_randomized_cluster(profile, draws) if profile.swarm else _draw_default_cluster(profile, draws)
    more = UPKEEP_CONFIG if profile.upkeep else SECURE_CONFIG if profile.logs_in else {}
    if profile.admin:
        more = ADMIN_CONFIG
    if profile.late:
        delays = ("metadata.apply.delay.ms", "transaction.marker.delay.ms")
        more = {**more, **{name: draws.choice((5, 100, 700)) for name in delays}}
    if profile.short_timeouts:
        more = {**more, **short_failover_timeouts({})}
    shape = replace(shape, config={**KEEPS_RECORDS, **shape.config, **more, **profile.config}, races=profile.races)
    if mutation is None:
        return shape
    acks = shape.acks if mutation.acks is None else (mutation.acks,) * len(shape.acks)
    config = {**shape.config, **mutation.config}
    racks = shape.racks
    if racks is None and config.get("replica.selector.class") == RACK_AWARE:
        racks = _rack_names(shape.brokers)
    return replace(shape, config=config, acks=acks, racks=racks)


def add_random_consumer_groups(profile: Profile, seed: int, mutation: Mutation | None, shape: TrialSetup) -> TrialSetup:
    """Return the trial's shape with its consumer groups, if it has any.

    A separate random generator draws them, so that they do not change the rest of the trial.
    """
    draws = Random(f"{seed}:groups")  # noqa: S311 - reproducible
    if draws.random() >= profile.groups or (mutation is not None and not mutation.groups):
        return shape
    plans = tuple(
        GroupPlan(
            f"g{number}",
            min(draws.choice((2, 2, 3, 4)), profile.members_max),
            draws.choice(("range", "roundrobin", "sticky")),
            draws.random() < 0.7,
            draws.random() < 0.3,
            draws.choice((3_000, 6_000, 10_000)),
        )
        for number in range(draws.choice((1, 1, 2)) if profile.members_max > 3 else 1)
    )
    config = {"offsets.topic.num.partitions": draws.randint(1, 3), **shape.config}
    compacted = draws.random() < 0.5 if mutation is None else mutation.compacted
    if compacted:
        config = {"log.cleaner.backoff.ms": 500, **config}
    return _draw_group_protocol(
        profile, seed, mutation, replace(shape, config=config, groups=plans, compacted=compacted)
    )


def add_random_transactional_clients(
    profile: Profile, seed: int, mutation: Mutation | None, shape: TrialSetup
) -> TrialSetup:
    """Return the trial's shape with its transactional applications, if it has any.

    A separate random generator draws them, as for groups.
    """
    draws = Random(f"{seed}:transactions")  # noqa: S311 - reproducible
    if draws.random() >= profile.transactions or (mutation is not None and not mutation.transactions):
        return shape
    plan = TransactionPlan(draws.choice((1, 2)), draws.choice((1, 2)), draws.choice((0, 0, 1, 2)), draws.randint(1, 3))
    config = {
        "transaction.state.log.num.partitions": draws.randint(1, 2),
        "offsets.topic.num.partitions": draws.randint(1, 2),
        **TRANSACTION_CONFIG,
        **shape.config,
    }
    # With two replicas that are both required, few transactions would ever complete.
    copies = None if shape.replication_factor is None else max(3, shape.replication_factor)
    return replace(shape, config=config, replication_factor=copies, transactions=plan)


def _draw_group_protocol(profile: Profile, seed: int, mutation: Mutation | None, shape: TrialSetup) -> TrialSetup:
    """Return the shape, in some trials with a last group that is not of the classic protocol.

    A separate random generator draws the protocol. So it does not affect other trials with
    groups, or those of planted bugs in classic groups.
    """
    draws = Random(f"{seed}:protocols")  # noqa: S311 - reproducible
    drawn = next((candidate for candidate, end in PROTOCOLS if draws.random() < end), CLASSIC)
    protocol = profile.protocol or drawn if mutation is None else mutation.protocol
    if protocol == "classic":
        return shape
    *others, last = shape.groups
    assignor = draws.choice(("uniform", "range"))
    plan = replace(last, assignor=assignor, by_hand=protocol != "share", protocol=protocol)
    more = {"consumer": CONSUMER_TIMES, "share": SHARE_CONFIG, "streams": STREAMS_CONFIG}
    config = {**more[protocol], **shape.config}
    if protocol == "streams":
        others = []
        plan = replace(plan, members=draws.choice((2, 3, 4, 4)))
        config = {
            "group.streams.num.standby.replicas": draws.randrange(3),
            "group.streams.initial.rebalance.delay.ms": draws.choice((0, 3_000)),
            "group.streams.assignment.interval.ms": draws.choice((0, 1_000)),
            **config,
        }
    return replace(shape, config=config, groups=(*others, plan))


def add_random_memory_limits(profile: Profile, seed: int, shape: TrialSetup) -> TrialSetup:
    """Return the trial's shape, perhaps with brokers that have little memory for records.

    A separate random generator draws it, as for groups.
    """
    draws = Random(f"{seed}:memory")  # noqa: S311 - reproducible
    if draws.random() >= profile.memory:
        return shape
    config: Mapping[str, ConfigInput] = {
        "log.memory.max.bytes": draws.choice((0, 2_000, 20_000)),
        "log.index.interval.bytes": draws.choice((0, 200, 4_096)),
        "log.roll.ms": draws.choice((1_000, 5_000, 1_000_000)),
    }
    return replace(shape, config={**shape.config, **config})


def _draw_default_cluster(profile: Profile, draws: Random) -> TrialSetup:
    topics = {"orders": draws.randint(1, 3), "events": 1}
    acks: tuple[Acks, ...] = tuple(
        1 if number and draws.random() < 0.5 else "all" for number in range(profile.producers)
    )
    brokers = draws.choice((3, 3, 3, 4))
    racks, config = _draw_racks_and_replica_selector(draws, brokers)
    return TrialSetup(
        brokers,
        topics,
        {**_draw_timeouts(draws), **config},
        acks,
        profile.down_at_once,
        replication_factor=draws.choice((2, 3, 3, 3)),
        racks=racks,
    )


def _draw_racks_and_replica_selector(
    draws: Random, brokers: int
) -> tuple[tuple[str, ...] | None, dict[str, ConfigInput]]:
    """Draw whether brokers have racks; return the racks and their config (KIP-392)."""
    if draws.random() >= 0.3:
        return None, {}
    return _rack_names(brokers), {"replica.selector.class": RACK_AWARE}


def _rack_names(brokers: int) -> tuple[str, ...]:
    return tuple("abc"[broker % 3] for broker in range(brokers))


def _draw_fully_randomized_cluster(profile: Profile, draws: Random) -> TrialSetup:
    brokers = draws.randint(3, 5)
    replication_factor = draws.randint(1, brokers)
    acks_choices: tuple[Acks, ...] = ("all", "all", 1, 0)
    unclean = draws.random() < 0.3
    racks, rack_config = _draw_racks_and_replica_selector(draws, brokers)
    config: dict[str, ConfigInput] = {
        **rack_config,
        **_draw_timeouts(draws),
        "default.replication.factor": replication_factor,
        "min.insync.replicas": draws.randint(1, replication_factor),
        "leader.imbalance.check.interval.seconds": draws.choice((1, 10, 300)),
        "unclean.leader.election.enable": "true" if unclean else "false",
        # The controller tries unclean elections of leaderless partitions at this interval.
        "unclean.leader.election.interval.ms": draws.choice((1_000, 5_000, 30_000)),
        **_draw_snapshot_configs(draws),
    }
    return TrialSetup(
        brokers,
        {"orders": draws.randint(1, 6), "events": 1},
        config,
        tuple(draws.choice(acks_choices) for _ in range(profile.producers)),
        draws.randint(1, brokers - 1),
        core=draws.random() < 0.5,
        racks=racks,
    )


def _draw_snapshot_configs(draws: Random) -> dict[str, ConfigInput]:
    """Draw how often metadata snapshots are taken, and how much of the metadata log is kept."""
    return {
        "metadata.log.max.record.bytes.between.snapshots": draws.choice((200, 2_000, 20_000)),
        "metadata.max.retention.bytes": draws.choice((1, 5_000, 100_000)),
        "internal.metadata.max.fetch.size.in.bytes": draws.choice((300, 8_388_608)),
    }


def _draw_timeouts(draws: Random) -> dict[str, ConfigInput]:
    """Draw timeouts and limits within the ranges that Kafka allows."""
    return {
        "broker.session.timeout.ms": draws.choice((3_000, 5_000, 9_000)),
        "broker.heartbeat.interval.ms": draws.choice((1_000, 2_000)),
        "replica.lag.time.max.ms": draws.choice((2_000, 5_000, 10_000)),
        "replica.fetch.wait.max.ms": draws.choice((500, 1_000)),
        "min.insync.replicas": draws.choice((1, 2, 2)),
    }
