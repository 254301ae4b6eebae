"""Deletes delegation tokens that have expired. Counterpart: the periodic task of QuorumController."""

from minikafka.broker.quorum.quorum_driver import QuorumDriver
from minikafka.broker.services import BrokerServices
from minikafka.core.metadata.delegation_tokens import remove_expired_tokens


def schedule_token_expiry(quorum: QuorumDriver, services: BrokerServices) -> None:
    """Look for expired tokens periodically, while this broker is the active controller."""

    def remove_expired_if_controller() -> None:
        if quorum.controller is not None:
            now_ms = services.clock.wall_ms()
            services.work.spawn(
                quorum.run_controller_operation(lambda controller, _: remove_expired_tokens(controller.image, now_ms))
            )

    interval_ms = services.config.get_int("delegation.token.expiry.check.interval.ms")
    services.work.run_periodically("delegation tokens", interval_ms, remove_expired_if_controller)
