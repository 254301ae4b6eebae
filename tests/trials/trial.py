"""A trial: a random cluster with random clients and faults, and all checks.

The seed determines the whole trial. The profile sets the ranges to draw from (`profiles`).

A trial also plays the user who gives up damaged records that no replica has.
A broker keeps such a hole until a user deletes the damaged bytes. The model decides whether a good
copy exists, so a broker that overlooks one breaks L12.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any, NamedTuple
from unittest.mock import patch

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.replicas import log_cleaner
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.keys import ConfigInput
from minikafka.core.log.damage.holes import Hole
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.leadership import all_partitions
from minikafka.sim.checks import BuiltInCheck, find_forbidden_loss, offsets_monotonic
from minikafka.sim.engine.sim_network import Link
from minikafka.sim.model.log_chains import BatchHashChain, Entry
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules.invariants import Violation
from minikafka.sim.rules.subjects import Problem, Subject
from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import run_scenario, warm_up_simulator
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.admin.admin_workload import AdminWorkload
from tests.trials.faults.group import GROUP_KINDS
from tests.trials.faults.quorum import QUORUM_KINDS, no_node_can_lead, restore_voters
from tests.trials.faults.transaction import TRANSACTION_KINDS
from tests.trials.histories.anomalies import AllowedAnomalies, Anomaly, find_anomalies
from tests.trials.histories.history import History, Send
from tests.trials.mutations.all_mutations import get_mutation
from tests.trials.planting import simulator_with_bug
from tests.trials.profiles import (
    PROFILES,
    Profile,
    TrialSetup,
    add_random_consumer_groups,
    add_random_memory_limits,
    add_random_transactional_clients,
    draw_fault_kinds,
    draw_trial_setup,
)
from tests.trials.rules.final_checks import check_disks_repaired, check_idle_callback_rate, check_replicas_equal
from tests.trials.workloads.client_workload import ClientWorkload
from tests.trials.workloads.group_workload import GroupWorkload
from tests.trials.workloads.transaction_workload import TransactionWorkload
from tests.trials.workloads.upkeep_workload import (
    UpkeepWorkload,
    check_retention_and_expiry_periodically,
    describe_unexpired_data,
)

CONVERGE_S = 240.0
"""Virtual seconds after the last fault within which the cluster must converge."""
ASKED_S = 10.0
"""Virtual seconds after which a requested change of voters has begun, or never will."""
SMALL_SEGMENTS = {"internal.segment.bytes": 2_000, "min.cleanable.dirty.ratio": 0.01}
EXPIRES_S = 120.0
"""Virtual seconds within which all expirable data must be gone, with the profile `upkeep`."""
SMALL_TURN_BYTES = 1
"""Bytes that a compaction reads in one turn, with the profile `upkeep`: its logs are small."""
IDLE_S = 2.0
"""Virtual seconds without client requests at the end of a trial."""


def describe_broker_with_unverified_logs(simulation: Simulation) -> str | None:
    """Return which broker may still find damage: a disk does not show a missing file."""
    model = simulation.invariants.model
    for broker in simulation.brokers if model.has_had_damage else ():
        if not broker.running:
            return f"broker {broker.id} has not started"
        for partition in model.brokers[broker.id].replicas:
            if partition.log.unverified_below:
                return f"broker {broker.id} has not verified {partition.log.name}"
    return None


async def delete_unrecoverable_log_files(simulation: Simulation) -> None:
    """Do what a broker advises for a hole without a copy: stop it, and delete the hole's files."""
    model = simulation.invariants.model
    for broker in simulation.brokers:
        if not all(host.running for host in simulation.brokers):
            return
        logs = [replica.log for replica in model.brokers[broker.id].replicas]
        logs = [log for log in logs if log.holes and not log.awaits_copy]
        if not any(_unrecoverable_offset_gaps(model, broker.id, log) for log in logs):
            continue
        await broker.stop()
        for log in logs:
            expected = model.get_or_create_partition(log)
            for hole in _unrecoverable_offset_gaps(model, broker.id, log):
                simulation.note(f"a user gives up the {hole} of {log.name}")
                expected.record_range_discarded_by_user(expected.chains[broker.id], hole.start, hole.end)
                for name in hole.files:
                    broker.disk.lose(name)
        broker.restart()


def _unrecoverable_offset_gaps(model: ClusterModel, broker: int, log: PartitionLog) -> list[Hole]:
    """Return the holes of which no other replica has any batch."""
    chains = model.get_or_create_partition(log).chains
    state = model.committed_partition_state(log.topic_id, log.partition.partition)
    if state is None or broker not in chains:
        return []
    others = [chains[replica] for replica in state.replicas if replica != broker and replica in chains]
    return [
        hole
        for hole in log.holes
        if not any(
            _replica_has_batch(other, entry)
            for entry in chains[broker].entries_between(hole.start, hole.end)
            for other in others
        )
    ]


def _replica_has_batch(chain: BatchHashChain, entry: Entry) -> bool:
    log = chain.log
    offset = entry.base_offset
    return (
        chain.entry_at(offset) == entry
        and log.log_start_offset < entry.next_offset
        and not any(hole.start <= offset < hole.end for hole in log.holes)
    )


def check_profile_and_mutation_exist(profile: str, mutate: str | None) -> None:
    """Raise ValueError for an unknown profile or planted bug."""
    if profile not in PROFILES:
        raise ValueError(f"no profile {profile!r}; there are: {', '.join(PROFILES)}")
    if mutate is not None:
        get_mutation(mutate)


def run_trial(
    seed: int,
    trace_file: str | None = None,
    *,
    seconds: float = 60.0,
    profile: str = "default",
    mutate: str | None = None,
    planted: bool = True,
    until_s: float | None = None,
    picture_file: str | None = None,
) -> Report:
    """Run the trial of one seed.

    Args:
        seconds: virtual seconds of clients and faults. The cluster then takes more time to
            converge.
        planted: False runs the trial of `mutate`, with its faults and configs, without the bug.
        picture_file: file for the HTML page of the run.
        until_s: virtual time at which to stop with `error:TimeLimit`.

    Raises:
        ValueError: see `check_profile_and_mutation_exist`.
    """
    drawn = draw_trial(seed, profile=profile, mutate=mutate)
    _import_client_libraries()
    silence_logs()
    shape = drawn.shape

    async def run_workloads_under_faults(simulation: Simulation) -> None:
        trial = Trial(simulation, drawn.profile, shape, drawn.patience_s)
        await trial.run(partial(trial.inject_faults, drawn.kinds), seconds, changes_voters=drawn.changes_voters)

    turn_bytes = SMALL_TURN_BYTES if drawn.profile.upkeep else log_cleaner.TURN_BYTES
    with patch.object(log_cleaner, "TURN_BYTES", turn_bytes), simulator_with_bug(mutate if planted else None):
        return run_scenario(
            run_workloads_under_faults,
            seed=seed,
            trace_file=trace_file,
            picture_file=picture_file,
            brokers=shape.brokers,
            topics=shape.all_topics,
            config=shape.config,
            racks=shape.racks,
            races=shape.races,
            replication_factor=shape.replication_factor,
            time_limit_s=seconds + 3 * CONVERGE_S if until_s is None else until_s,
        )


def silence_logs() -> None:
    """Hide the log messages of brokers and clients, which report each fault of a trial."""
    for name in ("aiokafka", "minikafka"):
        logging.getLogger(name).setLevel(logging.CRITICAL)


class DrawnTrial(NamedTuple):
    """The settings of a trial that its seed determines before the run.

    Args:
        kinds: the kinds of faults.
        patience_s: virtual seconds in which the cluster must converge after the faults.
    """

    profile: Profile
    kinds: tuple[Callable[..., Any], ...]
    shape: TrialSetup
    patience_s: float

    @property
    def changes_voters(self) -> bool:
        """True if the faults change the voters of the metadata quorum."""
        return any(kind in self.kinds for kind in QUORUM_KINDS)


def draw_trial(seed: int, *, profile: str = "default", mutate: str | None = None) -> DrawnTrial:
    """Return the cluster, the clients and the kinds of faults of a seed.

    Raises:
        ValueError: see `check_profile_and_mutation_exist`.
    """
    check_profile_and_mutation_exist(profile, mutate)
    mutation = get_mutation(mutate) if mutate is not None else None
    if mutation is not None and profile == "default":
        profile = mutation.profile
    chosen = PROFILES[profile]
    draws = Random(f"{seed}:trial")  # noqa: S311 - reproducible
    kinds = draw_fault_kinds(chosen, draws, mutation)
    shape = add_random_consumer_groups(chosen, seed, mutation, draw_trial_setup(chosen, draws, mutation))
    shape = add_random_transactional_clients(chosen, seed, mutation, shape)
    shape = add_random_memory_limits(chosen, seed, shape)
    patience_s = CONVERGE_S if mutation is None else mutation.patience_s or CONVERGE_S
    return DrawnTrial(chosen, kinds, shape, patience_s)


def _run_warm_up_trial() -> None:
    """Run a short trial, so that each child process inherits loaded and specialised code."""
    silence_logs()
    run_trial(0, seconds=5.0, profile="calm")


run_trial.prepare = _run_warm_up_trial  # type: ignore[attr-defined]  # for workers


def _select_client_faults(
    kinds: tuple[Callable[..., Any], ...], client_faults: tuple[Callable[..., Any], ...], *, has_clients: bool
) -> tuple[Callable[..., Any], ...]:
    """Return those of `kinds` that aim at one type of client.

    Return `client_faults` instead if there are such clients and `kinds` has no fault for them.
    """
    selected = tuple(kind for kind in kinds if kind in client_faults)
    return client_faults if has_clients and not selected else selected


def _import_client_libraries() -> None:
    # Import before the run, which replaces clocks and random numbers only in loaded modules.
    import aiokafka  # noqa: F401, PLC0415

    warm_up_simulator()


class Trial:
    """One running trial."""

    def __init__(self, simulation: Simulation, profile: Profile, shape: TrialSetup, patience_s: float) -> None:
        simulation.has_own_verdict = True
        self._simulation = simulation
        self._profile = profile
        self._shape = shape
        self._patience_s = patience_s
        self._history = History()

    async def run(
        self, inject_faults: Callable[[float], Awaitable[object]], seconds: float, *, changes_voters: bool
    ) -> None:
        """Run clients and faults, wait until the cluster has recovered, and check everything.

        Args:
            inject_faults: causes the faults until a virtual time, and repairs them.
            changes_voters: the faults change the voters of the metadata quorum.
        """
        simulation = self._simulation
        await self._configure_simulation()
        end_s = simulation.now + seconds
        workload = self._start_clients(end_s)
        groups = GroupWorkload(simulation, self._shape.topics, self._shape.groups, end_s)
        groups.start()
        transactions = TransactionWorkload(simulation, self._shape.topics, self._shape.transactions, end_s)
        transactions.start()
        upkeep = await self._start_upkeep_workload(end_s) if self._profile.upkeep else None
        admin = AdminWorkload(simulation)
        if self._profile.admin:
            admin.start(end_s)
        await inject_faults(end_s)
        for broker in simulation.brokers:
            broker.host.on_crash.append(partial(self._restart_if_halted, broker))
        if changes_voters and not await self._try_restore_voters():
            await workload.stop_consumers()
            await transactions.stop()
            groups.stop()
            return
        if simulation.invariants.model.has_had_damage:
            await self._wait_for_disk_repair()
        if self._shape.core:
            await self._check_liveness_with_one_broker_down()
        await self._wait_for_sends(workload)
        if self._profile.admin:
            await admin.finish_and_verify_after_restarts(self._patience_s)
        await self._converge_and_stop_clients(workload, groups, transactions)
        await self._check_idle_brokers_do_little_work()
        # Sessions of stopped members may expire just now, which makes coordinators write.
        await simulation.converged(self._patience_s)
        await self._wait_for_disk_repair()
        skipped = groups.find_skipped_record()
        for wrong in (
            check_replicas_equal(simulation),
            None if skipped is None else ("group-skip", skipped),
            transactions.find_violation(),
        ):
            if wrong is not None:
                raise Violation(*wrong)
        await self._run_final_checks(upkeep)

    async def _configure_simulation(self) -> None:
        """Set the limit of faults and the latency, and create `__consumer_offsets` if needed."""
        simulation = self._simulation
        simulation.down_at_once = self._shape.down_at_once
        slowest = simulation.rng.choice((0.02, 0.05, 0.1))
        simulation.network.default = Link(latency=(0.0005, slowest))
        if self._shape.compacted:
            await self._create_offsets_topic()

    async def _wait_for_sends(self, workload: ClientWorkload) -> None:
        """Wait until every send has ended (L5)."""
        try:
            async with asyncio.timeout(self._patience_s):
                await workload.wait_for_producers()
        except TimeoutError:
            text = f"sends that never end, after {self._patience_s:g} s"
            self._simulation.violated("L5", text)

    def _restart_if_halted(self, broker: BrokerHost) -> None:
        """Restart a broker that halts on disk damage from an earlier fault."""
        simulation = self._simulation
        if broker.id in simulation.hosting.halts and broker.disk.losses:
            simulation.at(simulation.now + IDLE_S, broker.restart)

    async def _wait_for_disk_repair(self) -> None:
        """Wait until the brokers have found and repaired all damage on their disks (L12).

        The trial gives up the records that no replica has, as a user would.
        """
        simulation = self._simulation
        until_s = simulation.now + self._patience_s
        while (
            problem := describe_broker_with_unverified_logs(simulation) or check_disks_repaired(simulation)
        ) is not None:
            if simulation.now > until_s:
                raise Violation("L12", f"{problem}, after {self._patience_s:g} s")
            await simulation.sleep(IDLE_S)
            await delete_unrecoverable_log_files(simulation)

    async def _start_upkeep_workload(self, end_s: float) -> UpkeepWorkload:
        """Start the clients whose data expires, and the checks of retention and expiry."""
        upkeep = UpkeepWorkload(self._simulation, end_s)
        await upkeep.start()
        self._watch = self._simulation.loop.create_task(check_retention_and_expiry_periodically(self._simulation))
        return upkeep

    async def _wait_for_data_expiry(self, upkeep: UpkeepWorkload) -> None:
        """Wait until the brokers have removed all data that can expire (L11)."""
        simulation = self._simulation
        try:
            async with asyncio.timeout(EXPIRES_S):
                await upkeep.wait_for_clients()
                while describe_unexpired_data(simulation) is not None:
                    await simulation.sleep(IDLE_S)
        except TimeoutError:
            simulation.violated("L11", f"{describe_unexpired_data(simulation)}, after {EXPIRES_S:g} idle s")
        self._watch.cancel()

    async def _converge_and_stop_clients(
        self, workload: ClientWorkload, groups: GroupWorkload, transactions: TransactionWorkload
    ) -> None:
        """Wait until the cluster, groups and transactions converge, then stop the clients."""
        await self._simulation.converged(self._patience_s)
        await self._elect_leaders_of_stranded_partitions()
        await groups.wait_until_converged(self._patience_s)
        await transactions.wait_until_converged(self._patience_s)
        await transactions.stop()
        await workload.stop_consumers()
        if self._shape.groups:
            groups.stop()
            await self._simulation.converged(self._patience_s)

    async def _elect_leaders_of_stranded_partitions(self) -> None:
        """Request an unclean election, as an operator must, wherever the ELR has only removed replicas."""
        simulation = self._simulation
        image = simulation.invariants.model.image
        assert image is not None
        for topic, index, state in all_partitions(image):
            if not state.isr and state.elr and set(state.elr).isdisjoint(state.replicas):
                await simulation.cluster.elect_leader(topic.name, index, unclean=True)
                await simulation.converged(self._patience_s)

    async def _create_offsets_topic(self) -> None:
        """Create `__consumer_offsets` with small segments, before a broker creates it."""
        count = int(str(self._shape.config["offsets.topic.num.partitions"]))
        config: dict[str, ConfigInput] = {"cleanup.policy": "compact", **SMALL_SEGMENTS}
        await self._simulation.cluster.create_topic(OFFSETS_TOPIC, partitions=count, config=config)

    def _is_producer_idempotent(self, producer_index: int) -> bool:
        """Return True if a producer is idempotent.

        Only the first producer is, and only with acks=all. With the profile `upkeep` no
        producer is idempotent, because brokers expire the state of producers.
        """
        return not (producer_index or self._profile.upkeep) and self._shape.acks[producer_index] == "all"

    def _start_clients(self, end_s: float) -> ClientWorkload:
        """Start the producers and consumers."""
        simulation = self._simulation
        profile = self._profile
        workload = ClientWorkload(simulation, self._shape.topics, self._history, end_s)
        for number, acks in enumerate(self._shape.acks):
            workload.add_producer(
                f"p{number}", acks=acks, idempotent=self._is_producer_idempotent(number), gap_s=profile.gap_s
            )
        for number in range(profile.consumers):
            workload.add_consumer(f"c{number}")
        workload.add_end_offset_poller("w0")
        if self._shape.racks:
            workload.add_rack_aware_consumer(self._shape.racks[-1])
        return workload

    async def inject_faults(self, kinds: tuple[Callable[..., Any], ...], end_s: float) -> None:
        """Cause faults until `end_s`, including some that aim at groups and transactions."""
        simulation = self._simulation
        profile = self._profile
        shape = self._shape
        others = tuple(kind for kind in kinds if kind not in (*GROUP_KINDS, *TRANSACTION_KINDS))
        groups = _select_client_faults(kinds, GROUP_KINDS, has_clients=bool(shape.groups))
        transactions = _select_client_faults(kinds, TRANSACTION_KINDS, has_clients=shape.transactions is not None)
        chaos_runs = [
            simulation.chaos(*kind_group, every=profile.every_s, until=end_s)
            for kind_group in (others, groups, transactions)
            if kind_group
        ]
        for chaos in chaos_runs:
            await chaos
        if not chaos_runs:
            await simulation.sleep(end_s - simulation.now)

    def _are_all_brokers_running(self) -> bool:
        return all(broker.running for broker in self._simulation.brokers)

    async def _try_restore_voters(self) -> bool:
        """Restore the initial voters. A live quorum must be able to do that (L1).

        Returns False if no node can be elected, as would be the case in Kafka. The trial then
        has nothing to wait for.
        """
        simulation = self._simulation
        await simulation.wait_until(self._are_all_brokers_running)
        # A change of voters may still be in transit, although its fault has ended.
        await simulation.sleep(ASKED_S)
        if await restore_voters(simulation, CONVERGE_S):
            return True
        brokers = simulation.invariants.model.brokers
        machines = [brokers[broker.id].quorum.machine for broker in simulation.brokers]
        if not no_node_can_lead(machines):
            simulation.violated("L1", f"the voters stay {simulation.cluster.voter_set}")
        simulation.note("nobody can be elected: who has the latest voters has no vote")
        return False

    async def _check_liveness_with_one_broker_down(self) -> None:
        """Kill one broker, and check that the others converge and accept writes without it."""
        simulation = self._simulation
        await simulation.wait_until(self._are_all_brokers_running)
        # The first broker may be the only voter.
        gone = simulation.brokers[simulation.rng.randrange(1, len(simulation.brokers))]
        core = [broker.id for broker in simulation.brokers if broker is not gone]
        simulation.note(f"broker {gone.id} stays down; the core is {core}")
        gone.crash("kill")
        await simulation.converged(CONVERGE_S, core)
        for topic, count in self._shape.topics.items():
            for index in range(count):
                await self._check_partition_accepts_write(topic, index, core)
        gone.restart()

    async def _check_partition_accepts_write(self, topic: str, index: int, core: Sequence[int]) -> None:
        """Write a record with acks=all, which must succeed if the core has enough replicas (L5)."""
        simulation = self._simulation
        state = simulation.cluster.describe(topic, index)
        config = self._shape.config["min.insync.replicas"]
        needed = min(int(config), len(state.replicas))
        if state.leader is None:
            return
        value = f"core-{topic}-{index}".encode()
        now_ms = int(simulation.now * 1000)
        send = self._history.record_send_start("core", topic, index, value, -1, now_ms)
        if len(state.isr & set(core)) < needed:
            await self._send_without_retry(send)
            return
        until_s = simulation.now + CONVERGE_S
        while True:
            try:
                result = await simulation.cluster.client().produce(topic, index, [value])
            except KafkaError as error:
                # The leader may change at this moment, so retry as a client would.
                if error.code not in RETRIABLE or simulation.now > until_s:
                    simulation.violated("L5", f"{state} does not take a record: {error}")
                    return
                await simulation.sleep(0.1)
                continue
            self._history.record_send_success(send, result.base_offset, int(simulation.now * 1000))
            return

    async def _send_without_retry(self, send: Send) -> None:
        """Send a record once, so that a refusal proves that no consumer may ever read it."""
        simulation = self._simulation
        history = self._history
        try:
            result = await simulation.cluster.client().produce(*send.topic_partition, [send.value])
        except KafkaError as error:
            if error.code == ErrorCode.NOT_ENOUGH_REPLICAS:
                history.record_send_failure(send, int(simulation.now * 1000))
            else:
                history.record_unknown_send_outcome(send, int(simulation.now * 1000))
        else:
            history.record_send_success(send, result.base_offset, int(simulation.now * 1000))

    async def _check_idle_brokers_do_little_work(self) -> None:
        """Send no requests for a while, and check that the brokers do little work (L9)."""
        loop = self._simulation.loop
        before = loop.steps
        await self._simulation.sleep(IDLE_S)
        wrong = check_idle_callback_rate(self._simulation, loop.steps - before, IDLE_S)
        if wrong is not None:
            raise Violation("L9", wrong)

    async def _run_final_checks(self, upkeep: UpkeepWorkload | None) -> None:
        """Check the logs, then the history of the clients, then the expiry of old data."""

        @BuiltInCheck
        def no_acked_lost(simulation: Simulation) -> Problem | None:
            """Accept the losses that a profile permits. A violation gets this function's name."""
            return find_forbidden_loss(simulation)

        brokers_of(self._simulation.cluster).clients.guard.require_intact()
        self._simulation.check(no_acked_lost, offsets_monotonic)
        self._check_client_history_for_anomalies()
        if upkeep is not None:
            await self._wait_for_data_expiry(upkeep)

    def _check_client_history_for_anomalies(self) -> None:
        simulation = self._simulation
        history = self._history
        for topic, count in self._shape.topics.items():
            for partition in range(count):
                records = simulation.cluster.records(topic, partition)
                pairs = [(record.offset, record.value or b"") for record in records]
                history.final[topic, partition] = pairs
        # The other producers retry without sequence numbers, with several requests in flight.
        idempotent = frozenset(
            f"p{number}" for number in range(len(self._shape.acks)) if self._is_producer_idempotent(number)
        )
        if any(partition.expired_producers for partition in simulation.invariants.model.partitions.values()):
            idempotent = frozenset()  # a replica has loaded its producers while its clock was a year ahead
        rules = AllowedAnomalies(duplicates_allowed=True, reorder_allowed=True, idempotent=idempotent)
        anomalies = find_anomalies(history, rules)
        if anomalies and simulation.invariants.model.may_have_lost:
            anomalies = self._unexplained_anomalies(anomalies, rules)
        if anomalies:
            first = anomalies[0]
            topic_partition = None if first.topic_partition is None else TopicPartition(*first.topic_partition)
            raise Violation(first.name, first.text, Subject(topic_partition, first.offset))

    def _unexplained_anomalies(self, anomalies: Sequence[Anomaly], rules: AllowedAnomalies) -> list[Anomaly]:
        """Return the anomalies that no permitted loss in their own partition explains."""
        model = self._simulation.invariants.model
        lossy = {partition.name for partition in model.partitions.values() if partition.may_have_lost}
        always = find_anomalies(self._history, replace(rules, loss_allowed=True))
        return [
            anomaly
            for anomaly in anomalies
            if anomaly in always
            or (
                anomaly.topic_partition is not None
                and f"{anomaly.topic_partition[0]}-{anomaly.topic_partition[1]}" not in lossy
            )
        ]
