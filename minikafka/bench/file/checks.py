"""Checks what the types of a file's values do not show, and fills in names and defaults."""

from collections.abc import Mapping
from typing import Any

from minikafka.bench.clients.client_configs import (
    CommitPolicy,
    check_client_library_installed,
    initial_member_client_ids,
    partition_for_each_key,
)
from minikafka.bench.experiment import NOT_VIRTUAL, ClientPlan, ClusterPlan, ConsumerPlan, Experiment, ProducerPlan
from minikafka.bench.figures import check_metric_is_measured, parse_expect_comparisons
from minikafka.bench.file.client_setting_checks import check_client_settings
from minikafka.bench.file.config_checks import check_broker_configs, check_topic_configs
from minikafka.bench.file.fault_checks import check_faults
from minikafka.bench.file.tables import BadValue, KeyPath, attribute_errors_to, spelling_hint
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.core.base.placeholders import reject_unknown_placeholders

CLIENTS_MAX = 200
_PLACEHOLDERS = ("address", "addresses", "host", "port", "registry", "dir", "name", "free_port")
_NOT_PROCESSES = ("racks", "voters", "version", "security", "schema_registry", "latency")


class NeedsAiokafka(BadValue):
    """A client cannot run in virtual time. The fix depends on the other rows of the sweep."""


def check_experiment(experiment: Experiment, aliases: Mapping[str, Any], *, is_virtual: bool) -> None:
    """Raise `BadValue` if the experiment cannot run, or if a value would have no effect."""
    _check_cluster(experiment, is_virtual)
    check_broker_configs(experiment.cluster)
    _check_topics(experiment)
    if not experiment.producers and not experiment.consumers:
        raise BadValue((), "the experiment has no load: add [[producers]] or [[consumers]]")
    names: list[str] = []
    for index, producer in enumerate(experiment.producers):
        producer.name = producer.name or f"producer-{index + 1}"
        _check_client(experiment, producer, ("producers", index), is_virtual)
        _add_unique_client_ids(names, [producer.name], ("producers", index))
    for index, consumer in enumerate(experiment.consumers):
        _check_consumer(consumer, ("consumers", index))
        _check_client(experiment, consumer, ("consumers", index), is_virtual)
        _check_output_topic(experiment, consumer, ("consumers", index, "writes_to"))
        _add_unique_client_ids(names, initial_member_client_ids(consumer), ("consumers", index))
    check_client_settings(experiment, is_virtual=is_virtual)
    for index, producer in enumerate(experiment.producers):
        _check_producer(experiment, producer, ("producers", index))
    check_faults(experiment, aliases, names, is_virtual)
    if experiment.seconds is not None and experiment.warm_up >= experiment.seconds:
        raise BadValue(("warm_up",), "warm_up must be shorter than seconds")
    for title, figure in experiment.figures.items():
        with attribute_errors_to(("figures", title)):
            check_metric_is_measured(figure, experiment)
    for figure, bound in experiment.expect.items():
        with attribute_errors_to(("expect", figure)):
            parse_expect_comparisons(bound)
            check_metric_is_measured(figure, experiment)


def _check_cluster(experiment: Experiment, is_virtual: bool) -> None:
    cluster = experiment.cluster
    for name in NOT_VIRTUAL if is_virtual else ():
        if getattr(cluster, name):
            raise BadValue(("cluster", name), f"{name} needs sockets: run without --virtual")
    for name in (*_NOT_PROCESSES, "bootstrap_servers") if cluster.processes else ():
        if getattr(cluster, name):
            raise BadValue(("cluster", name), f"{name} does not work with processes = true")
    if cluster.latency_bounds_s[0] > cluster.latency_bounds_s[1]:
        raise BadValue(("cluster", "latency"), "latency has its bounds in the wrong order: put the lower one first")
    if cluster.controllers and cluster.voters:
        raise BadValue(("cluster", "controllers"), "give voters or controllers, not both")
    if cluster.bootstrap_servers is not None:
        _check_running_cluster(cluster, cluster.bootstrap_servers)
    elif cluster.racks is not None and len(cluster.racks) != cluster.brokers:
        raise BadValue(("cluster", "racks"), f"racks needs {cluster.brokers} names, one for each broker")


def _check_running_cluster(cluster: ClusterPlan, bootstrap_servers: str) -> None:
    with attribute_errors_to(("cluster", "bootstrap_servers")):
        parse_bootstrap_servers(bootstrap_servers)
    if cluster.latency:
        raise BadValue(("cluster", "latency"), "a run cannot delay the links of a running cluster: remove latency")
    if cluster.schema_registry:
        message = "a running cluster gets no registry: put the address of yours into env"
        raise BadValue(("cluster", "schema_registry"), message)


def _check_topics(experiment: Experiment) -> None:
    cluster = experiment.cluster
    for topic, plan in experiment.topics.items():
        factor = plan.replication_factor or 1
        if cluster.bootstrap_servers is None and factor > cluster.brokers:
            message = f"replication_factor must be at most {cluster.brokers}, the number of brokers"
            raise BadValue(("topics", topic, "replication_factor"), message)
        check_topic_configs(plan.config, ("topics", topic, "config"))


def _check_client(experiment: Experiment, plan: ClientPlan, path: KeyPath, is_virtual: bool) -> None:
    if plan.topic not in experiment.topics:
        hint = spelling_hint(plan.topic, experiment.topics) or f"; add the line [topics.{plan.topic}]"
        raise BadValue((*path, "topic"), f"the file has no topic {plan.topic!r}{hint}")
    if plan.stop is not None and plan.stop <= plan.start:
        raise BadValue((*path, "stop"), "stop must be later than start")
    if experiment.seconds is not None and plan.start >= experiment.seconds:
        raise BadValue((*path, "start"), f"start must be before the end, {experiment.seconds:g} s")
    if is_virtual and plan.command:
        raise BadValue((*path, "command"), "a command needs sockets: run without --virtual")
    if is_virtual and plan.client != "aiokafka":
        raise NeedsAiokafka((*path, "client"), "only aiokafka runs in virtual time")
    _check_client_command_or_library(experiment, plan, path)


def _check_client_command_or_library(experiment: Experiment, plan: ClientPlan, path: KeyPath) -> None:
    for key, texts in (("command", plan.command), ("env", plan.env.values())):
        for text in texts:
            with attribute_errors_to((*path, key)):
                reject_unknown_placeholders(text, key, has_own_braces=key == "command", known=_PLACEHOLDERS)
                if "{registry}" in text and not experiment.cluster.schema_registry:
                    raise ValueError("{registry} needs schema_registry = true in [cluster]")
    if not plan.command:
        with attribute_errors_to((*path, "client")):
            check_client_library_installed(plan.client)


def _check_producer(experiment: Experiment, plan: ProducerPlan, path: KeyPath) -> None:
    count = experiment.topics[plan.topic].partitions
    if any(partition >= count for partition in plan.partitions):
        raise BadValue((*path, "partitions"), f"{plan.topic} has the partitions 0 to {count - 1}")
    if plan.partitioner is not None and plan.partitions:
        raise BadValue((*path, "partitioner"), "the client decides on the partitions: remove partitioner or partitions")
    if plan.keys is not None:
        with attribute_errors_to((*path, "keys")):
            if plan.partitions:
                raise ValueError("the keys decide on the partitions: remove keys or partitions")
            policy = experiment.cluster.config.get("log.cleanup.policy", "")
            policy = experiment.topics[plan.topic].config.get("cleanup.policy", policy)
            if "compact" in str(policy):
                raise ValueError("a compacted record would count as lost: remove keys")
            if plan.partitioner is None:
                plan.partitions = partition_for_each_key(plan, count)
    plan.partitions = plan.partitions or list(range(count))


def _check_output_topic(experiment: Experiment, plan: ConsumerPlan, path: KeyPath) -> None:
    """Require a dedicated topic, because a result reuses its record's partition and id."""
    topics = experiment.topics
    name = plan.writes_to
    if name is None:
        return
    if name not in topics:
        raise BadValue(path, f"the file has no topic {name!r}; add the line [topics.{name}]")
    if topics[name].partitions != topics[plan.topic].partitions:
        raise BadValue(path, f"{name} needs as many partitions as {plan.topic}")
    sources = {(consumer.group, consumer.topic) for consumer in experiment.consumers if consumer.writes_to == name}
    written = [plan.topic, *(producer.topic for producer in experiment.producers)]
    if len(sources) > 1 or topics[name].records or name in written:
        raise BadValue(path, f"{name} gets other records, too: give {plan.group} a topic of its own")


def _check_consumer(plan: ConsumerPlan, path: KeyPath) -> None:
    if not plan.group:
        raise BadValue(path, 'this entry of consumers needs a line group = "…"')
    plan.name = plan.name or plan.group
    with attribute_errors_to((*path, "commit")):
        CommitPolicy.parse(plan.commit)


def _add_unique_client_ids(names: list[str], new_ids: list[str], path: KeyPath) -> None:
    for name in new_ids:
        if name in names:
            raise BadValue(path, f'two clients have the id {name!r}: add a line name = "…"')
        names.append(name)
    if len(names) > CLIENTS_MAX:
        raise BadValue(path, f"an experiment can have at most {CLIENTS_MAX} clients")
