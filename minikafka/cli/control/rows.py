"""The rows that `status` and the commands for faults print."""

from collections.abc import Iterable, Sequence

from minikafka.cli.terminal.output import is_stdout_terminal, show_lines, show_table
from minikafka.cli.terminal.text import Harm, Health, harm_if
from minikafka.http.routes.views import BrokerBody

BROKER_COLUMNS = ("broker", "state", "fenced", "leads")


def print_rows(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    """Draw a table; in a pipe write a line per row: kind, name, then column=value."""
    if is_stdout_terminal():
        show_table(None, [column.replace("_", " ") for column in columns], rows)
        return
    for row in rows:
        cells = (f"{name}={cell}" for name, cell in zip(columns[1:], row[1:], strict=True))
        show_lines([" ".join([columns[0], row[0], *cells])])


def mark_state(node: BrokerBody) -> str:
    """Return the state of a broker or controller, marked as healthy or harmful."""
    return Health("up") if node.state == "up" else Harm(node.state)


def broker_row(broker: BrokerBody) -> Sequence[str]:
    """Return the cells for `BROKER_COLUMNS`."""
    if broker.leads is None:  # the metadata is unknown
        return (str(broker.id), mark_state(broker), Harm("unknown"), "-")
    fenced = {True: "yes", False: "no", None: "unregistered"}[broker.fenced]
    return (str(broker.id), mark_state(broker), harm_if(fenced != "no", fenced), str(broker.leads))
