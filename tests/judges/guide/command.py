"""Runs all cases of test_guide.py, including the nightly ones. The arguments are those of pytest."""

import sys
from pathlib import Path

import pytest


def main() -> int:
    return pytest.main([str(Path(__file__).with_name("test_guide.py")), "-m", "client", *sys.argv[1:]])
