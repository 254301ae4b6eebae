"""Tables of the matrix, and the outcomes that their cells must, may and must not have."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from random import Random
from typing import Any, NamedTuple

from minikafka.bench.matrix.kafka_runs import stored_kafka_runs
from minikafka.bench.run.ledger import StoredRecords
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.sim.simulation import Simulation

LETTERS: Mapping[str, str] = {"L": "lost", "D": "duplicated", "R": "reordered", "T": "torn", "U": "unavailable"}
"""All outcomes, worst first."""


@dataclass(frozen=True, eq=False)
class Row:
    """Settings whose effect the matrix shows.

    Args:
        settings: the row's settings, by Kafka's names.
        title: the settings as text.
        expected: a group of letters for each column, separated by spaces. An upper-case letter
            must appear in some run, and a lower-case letter may appear. Any other letter is a
            bug in minikafka.
        main: the row matters to most users.
        options: arguments of `sim.run`, in addition to those of the table.
    """

    settings: Mapping[str, str]
    title: str
    expected: str
    main: bool = True
    options: Mapping[str, Any] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The settings in one word, unique in all tables."""
        return ",".join(f"{key}={value}" for key, value in self.settings.items())


@dataclass(frozen=True, slots=True)
class Column:
    """A fault.

    Args:
        name: the name on the command line.
        title: the description of the fault.
        cause: arranges and causes the fault; it gets the table's `CellRun`.
        gone: the first leader never comes back.
        main: the column matters to most users.
    """

    name: str
    title: str
    cause: Callable[[Any], Coroutine[Any, Any, None]]
    gone: bool = False
    main: bool = True


@dataclass
class CellOutcome:
    """The outcome of one run of a cell.

    Args:
        examples: one record for each letter; empty for `U`.
        counts: the number of records for each letter.
        story: what happened, as (virtual seconds, text), oldest first.
    """

    examples: dict[str, str] = field(default_factory=dict)
    counts: dict[str, int] = field(default_factory=dict)
    story: list[tuple[float, str]] = field(default_factory=list)

    def count_affected_record(self, outcome_code: str, record: str = "") -> None:
        """Count a record, and keep the first as an example."""
        self.examples.setdefault(outcome_code, record)
        self.counts[outcome_code] = self.counts.get(outcome_code, 0) + 1

    def count_delivery_anomalies(
        self, expected_orders: Iterable[int], stored: Sequence[int], outcome_codes: str
    ) -> None:
        """Count lost, duplicated and reordered records with the ledger of experiments.

        Args:
            expected_orders: the numbers of the records that must be in the log.
            stored: the numbers in the log, in the order of their offsets.
            outcome_codes: the outcomes that matter.
        """
        log = StoredRecords()
        reordered = list[int]()
        for offset, number in enumerate(stored):
            log.add([(offset, 0, number)])
            if log.reordered[0] > len(reordered):
                reordered.append(number)
        lost = NumberRanges(range(number, number + 1) for number in expected_orders) - log.numbers[0]
        numbers = {"L": chain(*lost), "D": chain(*log.copies[0]), "R": iter(reordered)}
        for letter in outcome_codes:
            for number in numbers[letter]:
                self.count_affected_record(letter, format_order_name(number))


def format_order_name(number: int) -> str:
    """Return the value of a numbered record, which is also its name in a story."""
    return f"order-{number}"


def parse_order_number(value: bytes | None) -> int:
    """Return the number in a record's value."""
    return int((value or b"").removeprefix(b"order-"))


class CellRun(ABC):
    """One run of a cell: the clients of a table, on which its faults act.

    Attributes:
        draws: the random numbers of this run.
    """

    def __init__(self, simulation: Simulation, row: Row, generator: str) -> None:
        self.simulation = simulation
        self.settings = row.settings
        self.draws = Random(f"{simulation.seed}:{generator}")  # noqa: S311 - reproducible
        self.outcome = CellOutcome()

    def log_event(self, text: str) -> None:
        """Add a line to the story."""
        self.outcome.story.append((self.simulation.now, text))

    @abstractmethod
    async def run(self, fault: Column) -> None:
        """Run the clients while the fault happens, and fill in the outcome."""


@dataclass(frozen=True, eq=False)
class MatrixTable:
    """One table.

    Args:
        title: heading of the table.
        new_run: returns a run of a row.
        options: arguments of `sim.run`.
        reason: returns why a row loses records under a fault; empty if it loses none.
    """

    title: str
    rows: Sequence[Row]
    columns: Sequence[Column]
    new_run: Callable[[Simulation, Row], CellRun]
    options: Mapping[str, Any]
    reason: Callable[[Row, str], str] = lambda row, fault: ""


class Cell(NamedTuple):
    """One cell of a table."""

    table: MatrixTable
    row: Row
    column: Column

    @property
    def key(self) -> tuple[str, str]:
        """The names of the row and the column, which identify the cell."""
        return self.row.name, self.column.name

    @property
    def expected_outcome_codes(self) -> str:
        """The expected letters, as `Row.expected` writes them."""
        return self.row.expected.split()[self.table.columns.index(self.column)].strip(".")

    @property
    def required_outcome_codes(self) -> str:
        """The letters that must appear in some run."""
        return "".join(filter(str.isupper, self.expected_outcome_codes))

    @property
    def outcome_codes_on_kafka(self) -> str | None:
        """The letters that Apache Kafka has shown; None if the cell has not run there."""
        if (runs := stored_kafka_runs().get(self.key)) is None:
            return None
        return "".join(letter for letter in LETTERS if letter in "".join(runs))

    @property
    def is_shown_by_default(self) -> bool:
        """True if the cell matters to most users."""
        return self.row.main and self.column.main
