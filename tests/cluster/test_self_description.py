"""The objects that users get name themselves, in errors and in a debugger."""

from __future__ import annotations

import inspect

import pytest


@pytest.mark.parametrize("is_async", [False, True])
async def test_error_for_a_wrong_argument_names_the_class_that_was_called(kafka, async_kafka, is_async):
    cluster = async_kafka if is_async else kafka
    for called in (cluster, cluster.broker(1), cluster.client(), cluster.network, cluster.clock, cluster.faults):
        for name, _ in inspect.getmembers(type(called), inspect.isfunction):
            if not name.startswith("_"):
                with pytest.raises(TypeError, match=rf"^{type(called).__name__}\.\w+\(\) "):
                    await getattr(called, name)(no_such_argument=1)


async def test_wrong_argument_inside_a_predicate_keeps_its_own_class(async_kafka):
    with pytest.raises(TypeError, match=r"^RequestFaults\.clear\(\) "):
        await async_kafka.wait_until(lambda: async_kafka.faults.clear(1))
