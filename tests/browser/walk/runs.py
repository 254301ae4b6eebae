"""Runs the walk of a seed."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from tests.browser.walk.plans import draw_plan, first_account
from tests.browser.walk.server import running_server
from tests.browser.walk.steps import take_step
from tests.browser.walk.tabs import Tab
from tests.browser.walk.walker import Walker
from tests.support.patience import PATIENCE_S

THIS_INSTALLATION = (sys.executable, "-m", "minikafka")
VIEWPORT = {"width": 1440, "height": 1400}
"""The console draws only the visible rows, so all partitions must fit."""


@contextmanager
def _open_tab(browser: Any, patience_s: float) -> Iterator[Tab]:
    # Each tab gets its own window, because the browser rarely draws a tab that is behind another one.
    with browser.new_context(viewport=VIEWPORT, reduced_motion="reduce") as context:
        context.set_default_timeout(patience_s * 1_000)
        yield Tab(context.new_page())


def walk(browser: Any, seed: int, command: Sequence[str] = THIS_INSTALLATION, patience_s: float = PATIENCE_S) -> None:
    """Walk the steps of a seed in a fresh profile. An exception has a note with the seed and its steps so far."""
    story = [f"seed {seed} has failed in the last of these steps:", " 0. open the console"]
    account = first_account(seed)
    with (
        running_server(command, len(account.controllers)) as server,
        _open_tab(browser, patience_s) as overview,
        _open_tab(browser, patience_s) as follower,
        _open_tab(browser, patience_s) as inspector,
    ):
        walker = Walker(server, overview, follower, inspector, patience_s)
        try:
            walker.overview.page.goto(server.url)
            walker.follower.page.goto(f"{server.url}/#records/{walker.account.followed}")
            walker.inspector.page.goto(f"{server.url}/#groups")
            walker.agree_on(account)
            for number, step in enumerate(draw_plan(seed), 1):
                story.append(f"{number:2}. {step}")
                take_step(walker, step)
        except Exception as error:
            error.add_note("\n".join(story))
            raise
