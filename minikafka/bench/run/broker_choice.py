"""Finds the brokers that words such as "leader of orders-0" mean at this moment."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from random import Random

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.fault_kinds import BrokerRole, broker_role
from minikafka.bench.run.cluster_watch import ClusterWatch
from minikafka.core.base.ids import TopicPartition


async def chosen_endpoints(
    watch: ClusterWatch,
    names: Sequence[int | str],
    draws: Random,
    taken: Collection[object] = (),
    *,
    single: bool = False,
) -> list[int | str]:
    """Return broker ids and client ids. If a role has no broker, wait for one.

    Args:
        taken: the endpoints that "others" leaves out.
        single: "not controller" means one such broker, not all of them.

    Raises:
        ExperimentFailed: a broker does not exist, or a role got no broker.
    """
    found: list[int | str] = []
    for name in names:
        role = broker_role(name) if isinstance(name, str) else None
        if isinstance(name, int) and name not in watch.brokers:
            raise ExperimentFailed(
                f"there is no broker {name}: the ids are {sorted(watch.brokers)}"
            )
        if role is None:
            found.append(name)
        elif role.role == "coordinator of":
            found.append(await watch.coordinator(role.of))
        else:

            async def ask(*_: object, role: BrokerRole = role) -> list[int] | None:
                return _brokers(watch, role, draws, taken) or None

            brokers = await watch.attempt(ask, f"the wait for a broker that is {name!r}")
            found += brokers[:1] if single and role.role == "not controller" else brokers
    return list(dict.fromkeys(found))


def _brokers(
    watch: ClusterWatch, role: BrokerRole, draws: Random, taken: Collection[object]
) -> list[int]:
    everyone = sorted(watch.brokers)
    controller = watch.controller
    sound = sorted(watch.sound())
    if role.role == "controller":
        return [each for each in sound if each == controller]
    if role.role == "not controller":
        leaders = {each.leader for each in watch.partitions.values()}
        others = [each for each in sound if controller not in (each, None)]
        return sorted(others, key=lambda each: each not in leaders)
    if role.role == "rack":
        racks = {each: watch.brokers[each].rack for each in everyone}
        if role.of not in racks.values():
            raise ExperimentFailed(f"no broker is in the rack {role.of!r}")
        return [each for each in everyone if racks[each] == role.of]
    if role.role in ("others", "each", "all"):
        return [each for each in everyone if each not in taken or role.role == "all"]
    if role.role == "random":
        return draws.sample(sound, min(1, len(sound)))
    return _replicas(watch, role, sound)


def _replicas(watch: ClusterWatch, role: BrokerRole, sound: Collection[int]) -> list[int]:
    topic, _, number = role.of.rpartition("-")
    state = watch.partitions[TopicPartition(topic, int(number))]
    if state.leader < 0 or state.leader in watch.down:
        return []
    if role.role == "leader of":
        return [state.leader]
    followers = [each for each in state.replicas if each != state.leader]
    if role.role == "followers of":
        return followers
    return sorted(
        (each for each in followers if each in sound), key=lambda each: each == watch.controller
    )[:1]
