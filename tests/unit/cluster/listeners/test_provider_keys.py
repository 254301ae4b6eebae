"""The keys of an OAuth provider: from a file or a URL, at the start and later."""

import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from minikafka import Cluster, ConfigError
from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.core.security.sasl.login_modules import OAUTH_MODULE
from tests.support.patience import until
from tests.support.signed_tokens import EXPECTED, Provider, accepts_password, accepts_token
from tests.support.tls_files import TlsFiles

pytestmark = pytest.mark.realtime

URL = "sasl.oauthbearer.jwks.endpoint.url"
OWN = "listener.name.sasl_plaintext.oauthbearer."


@contextmanager
def serving(pages: dict[str, str], keystore: str | None = None) -> Iterator[str]:
    """Serve pages by path on a free port, and yield the URL."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response_only(200 if self.path in pages else 404)
            self.end_headers()
            self.wfile.write(pages.get(self.path, "").encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        if keystore is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(keystore)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http{'s' if keystore else ''}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.parametrize("prefix", ["", "listener.name.sasl_plaintext.", OWN])
def test_jwks_url_under_any_config_prefix_requires_signed_tokens(tmp_path: Path, prefix: str) -> None:
    provider, path = Provider(), tmp_path / "the keys.json"
    path.write_text(provider.key_set, "utf-8-sig")
    config = {prefix + name: text for name, text in (EXPECTED | {URL: path.as_uri()}).items()}
    with Cluster(1, config, security="sasl_plaintext") as cluster:
        servers = cluster.bootstrap_servers
        assert accepts_token(servers, provider.token())
        assert not accepts_token(servers, provider.token(aud="other"))
        assert not accepts_token(servers, provider.token(iss="other"))
        assert not accepts_token(servers, build_unsecured_jwt("shop", 2**42))
        assert not accepts_password(servers, "app", "secret")


def test_emptied_key_set_revokes_its_keys_and_a_malformed_one_does_not(tmp_path: Path) -> None:
    provider, path = Provider(), tmp_path / "keys.json"
    path.write_text(provider.key_set)
    with Cluster(1, EXPECTED | {URL: path.as_uri()}, security="sasl_plaintext") as cluster:
        for text, is_accepted in (("{", True), ('{"keys": []}', False), (provider.key_set, True)):
            path.write_text(text)
            assert accepts_token(cluster.bootstrap_servers, provider.token()) is is_accepted


def test_oauth_audience_and_issuer_checks_can_be_disabled(tmp_path: Path) -> None:
    """Releases before 4.4 need no config for that, and reject tokens with an audience."""
    provider, path = Provider(), tmp_path / "keys.json"
    path.write_text(provider.key_set)
    config = {URL: path.as_uri()}
    allowed = {f"sasl.oauthbearer.allow.unverified.{each}": "true" for each in ("audience", "issuer")}
    with Cluster(1, config | allowed, security="sasl_plaintext") as cluster:
        assert accepts_token(cluster.bootstrap_servers, provider.token(aud="a", iss="b"))
    with Cluster(1, config, security="sasl_plaintext", version="4.3") as cluster:
        assert accepts_token(cluster.bootstrap_servers, provider.token(aud=None))
        assert not accepts_token(cluster.bootstrap_servers, provider.token())


@pytest.mark.long
def test_jwks_keys_are_refreshed() -> None:
    """A token with an unknown key causes that, and so does the period on the cluster's clock."""
    first, second, third = Provider("1"), Provider("2"), Provider("3")
    pages = {"/keys": first.key_set}
    with serving(pages) as url, Cluster(1, EXPECTED | {URL: f"{url}/keys"}, security="sasl_plaintext") as cluster:
        servers = cluster.bootstrap_servers
        assert accepts_token(servers, first.token())
        pages["/keys"] = second.key_set
        until(lambda: accepts_token(servers, second.token()), "the new key is unknown")
        pages["/keys"] = third.key_set
        cluster.clock.advance(minutes=61)
        until(lambda: not accepts_token(servers, second.token()), "the old key is still valid")


def test_https_jwks_endpoint_uses_the_truststore_from_jaas(tmp_path: Path) -> None:
    provider, files = Provider(), TlsFiles(tmp_path)
    with serving({"/keys": provider.key_set}, files.issue("idp", "127.0.0.1")) as url:
        config = EXPECTED | {URL: f"{url}/keys"}
        with pytest.raises(ConfigError, match=r"add ssl\.truststore\.location"):
            Cluster(1, config, security="sasl_plaintext").start()
        config[f"{OWN}sasl.jaas.config"] = (
            f'{OAUTH_MODULE} required ssl.truststore.location="{files.ca_file.as_posix()}";'
        )
        with Cluster(1, config, security="sasl_plaintext") as cluster:
            assert accepts_token(cluster.bootstrap_servers, provider.token())


@pytest.mark.wide
@pytest.mark.parametrize(
    ("path", "cause"), [("/none", "HTTP Error 404"), ("/page", "is malformed"), ("/about", "use the jwks_uri")]
)
def test_invalid_jwks_endpoint_fails_the_start(path: str, cause: str) -> None:
    pages = {"/page": "<html>", "/about": '{"jwks_uri": "/keys"}'}
    with serving(pages) as url, pytest.raises(ConfigError, match=f"{URL}=.*{cause}"):
        Cluster(1, EXPECTED | {URL: url + path}, security="sasl_plaintext").start()
