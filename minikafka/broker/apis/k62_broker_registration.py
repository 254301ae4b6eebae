"""BrokerRegistration (api key 62), from a starting broker to the controller.

Behaviour
    Reserves the broker id for this process, and returns the broker epoch, which later requests
    of the broker contain. The broker stays fenced until its heartbeats report that it has
    applied the metadata. If another live process has the id, the error is
    DUPLICATE_BROKER_REGISTRATION; for a broker of another cluster it is
    INCONSISTENT_CLUSTER_ID.
    The listener named `replication` is for other brokers, and clients never see it.
    A broker that sends its previous broker epoch shut down cleanly. Any other broker has been
    removed from every ISR and ELR when the response arrives.

Versions
    0   KIP-631
    2   log directories (KIP-858): the first one identifies the successor of a killed process
    3   previous broker epoch (KIP-966); before, every shutdown counts as unclean

Not done
    DIVERGENCE(older-releases): the features that the broker supports are not checked.
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.broker.lifecycle import BROKER_LISTENER, COMPARISON_FEATURE
from minikafka.core.base.addresses import DEFAULT_LISTENER, AdvertisedListener
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.metadata.controller_commands import RegisterBroker
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import BrokerRegistrationRequest


@api_handler(ApiKey.BROKER_REGISTRATION, controller=True, on_error=error_code_response)
async def handle_broker_registration(request: BrokerRegistrationRequest, context: RequestContext) -> Shape:
    """Register a broker after its start."""
    if request.cluster_id != context.broker.cluster_id:
        raise KafkaError(ErrorCode.INCONSISTENT_CLUSTER_ID)
    listeners_by_name = {listener.name: listener for listener in request.listeners}
    for_brokers = listeners_by_name.pop(BROKER_LISTENER, None)
    if not listeners_by_name:
        raise KafkaError(ErrorCode.INVALID_REGISTRATION)
    listeners = tuple(
        AdvertisedListener(listener.name, listener.host, listener.port) for listener in listeners_by_name.values()
    )
    command = RegisterBroker(
        broker_id=request.broker_id,
        incarnation_id=request.incarnation_id or ZERO_ID,
        host=listeners[0].host,
        port=listeners[0].port,
        rack=request.rack,
        broker_host="" if for_brokers is None else for_brokers.host,
        broker_port=0 if for_brokers is None else for_brokers.port,
        previous_broker_epoch=request.previous_broker_epoch if context.api_version >= 3 else -1,
        listeners=() if list(listeners_by_name) == [DEFAULT_LISTENER] else listeners,
        log_directory=next(iter(field_or_default(request, "log_dirs", ())), None) or ZERO_ID,
        compares_logs=any(feature.name == COMPARISON_FEATURE for feature in request.features),
    )
    registration = await context.broker.quorum.run_controller_operation(
        lambda controller, now_ms: controller.register_broker(command, now_ms)
    )
    return {"error_code": ErrorCode.NONE, "broker_epoch": registration.broker_epoch}
