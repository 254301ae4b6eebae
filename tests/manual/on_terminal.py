"""A program that runs a line of the shell on a terminal of 80 columns, and prints the whole screen."""

import sys
from pathlib import Path

if __name__ == "__main__":
    sys.path[0] = str(Path(__file__).parents[2])
    from tests.support.screens import Screen, run_on_terminal

    code, raw = run_on_terminal(["sh", "-c", sys.argv[1]], 80, Path.cwd(), {})
    sys.stdout.buffer.write(f"{Screen(sys.argv[1], raw, 80).text}\n".encode())
    sys.exit(code)
