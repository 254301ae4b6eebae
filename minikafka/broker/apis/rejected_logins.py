"""Closes the connection of a client that could not authenticate."""

from minikafka.broker.context import RequestContext
from minikafka.core.security.sasl.sasl_session import SaslSession
from minikafka.core.wire.shapes import Shape


async def delay_and_disconnect(response: Shape, context: RequestContext) -> Shape:
    """Return the response after the delay that slows down guessing, and close the connection then.

    Counterpart: KafkaChannel.DelayedAuthenticationFailureClose; KIP-306.
    """
    delay_ms = context.broker.image.broker_config().get_int("connection.failed.authentication.delay.ms")
    await context.broker.purgatory.sleep(delay_ms)
    assert isinstance(context.session, SaslSession)
    context.session.end()
    return response
