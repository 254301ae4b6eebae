"""`minikafka matrix`."""

from typing import Any

from minikafka.cli.arguments.declaring import Group, option
from minikafka.cli.arguments.numbers import SEED, Number
lazy from minikafka.cli.experiments.matrix_command import run_delivery_guarantee_matrix

commands = Group()


@commands.command("matrix")
@option(
    "--row",
    "rows",
    multiple=True,
    metavar="SETTINGS",
    help="Test only configurations with these settings, such as acks=all,min.insync.replicas=2. Can be repeated.",
)
@option("--fault", "faults", multiple=True, metavar="NAME", help="Inject only this fault. Can be repeated.")
@option(
    "--seeds",
    type=Number(int, 1, 100_000),
    default=5,
    help="Number of simulations for each combination of settings and fault. Unless this is 1, a combination that "
    "Kafka's rules predict to harm records gets up to 25 simulations to show that outcome.",
)
@option(
    "--seed",
    type=SEED,
    help="Run one simulation with this random seed, and print its events. Requires --row and --fault.",
)
@option("--all", "everything", is_flag=True, help="Also test the less common settings and faults.")
@option(
    "--explain",
    is_flag=True,
    help="Describe the outcome of each combination of settings and fault in a sentence, instead of a table.",
)
@option("--json", "as_json", is_flag=True, help="Print the results as JSON.")
@option(
    "--write", metavar="FILE", help="Test all settings under all faults, and write the outcomes to this Markdown file."
)
def show_delivery_guarantee_matrix(**options: Any) -> int:
    """Show which settings lose, duplicate or reorder records under faults."""
    return run_delivery_guarantee_matrix(**options)
