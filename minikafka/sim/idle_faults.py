"""Fails a scenario with a fault that never acted, for example because it has a misspelt topic or host."""

from collections.abc import Iterator
from contextlib import suppress

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.faults.request_faults import IS_RANDOM_FAULT
from minikafka.cluster.internals import lasting_faults_of, metadata_image_of
from minikafka.core.base.errors import KafkaError
from minikafka.faults import CreateTopic, Fault, LinkFault
from minikafka.sim.engine.sim_errors import IdleFault
from minikafka.sim.engine.sim_network import SimNetwork
from minikafka.sim.model.partition_model import ClusterModel


class IdleFaults:
    """Notes what the faults of one run name. Only the end of the run shows that a name was wrong."""

    def __init__(self, cluster: AsyncCluster, network: SimNetwork, model: ClusterModel) -> None:
        self._cluster = cluster
        self._network = network
        self._model = model
        self._by_host: dict[str, Fault] = {}
        self._by_topic: dict[str, Fault] = {}
        self._topics: dict[str, None] = {}
        self._late_chaos: str | None = None

    def on_fault(self, fault: Fault) -> None:
        """Note a fault that takes place. That of a link can name hosts which the scenario has not chosen."""
        if isinstance(fault, CreateTopic):
            self._topics[fault.topic] = None
        if not isinstance(fault, LinkFault) and not IS_RANDOM_FAULT.get():
            for name in fault.endpoints:
                if isinstance(name, str):
                    self._by_host.setdefault(name, fault)

    def on_impossible_fault(self, fault: Fault | None) -> None:
        """Note a scheduled fault that the state of the cluster has not allowed; None stands for a function."""
        if fault is not None and (topic := getattr(fault, "topic", None)) is not None:
            self._note_topics()
            self._by_topic.setdefault(topic, fault)

    def on_chaos(self, now_s: float, pause_s_min: float, until_s: float) -> None:
        """Note a call of `chaos` with kinds of faults."""
        if now_s + pause_s_min >= until_s and self._late_chaos is None:
            self._late_chaos = (
                f"chaos(until={until_s:g}) at second {now_s:.3f} ended before its first fault, because "
                "until counts from the start of the run. Give a later time, such as until=s.now + 30"
            )

    def raise_for_idle_fault(self) -> None:
        """Raise `IdleFault` if a fault has never acted."""
        for problem in self._problems():
            raise IdleFault(problem)

    def _problems(self) -> Iterator[str]:
        yield from (fault.explain_unfired() for fault in lasting_faults_of(self._cluster).unfired())
        if self._late_chaos is not None:
            yield self._late_chaos
        network = self._network
        for name, fault in network.missing_hosts.items():
            hosts = ", ".join(host for host in network.hosts if host not in network.missing_hosts)
            yield (
                f"the fault {fault.name} names the host {name!r}, which never existed. Correct the name, or "
                f"create the host with s.host({name!r}). The hosts are {hosts}"
            )
        used = [host.name for host in network.hosts.values() if host.was_used or host is network.loop.driver.host]
        for name, fault in self._by_host.items():
            if name not in used:
                yield (
                    f"the fault {fault.name} names the host {name!r}, which never ran anything. Correct the name, or "
                    f"start your program with s.host({name!r}).start(...). The hosts in use are {', '.join(used)}"
                )
        if self._by_topic:
            self._note_topics()
        for name, fault in self._by_topic.items():
            if name not in self._topics:
                topics = ", ".join(topic for topic in self._topics if not topic.startswith("__")) or "none"
                yield (
                    f"the fault {fault.name} names the topic {name!r}, which never existed. Correct the name, or "
                    f"create the topic. The topics are: {topics}"
                )

    def _note_topics(self) -> None:
        # The model also has the partitions of deleted topics.
        partitions = self._model.partitions.values()
        self._topics |= dict.fromkeys(partition.name.rpartition("-")[0] for partition in partitions)
        with suppress(KafkaError):  # no broker is running
            self._topics |= dict.fromkeys(metadata_image_of(self._cluster).topics)
