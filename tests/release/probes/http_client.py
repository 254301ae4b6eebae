"""Sends the requests of the probes to the HTTP API or to the schema registry."""

import json
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPResponse
from typing import Any
from urllib.parse import urlsplit

from tests.release.probes.prober import Prober
from tests.release.shapes import json_shape
from tests.support.patience import PATIENCE_S

__all__ = ["HttpClient"]


class HttpClient:
    """A client of one server.

    Args:
        values: the values for the parameters of routes, such as `{topic}`.
        prefix: of the names of the probes.
    """

    def __init__(self, prober: Prober, url: str, values: Mapping[str, object], prefix: str = "") -> None:
        self._prober = prober
        self._address = urlsplit(url).netloc
        self._values = values
        self._prefix = prefix

    @contextmanager
    def open(
        self, route: str, body: object = None, headers: Mapping[str, str] = {}, **values: object
    ) -> Iterator[HTTPResponse]:
        """Send a request such as `GET /v1/topics/{topic}`, and yield the response."""
        method, path = route.format_map({**self._values, **values}).split(" ")
        data = None if body is None else json.dumps(body)
        sent = {} if body is None else {"Content-Type": "application/json"}
        with closing(HTTPConnection(self._address, timeout=PATIENCE_S)) as connection:
            connection.request(method, path, data, {**sent, **headers})
            yield connection.getresponse()

    def ask(self, route: str, body: object = None, **values: object) -> Any:
        """Return the JSON of a response, without storing a fact."""
        with self.open(route, body, **values) as response:
            assert response.status < 400, (route, response.read())
            return json.load(response)

    def probe(
        self,
        route: str,
        body: object = None,
        *,
        case: str = "",
        maps: tuple[str, ...] = (),
        headers: Mapping[str, str] = {},
        **values: object,
    ) -> Any:
        """Store the status and the shape of a response, and return its JSON.

        Args:
            case: names a request that is meant to fail.
            maps: see `json_shape`.
        """
        with self.open(route, body, headers, **values) as response:
            answer = json.load(response)
        # Later probes would wait in vain for the effect of a request that has failed.
        assert case or response.status < 400, (route, answer)
        name = f"{self._prefix}{route}{f' ({case})' if case else ''}"
        self._prober.add(name, {"status": response.status, **json_shape(answer, maps)})
        return answer
