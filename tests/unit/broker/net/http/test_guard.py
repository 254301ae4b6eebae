"""Rules on the headers Host, Origin and Authorization."""

import pytest
from multidict import CIMultiDict

from minikafka.broker.net.http.errors import HttpError
from minikafka.broker.net.http.guard import AccessPolicy, is_loopback

OURS = "127.0.0.1:8080"


def status(headers: dict[str, str], *, method: str = "GET", admission: AccessPolicy | None = None) -> int:
    """Return the status of the error, or 200 if there is none."""
    try:
        (admission or AccessPolicy()).check_request_allowed(method, CIMultiDict(headers))
    except HttpError as refusal:
        return refusal.status
    return 200


@pytest.mark.parametrize("host", [OURS, "127.0.0.1", "localhost", "LOCALHOST:1", "[::1]:8080", "192.168.0.7:80"])
def test_host_header_with_an_ip_address_or_localhost_is_accepted(host: str) -> None:
    """An attacker cannot make an IP address resolve to another machine."""
    assert status({"Host": host}) == 200


@pytest.mark.parametrize(
    "host",
    ["evil.example", "localhost.evil.example", "127.0.0.1.evil.example", "", "a@127.0.0.1",
     "127.0.0.1:x", "127.0.0.1/x", "[::1", "localhost:80:80", "127.1:8080x"],
)  # fmt: skip
def test_unknown_host_header_is_rejected_to_prevent_dns_rebinding(host: str) -> None:
    """An attacker can make any other name resolve to this machine."""
    assert status({"Host": host}) == 403


def test_configured_host_name_is_accepted() -> None:
    assert status({"Host": "kafka.test:80"}, admission=AccessPolicy(hosts=("Kafka.test",))) == 200


@pytest.mark.parametrize(
    "origin",
    ["http://evil.example", "null", "", "http://127.0.0.1:3000", "file://", "http://[",
     f"http://{OURS}.evil.example", "http://localhost:8080"],
)  # fmt: skip
def test_cross_origin_request_is_rejected(origin: str) -> None:
    """An origin includes the port and the host name."""
    assert status({"Host": OURS, "Origin": origin}, method="POST") == 403


def test_same_origin_request_is_accepted() -> None:
    headers = {"Host": OURS, "Origin": f"http://{OURS}", "Sec-Fetch-Site": "same-origin"}
    assert status(headers, method="POST") == 200


@pytest.mark.parametrize(
    ("site", "mode", "method", "want"),
    [
        ("cross-site", "no-cors", "GET", 403),
        ("same-site", "cors", "GET", 403),
        ("cross-site", "navigate", "POST", 403),
        ("cross-site", "navigate", "GET", 200),
        ("none", "navigate", "GET", 200),
    ],
)
def test_cross_site_requests_are_rejected_except_get_navigation(site: str, mode: str, method: str, want: int) -> None:
    """Browsers send Sec-Fetch-Site if they send no Origin."""
    headers = {"Host": OURS, "Sec-Fetch-Site": site, "Sec-Fetch-Mode": mode}
    assert status(headers, method=method) == want


@pytest.mark.parametrize(
    ("given", "want"),
    [
        ("Bearer s3cret", 200),
        ("bearer s3cret", 200),
        ("Bearer s3cre", 401),
        ("Bearer ", 401),
        ("Basic s3cret", 401),
        ("", 401),
        ("Bearer s\udcff", 401),
    ],
)
def test_configured_bearer_token_is_required(given: str, want: int) -> None:
    """The whole token must match, and the scheme must be Bearer."""
    headers = {"Host": OURS, "Authorization": given}
    assert status(headers, admission=AccessPolicy("s3cret")) == want


@pytest.mark.parametrize(
    ("host", "want"),
    [("127.0.0.1", True), ("::1", True), ("localhost", True), ("0.0.0.0", False),
     ("", False), ("10.0.0.1", False), ("kafka.test", False)],
)  # fmt: skip
def test_is_loopback_accepts_only_loopback_addresses_and_localhost(host: str, want: bool) -> None:
    """0.0.0.0 and "" listen on every interface."""
    assert is_loopback(host) is want
