"""The pairs of programs that need real time, a login or librdkafka. The others run in the simulator."""

from types import SimpleNamespace

import pytest

from minikafka import AsyncCluster
from tests.support.cause_pairs import PAIRS, check_program


@pytest.mark.client
@pytest.mark.parametrize("is_wrong", [True, False], ids=["mistake", "correct"])
@pytest.mark.parametrize("kind", [kind for kind, pair in PAIRS.items() if pair.needs_sockets])
async def test_summary_is_true_of_the_program(kind, is_wrong):
    async with AsyncCluster(**PAIRS[kind].options) as cluster:
        await check_program(kind, SimpleNamespace(cluster=cluster), is_wrong=is_wrong)
