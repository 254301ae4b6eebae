"""`python -m minikafka`: the command line."""

import sys

from minikafka.cli import main

if __name__ == "__main__":
    sys.exit(main())
