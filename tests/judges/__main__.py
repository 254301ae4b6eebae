"""Runs one judge: `python -m tests.judges NAME ARGS`. Without a name, it lists them."""

import sys
from importlib import import_module

COMMAND = "python -m tests.judges"

# Only the chosen judge is imported, because `waits --source` must load minikafka from another tree.
JUDGES = {
    "waits": ("waits.command", "the end of each wait, against what generated services received and committed"),
    "losses": ("losses.command", "lost_records, against the producers' own accounts"),
    "misses": ("misses.command", "missed_records, against the consumers' own accounts"),
    "duplicates": ("duplicates.command", "duplicate_records and the causes of duplicates and of a broken order"),
    "alarms": ("alarms.command", "the likely causes that remain after correct programs have met faults"),
    "queries": ("queries.command", "every reading method, route and command of a broken cluster"),
    "copies": ("copies", "a topic that `consume | produce` copies under faults"),
    "guide": ("guide.command", "the guide's tests, against services with planted bugs"),
    "times": ("experiments.time_truth", "the pauses, latencies and rates of experiments"),
    "causes": ("experiments.causes", "the causes that an experiment names for its pauses"),
    "comparisons": ("experiments.comparisons", "the differences that an experiment claims between its rows"),
    "command-duplicates": ("experiments.command_duplicates", "the duplicates of an experiment's `command`"),
    "verdicts": ("verdicts.command", "the verdicts of `minikafka check` on generated services"),
    "advice": ("advice.command", "the first fix that `minikafka check` advises for broken services"),
    "cures": ("cures.command", "each cure of the summary, followed as it is printed with each client library"),
}
"""For each name, the module with the function `main`, and what it judges."""


def main(arguments: list[str]) -> int:
    if not arguments or arguments[0] in ("-h", "--help"):
        print(f"usage: {COMMAND} NAME [ARGS]; `NAME --help` describes the arguments\n")
        for name, (_, subject) in JUDGES.items():
            print(f"{name:20}{subject}")
        return 0
    name, *rest = arguments
    if name not in JUDGES:
        print(f"there is no judge {name!r}; choose from {', '.join(JUDGES)}", file=sys.stderr)
        return 2
    sys.argv[1:] = rest
    exit_code: int = import_module(f"tests.judges.{JUDGES[name][0]}").main()
    return exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
