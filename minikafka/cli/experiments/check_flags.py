"""The options of `minikafka check`, and their help."""

from __future__ import annotations

from typing import Annotated, Any

import typer

_INPUT = "Input"
_RESULTS = "Results"
_PROGRAM = "The program"
_RUNS = "Runs and reports"


def _panel_option(panel: str, metavar: str, text: str, *names: str) -> Any:
    return typer.Option(*names, metavar=metavar, help=text, rich_help_panel=panel, show_default=False)


Engine = Annotated[
    str | None,
    typer.Option(metavar="NAME", help="Run on this machine (local, the default) or on a Dask cluster (dask)."),
]
Scheduler = Annotated[
    str | None,
    typer.Option(
        metavar="HOST:PORT", help="Address of the Dask scheduler that distributes the runs with --engine dask."
    ),
]
Texts = list[str] | None
Text = str | None

Name = Annotated[
    Text,
    typer.Argument(
        metavar="[NAME | MODULE:APP] [-- PROGRAM ARGUMENTS...]",
        help="The application to check: the NAME of options saved in pyproject.toml, a "
        "MODULE:APP to simulate (an async function, or a FastStream or ASGI app), or "
        "any PROGRAM, which gets the brokers' address in KAFKA_BOOTSTRAP_SERVERS.",
        show_default=False,
    ),
]
Topic = Annotated[
    Texts,
    _panel_option(
        _INPUT,
        "NAME[:PARTITIONS]",
        "Input topic. Can be repeated. Default: the topics that the application subscribes to, with 3 partitions each.",
    ),
]
Records = Annotated[
    int | None,
    _panel_option(
        _INPUT,
        "N",
        "Number of input records in each run. Default: 47, or more if a run includes several faults. With an input file, all of its records.",
    ),
]
Input = Annotated[
    Texts,
    _panel_option(
        _INPUT,
        "[TOPIC=]TEMPLATE|@FILE",
        "Values of the input records. @FILE reads one value from each line of a file. "
        "Any other text is a template, in which {id} is a unique id such as "
        "order-37, {uuid} a UUID, {n} the record's number, and {n%K} that number "
        "modulo K. Repeat the option with TOPIC= to give each topic its own values.",
    ),
]
Key = Annotated[
    Text,
    _panel_option(
        _INPUT,
        "TEMPLATE",
        "Template for the key of each input record, such as user-{n}. {n} is the "
        "record's number, and {id} is its unique id. Default: {id}.",
    ),
]
Header = Annotated[
    Texts, _panel_option(_INPUT, "NAME=TEMPLATE", "Add a header to each input record or HTTP request. Can be repeated.")
]
Feed = Annotated[
    Text,
    _panel_option(
        _INPUT,
        "COMMAND",
        "Shell command that writes the input records to Kafka. It runs once, and its "
        "records are replayed in every test run.",
    ),
]
Request = Annotated[
    Text,
    _panel_option(
        _INPUT,
        "'METHOD URL'",
        "Send each input record to the program as the body of this HTTP request, not to a topic.",
    ),
]
Schema = Annotated[
    Texts,
    _panel_option(
        _INPUT,
        "[TOPIC=]FILE",
        "Encode the input with an .avsc, .proto or JSON Schema file, through a registry. Can be repeated.",
    ),
]
Output = Annotated[
    Texts,
    _panel_option(
        _RESULTS,
        "TOPIC",
        "Output topic to check for missing and duplicate records. Can be repeated. "
        "Default: every topic that the application writes to.",
    ),
]
DeadLetters = Annotated[
    Texts,
    _panel_option(
        _RESULTS, "TOPIC", "Dead-letter topic. A record that ends up there does not count as lost. Can be repeated."
    ),
]
Results = Annotated[
    Text,
    _panel_option(
        _RESULTS,
        "COMMAND|stdout|stderr|http",
        "Where to read the program's output if it is not in a topic. This is usually "
        "a shell command that prints one result per line, such as a psql query. The "
        "values 'stdout' and 'stderr' read the program's own streams. The value "
        "'http' collects the program's HTTP requests. Give the program {http} as "
        "the URL to call.",
    ),
]
Compare = Annotated[
    Text,
    _panel_option(
        _RESULTS,
        "ids|all|last",
        "How to compare the application's output with that of a run without faults. "
        "'ids' compares it for each input record, recognized by its id. 'all' "
        "compares the whole output in any order, and 'last' only the final value of "
        "each key. Default: 'ids' if the output contains the ids, and otherwise "
        "whichever of the others is more repeatable.",
    ),
]
Ignore = Annotated[
    Texts,
    _panel_option(
        _RESULTS,
        "FIELD",
        "Ignore this field or column when comparing the application's output between runs. Can be repeated.",
    ),
]
AtLeastOnce = Annotated[
    bool,
    _panel_option(
        _RESULTS,
        "",
        "Let the check pass if the application processes a record more than once (--repeats any).",
        "--at-least-once",
    ),
]
Repeats = Annotated[
    Text,
    _panel_option(
        _RESULTS,
        "none|unavoidable|any",
        "Which duplicate processing the check accepts: 'none', 'any', or "
        "'unavoidable', which accepts duplicates after a fault such as a kill, but "
        "not after an orderly rebalance. Default: 'none'.",
    ),
]
Late = Annotated[
    float | None,
    _panel_option(
        _RESULTS,
        "SECONDS",
        "Seconds to wait for a record's output before reporting it as lost, counted "
        "from its offset commit or from the program's restart.",
    ),
]
Env = Annotated[
    Texts,
    _panel_option(
        _PROGRAM,
        "NAME=VALUE",
        "Set an environment variable for the program, such as BROKER={address}. Can be repeated.",
    ),
]
File = Annotated[
    Texts,
    _panel_option(
        _PROGRAM,
        "TEMPLATE",
        "Copy this config file into each run's temporary directory, and fill in its "
        "placeholders, such as {address} for the brokers' address. The program's "
        "arguments can name that directory as {dir}. Can be repeated.",
    ),
]
Address = Annotated[
    Text,
    _panel_option(
        _PROGRAM,
        "HOST:PORT",
        "Start the brokers at this HOST:PORT. Use this if the program has a hard-coded bootstrap address.",
    ),
]
Before = Annotated[
    Text, _panel_option(_PROGRAM, "COMMAND", "Command to run before each run, for example to create a database.")
]
After = Annotated[
    Text, _panel_option(_PROGRAM, "COMMAND", "Command to run after each test run, for example to drop a database.")
]
StartTimeout = Annotated[
    float | None,
    _panel_option(_PROGRAM, "SECONDS", "Seconds that the program may take to start reading its input. Default: 60."),
]
Timeout = Annotated[
    float | None,
    _panel_option(
        _PROGRAM,
        "SECONDS",
        "Seconds that the program may take to process the input records of each fault scenario. Default: 120.",
    ),
]
Config = Annotated[
    Texts,
    _panel_option(_RUNS, "KEY=VALUE", "Set a Kafka broker config, such as min.insync.replicas=1. Can be repeated."),
]
Fault = Annotated[
    Texts,
    _panel_option(
        _RUNS,
        "NAME",
        "Inject only this fault, such as 'kill' or 'pause'. Can be repeated. 'all' "
        "selects every fault, and also fails the check if the program mishandles "
        "aborted or malformed input records.",
    ),
]
SkipFault = Annotated[Texts, _panel_option(_RUNS, "NAME", "Do not inject this fault. Can be repeated.")]
Runs = Annotated[
    int | None,
    _panel_option(
        _RUNS,
        "N",
        "Test the application N times, each on a new cluster, with the faults that "
        "the seeds 0 to N-1 select. By default, an application that runs in the "
        "simulator gets 100 runs, and any other gets enough to try every applicable "
        "fault.",
    ),
]
Seed = Annotated[
    int | None,
    _panel_option(
        _RUNS, "N", "Do a single test run with this random seed, which selects the fault. Use it to repeat a failure."
    ),
]
Episode = Annotated[
    Text,
    _panel_option(
        _RUNS,
        "NAME",
        "Run only the fault scenario with this name, such as kill-after-commit. A failed check prints the name to use.",
    ),
]
Jobs = Annotated[
    int | None,
    _panel_option(_RUNS, "N", "Number of parallel runs of a program. Default: 2 to 8, depending on the CPU."),
]
Json = Annotated[bool, _panel_option(_RUNS, "", "Print the check's findings as JSON.", "--json")]
Explain = Annotated[
    bool, _panel_option(_RUNS, "", "Print every finding, story and remark, also on a terminal.", "--explain")
]
Junit = Annotated[Text, _panel_option(_RUNS, "FILE", "Write the check's findings as JUnit XML.")]
Report = Annotated[Text, _panel_option(_RUNS, "FILE.html", "Write the check's findings as an HTML page with diagrams.")]


def check_application_under_faults(
    context: typer.Context,
    application: Name = None,
    topic: Topic = None,
    records: Records = None,
    input: Input = None,
    key: Key = None,
    header: Header = None,
    feed: Feed = None,
    request: Request = None,
    schema: Schema = None,
    output: Output = None,
    dead_letters: DeadLetters = None,
    results: Results = None,
    compare: Compare = None,
    ignore: Ignore = None,
    at_least_once: AtLeastOnce = False,
    repeats: Repeats = None,
    late: Late = None,
    env: Env = None,
    file: File = None,
    address: Address = None,
    before: Before = None,
    after: After = None,
    start_timeout: StartTimeout = None,
    timeout: Timeout = None,
    config: Config = None,
    fault: Fault = None,
    skip_fault: SkipFault = None,
    runs: Runs = None,
    seed: Seed = None,
    episode: Episode = None,
    jobs: Jobs = None,
    as_json: Json = False,
    explain: Explain = False,
    junit: Junit = None,
    report: Report = None,
    engine: Engine = None,
    scheduler: Scheduler = None,
) -> int:
    """Run an application under faults, and show which records it loses or repeats, and why.

    Example: minikafka check --topic orders --output invoices -- python worker.py

    A program runs as a process, and an aiokafka application in a simulation. Arguments, --env,
    --file and commands can contain the placeholders {address}, {addresses}, {host}, {port},
    {registry}, {http}, {dir}, {run}, {instance} and {free_port}. To inject faults into a database
    connection, write its address as {via:HOST:PORT}.
    """
    from minikafka.cli.experiments.check_command import run_check_and_print_verdict

    given = {name: value for name, value in context.params.items() if value is not False and value != ()}
    del given["application"]
    given.pop("as_json", None)
    given.pop("explain", None)
    return run_check_and_print_verdict(
        application, context.args, {**given, "program": context.obj or None}, as_json=as_json, explain=explain
    )
