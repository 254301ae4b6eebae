"""The search for the route of a request, and its parameters."""

import pytest

from minikafka.broker.net.http.errors import HttpError
from minikafka.http.route import Route, find_route, read_parameters
from minikafka.http.struct_parts import Fields


class Page(Fields):
    """The parameters of a query."""

    start: int
    most: int = 5


async def _nothing(call: object) -> None:
    """Do nothing."""


ROUTES = (
    Route("GET", "/v1/topics", "all", "", _nothing),
    Route("POST", "/v1/topics", "make", "", _nothing),
    Route("GET", "/v1/topics/{topic}", "one", "", _nothing, query=Page),
)


def refused(method: str, path: str) -> HttpError:
    """Return the error for a request."""
    with pytest.raises(HttpError) as caught:
        find_route(ROUTES, method, path)
    return caught.value


def test_path_finds_its_route_and_its_parameters_are_unquoted() -> None:
    """A percent-encoded slash belongs to the name."""
    assert find_route(ROUTES, "POST", "/v1/topics")[0].name == "make"
    route, texts = find_route(ROUTES, "GET", "/v1/topics/a%2Fb%C3%A9")
    assert (route.name, texts) == ("one", {"topic": "a/bé"})


@pytest.mark.parametrize("path", ["/", "/v1", "/v1/topics/a/b", "//v1/topics", ""])
def test_unknown_path_is_404(path: str) -> None:
    assert refused("GET", path).status == 404


def test_empty_name_in_a_path_is_400() -> None:
    """After a slash at the end the name is empty."""
    route, texts = find_route(ROUTES, "GET", "/v1/topics/")
    with pytest.raises(HttpError):
        read_parameters(route, texts, [("start", "1")])


def test_unsupported_method_is_405_with_an_allow_header() -> None:
    refusal = refused("PUT", "/v1/topics")
    assert (refusal.status, refusal.headers) == (405, {"Allow": "GET, POST"})


def test_path_with_invalid_utf8_is_400() -> None:
    assert refused("GET", "/v1/topics/%C3").status == 400


def test_path_and_query_parameters_are_merged_with_defaults() -> None:
    route, texts = find_route(ROUTES, "GET", "/v1/topics/a")
    assert read_parameters(route, texts, [("start", "3")]) == {"topic": "a", "start": 3, "most": 5}


@pytest.mark.parametrize(
    "query",
    [
        [],
        [("start", "x")],
        [("start", "1"), ("start", "1")],
        [("start", "1"), ("other", "1")],
        [("start", "1"), ("topic", "b")],
    ],
)
def test_invalid_query_is_400(query: list[tuple[str, str]]) -> None:
    """Missing, unknown and repeated parameters are errors."""
    route, texts = find_route(ROUTES, "GET", "/v1/topics/a")
    with pytest.raises(HttpError) as caught:
        read_parameters(route, texts, query)
    assert caught.value.status == 400
