"""The faults of the brokers, and the unusual input records."""

from __future__ import annotations

from minikafka.check.process.fault_script import WORK_S, FaultScript
from minikafka.check.process.run_context import BROKERS
from minikafka.check.process.sinks import fault_rule
from minikafka.cluster.internals import image_of


class RefusedCommit(FaultScript):
    """Refuses one commit, as a coordinator does when the group rebalances."""

    async def cause(self) -> bool:
        """Refuse the commit, and let the program react."""
        run, usage = self.run, self.usage
        api, error = "OffsetCommit", "REBALANCE_IN_PROGRESS"
        if usage.transactional:
            api, error = "TxnOffsetCommit", "ILLEGAL_GENERATION"

        def note() -> bool:
            run.recorder.add("event", text=f"the coordinator refused a commit with {error}")
            return True

        with fault_rule(run.cluster, api, error=error, times=1, when=note) as has_met:
            is_met = await self.write_until(has_met, waits_s=(usage.commit_s or 0.0) + 1)
        await self.until_idle()
        return is_met


class LeaderPowerLoss(FaultScript):
    """Cuts the power of a broker."""

    async def cause(self) -> bool:
        """Let the leader of a partition with results lose power before its followers have them."""
        assert self.fault.sink is not None
        run, cluster, topic = self.run, self.run.cluster, self.fault.sink.name
        known = image_of(cluster).topics.get(topic)
        places = range(len(known.partitions) if known else 0)
        partition = next((n for n in places if cluster.leader(topic, n) not in (1, None)), None)
        if partition is None:
            return False
        leader = cluster.leader(topic, partition)
        cluster.isolate(leader)
        with fault_rule(
            run.cluster,
            "Produce",
            topic=topic,
            partition=partition,
            broker=leader,
            delay=0.001,
            after=True,
        ) as has_met:
            is_met = await self.write_until(has_met)
            await run.sleep(WORK_S)
        await cluster.crash(leader, "power")
        run.recorder.add(
            "event", text=f"broker {leader}, the leader of {topic}-{partition}, lost power"
        )
        cluster.network.heal()
        await run.until(lambda: cluster.leader(topic, partition) not in (leader, None))
        run.recorder.add(
            "event", text=f"broker {cluster.leader(topic, partition)} became the leader"
        )
        await cluster.restart(leader)
        await cluster.wait_in_sync(timeout=run.context.timeout_s)
        run.view.note_activity()
        return is_met


class RollingRestart(FaultScript):
    """Restarts the cluster, as for an upgrade."""

    async def cause(self) -> bool:
        """Shut each broker down in order and start it again, while the program works."""
        run, cluster = self.run, self.run.cluster
        if not self.has_input:
            await self.write_until_step("sent")
        for broker in cluster.brokers:
            await run.feed.write(max(1, self.second // BROKERS), at_once=False)
            await cluster.stop(broker)
            await cluster.restart(broker)
            run.recorder.add("event", text=f"broker {broker} was shut down and started again")
            await cluster.wait_in_sync(timeout=run.context.timeout_s)
            run.view.note_activity()
            await run.sleep(WORK_S)
        return True


class AbortedInput(FaultScript):
    """Writes a record that only a consumer with `read_uncommitted` receives."""

    async def cause(self) -> bool:
        """Write the record before the second portion."""
        await self.run.feed.write_aborted()
        await self.run.feed.write(self.second)
        return True


class BadRecord(FaultScript):
    """Writes a record that the program cannot parse."""

    async def cause(self) -> bool:
        """Write the record before the second portion."""
        feed = self.run.feed
        if not feed.left:
            return False
        self.run.view.awaits_retries = False  # no retry can parse it
        await feed.write_bad(feed.left[0])
        await feed.write(self.second)
        await self.until_idle()
        return True
