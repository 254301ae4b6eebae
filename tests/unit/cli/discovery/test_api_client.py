"""The client of the HTTP API, connected to other kinds of servers."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from minikafka import __version__
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.http.routes.summary_routes import SummaryBody

pytestmark = pytest.mark.realtime


@contextmanager
def server(*answers: bytes) -> Iterator[str]:
    """Answer the requests of one connection with these bytes; yield the URL."""
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            connection, _ = listener.accept()
            with connection:
                for answer in answers:
                    connection.recv(10_000)
                    connection.sendall(answer)

        thread = threading.Thread(target=serve)
        thread.start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        thread.join()


def http(status: int, body: bytes) -> bytes:
    """Return an HTTP response."""
    return b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%b" % (status, len(body), body)


@pytest.mark.parametrize(
    ("answer", "said"),
    [
        (b"\x00\x00\x00\x04kafk", "is not an HTTP server"),
        (b"", "cannot connect|is not an HTTP server"),
        (http(200, b"<html>"), "is not the HTTP API of minikafka"),
        (http(500, b"[]"), "the server answered with HTTP status 500"),
        (http(404, b'{"error": {"name": "N", "code": 1, "message": "m"}}'), "N: m"),
    ],
)
def test_unexpected_server_response_gives_a_clear_error(answer: bytes, said: str) -> None:
    with server(answer) as url:
        api = ApiClient("minikafka x", url, 5.0)
        with pytest.raises(CommandFailed, match=said):
            api.get("/", object)
        api.close()


@pytest.mark.parametrize(
    ("version", "said"),
    [
        ("0.9.0", f"runs minikafka 0.9.0, .* start it again with {__version__}"),
        (__version__, "^NOT_FOUND: there is no"),
    ],
)
def test_unknown_route_names_the_release_of_the_cluster_if_it_differs(version: str, said: str) -> None:
    unknown = http(404, b'{"error": {"name": "NOT_FOUND", "message": "there is no such path"}}')
    with server(unknown, http(200, b'{"info": {"version": "%b"}}' % version.encode())) as url:
        api = ApiClient("minikafka x", url, 5.0)
        with pytest.raises(CommandFailed, match=said):
            api.get("/v1/summary", SummaryBody)
        api.close()


def test_answer_with_other_fields_names_the_release_of_the_cluster() -> None:
    cluster = http(200, b'{"cluster_id": "c", "bootstrap_servers": "h:1", "schema_registry_url": null, "old": 1}')
    with server(http(200, b'{"text": ""}'), cluster, http(200, b'{"info": {"version": "0.9.0"}}')) as url:
        api = ApiClient("minikafka x", url, 5.0)
        with pytest.raises(CommandFailed, match=r"runs minikafka 0\.9\.0"):
            api.get("/v1/summary", SummaryBody)
        api.close()


def test_silent_server_times_out() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        api = ApiClient("minikafka x", f"http://127.0.0.1:{listener.getsockname()[1]}", 0.05)
        with pytest.raises(CommandFailed, match="did not answer in time"):
            api.get("/", object)
        api.close()
