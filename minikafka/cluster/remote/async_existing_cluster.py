"""AsyncExistingCluster: the methods of `AsyncCluster` that any Kafka cluster can do, over TCP."""

import asyncio
import os
from collections.abc import Callable, Coroutine, Mapping, Sequence
from functools import partial
from typing import Any, override

from minikafka.cluster.open_services import first_failure
from minikafka.cluster.polling import ConditionPoller, ServiceFailed, hide_frames_of_failed_wait, is_failed_wait
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.cluster.services.service import AsyncService
from minikafka.cluster.short_repr import wrapper_repr
from minikafka.cluster.waits.conditions import async_predicate_condition
from minikafka.core.base.arguments import with_argument_type_checks

__tracebackhide__ = hide_frames_of_failed_wait

_POLL_S = 0.05
# The coroutines of `AsyncCluster` among the methods of `ExistingCluster`.
_AWAITED = frozenset(
    {
        "coordinator",
        "create_topic",
        "delete_topic",
        "produce",
        "wait_consumed",
        "wait_for_group",
        "wait_for_leader",
        "wait_for_records",
        "wait_in_sync",
    }
)


@with_argument_type_checks
class AsyncExistingCluster:
    """A running Kafka cluster, for `async def` tests.

    Methods that are coroutines of `AsyncCluster` run in a thread meanwhile. The others block the
    event loop for the time of a request.
    """

    def __init__(self, cluster: ExistingCluster) -> None:
        self._cluster = cluster

    @override
    def __repr__(self) -> str:
        return wrapper_repr(self, "_cluster")

    def __getattr__(self, name: str) -> Any:
        """Return a method or value of the cluster."""
        value = getattr(self._cluster, name)
        return _as_coroutine_function(value) if name in _AWAITED else value

    def client(self, *, client_id: str | None = None) -> _AwaitedClient:
        """Return a client that sends one request for each call and never retries."""
        return _AwaitedClient(self._cluster.client(client_id=client_id))

    def service(
        self,
        command: Sequence[str | os.PathLike[str]],
        *,
        env: Mapping[str, str | os.PathLike[str]] | None = None,
        cwd: str | os.PathLike[str] | None = None,
    ) -> AsyncService:
        """Return a service that starts when its block is entered; see `AsyncCluster.service`."""
        __tracebackhide__ = True  # the arguments can contain passwords
        return AsyncService(self._cluster.service_host(), command, env, cwd)

    async def wait_until(self, predicate: Callable[[], object], timeout: float | None = None) -> None:
        """Wait until `predicate()` returns true; see `AsyncCluster.wait_until`."""
        loop = asyncio.get_running_loop()
        cluster = self._cluster
        condition, cpu_s = async_predicate_condition(predicate), cluster.client_thread_cpu_seconds
        attempts = ConditionPoller(
            condition, timeout, loop.time, cluster.summary, cpu_s, partial(first_failure, cluster)
        )
        while not await attempts.poll_async_condition(loop):  # noqa: ASYNC110 - a remote cluster reports no changes
            await asyncio.sleep(min(attempts.seconds_until_timeout, max(attempts.rest_s, _POLL_S)))


class _AwaitedClient:
    """A `SyncClient` whose methods are coroutines."""

    def __init__(self, client: Any) -> None:
        self._client = client

    @override
    def __repr__(self) -> str:
        return "<Client of an existing cluster>"

    def __getattr__(self, name: str) -> Callable[..., Coroutine[None, None, Any]]:
        return _as_coroutine_function(getattr(self._client, name))


def _as_coroutine_function(method: Callable[..., Any]) -> Callable[..., Coroutine[None, None, Any]]:
    """Return a coroutine function that calls a blocking method in a thread."""

    async def call_in_thread(*args: Any, **kwargs: Any) -> Any:
        try:
            return await asyncio.to_thread(method, *args, **kwargs)  # noqa: TID251 - this is not a broker
        except (TimeoutError, ServiceFailed) as error:
            if is_failed_wait(error):
                error.__traceback__ = None  # the frames of the other thread would hide the test's own line
            raise

    return call_in_thread
