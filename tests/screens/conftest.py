"""The fixture of the tests that look at whole screens."""

from collections.abc import Iterator

import pytest

from tests.support.screens import Terminal, open_terminal


@pytest.fixture
def terminal() -> Iterator[Terminal]:
    """A terminal in an empty project."""
    with open_terminal() as opened:
        yield opened
