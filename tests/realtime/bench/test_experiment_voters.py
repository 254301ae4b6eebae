"""An experiment has the documented voters, however its brokers run."""

import pytest

from minikafka.bench.experiment import ClusterPlan, Experiment
from minikafka.bench.run.clusters import open_bench_cluster
from minikafka.core.wire.versions import ApiKey
from tests.contract.stage import eventually
from tests.support.single_requests import Requests

METADATA_LOG = {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]}


@pytest.mark.long
@pytest.mark.parametrize("processes", [False, True])
@pytest.mark.parametrize(
    ("brokers", "controllers", "voters"),
    [(2, None, [1]), (4, None, [1, 2, 3]), pytest.param(1, 1, [2], marks=pytest.mark.nightly)],
)
async def test_experiment_has_the_documented_voters(processes, brokers, controllers, voters):
    plan = ClusterPlan(brokers=brokers, controllers=controllers, processes=processes)
    async with open_bench_cluster(Experiment(cluster=plan)) as cluster:
        last_broker = Requests(cluster.servers, brokers)

        async def current_voters():
            response = await last_broker.ask(ApiKey.DESCRIBE_QUORUM, METADATA_LOG)
            return [voter.replica_id for topic in response.topics for voter in topic.partitions[0].current_voters]

        assert sorted(await eventually(current_voters, "the quorum has a leader")) == voters
