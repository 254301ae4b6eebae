"""Incidents that can lose records, for a cluster in the simulator or on sockets."""

import asyncio
from contextlib import suppress

from minikafka import KafkaError
from minikafka.cluster.internals import admin_of, brokers_of
from tests.judges.losses.plans import TOPIC

REFUSALS = (KafkaError, TimeoutError, RuntimeError)


class Incidents:
    """Causes the faults. Durations are multiples of the brokers' session timeout.

    Args:
        files: reads and edits the files of a broker; None if the cluster has none.
        before_deletion: called before and after records are deleted on purpose.
    """

    def __init__(self, cluster, draws, session_s, files, before_deletion):
        self.cluster = cluster
        self.draws = draws
        self.session_s = session_s
        self.files = files
        self.before_deletion = before_deletion

    async def cause_one(self):
        kinds = [self.lose_leader, self.lose_leader, self.cut_off_leader, self.lose_all, self.move, self.delete]
        if self.files is not None:
            kinds += [self.damage_every_copy, self.damage_every_copy]
        with suppress(*REFUSALS):
            await self.draws.choice(kinds)()

    async def pass_time(self, least, most):
        await asyncio.sleep(self.session_s * self.draws.uniform(least, most))

    def replicas(self):
        """Return the replicas, with the leader first."""
        state = self.cluster.describe(TOPIC, 0)
        return sorted(state.replicas, key=lambda broker: broker != state.leader)

    def is_up(self, broker):
        return broker in brokers_of(self.cluster).nodes

    async def take_down(self, broker, how=None):
        if not self.is_up(broker):
            return
        how = how or self.draws.choice(("stop", "kill", "kill", "power", "power", "wipe", "damage"))
        if how in ("stop", "damage") and self.draws.random() < 0.8:
            await self.cluster.stop(broker)
        else:
            await self.cluster.crash(broker, "power" if how == "power" else "kill")
        if how == "wipe":
            self.cluster.replace_disk(broker)
        elif how == "damage" and self.files is not None:
            self.damage(broker, self.draws.random(), self.draws.choice(("flip", "cut", "lose")))

    def damage(self, broker, share, how):
        names = [name for name in self.files.names(broker) if name.endswith(".log") and self.files.read(broker, name)]
        if names:
            name = names[int(share * len(names))]
            position = int(share * len(self.files.read(broker, name)))
            self.files.damage(broker, name, how, position)

    async def bring_back(self, *brokers):
        for broker in brokers:
            if not self.is_up(broker):
                with suppress(*REFUSALS):
                    await self.cluster.restart(broker)

    async def elect_if_leaderless(self):
        with suppress(*REFUSALS):
            if self.cluster.leader(TOPIC, 0) is None:
                await self.cluster.elect_leader(TOPIC, 0, unclean=True)

    async def lose_leader(self):
        """The leader fails, perhaps after it has been alone for a while."""
        leader, *followers = self.replicas()
        absent = self.draws.sample(followers, self.draws.randint(0, len(followers)))
        if absent and self.draws.random() < 0.4:
            self.cluster.network.partition(leader, absent)
        else:
            for follower in absent:
                await self.take_down(follower)
        await self.pass_time(0.1, 2.5)
        await self.take_down(leader)
        self.cluster.network.heal()
        await self.bring_back(*absent, *([leader] if self.draws.random() < 0.3 or not followers else []))
        await self.pass_time(1.2, 2)
        await self.elect_if_leaderless()

    async def cut_off_leader(self):
        """Clients still reach a leader that the controller replaces."""
        leader, *followers = self.replicas()
        if self.draws.random() < 0.4:
            for follower in followers:
                await self.take_down(follower, "stop")
            await self.pass_time(0.2, 0.5)
        self.cluster.isolate(leader)
        await self.bring_back(*followers)
        await self.pass_time(1.2, 2)
        await self.elect_if_leaderless()
        await self.pass_time(0.2, 1)

    async def lose_all(self):
        replicas = self.replicas()
        for broker in replicas:
            await self.take_down(broker)
        self.draws.shuffle(replicas)
        for broker in replicas:
            await self.pass_time(0, 0.7)
            await self.bring_back(broker)
            if self.draws.random() < 0.3:
                await self.elect_if_leaderless()

    async def damage_every_copy(self):
        """No replica can fill the hole, and the user may give it up."""
        replicas = self.replicas()
        for broker in replicas:
            await self.take_down(broker, "stop")
        share, how = self.draws.random(), self.draws.choice(("flip", "flip", "cut", "lose"))
        for broker in replicas:
            self.damage(broker, share, how)
        await self.bring_back(*replicas)
        await self.pass_time(1, 2)
        if self.draws.random() < 0.7:
            await self.give_up_holes()

    async def give_up_holes(self):
        for broker in self.replicas():
            if holes := [name for name in self.files.names(broker) if name.endswith(".damaged")]:
                await self.take_down(broker, "stop")
                for name in set(holes).intersection(self.files.names(broker)):
                    self.files.damage(broker, name, "lose", 0)
                await self.bring_back(broker)

    async def move(self):
        count = len(self.replicas())
        target = self.draws.sample(list(self.cluster.brokers), min(count, len(self.cluster.brokers)))
        await self.cluster.reassign(TOPIC, 0, target, timeout=self.session_s)

    async def delete(self):
        self.before_deletion()
        try:
            await admin_of(self.cluster).delete_all_records(TOPIC)
        finally:
            self.before_deletion()


class SimulatedFiles:
    def __init__(self, simulation):
        self.simulation = simulation

    def names(self, broker):
        return self.simulation.broker(broker).disk.list(f"{TOPIC}-0/")

    def read(self, broker, name):
        return self.simulation.broker(broker).disk.content(name)

    def damage(self, broker, name, how, position):
        disk = self.simulation.broker(broker).disk
        if how == "flip":
            disk.rot(name, position, 3)
        elif how == "cut":
            disk.cut(name, position)
        else:
            disk.lose(name)
        self.simulation.invariants.model.on_disk_damaged(broker)


class RealFiles:
    def __init__(self, folder, verdict):
        self.verdict = verdict
        self.folder = folder

    def names(self, broker):
        return sorted(f"{TOPIC}-0/{path.name}" for path in self.folder.glob(f"broker-{broker}/{TOPIC}-0/*"))

    def read(self, broker, name):
        return (self.folder / f"broker-{broker}" / name).read_bytes()

    def damage(self, broker, name, how, position):
        path = self.folder / f"broker-{broker}" / name
        data = bytearray(path.read_bytes())
        self.verdict.may_lack_content = True
        if how == "flip":
            data[position] ^= 8
            path.write_bytes(data)
        elif how == "cut":
            path.write_bytes(data[:position])
        else:
            path.unlink()
