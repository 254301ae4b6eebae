"""The tables of benchmarks/README.md come from the commands that it names."""

from benchmarks.page import PAGE, commands, with_results
from benchmarks.report import markdown, table_of
from tests.house.tree import ROOT

ONE, OTHER = "python -m benchmarks.bench_one", "python -m benchmarks.bench_other"
AROUND = {"commit": "abc", "cores": 2, "cpu": "X", "python": "3.11", "confluent_kafka": "2"}


def test_each_benchmark_table_names_an_existing_benchmark_script() -> None:
    """No marker is left without its end, which would keep its table from being written."""
    page = PAGE.read_text("utf-8")
    found = commands(page)
    assert 0 < 2 * len(found) == page.count("<!--")
    for command in found:
        assert (ROOT / f"{command.split()[2].replace('.', '/')}.py").exists(), command


def test_table_is_filled_with_the_recorded_result_of_exactly_its_command() -> None:
    """Text, a failed benchmark, and a second writing change nothing."""
    results = [{"command": OTHER, "outcome": "failed"}]
    for day, command in ((2, ONE), (3, f"{ONE} --quick")):
        table = table_of("", "day")
        table.add_row("a|b", str(day))
        results.append({"command": command, "tables": [markdown(table)]} | AROUND)
    rest = f"\ntext\n<!-- {OTHER} -->\nkept\n<!-- end -->\n"
    page = with_results(f"<!-- {ONE} -->\nold\n<!-- end -->{rest}", results)
    assert page == (
        f"<!-- {ONE} -->\n\n|  | day |\n|---|--:|\n| a/b | 2 |\n\n"
        f"`{ONE}` at commit abc; 2 cores of X, CPython 3.11, confluent-kafka 2.\n\n"
        f"<!-- end -->{rest}"
    )
    assert with_results(page, results) == page
