"""Starts the installed Chromium. `MINIKAFKA_CHROMIUM` names another one."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

CHROMIUM = os.environ.get("MINIKAFKA_CHROMIUM", "/usr/bin/chromium")
ARGUMENTS = (
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)


@contextmanager
def running_chromium(*more_arguments: str) -> Iterator[Any]:
    from playwright.sync_api import sync_playwright  # only `make browser` installs it

    if not Path(CHROMIUM).exists():
        raise FileNotFoundError(f"there is no browser at {CHROMIUM}; MINIKAFKA_CHROMIUM names another")
    with (
        sync_playwright() as playwright,
        playwright.chromium.launch(executable_path=CHROMIUM, args=[*ARGUMENTS, *more_arguments]) as browser,
    ):
        yield browser
