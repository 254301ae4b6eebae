"""Raises the limit of file descriptors as connections need them, and reports a shortage."""

import errno
from typing import Any

from minikafka.core.base.logs import BrokerLogger
from minikafka.system import descriptor_limit, raise_descriptor_limit
from minikafka.unpatched import asyncio

_SPARE = 128
# Descriptors that clients cannot use: modules are imported and logs opened when they are needed.
_OWN_DESCRIPTORS = 64

logger = BrokerLogger(__name__)


def ensure_spare_descriptors(descriptor: int) -> bool:
    """Raise the soft limit, up to the hard limit, if a new descriptor is in its upper half.

    Return False if the descriptor is one of the last, which the broker's files need.
    """
    if descriptor < 0:  # a socket of the simulator
        return True
    needed = 2 * descriptor + _SPARE
    limit = descriptor_limit()
    if limit is not None and limit < needed:
        raise_descriptor_limit(2 * needed)
        limit = descriptor_limit()
    return limit is None or descriptor < limit - min(_OWN_DESCRIPTORS, limit // 4)


def report_lack_of_descriptors(loop: asyncio.AbstractEventLoop) -> None:
    """Raise the limit if no descriptor is left for a connection, or report once that this fails.

    asyncio would print a traceback for each attempt to accept one. Other errors of the loop are
    reported as usual.
    """
    reported = False

    def handle_loop_error(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        nonlocal reported
        error = context.get("exception")
        if isinstance(error, ValueError) and "._start_serving(" in context["message"]:
            return  # asyncio tries again after a second, even if the listener has closed
        if not isinstance(error, OSError) or error.errno not in (errno.EMFILE, errno.ENFILE):
            loop.default_exception_handler(context)
            return
        limit = descriptor_limit() or 0
        ensure_spare_descriptors(limit)
        # With a higher limit, asyncio accepts the connection after a second.
        if not reported and (descriptor_limit() or 0) == limit:
            reported = True
            logger.error(
                "no file descriptors are left, so new connections wait: raise the limit with "
                "ulimit -n, or close connections"
            )

    loop.set_exception_handler(handle_loop_error)
