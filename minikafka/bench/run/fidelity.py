"""Gives the brokers of an experiment Kafka's behaviour, and names the differences that remain.

The names are those of docs/divergence.md. Pure.
"""

from collections.abc import Iterator

from minikafka.bench.clients.client_configs import is_transactional
from minikafka.bench.experiment import ClusterPlan, Experiment
from minikafka.bench.results import ExperimentRow, Explanation, FaultSpan, note
from minikafka.bench.run.connectivity import InjectedFault
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.cluster.timing.fast_defaults import configs_needed_by, faster_timing_defaults
from minikafka.core.base.release_rules import NEWEST_RULES, ReleaseRules
from minikafka.core.base.words import format_list
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.own import SHORTCUTS
from minikafka.core.config.unused import configs_without_effect
from minikafka.core.config.values import NEWEST_RELEASE, BrokerConfig
from minikafka.core.wire.releases import normalize_kafka_version

_Differences = Iterator[tuple[str, str]]
"""The name of each difference, and a clause that says how the run has met it."""


def broker_configs(plan: ClusterPlan) -> dict[str, ConfigInput]:
    """Return the configs with which the brokers start; all others have Kafka's defaults."""
    if plan.defaults == "minikafka":
        return {SHORTCUTS: True, **faster_timing_defaults(plan.config), **plan.config}
    needed = {} if plan.defaults == "kafka" else configs_needed_by(plan.config)
    return {SHORTCUTS: False, **needed, **plan.config}


def parsed_broker_config(plan: ClusterPlan) -> BrokerConfig:
    """Return the config of the first broker, with the rules of the emulated release."""
    release = normalize_kafka_version(plan.version or NEWEST_RELEASE)
    return BrokerConfig.parse(1, broker_configs(plan), release)


def rules_of(plan: ClusterPlan) -> ReleaseRules:
    """Return the rules of the emulated release; those of the newest for a user's own cluster."""
    return NEWEST_RULES if plan.bootstrap_servers else parsed_broker_config(plan).rules


def describe_differences(experiment: Experiment, row: ExperimentRow, history: FaultHistory) -> list[Explanation]:
    """Return a note for each known difference from Apache Kafka that a run has met."""
    plan = experiment.cluster
    if plan.bootstrap_servers is not None:
        return []
    config = parsed_broker_config(plan)
    met = dict(_differences_of_settings(experiment, config))
    met.update(_differences_of_steps(experiment, config, history))
    met.update(_differences_of_faults(row, history))
    return [
        note("difference", name, text=f"Apache Kafka can differ here ({name}): {how}.") for name, how in met.items()
    ]


def _differences_of_settings(experiment: Experiment, config: BrokerConfig) -> _Differences:
    plan = experiment.cluster
    if config.shortcuts_enable:
        yield "shortcuts", f"with {SHORTCUTS}=true, the brokers skip some of Kafka's waits"
    if unused := configs_without_effect(plan.config):
        yield "configs-without-effect", f"minikafka ignores {format_list(unused)}"
    if config.release < "4.0" and experiment.faults:
        how = f"the quorum, the coordinators and most rules of broker sessions are those of {NEWEST_RELEASE}"
        if not config.rules.obeys_unclean_config:
            how += (
                f", and {config.release} ignores unclean.leader.election.enable with KRaft, "
                "as this run did, but not with ZooKeeper"
            )
        yield "older-releases", how
    factors = ["offsets.topic.replication.factor"] if experiment.consumers else []
    if any(map(is_transactional, (*experiment.producers, *experiment.consumers))):
        factors.append("transaction.state.log.replication.factor")
    lowered = [name for name in factors if name not in plan.config and config.get_int(name) > plan.brokers]
    if lowered:
        how = f"it has no coordinator until you lower {format_list(lowered)} to {plan.brokers}"
        yield "internal-topic-replicas", how


def _differences_of_steps(experiment: Experiment, config: BrokerConfig, history: FaultHistory) -> _Differences:
    for injected in history.faults:
        effect = injected.effect
        if effect.quota is not None and effect.quota.request_percentage is not None:
            yield "client-quotas", "it counts more of its work towards request_percentage"
        if effect.is_frozen and injected.span.brokers and experiment.has_commands:
            how = "if your program uses Java transactions, a frozen coordinator ends it more often"
            yield "verifications-at-once", how
    delay_s = max([*experiment.cluster.latency_bounds_s, *(each.effect.delay_s for each in history.faults)])
    if config.broker_session_grace_ms and 2_000 * delay_s > config.broker_heartbeat_interval_ms:
        yield "short-heartbeats", "it fences a broker whose round trip to the controller exceeds the heartbeat interval"


def _differences_of_faults(row: ExperimentRow, history: FaultHistory) -> _Differences:
    for injected in history.faults:
        fault = injected.span
        effect = injected.effect
        for broker in fault.brokers:
            if effect.is_orderly and broker not in row.controllers and _lacks_controller(broker, injected, history):
                how = f"without a controller, broker {broker} would take up to five minutes to stop"
                yield "shutdown-without-controller", how
            elif effect.wipes and _leads_without_catching_up(broker, fault, row):
                how = f"it may elect broker {broker} later, because that broker has a new disk"
                yield "empty-disk-elected", how
            elif effect.is_frozen and _has_lost_records_during(fault, row):
                how = "a race decides how many waiting writes a resumed leader acknowledges"
                yield "waking-broker", how


def _lacks_controller(broker: int, stop: InjectedFault, history: FaultHistory) -> bool:
    """Return True if other faults kept a broker from every controller when it began to stop."""
    at_s = stop.span.at_s
    links = history.with_only(at_s, (each for each in history.active_at(at_s) if each is not stop))
    return bool(links.voters) and all(links.fault_separating(broker, voter) for voter in links.possible_controllers())


def _leads_without_catching_up(broker: int, fault: FaultSpan, row: ExperimentRow) -> bool:
    """Return True if a broker was elected after a fault, without having followed another leader."""
    first_isrs: dict[str, list[int]] = {}
    for change in row.roles:
        if change.at_s >= fault.at_s and change.leader is not None and broker in change.isr:
            first_isrs.setdefault(change.of, change.isr)
    return [broker] in first_isrs.values()


def _has_lost_records_during(fault: FaultSpan, row: ExperimentRow) -> bool:
    return any(harm.kind == "lost" and _overlaps(fault, harm.from_s, harm.to_s) for harm in row.harms)


def _overlaps(fault: FaultSpan, from_s: float, to_s: float) -> bool:
    return fault.at_s <= to_s and (fault.ended_s is None or from_s < fault.ended_s)
