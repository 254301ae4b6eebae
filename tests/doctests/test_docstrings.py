"""The `>>>` examples in the docstrings of the package show what the code does."""

import doctest
from importlib import import_module

import pytest

from tests.house.tree import ROOT

MODULES = sorted(
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
    for path in ROOT.glob("minikafka/**/*.py")
    if ">>> " in path.read_text("utf-8")
)


@pytest.mark.parametrize("name", MODULES)
def test_docstring_examples_pass(name):
    """A module with `>>>` in its text has examples that doctest finds, and they pass."""
    failed, attempted = doctest.testmod(import_module(name))
    assert (failed, attempted > 0) == (0, True)
