"""Finds the brokers that words such as "leader of orders-0" mean at this moment."""

from collections.abc import Collection, Sequence
from random import Random

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.fault_kinds import BrokerRole, parse_broker_role
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.core.base.ids import TopicPartition


async def resolve_endpoints(
    monitor: ClusterMonitor,
    names: Sequence[int | str],
    rng: Random,
    excluded_endpoints: Collection[object] = (),
    *,
    only_one_broker: bool = False,
) -> list[int | str]:
    """Return broker ids and client ids. If a role has no broker, wait for one.

    Args:
        excluded_endpoints: the endpoints that "others" leaves out.
        only_one_broker: "not controller" means one such broker, not all of them.

    Raises:
        ExperimentFailed: a broker does not exist, or a role got no broker.
    """
    endpoints: list[int | str] = []
    for name in names:
        role = parse_broker_role(name) if isinstance(name, str) else None
        if isinstance(name, int) and name not in monitor.node_ids:
            raise ExperimentFailed(f"there is no broker {name}: the ids are {monitor.node_ids}")
        if role is None:
            endpoints.append(name)
        elif role.role == "coordinator of":
            endpoints.append(await monitor.wait_for_coordinator(role.of))
        elif role.role == "transaction coordinator of":
            endpoints.append(await monitor.wait_for_coordinator(role.of, is_transactional=True))
        else:

            async def find_brokers(*_: object, role: BrokerRole = role) -> list[int] | None:
                return _brokers_with_role(monitor, role, rng, excluded_endpoints) or None

            brokers = await monitor.retry_on_healthy_broker(find_brokers, f"the wait for a broker that is {name!r}")
            endpoints += brokers[:1] if only_one_broker and role.role == "not controller" else brokers
    return list(dict.fromkeys(endpoints))


def _brokers_with_role(
    monitor: ClusterMonitor, role: BrokerRole, rng: Random, excluded_endpoints: Collection[object]
) -> list[int]:
    all_brokers = sorted(monitor.brokers)
    controller = monitor.controller
    healthy = sorted(monitor.healthy_brokers())
    if role.role == "controller":
        return [] if controller is None or controller in monitor.struck else [controller]
    if role.role == "not controller":
        leaders = {state.leader for state in monitor.partitions.values()}
        others = [broker for broker in healthy if controller not in (broker, None)]
        return sorted(others, key=lambda broker: broker not in leaders)
    if role.role == "rack":
        racks = {broker: monitor.brokers[broker].rack for broker in all_brokers}
        if role.of not in racks.values():
            raise ExperimentFailed(f"no broker is in the rack {role.of!r}")
        return [broker for broker in all_brokers if racks[broker] == role.of]
    if role.role == "all":
        return all_brokers
    if role.role in ("others", "each"):
        # As the other side of a link, "others" includes the dedicated controllers.
        nodes = monitor.node_ids if role.role == "others" and excluded_endpoints else all_brokers
        return [node for node in nodes if node not in excluded_endpoints]
    if role.role == "random":
        return rng.sample(healthy, min(1, len(healthy)))
    return _replicas_with_role(monitor, role, healthy)


def _replicas_with_role(monitor: ClusterMonitor, role: BrokerRole, healthy: Collection[int]) -> list[int]:
    topic, _, number = role.of.rpartition("-")
    state = monitor.partitions[TopicPartition(topic, int(number))]
    if state.leader < 0 or state.leader in monitor.down:
        return []
    if role.role == "leader of":
        return [state.leader]
    followers = [broker for broker in state.replicas if broker != state.leader]
    if role.role == "followers of":
        return followers
    return sorted(
        (broker for broker in followers if broker in healthy), key=lambda broker: broker == monitor.controller
    )[:1]
