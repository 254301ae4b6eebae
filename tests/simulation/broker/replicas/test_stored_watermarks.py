"""A killed broker continues with the high watermarks that it has stored while it ran."""

from uuid import UUID

import pytest

from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.stored_watermarks import StoredWatermark
from minikafka.sim.scenario import run

INTERVAL = "replica.high.watermark.checkpoint.interval.ms"


@pytest.mark.wide
@pytest.mark.parametrize(
    ("config", "is_damaged", "readable"), [({}, False, 10), ({INTERVAL: 600_000}, False, 0), ({}, True, 0)]
)
def test_sole_replica_below_min_isr_serves_what_was_committed(config, is_damaged, readable):
    """The high watermark cannot advance, so the uncommitted record stays hidden."""

    async def scenario(s):
        cluster = s.cluster
        await cluster.create_topic("t", replication_factor=2, config={"min.insync.replicas": 2})
        await cluster.reassign("t", 0, [2, 3])
        await cluster.produce("t", [b"committed"] * 10)
        await s.broker(3).stop()
        await cluster.client().produce("t", 0, [b"uncommitted"], acks=1)
        await s.sleep(6)
        s.broker(2).crash()
        if is_damaged:
            s.broker(2).disk.rot("high-watermark-checkpoint", 30, 0)
        cluster.replace_disk(3)
        await s.sleep(15)
        await cluster.restart(3)  # takes it out of the ELR
        await s.sleep(5)
        await s.broker(3).stop()
        await cluster.restart(2)
        await s.sleep(5)
        assert cluster.isr("t", 0) == {2}
        return (await cluster.client().fetch("t", 0, 0)).high_watermark

    result = run(scenario, seed=1, voters=1, config=config, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == readable


@pytest.mark.parametrize(
    ("epochs", "log_end", "expected"),
    [([(3, 0), (4, 10)], 12, 10), ([(3, 0)], 7, 7), ([(3, 0), (4, 5)], 12, 0), ([(3, 0), (4, 5)], 7, 0)],
)
def test_high_watermark_checkpoint_is_ignored_if_a_later_epoch_replaced_records_below_it(epochs, log_end, expected):
    """An unclean election can replace records between the checkpoint and the crash."""
    assert StoredWatermark(UUID(int=7), 10, 3).high_watermark_for_log(EpochCache(epochs), log_end) == expected
