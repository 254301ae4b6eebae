"""Plays one seed on a folder that is closed and opened again. The judge only writes, reads and asks."""

import asyncio
import shutil
import tempfile
from collections import Counter
from itertools import count
from pathlib import Path
from random import Random

from aiokafka import AIOKafkaProducer

from minikafka import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.losses.loss_file import keep_list_for_next_start
from tests.judges.losses.plans import TOPIC
from tests.judges.losses.runs import Outcome

RUNS = 4
BROKERS = (1, 2)
CONFIG = {
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 2,
}


class FolderStory:
    """The account of all runs of one folder.

    Attributes:
        owed: the offset of each acknowledged value that no earlier list has accounted for.
    """

    def __init__(self, seed, folder):
        self.draws = Random(f"folder {seed}")
        self.folder = folder
        self.owed = {}
        self.problems = []
        self.counts = Counter()
        self.steps = []
        self._values = (b"value %d" % number for number in count())
        self._committed = set()
        self._may_lack_content = False

    async def play(self):
        draws = self.draws
        factor = draws.choice((1, 2, 2, 2))
        config = {"unclean.leader.election.enable": draws.random() < 0.5}
        topics = {TOPIC: {"replication_factor": factor, "config": config}}
        for run in range(RUNS):
            async with AsyncCluster(2, CONFIG, controllers=1, data=self.folder, topics=topics) as cluster:
                await cluster.wait_for_leader(TOPIC)
                gone = self.judge(cluster)
                if run == RUNS - 1:
                    return
                await self.write(cluster, "all")
                ending = draws.choice((self.end_cleanly, self.cut_power, self.fail_lone_leader, self.fail_after_commit))
                self.steps.append(ending.__name__)
                await ending(cluster)
                is_kept = draws.random() < 0.4
                if not is_kept:
                    gone += self.list_before_close(cluster)
            if is_kept:
                self.steps.append("keep the list")
                keep_list_for_next_start(str(self.folder))
            else:
                self.owed = {value: offset for value, offset in self.owed.items() if value not in gone}
            if draws.random() < 0.25:
                self.empty_folder(draws.choice(BROKERS))

    async def write(self, cluster, acks):
        values = [next(self._values) for _ in range(self.draws.randint(1, 3))]
        for record in await cluster.produce(TOPIC, values, acks=acks):
            self.owed[record.value] = record.offset

    async def end_cleanly(self, cluster):
        await self.write(cluster, 1)

    async def cut_power(self, cluster):
        for broker in self.draws.sample(BROKERS, self.draws.choice((1, 2, 2))):
            await cluster.crash(broker, "power")

    async def fail_lone_leader(self, cluster):
        leader = await self._stop_follower(cluster)
        await self.write(cluster, self.draws.choice((1, "all")))
        await self._fail(cluster, leader)

    async def fail_after_commit(self, cluster):
        """Only the leader has the commit marker."""
        value = next(self._values)
        async with AIOKafkaProducer(bootstrap_servers=cluster.bootstrap_servers, transactional_id="judge") as producer:
            await producer.begin_transaction()
            self.owed[value] = (await producer.send_and_wait(TOPIC, value)).offset
            leader = await self._stop_follower(cluster)
            await producer.commit_transaction()
        self._committed.add(value)
        log = brokers_of(cluster).view.leader_log(TOPIC, 0)
        await cluster.wait_until(lambda: log.high_watermark > self.owed[value] + 1, 30)
        await self._fail(cluster, leader)

    async def _stop_follower(self, cluster):
        leader = cluster.leader(TOPIC, 0)
        for follower in set(cluster.describe(TOPIC, 0).replicas) - {leader}:
            await cluster.stop(follower)
        return leader

    async def _fail(self, cluster, leader):
        how = self.draws.choice(("kill", "power", "wipe"))
        self.steps.append(how)
        await cluster.crash(leader, "power" if how == "power" else "kill")
        if how == "wipe":
            cluster.replace_disk(leader)
        if how == "kill":  # the cluster reads its files only if a successor starts in this run
            self._may_lack_content = True

    def empty_folder(self, broker):
        self.steps.append(f"empty broker-{broker}")
        self._may_lack_content = True
        shutil.rmtree(self.folder / f"broker-{broker}")
        (self.folder / f"broker-{broker}").mkdir()

    def list_before_close(self, cluster):
        return [record.value for loss in self._losses(cluster) for record in loss.records()]

    def _losses(self, cluster):
        return brokers_of(cluster).losses.report(TOPIC).losses

    def judge(self, cluster):
        """Compare after a start, and return the values that are gone and listed."""
        self.counts["comparisons"] += 1
        losses = self._losses(cluster)
        listed = {record.value for loss in losses for record in loss.records()}
        batches = [*loss.batches for loss in losses]
        unknown = {*range(batch.start, batch.end) for batch in batches if batch.batch is None}
        stored = {record.value for record in cluster.records(TOPIC, isolation="read_uncommitted")}
        readable = {record.value for record in cluster.records(TOPIC)}
        self.counts.update(f"reason {loss.event.reason}" for loss in losses)
        self.problems += [f"listed, but readable: {value}" for value in sorted(listed & readable)]
        # A record that an earlier run has listed as hidden is lost a second time if it leaves the log.
        surplus = listed - self.owed.keys() - (self._committed - stored)
        self.problems += [f"listed, but not owed: {value}" for value in sorted(surplus)]
        if unknown and not self._may_lack_content:
            self.problems.append(f"the content of the offsets {sorted(unknown)} was not kept")
        gone = []
        for value, offset in self.owed.items():
            is_listed = value in listed or (offset in unknown and value not in readable)
            if is_listed:
                gone.append(value)
                self.counts["committed, hidden and listed" if value in stored else "gone and listed"] += 1
            elif value not in stored:
                self.problems.append(f"gone, but not listed: {value} at offset {offset}")
            elif value in self._committed and value not in readable:
                self.problems.append(f"committed and hidden, but not listed: {value} at offset {offset}")
        return gone


def run_with_folder(seed):
    with tempfile.TemporaryDirectory() as folder:
        story = FolderStory(seed, Path(folder))
        try:
            asyncio.run(story.play())
        except Exception as error:  # noqa: BLE001 - the other seeds go on
            story.problems.append(f"the run has failed: {error!r}")
    return Outcome(seed, story.problems, story.counts, ", ".join(story.steps))
