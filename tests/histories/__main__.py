"""Runs `command.py`, whose functions a worker process could not import from this module."""

import sys

from tests.histories.command import main

if __name__ == "__main__":
    sys.exit(main())
