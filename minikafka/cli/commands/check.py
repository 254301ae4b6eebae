"""`minikafka check`."""

from typing import Any, override

import click

from minikafka.cli.arguments.declaring import Command, Group, argument, option
from minikafka.cli.arguments.numbers import SEED, Number, Timeout
from minikafka.cli.commands.shared import engine_option, scheduler_option
lazy from minikafka.cli.experiments.check_command import run_check_and_print_verdict

_INPUT = "Input"
_RESULTS = "Results"
_PROGRAM = "The program"
_RUNS = "Runs and reports"

commands = Group()


class _CheckCommand(Command):
    @override
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Keep the words after `--` apart, because click would join them with the arguments before it."""
        end = args.index("--") if "--" in args else len(args)
        ctx.obj = args[end + 1 :]
        return super().parse_args(ctx, args[:end])


@commands.command("check", cls=_CheckCommand)
@argument(
    "names",
    nargs=-1,
    metavar="[NAME | MODULE:APP] [-- PROGRAM ARGUMENTS...]",
    help="The application to check: the NAME of options saved in pyproject.toml, a MODULE:APP to simulate (an async "
    "function, or a FastStream or ASGI app), or any PROGRAM, which gets the brokers' address in "
    "KAFKA_BOOTSTRAP_SERVERS.",
)
@option(
    "--topic",
    multiple=True,
    metavar="NAME[:PARTITIONS]",
    panel=_INPUT,
    help="Input topic. Can be repeated. Default: the topics that the application subscribes to, with 3 partitions "
    "each.",
)
@option(
    "--records",
    type=Number(int),
    metavar="N",
    panel=_INPUT,
    help="Number of input records in each run. Default: 47, or more if a run includes several faults. With an input "
    "file, all of its records.",
)
@option(
    "--input",
    multiple=True,
    metavar="[TOPIC=]TEMPLATE|@FILE",
    panel=_INPUT,
    help="Values of the input records. @FILE reads one value from each line of a file. Any other text is a template, "
    "in which {id} is a unique id such as order-37, {uuid} a UUID, {n} the record's number, and {n%K} that "
    "number modulo K. Repeat the option with TOPIC= to give each topic its own values.",
)
@option(
    "--key",
    metavar="TEMPLATE",
    panel=_INPUT,
    help="Template for the key of each input record, such as user-{n}. {n} is the record's number, and {id} is its "
    "unique id. Default: {id}.",
)
@option(
    "--header",
    multiple=True,
    metavar="NAME=TEMPLATE",
    panel=_INPUT,
    help="Add a header to each input record or HTTP request. Can be repeated.",
)
@option(
    "--feed",
    metavar="COMMAND",
    panel=_INPUT,
    help="Shell command that writes the input records to Kafka. It runs once, and its records are replayed in every "
    "test run.",
)
@option(
    "--request",
    metavar="'METHOD URL'",
    panel=_INPUT,
    help="Send each input record to the program as the body of this HTTP request, not to a topic.",
)
@option(
    "--schema",
    multiple=True,
    metavar="[TOPIC=]FILE",
    panel=_INPUT,
    help="Encode the input with an .avsc, .proto or JSON Schema file, through a registry. Can be repeated.",
)
@option(
    "--output",
    multiple=True,
    metavar="TOPIC",
    panel=_RESULTS,
    help="Output topic to check for missing and duplicate records. Can be repeated. Default: every topic that the "
    "application writes to.",
)
@option(
    "--dead-letters",
    multiple=True,
    metavar="TOPIC",
    panel=_RESULTS,
    help="Dead-letter topic. A record that ends up there does not count as lost. Can be repeated.",
)
@option(
    "--results",
    metavar="COMMAND|stdout|stderr|http",
    panel=_RESULTS,
    help="Where to read the program's output if it is not in a topic. This is usually a shell command that prints "
    "one result per line, such as a psql query. The values 'stdout' and 'stderr' read the program's own "
    "streams. The value 'http' collects the program's HTTP requests. Give the program {http} as the URL to "
    "call.",
)
@option(
    "--compare",
    metavar="ids|all|last",
    panel=_RESULTS,
    help="How to compare the application's output with that of a run without faults. 'ids' compares it for each "
    "input record, recognized by its id. 'all' compares the whole output in any order, and 'last' only the "
    "final value of each key. Default: 'ids' if the output contains the ids, and otherwise whichever of the "
    "others is more repeatable.",
)
@option(
    "--ignore",
    multiple=True,
    metavar="FIELD",
    panel=_RESULTS,
    help="Ignore this field or column when comparing the application's output between runs. Can be repeated.",
)
@option(
    "--at-least-once",
    is_flag=True,
    panel=_RESULTS,
    help="Let the check pass if the application processes a record more than once (--repeats any).",
)
@option(
    "--repeats",
    metavar="none|unavoidable|any",
    panel=_RESULTS,
    help="Which duplicate processing the check accepts: 'none', 'any', or 'unavoidable', which accepts duplicates "
    "after a fault such as a kill, but not after an orderly rebalance. Default: 'none'.",
)
@option(
    "--late",
    type=Number(float),
    metavar="SECONDS",
    panel=_RESULTS,
    help="Seconds to wait for a record's output before reporting it as lost, counted from its offset commit or from "
    "the program's restart.",
)
@option(
    "--env",
    multiple=True,
    metavar="NAME=VALUE",
    panel=_PROGRAM,
    help="Set an environment variable for the program, such as BROKER={address}. Can be repeated.",
)
@option(
    "--file",
    multiple=True,
    metavar="TEMPLATE",
    panel=_PROGRAM,
    help="Copy this config file into each run's temporary directory, and fill in its placeholders, such as {address} "
    "for the brokers' address. The program's arguments can name that directory as {dir}. Can be repeated.",
)
@option(
    "--address",
    metavar="HOST:PORT",
    panel=_PROGRAM,
    help="Start the brokers at this HOST:PORT. Use this if the program has a hard-coded bootstrap address.",
)
@option(
    "--before",
    metavar="COMMAND",
    panel=_PROGRAM,
    help="Command to run before each run, for example to create a database.",
)
@option(
    "--after",
    metavar="COMMAND",
    panel=_PROGRAM,
    help="Command to run after each test run, for example to drop a database.",
)
@option(
    "--start-timeout",
    type=Number(float),
    metavar="SECONDS",
    panel=_PROGRAM,
    help="Seconds that the program may take to start reading its input. Default: 60.",
)
@option(
    "--timeout",
    type=Timeout(),
    metavar="SECONDS",
    panel=_PROGRAM,
    help="Seconds that the program may take to process the input records of each fault scenario. Default: 120.",
)
@option(
    "--config",
    multiple=True,
    metavar="KEY=VALUE",
    panel=_RUNS,
    help="Set a Kafka broker config, such as min.insync.replicas=1. Can be repeated.",
)
@option(
    "--fault",
    multiple=True,
    metavar="NAME",
    panel=_RUNS,
    help="Inject only this fault, such as 'kill' or 'pause'. Can be repeated. 'all' selects every fault, and also "
    "fails the check if the program mishandles aborted or malformed input records.",
)
@option("--skip-fault", multiple=True, metavar="NAME", panel=_RUNS, help="Do not inject this fault. Can be repeated.")
@option(
    "--runs",
    type=Number(int),
    metavar="N",
    panel=_RUNS,
    help="Test the application N times, each on a new cluster, with the faults that the seeds 0 to N-1 select. By "
    "default, an application that runs in the simulator gets 100 runs, and any other gets enough to try every "
    "applicable fault.",
)
@option(
    "--seed",
    type=SEED,
    metavar="N",
    panel=_RUNS,
    help="Do a single test run with this random seed, which selects the fault. Use it to repeat a failure.",
)
@option(
    "--episode",
    metavar="NAME",
    panel=_RUNS,
    help="Run only the fault scenario with this name, such as kill-after-commit. A failed check prints the name to "
    "use.",
)
@option(
    "--jobs",
    type=Number(int),
    metavar="N",
    panel=_RUNS,
    help="Number of parallel runs of a program. Default: 2 to 8, depending on the CPU.",
)
@option("--json", "as_json", is_flag=True, panel=_RUNS, help="Print the check's findings as JSON.")
@option("--explain", is_flag=True, panel=_RUNS, help="Print every finding, story and remark, also on a terminal.")
@option("--junit", metavar="FILE", panel=_RUNS, help="Write the check's findings as JUnit XML.")
@option("--report", metavar="FILE.html", panel=_RUNS, help="Write the check's findings as an HTML page with diagrams.")
@engine_option
@scheduler_option
@click.pass_obj
def check_application_under_faults(
    program: list[str], /, names: tuple[str, ...], as_json: bool, explain: bool, **options: Any
) -> int:
    """Run an application under faults, and show which records it loses or repeats, and why.

    Example: minikafka check --topic orders --output invoices -- python worker.py

    A program runs as a process, and an aiokafka application in a simulation. Arguments, --env,
    --file and commands can contain the placeholders {address}, {addresses}, {host}, {port},
    {registry}, {http}, {dir}, {run}, {instance} and {free_port}. To inject faults into a database
    connection, write its address as {via:HOST:PORT}.
    """
    given = {name: value for name, value in options.items() if value is not False and value != ()}
    given["program"] = program or None
    return run_check_and_print_verdict(names[0] if names else None, names[1:], given, as_json=as_json, explain=explain)
