"""The list of all rules, in the order in which the summary shows their findings."""

from minikafka.cluster.findings.finding import Rule
from minikafka.cluster.reports.causes import brokers, clients, duplicates, misses, order, progress, repeats
from minikafka.cluster.reports.facts import Facts

SECTIONS = frozendict[str, tuple[Rule[Facts], ...]](
    {
        title: tuple(each for each in vars(module).values() if isinstance(each, Rule))
        for title, module in (
            ("Brokers and partitions", brokers),
            ("A group makes no progress", progress),
            ("Missed records", misses),
            ("Duplicates", duplicates),
            ("Records that a group was sent again", repeats),
            ("Broken order", order),
            ("Clients that fail", clients),
        )
    }
)
"""The rules of each module in the order of their definitions, by their heading in `docs/reference/causes.md`."""
RULES = tuple(*each for each in SECTIONS.values())
