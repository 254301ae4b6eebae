"""`python -m tests.trials`: run one trial, or many."""

import sys

from tests.trials.command_line import main

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
