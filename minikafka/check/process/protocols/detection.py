"""Recognizes the protocol of a connection by the program's first bytes."""

import re

from minikafka.check.process.protocols.http import Http
from minikafka.check.process.protocols.messages import Protocol
from minikafka.check.process.protocols.postgres import Postgres
from minikafka.check.process.protocols.redis import Redis

_GREETINGS = {
    rb"[A-Z]+ \S+ HTTP/1\.[01]\r\n": Http,
    rb"\0\0..(\0\x03\0.|\x04\xd2\x16[\x2f\x30])": Postgres,
    rb"\*\d+\r\n": Redis,
}


def detect_protocol(greeting: bytes) -> Protocol:
    """Return the state for a connection that begins with these bytes."""
    for pattern, protocol in _GREETINGS.items():
        if re.match(pattern, greeting, re.DOTALL):
            return protocol()
    return Protocol()
