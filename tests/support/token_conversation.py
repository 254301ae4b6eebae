"""What clients ask of delegation tokens, and what Apache Kafka 4.4 answers.

Knows the protocol and an address, so that both brokers get the same requests.
"""

import hashlib
import hmac
import struct
from base64 import b64decode, b64encode
from contextlib import closing
from typing import Any

from tests.conformance.raw_client import RawClient, build, encode_request
from tests.support.patience import until

__all__ = [
    "ANSWERS",
    "CONFIG",
    "LONGEST_ANSWERS",
    "LONGEST_CONFIG",
    "USERS",
    "conversation",
    "log_in",
    "log_in_with_token",
    "longest_periods",
]

HANDSHAKE, AUTHENTICATE = 17, 36
CREATE, RENEW, EXPIRE, DESCRIBE = 38, 39, 40, 41
USERS = {"app": "secret", "audit": "other", "stranger": "third"}
MS = 1000
CONFIG = {
    "delegation.token.secret.key": "secret",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:app",
}
"""What the broker needs besides the `USERS`."""


def log_in(client: RawClient, user: str) -> None:
    """Log in with PLAIN."""
    client.send(HANDSHAKE, 1, mechanism="PLAIN")
    answer = client.send(AUTHENTICATE, 2, auth_bytes=f"\0{user}\0{USERS[user]}".encode())
    assert answer.error_code == 0, answer


def log_in_with_token(client: RawClient, token_id: str, proof: bytes) -> Any:
    """Log in with SCRAM-SHA-256, and return the last response."""
    client.send(HANDSHAKE, 1, mechanism="SCRAM-SHA-256")
    first = f"n={token_id},r=abc,tokenauth=true"
    answer = client.send(AUTHENTICATE, 2, auth_bytes=b"n,," + first.encode())
    if answer.error_code != 0:
        return answer
    said = answer.auth_bytes.decode()
    nonce, salt, count = (each[2:] for each in said.split(","))
    salted = hashlib.pbkdf2_hmac("sha256", b64encode(proof), b64decode(salt), int(count))
    key = hmac.digest(salted, b"Client Key", "sha256")
    final = f"c=biws,r={nonce}"
    signed = f"{first},{said},{final}".encode()
    mask = hmac.digest(hashlib.sha256(key).digest(), signed, "sha256")
    shown = b64encode(bytes(a ^ b for a, b in zip(key, mask, strict=True))).decode()
    return client.send(AUTHENTICATE, 2, auth_bytes=f"{final},p={shown}".encode())


def _created(answer: Any) -> list[object]:
    people = [answer.principal_name, answer.token_requester_principal_name]
    issued, expires, last = (
        None if each is None else each.timestamp() * MS
        for each in (answer.issue_timestamp, answer.expiry_timestamp, answer.max_timestamp)
    )
    if issued:
        issued, expires, last = 0.0, expires - issued, last - issued
    return [int(answer.error_code), *people, issued, expires, last, len(answer.hmac)]


def _changed(answer: Any) -> list[object]:
    return [int(answer.error_code), answer.expiry_timestamp.timestamp() > 0]


def _refused(client: RawClient, key: int, version: int, **fields: object) -> list[object]:
    """Return the code of a response with the timestamp -1, which kio does not decode."""
    request = encode_request(build(key, version, **fields))
    response = client.exchange(request)
    assert b"\xff" * 8 in response, response
    return [int.from_bytes(response[5:7]), "no time"]


_REFUSED = "Authentication failed during authentication due to invalid credentials with SASL mechanism"
ANSWERS = {
    "create": [0, "app", "app", 0.0, 86_400_000.0, 604_800_000.0, 64],
    "short": [0, "app", "app", 0.0, 5000.0, 5000.0, 64],
    "for another": [0, "audit", "app", 0.0, 86_400_000.0, 604_800_000.0, 64],
    "group as renewer": [67, "no time"],
    "without permission": [65, "no time"],
    "own": [0, ["app", "app", "audit"]],
    "of audit": [0, ["app", "audit"]],
    "of nobody": [0, []],
    "all for a stranger": [0, []],
    "renew": [0, True],
    "renew unknown": [62, False],
    "renew as a stranger": [63, False],
    "renew for another": [63, False],
    "expire as a stranger": [63, False],
    "expire later": [0, True],
    "log in": [0, True],
    "with a token": [64, "no time"],
    "describe with a token": [64, []],
    "expire": [0, True],
    "expire again": [62, False],
    "log in again": [58, f"{_REFUSED} SCRAM-SHA-256"],
}
"""The answers of Apache Kafka 4.4."""


def conversation(address: str) -> dict[str, list[object]]:
    """Return the answers of a broker with these `USERS` and this `CONFIG`."""
    clients = [RawClient.to(address) for _ in range(5)]
    app, audit, stranger, holder, late = clients
    try:
        for client, user in zip(clients, USERS, strict=False):
            log_in(client, user)
        return _converse(app, audit, stranger, holder, late)
    finally:
        for client in clients:
            client.close()


def _converse(
    app: RawClient, audit: RawClient, stranger: RawClient, holder: RawClient, late: RawClient
) -> dict[str, list[object]]:
    renewer = {"principal_type": "User", "principal_name": "audit"}
    owner = {"owner_principal_type": "User", "owner_principal_name": "audit"}
    token = app.send(CREATE, 3, renewers=[renewer], max_lifetime=-1)
    others = app.send(CREATE, 3, renewers=[], max_lifetime=-1, **owner)
    group = [{"principal_type": "Group", "principal_name": "x"}]
    found = {
        "create": _created(token),
        "short": _created(app.send(CREATE, 3, renewers=[], max_lifetime=5000)),
        "for another": _created(others),
        "group as renewer": _refused(app, CREATE, 3, renewers=group, max_lifetime=-1),
        "without permission": _refused(stranger, CREATE, 3, renewers=[], max_lifetime=-1, **owner),
    }

    def tokens(client: RawClient, *owners: str, **fields: object) -> list[object]:
        people = [{"principal_type": "User", "principal_name": each} for each in owners]
        answer = client.send(DESCRIBE, 3, **{"owners": people, **fields})
        names = sorted(each.principal_name for each in answer.tokens)
        return [int(answer.error_code), names]

    until(lambda: len(tokens(app, owners=None)[1]) == 3, "the broker does not have the tokens")  # type: ignore[arg-type]
    found |= {
        "own": tokens(app, owners=None),
        "of audit": tokens(audit, "audit"),
        "of nobody": tokens(app),
        "all for a stranger": tokens(stranger, owners=None),
    }

    def change(client: RawClient, key: int, proof: bytes, period_ms: int) -> list[object]:
        name = "renew_period" if key == RENEW else "expiry_time_period"
        return _changed(client.send(key, 2, hmac=proof, **{name: period_ms}))

    found |= {
        "renew": change(audit, RENEW, token.hmac, -1),
        "renew unknown": change(audit, RENEW, b"x", -1),
        "renew as a stranger": change(stranger, RENEW, token.hmac, -1),
        "renew for another": change(app, RENEW, others.hmac, -1),
        "expire as a stranger": change(stranger, EXPIRE, token.hmac, -1),
        "expire later": change(audit, EXPIRE, token.hmac, 60_000),
    }
    logged_in = log_in_with_token(holder, token.token_id, token.hmac)
    found |= {
        "log in": [int(logged_in.error_code), _ms(logged_in.session_lifetime) > 0],
        "with a token": _refused(holder, RENEW, 2, hmac=token.hmac, renew_period=-1),
        "describe with a token": tokens(holder, owners=None),
        "expire": change(audit, EXPIRE, token.hmac, -1),
    }
    until(lambda: len(tokens(app, owners=None)[1]) == 2, "the broker still has the token")  # type: ignore[arg-type]
    found["expire again"] = change(audit, EXPIRE, token.hmac, -1)
    refused = log_in_with_token(late, token.token_id, token.hmac)
    return found | {"log in again": [int(refused.error_code), refused.error_message]}


def _ms(duration: Any) -> int:
    return int(duration if isinstance(duration, int) else duration.total_seconds() * MS)


_LONGEST = 2**63 - 1
LONGEST_CONFIG = {"delegation.token.max.lifetime.ms": str(_LONGEST), "delegation.token.expiry.time.ms": str(_LONGEST)}
LONGEST_ANSWERS = [(0, _LONGEST, _LONGEST)] * 3 + [(0, _LONGEST)] * 2
"""The error codes and times. In Apache Kafka 4.4, only the last time differs: it overflows."""


def longest_periods(address: str) -> list[tuple[int, ...]]:
    """Create, expire and renew tokens with extreme periods, which kio cannot represent."""
    answers = []
    with closing(RawClient.to(address)) as client:
        log_in(client, "app")

        def send(key: int, period_ms: int, **fields: object) -> bytes:
            # In version 1, the period is the last field of each request.
            request = encode_request(build(key, 1, **fields))
            return client.exchange(request[:-8] + struct.pack(">q", period_ms))

        for lifetime_ms in (-_LONGEST - 1, -1, _LONGEST):
            token = send(CREATE, lifetime_ms, renewers=[], max_lifetime=0)
            answers.append(struct.unpack_from(">4xh19xqq", token))
        until(lambda: len(client.send(DESCRIBE, 3, owners=None).tokens) == 3, "the broker does not have the tokens")
        for key, period in ((EXPIRE, "expiry_time_period"), (RENEW, "renew_period")):
            response = send(key, _LONGEST, hmac=token[-68:-4], **{period: 0})
            answers.append(struct.unpack_from(">4xhq", response))
    return answers
