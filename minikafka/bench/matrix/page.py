"""Writes the results of the matrix as a page of the manual."""

from collections.abc import Iterable, Sequence

from minikafka.bench.matrix.results import CellResult, format_confirmation, format_outcomes_with_first_seed
from minikafka.bench.matrix.table import MatrixTable, Row

_BEGIN = """\
# What each setting can lose

The tables show which settings of producers, topics and consumers lose, duplicate or reorder records, and under which fault. `minikafka matrix` wrote this
page. For each cell it ran a small cluster in a simulation, and compared the responses to clients with the final content of the topic. {runs}

In short:

- `acks=0` and `acks=1` can lose records whenever a leader fails.
- `acks=all` alone is not enough: with `min.insync.replicas=1`, the default, a single broker can have the only copy.
- With three replicas, `acks=all` and `min.insync.replicas=2`, records survive any single fault. Only a power cut of all replicas destroys them. Unclean
  elections weaken this, and so does a cluster without ELR.
- Without idempotence, a producer that retries duplicates and reorders records. Idempotence prevents both, with one exception: a restarted replica
  [recognizes only a producer's last batch](../background/reliable-delivery.md#15-an-idempotent-producer-numbers-its-batches). Idempotence does not prevent a loss.
- An unclean election makes a topic available again, but loses records.
- If a consumer commits before it processes and is killed, records are lost. If it commits afterwards, they are repeated. A transaction avoids both.

| letter | meaning |
|---|---|
| **L** | lost: a record that was reported as written, or committed as processed, is missing |
| **D** | duplicated: a record or its result is there twice |
| **R** | reordered: a record is behind another one that was sent after it |
| **T** | torn: a consumer gets a part of a transaction, or a transaction that was aborted |
| **U** | unavailable: the topic accepts no records until a broker is back |
| – | none of these in any run |
| ✓ | confirmed: Apache Kafka 4.4 [showed the same outcomes](#runs-on-apache-kafka). If it showed others, they follow in parentheses |

The small number is the first seed that shows the outcome. Name the settings, the fault and the seed to see this run:

```console
$ minikafka matrix --row acks=1 --fault kill --seed 0
acks=1, min.insync.replicas=1. The leader's process is killed.
…
Result: … lost
Why: Only the leader had the record when it was reported as written.
```

## Settings

| setting | default | meaning |
|---|---|---|
| `acks` | `all` | which replicas must have a record before it counts as written: none (`0`), the leader (`1`), or all that are in sync |
| `min.insync.replicas` | `1` | the leader refuses records with `acks=all` if fewer replicas are in sync. It accepts those of other producers, but consumers get them later |
| `unclean.leader.election.enable` | `false` | whether a replica that lacks records can become leader if no other is left |
| `enable.idempotence` | `true` | whether brokers recognize a record that is sent again; needs `acks=all` |
| `eligible.leader.replicas.version` | `1` | a feature of the cluster, called ELR: the controller does not trust a replica that lost power (KIP-966). New clusters have it since Kafka 4.1. In an upgraded one, `kafka-features.sh upgrade` enables it |
"""

_END = """\
## How the runs work

- The topic of the first tables has one partition with replicas on brokers 2, 3 and 4. Broker 1 is the controller.
- Its producer behaves as Kafka's Java client: five requests in flight, a batch for each record, and retries without a limit.
- Timeouts are shorter than Kafka's defaults, in about the same proportion. The brokers of the first tables have no [shortcuts](../divergence.md#shortcuts).
- Each fault of a broker strikes at a random moment while a write is under way.
- Before a leader is killed, stopped or loses power, its followers are a tenth of a second behind, as under load. Without this delay, records are lost more rarely.
- After the fault, all brokers and links work again, except a leader that is lost for good. Records in a partition without a leader do not count as lost.
- `--row` takes settings by Kafka's names. A row of the consumers is `commit=first`, `last`, `automatic`, `automatic-other-thread` or `transaction`, from top to bottom.
- `minikafka matrix` exits with 1 if an outcome contradicts Kafka's rules, or if one that they imply or that Apache Kafka has shown does not appear in 25 runs.

## Runs on Apache Kafka

Each marked cell also ran at least three times on Apache Kafka, with the same timeouts. The producers' table used the Java producer there, and the other tables
used the same programs as in the simulation. Three runs can miss a rare race, so Kafka sometimes shows fewer outcomes.

A cell without a mark rests on the simulation alone. A power loss cannot be staged with processes, because the page cache outlives them, and Kafka has no way to
refuse a single batch on request. For `last-replica-lost`, the leader was killed. `unanswered-restart` has not run on Kafka in this
form, but a test compares the batches that a restarted replica recognizes there.
"""


def render_page(results: Sequence[CellResult]) -> str:
    """Return the page with the results of all cells."""
    least = min(result.runs for result in results)
    parts = [_BEGIN.format(runs=f"Each cell ran with at least {least} seeds.")]
    for table in dict.fromkeys(result.cell.table for result in results):
        shown = [result for result in results if result.cell.table == table]
        parts += _render_section(table, shown)
    return "\n".join([*parts, _END])


def results_to_header_and_rows(results: Sequence[CellResult]) -> tuple[list[str], list[list[str]]]:
    """Return the results of one table as its column titles and its rows."""
    columns = list(dict.fromkeys(result.cell.column.name for result in results))
    rows: dict[str, dict[str, str]] = {}
    for result in results:
        cells = rows.setdefault(result.cell.row.title, {})
        cells[result.cell.column.name] = (
            f"{format_outcomes_with_first_seed(result)} {format_confirmation(result)}".strip()
        )
    return (
        ["settings", *(name.replace("-", " ") for name in columns)],
        [[title, *(cells.get(name, "") for name in columns)] for title, cells in rows.items()],
    )


def _render_section(table: MatrixTable, results: Sequence[CellResult]) -> list[str]:
    """Return the parts of the page for one table."""
    main = [result for result in results if result.cell.is_shown_by_default]
    rare_columns = [result for result in results if result.cell.row.main and not result.cell.column.main]
    rare_rows = [result for result in results if not result.cell.row.main]
    parts = [f"## {table.title}\n", _render_markdown_table(main), _render_fault_legend(main)]
    if rare_columns:
        parts += ["### Further faults\n", _render_markdown_table(rare_columns), _render_fault_legend(rare_columns)]
    if rare_rows:
        parts += ["### Further settings\n", _render_markdown_table(rare_rows)]
    reasons = _render_loss_reasons(results)
    if reasons:
        parts += ["### Why records are lost\n", reasons]
    return parts


def _render_markdown_table(results: Sequence[CellResult]) -> str:
    columns, rows = results_to_header_and_rows(results)
    lines = [columns, ["---"] * len(columns), *rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def _render_fault_legend(results: Sequence[CellResult]) -> str:
    """Explain the columns."""
    columns = {result.cell.column.name: result.cell.column.title for result in results}
    return "".join(f"- `{name}`: {title}\n" for name, title in columns.items())


def _render_loss_reasons(results: Sequence[CellResult]) -> str:
    """Return a table with the reason for each loss; empty if there is none."""
    lines: dict[tuple[str, str], list[str]] = {}
    table_rows = results[0].cell.table.rows
    for fault in dict.fromkeys(result.cell.column.name for result in results):
        rows_by_reason: dict[str, list[Row]] = {}
        for result in results:
            if result.cell.column.name == fault and "L" in result.first_seeds:
                reason = result.cell.table.reason(result.cell.row, fault)
                rows_by_reason.setdefault(reason, []).append(result.cell.row)
        for reason, group in rows_by_reason.items():
            settings = _describe_shared_settings(group, table_rows) or "<br>".join(row.title for row in group)
            lines.setdefault((settings, reason), []).append(f"`{fault}`")
    if not lines:
        return ""
    return "| faults | settings | why |\n|---|---|---|\n" + "".join(
        f"| {', '.join(faults)} | {settings} | {reason} |\n" for (settings, reason), faults in lines.items()
    )


def _describe_shared_settings(group: Sequence[Row], rows: Sequence[Row]) -> str | None:
    """Return the fewest settings that select exactly the rows of a group, or None."""
    if len(group) == 1:
        return group[0].title

    def count_matching_rows(items: Iterable[tuple[str, str]]) -> int:
        return sum(all(item in row.settings.items() for item in items) for row in rows)

    shared = [item for item in group[0].settings.items() if all(item in row.settings.items() for row in group)]
    if count_matching_rows(shared) != len(group):
        return _describe_rows_by_distinguishing_setting(group, rows)
    for item in reversed(shared):
        fewer = [other for other in shared if other != item]
        if count_matching_rows(fewer) == len(group):
            shared = fewer
    return ", ".join(f"`{key}={value}`" for key, value in shared) or "all"


def _describe_rows_by_distinguishing_setting(group: Sequence[Row], rows: Sequence[Row]) -> str | None:
    """Return the values of one setting that only the rows of a group have, or None."""
    for key in group[0].settings:
        values = dict.fromkeys(row.settings[key] for row in group)
        if sum(row.settings[key] in values for row in rows) == len(group):
            return " or ".join(f"`{key}={value}`" for value in values)
    return None
