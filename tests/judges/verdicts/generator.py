"""Draws the designs of services: two with one mistake each, and then a right one, which may be a twin."""

import random
from collections.abc import Iterable, Mapping

from tests.judges.verdicts.design import Design, is_buildable, plain_transactions
from tests.judges.verdicts.truth import MISTAKES, TWINS, mistakes_of

DRAWS_MAX = 1_000
RIGHT_VALUES: Mapping[str, Mapping[str, int]] = {
    "client": {"confluent-kafka": 8, "kafka-python": 2, "aiokafka": 3, "kafkajs": 3},
    "sink": {"topic": 3, "http": 2, "sqlite": 2, "postgres": 2, "redis": 2},
    "commit": {"after": 3, "after-async": 2, "timer": 1, "auto": 2, "transaction": 1},
    "results": {"one": 1, "two-topics": 1, "one-topic": 1},
    "write": {"append": 1, "upsert": 1, "latest": 4, "function": 2},
    "reads": {"none": 1, "after": 1},
    "batching": {"single": 2, "batch": 2, "buffer": 1},
    "concurrency": {"none": 2, "joined": 1, "ordered": 1},
    "errors": {"crash": 2, "retry": 2, "dead-letter": 1, "rewind": 6, "reroute": 6, "abort": 2},
    "retry_topic": {"none": 2, "careful": 1},
    "declines": {"none": 1, "dead-letters": 1},
    "state": {"none": 4, "remembers": 2, "counter": 4, "guarded-counter": 1, "outbox": 20},
    "shutdown": {"abrupt": 1, "drains": 1},
    "speed": {"steady": 15, "cold": 1},
    "repeats": {"accepted": 1, "forbidden": 1},
}
"""The values that a right service can have, with their weights. A check starts its program often,
so the client with the quickest start has a high weight. So do the values that fit few designs.
"""
_TRANSACTIONAL = {"client": "confluent-kafka", "sink": "topic"}
_NEEDED_VALUES: Mapping[str, Mapping[str, str]] = {
    "idles after its session has expired": {"client": "confluent-kafka"},
    "ignores errors of COMMIT": {"sink": "postgres", "write": "function"},
    "commits a failed order on close": {"client": "kafka-python", "commit": "auto"},
    "only prints errors": {"sink": "sqlite", "commit": "timer"},
    "commits between two results": {"sink": "topic"},
    "does not go back after an abort": {**_TRANSACTIONAL, "commit": "transaction"},
    "commits outside its transaction": {**_TRANSACTIONAL, "repeats": "unavoidable"},
    "is too slow for one order": {"client": "confluent-kafka"},
    "ignores errors of retries": {"sink": "topic", "declines": "dead-letters"},
}
"""Values that a mistake requires, and that draws would take long to hit."""


def twin_of(design: Design) -> Design | None:
    """Return the right service that differs from a wrong one in one value, if `TWINS` has one."""
    changes = dict(TWINS[name] for name in mistakes_of(design) if name in TWINS)
    return design._replace(**changes) if changes else None


def _values_of_unused_axes(values: Mapping[str, str]) -> dict[str, str]:
    """Return the defaults of the axes that other values rule out. Rejecting such draws would starve kafkajs."""
    has_choice = values["sink"] == "topic" and values["client"] != "kafkajs"
    unused = {"results": not has_choice, "declines": values["retry_topic"] == "none"}
    return {axis: getattr(Design(), axis) for axis, is_unused in unused.items() if is_unused}


def design_of(seed: int, number: int) -> Design:
    """Return the design of a service. The wrong services take the mistakes in turn, the first time with twins."""
    draws = random.Random(f"{seed}/{number}")
    triples, place = divmod(number, 3)
    if place == 2 and 2 * triples < len(MISTAKES):
        for wrong in (design_of(seed, number - 2), design_of(seed, number - 1)):
            if twin := twin_of(wrong):
                return twin
    wanted = [] if place == 2 else [list(MISTAKES)[(2 * triples + place) % len(MISTAKES)]]

    def drawn(axes: Iterable[str]) -> dict[str, str]:
        tables = {axis: RIGHT_VALUES[axis] for axis in axes}
        return {a: draws.choices(list(t), list(t.values()))[0] for a, t in tables.items()}

    for _ in range(DRAWS_MAX):
        # These values stay for many draws. Otherwise the sinks with most variants would dominate.
        fixed = drawn(("client", "sink")) | dict(MISTAKES[name] for name in wanted)
        for name in wanted:
            fixed |= _NEEDED_VALUES.get(name, {})
        for _ in range(DRAWS_MAX):
            values = drawn(RIGHT_VALUES) | fixed
            design = Design(**values | _values_of_unused_axes(values) | fixed)
            if design.has_transactions:  # which have only one variant of most axes
                design = plain_transactions(design)._replace(**{"repeats": "forbidden"} | fixed)
            if is_buildable(design) and mistakes_of(design) == wanted:
                return design
    raise AssertionError(f"no design has exactly the mistakes {wanted}")
