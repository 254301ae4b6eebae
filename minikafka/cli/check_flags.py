"""The options of `minikafka check`, and their help."""

from __future__ import annotations

from typing import Annotated, Any

import typer

_INPUT = "Input"
_RESULTS = "Results"
_PROGRAM = "The program"
_RUNS = "Runs and reports"


def _option(panel: str, metavar: str, text: str, *names: str) -> Any:
    return typer.Option(
        *names, metavar=metavar, help=text, rich_help_panel=panel, show_default=False
    )


Engine = Annotated[
    str | None,
    typer.Option(metavar="NAME", help="Where to run: local (the default) or dask."),
]
Scheduler = Annotated[
    str | None,
    typer.Option(metavar="HOST:PORT", help="Scheduler of the Dask cluster for --engine dask."),
]
Texts = list[str] | None
Text = str | None

Name = Annotated[
    Text,
    typer.Argument(
        metavar="[NAME | MODULE:APP] [-- PROGRAM ARGUMENTS...]",
        help="NAME: a check in pyproject.toml. MODULE:APP: an async function, or a FastStream or "
        "ASGI app, to simulate. PROGRAM: any program; the address is in KAFKA_BOOTSTRAP_SERVERS.",
        show_default=False,
    ),
]
Topic = Annotated[
    Texts,
    _option(
        _INPUT,
        "NAME[:PARTITIONS]",
        "Input topic. Can be repeated. Default: the topics that the application subscribes to, with 3 partitions each.",
    ),
]
Records = Annotated[
    int | None,
    _option(
        _INPUT,
        "N",
        "Number of input records in each run. Default: 50, or more if a run includes several faults. With an input file, all of its records.",
    ),
]
Input = Annotated[
    Texts,
    _option(
        _INPUT,
        "[TOPIC=]TEMPLATE|@FILE",
        "Template for the value of each record, with {id}, {uuid}, {n} and {n%K}, or a file with one value per line. Can be repeated.",
    ),
]
Key = Annotated[
    Text,
    _option(_INPUT, "TEMPLATE", "Template for the key of each input record. Default: {id}."),
]
Header = Annotated[
    Texts,
    _option(
        _INPUT,
        "NAME=TEMPLATE",
        "Add a header to each input record or HTTP request. Can be repeated.",
    ),
]
Feed = Annotated[
    Text,
    _option(
        _INPUT,
        "COMMAND",
        "Command that produces the input. It runs once, and every run receives its records.",
    ),
]
Request = Annotated[
    Text,
    _option(
        _INPUT,
        "'METHOD URL'",
        "Send each record as the body of an HTTP request, not to a topic.",
    ),
]
Schema = Annotated[
    Texts,
    _option(
        _INPUT,
        "[TOPIC=]FILE",
        "Encode the input with an .avsc, .proto or JSON Schema file, through a registry. Can be repeated.",
    ),
]
Output = Annotated[
    Texts,
    _option(
        _RESULTS,
        "TOPIC",
        "Topic that contains the results. Can be repeated. Default: every topic that the application writes to.",
    ),
]
DeadLetters = Annotated[
    Texts,
    _option(
        _RESULTS,
        "TOPIC",
        "Dead-letter topic. A record that ends up there does not count as lost. Can be repeated.",
    ),
]
Results = Annotated[
    Text,
    _option(
        _RESULTS,
        "COMMAND|stdout|stderr|http",
        "Where to find the results: a shell command that prints one per line, the program's output, or its requests to {http}.",
    ),
]
Compare = Annotated[
    Text,
    _option(
        _RESULTS,
        "ids|all|last",
        "Match results to records by id, compare all results, or compare the last result of each key. Default: ids if the results contain them.",
    ),
]
Ignore = Annotated[
    Texts,
    _option(
        _RESULTS,
        "FIELD",
        "Leave this field or column of the results out of the comparison. Can be repeated.",
    ),
]
AtLeastOnce = Annotated[
    bool,
    _option(
        _RESULTS,
        "",
        "Accept duplicate results. This is the same as --repeats any.",
        "--at-least-once",
    ),
]
Repeats = Annotated[
    Text,
    _option(
        _RESULTS,
        "none|unavoidable|any",
        "Which duplicate results to accept. A duplicate is unavoidable after a fault such as a kill, but not after an orderly rebalance. Default: none.",
    ),
]
Late = Annotated[
    float | None,
    _option(
        _RESULTS,
        "SECONDS",
        "How long to wait for a missing result after the record's offset is committed, or after a restart.",
    ),
]
Env = Annotated[
    Texts,
    _option(
        _PROGRAM,
        "NAME=VALUE",
        "Set an environment variable for the program, such as BROKER={address}. Can be repeated.",
    ),
]
File = Annotated[
    Texts,
    _option(
        _PROGRAM,
        "TEMPLATE",
        "Fill in the placeholders of this config file, and write the copy to {dir}. Can be repeated.",
    ),
]
Address = Annotated[
    Text,
    _option(
        _PROGRAM,
        "HOST:PORT",
        "Start the brokers at this address, if it is hard-coded in the program.",
    ),
]
Before = Annotated[
    Text,
    _option(
        _PROGRAM, "COMMAND", "Command to run before each run, for example to create a database."
    ),
]
After = Annotated[Text, _option(_PROGRAM, "COMMAND", "Command to run after each run.")]
StartTimeout = Annotated[
    float | None,
    _option(_PROGRAM, "SECONDS", "Time limit for each start of the program. Default: 60."),
]
Timeout = Annotated[
    float | None,
    _option(
        _PROGRAM,
        "SECONDS",
        "Time limit for the program to process the input of each episode (a backlog of records with one or two faults). Default: 120.",
    ),
]
Config = Annotated[
    Texts,
    _option(
        _RUNS,
        "KEY=VALUE",
        "Set a Kafka broker config, such as min.insync.replicas=1. Can be repeated.",
    ),
]
Fault = Annotated[
    Texts,
    _option(
        _RUNS,
        "NAME",
        "Inject only this fault, such as kill or pause. Can be repeated. 'all' requires the program to survive every fault, including abort-input and bad-record.",
    ),
]
SkipFault = Annotated[
    Texts, _option(_RUNS, "NAME", "Do not inject this fault. Can be repeated.")
]
Runs = Annotated[
    int | None,
    _option(
        _RUNS,
        "N",
        "Run the seeds 0 to N-1, each on a new cluster. Default: all standard episodes for a program, 100 runs for a simulation.",
    ),
]
Seed = Annotated[int | None, _option(_RUNS, "N", "Run only the fault that this seed selects.")]
Episode = Annotated[
    Text,
    _option(
        _RUNS,
        "NAME",
        "Run only this episode (a backlog of records with one or two faults), such as error-middle+rebalance.",
    ),
]
Jobs = Annotated[
    int | None,
    _option(
        _RUNS,
        "N",
        "Number of parallel runs of a program. Default: 2 to 8, depending on the CPU.",
    ),
]
Json = Annotated[bool, _option(_RUNS, "", "Print the verdict as JSON.", "--json")]
Junit = Annotated[Text, _option(_RUNS, "FILE", "Write the verdict as JUnit XML.")]
Report = Annotated[
    Text, _option(_RUNS, "FILE.html", "Write the verdict as an HTML page with diagrams.")
]


def check(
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
    from minikafka.cli.check_command import check_command

    given = {
        name: value
        for name, value in context.params.items()
        if value is not False and value != ()
    }
    del given["application"]
    given.pop("as_json", None)
    return check_command(
        application, context.args, {**given, "program": context.obj or None}, as_json=as_json
    )
