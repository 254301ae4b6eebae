"""The files of the console: paths, headers and references."""

import re
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from multidict import CIMultiDict
from yarl import URL

from minikafka.broker.net.http.guard import AccessPolicy, Limits
from minikafka.http.app import PAGE_HEADERS, App, web_console_files_by_path
from minikafka.http.media import decode
from tests.house.tree import ROOT

FOLDER = ROOT / "minikafka" / "http" / "console"
PAGES = web_console_files_by_path()
SHARED = ROOT / "minikafka" / "sim" / "picture"
SCRIPTS = sorted([*FOLDER.glob("*.js"), *SHARED.glob("*.js")])
LOAD_BYTES_MAX = 250_000


async def ask(path: str, *, method: str = "GET", admission: AccessPolicy | None = None, **headers: str) -> Any:
    """Return the response of a server that has the console but no routes."""
    desk: Any = SimpleNamespace(routes=(), answered={})
    app = App(desk, admission or AccessPolicy(), Limits())
    given = CIMultiDict({"Host": "127.0.0.1:8080", **headers})
    request: Any = SimpleNamespace(method=method, headers=given, rel_url=URL(path, encoded=True))
    return await app.handle(request)


async def test_console_is_served_at_the_root_with_a_strict_content_security_policy() -> None:
    """The page loads only its own scripts and styles, and no page can frame it."""
    answer = await ask("/")
    assert (answer.status, answer.headers["Content-Type"]) == (200, "text/html; charset=utf-8")
    policy = dict(each.split(" ", 1) for each in answer.headers["Content-Security-Policy"].split("; "))
    assert policy["default-src"] == "'none'"
    assert policy["script-src"] == policy["style-src"] == policy["connect-src"] == "'self'"
    assert policy["frame-ancestors"] == policy["base-uri"] == policy["form-action"] == "'none'"
    assert policy["require-trusted-types-for"] == "'script'"
    assert "unsafe" not in PAGE_HEADERS["Content-Security-Policy"]
    assert answer.headers["X-Content-Type-Options"] == "nosniff"
    assert "Access-Control-Allow-Origin" not in answer.headers


@pytest.mark.parametrize(
    "path",
    [
        "/console/",
        "/console/../app.py",
        "/console/..%2fapp.py",
        "/console/%2e%2e/app.py",
        "/console/index.html",
        "/console//app.js",
        "/console/app.js/",
        "/console/app.js%00",
        "//console/app.js",
        "/app.js",
        "/console/C:%5Cwindows",
    ],
)
async def test_unknown_console_paths_are_404(path: str) -> None:
    answer = await ask(path)
    assert answer.status == 404
    assert decode(answer.body, "json")["error"]["name"] == "RESOURCE_NOT_FOUND"


async def test_console_pages_allow_only_get() -> None:
    answer = await ask("/", method="POST")
    assert (answer.status, answer.headers["Allow"]) == (405, "GET")


async def test_console_needs_no_token_but_checks_host_and_origin() -> None:
    admission = AccessPolicy(token="s3cret")
    assert (await ask("/", admission=admission)).status == 200
    assert (await ask("/v1/cluster", admission=admission)).status == 401
    assert (await ask("/", admission=admission, Host="evil.example")).status == 403
    assert (await ask("/", Origin="http://evil.example")).status == 403
    assert (await ask("/console/app.js", **{"Sec-Fetch-Site": "cross-site"})).status == 403


def test_every_console_file_is_served() -> None:
    names = {path.name for path in FOLDER.iterdir() if path.is_file()}
    names |= {path.name for path in SHARED.iterdir() if path.suffix in (".css", ".js")}
    assert {"/" if n == "index.html" else f"/console/{n}" for n in names} == set(PAGES)


def test_total_size_of_the_web_console_files_stays_below_the_limit() -> None:
    """The limit holds for all files together."""
    assert sum(len(page.body) for page in PAGES.values()) < LOAD_BYTES_MAX


def test_console_serves_exactly_the_files_that_its_page_and_scripts_reference() -> None:
    """The page and its modules refer to every file, and to no others."""
    page = PAGES["/"].body.decode()
    wanted = {f"/{name}" for name in re.findall(r'(?:href|src)="(console/[^"]+)"', page)}
    for path in SCRIPTS:
        wanted |= {f"/console/{name}" for name in re.findall(r'from "\./([\w.]+)"', path.read_text("utf-8"))}
    assert wanted | {"/"} == set(PAGES)


def test_page_has_no_inline_script_or_style() -> None:
    """The Content-Security-Policy forbids inline scripts and styles, and other hosts."""
    page = PAGES["/"].body.decode()
    assert not re.search(r"<script(?![^>]*\ssrc=)|<style|\sstyle=|\son\w+=", page)
    assert not re.search(r'(?:href|src)="(?:https?:)?//', page)


def test_every_id_that_a_script_looks_for_is_in_the_page() -> None:
    """`byId` throws for an unknown id."""
    page = PAGES["/"].body.decode()
    found = set(re.findall(r'\sid="([\w-]+)"', page))
    assert len(found) == page.count(' id="')
    for path in SCRIPTS:
        wanted = set(re.findall(r'byId\("([\w-]+)"\)', path.read_text("utf-8")))
        assert wanted <= found, path.name


@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.name)
def test_scripts_use_no_inner_html_or_eval(path: Path) -> None:
    text = path.read_text("utf-8")
    ways = r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new Function|srcdoc"
    assert not re.search(ways, text)
    assert len(text.splitlines()) <= 400
