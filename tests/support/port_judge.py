"""Finds every listening port of this network, and tries to read and to change data through it.

    python -m tests.support.port_judge NAMESPACE USER PASSWORD TOKEN

The program prints JSON: for each port, its address and what succeeded with and without the
credentials. It writes to whatever it finds, so it runs only in a network namespace that a test has made:
it refuses to run in NAMESPACE, which is the test's own.
"""

import base64
import http.client
import json
import os
import ssl
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import product
from typing import Any

import psutil

from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import ConnectionClosedError, RawClient
from tests.support.patience import PATIENCE_S

HOST = "127.0.0.1"
HTTP_REQUESTS = {
    "api read": ("GET", "/v1/topics", None),
    "api change": ("POST", "/v1/topics", {"name": "by-http", "replication_factor": 1}),
    "api metrics": ("GET", "/metrics", None),
    "registry read": ("GET", "/subjects", None),
    "registry change": ("POST", "/subjects/judge/versions", {"schema": '"string"'}),
}
TOPIC = {"name": "by-kafka", "num_partitions": 1, "replication_factor": 1, "assignments": [], "configs": []}
KAFKA_REQUESTS: dict[str, tuple[ApiKey, int, dict[str, Any]]] = {
    "kafka read": (ApiKey.FETCH, 4, {"replica_id": -1, "max_wait": 0, "min_bytes": 0, "topics": []}),
    "kafka change": (ApiKey.CREATE_TOPICS, 4, {"topics": [TOPIC], "timeout": 30_000}),
}


def kafka_successes(port: int, logins: list[tuple[str, str] | None]) -> Iterator[str]:
    """Yield the requests that get any response after one of the logins, with or without TLS."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    for has_tls, login in product((False, True), logins):
        with suppress(ConnectionClosedError, OSError), RawClient(HOST, port, PATIENCE_S) as client:
            if has_tls:
                client._socket = context.wrap_socket(client._socket)
            if login is not None:
                client.send(ApiKey.SASL_HANDSHAKE, 1, mechanism=login[0])
                client.send(ApiKey.SASL_AUTHENTICATE, 2, auth_bytes=login[1].encode())
            for name, (key, version, fields) in KAFKA_REQUESTS.items():
                client.send(key, version, **fields)
                yield name


def http_successes(port: int, authorizations: list[str]) -> Iterator[str]:
    """Yield the requests that succeed with one of the headers."""
    for authorization, (name, (method, path, body)) in product(authorizations, HTTP_REQUESTS.items()):
        headers = {"Content-Type": "application/json", "Authorization": authorization}
        connection = http.client.HTTPConnection(HOST, port, timeout=PATIENCE_S)
        with suppress(http.client.HTTPException, OSError), closing(connection):
            connection.request(method, path, body and json.dumps(body), headers)
            status = connection.getresponse().status
            if status < 300 or status == http.HTTPStatus.CONFLICT:  # an earlier attempt has created the topic
                yield name


def basic(user: str, password: str) -> str:
    """Return the header of basic authentication."""
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def judge(host: str, port: int, user: str, password: str, token: str) -> dict[str, Any]:
    """Return what a stranger, who knows only the manual and the user's name, and the user can do at a port."""
    unsigned = build_unsecured_jwt(user, int(time.time() + 3600) * 1000)
    guesses = [None, ("PLAIN", "\0app\0secret"), ("OAUTHBEARER", f"n,,\x01auth=Bearer {unsigned}\x01\x01")]
    stranger = {*kafka_successes(port, guesses), *http_successes(port, ["", basic("app", "secret")])}
    own = {
        *kafka_successes(port, [("PLAIN", f"\0{user}\0{password}")]),
        *(name for name in http_successes(port, [f"Bearer {token}"]) if name.startswith("api")),
        *http_successes(port, [basic(user, password)]),
    }
    return {"host": host, "port": port, "stranger": sorted(stranger), "user": sorted(own)}


def main() -> None:
    """Print the verdicts."""
    if os.readlink("/proc/self/ns/net") == sys.argv.pop(1):
        sys.exit("this program needs a network namespace of its own")
    listening = [each.laddr for each in psutil.net_connections("tcp") if each.status == psutil.CONN_LISTEN]
    # A port on loopback is bound for both IPv4 and IPv6.
    addresses = sorted({(HOST if host == "::1" else host, port) for host, port in listening})
    with ThreadPoolExecutor(len(addresses)) as pool:
        json.dump(list(pool.map(lambda address: judge(*address, *sys.argv[1:]), addresses)), sys.stdout)


if __name__ == "__main__":
    main()
