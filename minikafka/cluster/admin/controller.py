"""Sends a request to the controller, and explains a failure if most voters are not running.

The request goes to any broker, which forwards it. Kafka counterpart:
org.apache.kafka.clients.admin.Admin.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any

from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.local_requests import call_broker, call_controller
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

TIMEOUT_MS = 30_000
TIMEOUT_S = TIMEOUT_MS / 1000
"""The time for a request, and then for the brokers to apply its change."""

# A broker returns these errors if it finds no controller, or the controller cannot commit.
_WITHOUT_CONTROLLER = (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT)


async def send_controller_request(
    view: ClusterView,
    key: ApiKey,
    version: int,
    shape: Shape,
    parts_with_error_code: Callable[[Any], Iterable[Any]] = lambda answer: [answer],
) -> Any:
    """Send a request, and return the response.

    Args:
        parts_with_error_code: returns the parts of the response that have an error code.

    Raises:
        KafkaError: the first of these errors.
    """
    with explain_errors_from_lost_majority(view):
        answer = await call_controller(view, key, version, build_request(key, version, shape))
        for result in parts_with_error_code(answer):
            if result.error_code != ErrorCode.NONE:
                raise KafkaError(ErrorCode(int(result.error_code)), result.error_message)
    return answer


def in_process_admin_client(view: ClusterView, retry_s: float = 0.0) -> AdminClient:
    """Return an admin client for the brokers of this process. Fault rules do not apply to it."""

    async def send(broker: int | None, key: ApiKey, shape: Shape, max_version: int | None) -> Any:
        version = key.max if max_version is None else max_version
        request = build_request(key, version, shape)
        if broker is None:
            with explain_errors_from_lost_majority(view):
                return await call_controller(view, key, version, request)
        if broker not in view.nodes:
            # Unlike BROKER_NOT_AVAILABLE, this error is retried until another broker takes over.
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"broker {broker} is not running")
        return await call_broker(view, broker, key, version, request)

    return AdminClient(send, retry_s=retry_s)


async def wait_for_metadata_change(
    view: ClusterView, waits: Waits, has_change: Callable[[MetadataImage], bool]
) -> None:
    """Wait until the metadata of each broker that the controller reaches has a change."""
    await waits.wait_for_step(
        lambda: all(map(has_change, view.metadata_of_reachable_brokers())),
        "not all brokers have applied the change",
        TIMEOUT_S,
    )


@contextmanager
def explain_errors_from_lost_majority(view: ClusterView) -> Iterator[None]:
    """Replace the message of a `KafkaError` if the metadata quorum has no majority.

    The broker that got the request can only report that it reached no controller. The error
    code stays.
    """
    try:
        yield
    except KafkaError as error:
        quorum = QuorumHealth(view)
        message = quorum.describe_problem()
        if error.code not in _WITHOUT_CONTROLLER or quorum.electable or message is None:
            raise
        raise KafkaError(error.code, message) from error
