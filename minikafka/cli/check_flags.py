"""The options of `minikafka check`, and their help."""

from __future__ import annotations

from typing import Annotated, Any

import typer

_INPUT, _RESULTS, _PROGRAM, _RUNS = "Input", "Results", "The program", "Runs and reports"


def _option(panel: str, metavar: str, text: str, *names: str) -> Any:
    return typer.Option(
        *names, metavar=metavar, help=text, rich_help_panel=panel, show_default=False
    )


Engine = Annotated[
    str | None,
    typer.Option(
        metavar="NAME", help="Where the runs take place: local (the default) or dask."
    ),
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
        "Topic that the application reads; repeatable. Default: those that it reads, with 3 partitions.",
    ),
]
Records = Annotated[
    int | None,
    _option(_INPUT, "N", "Records to feed it in each run. Default: 50, or all of a file."),
]
Input = Annotated[
    Texts,
    _option(
        _INPUT,
        "[TOPIC=]TEMPLATE|@FILE",
        "Value of each record, with {id}, {uuid}, {n} and {n%K}; or a file with one value a line; repeatable.",
    ),
]
Key = Annotated[Text, _option(_INPUT, "TEMPLATE", "Key of each record. Default: {id}.")]
Header = Annotated[
    Texts, _option(_INPUT, "NAME=TEMPLATE", "Header of each record or request; repeatable.")
]
Feed = Annotated[
    Text,
    _option(_INPUT, "COMMAND", "The application's own producer; each run gets its records."),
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
        "Encode the input with an .avsc, .proto or JSON Schema file, through a registry; repeatable.",
    ),
]
Output = Annotated[
    Texts,
    _option(
        _RESULTS,
        "TOPIC",
        "Topic with its results; repeatable. Default: every topic it writes to.",
    ),
]
DeadLetters = Annotated[
    Texts,
    _option(
        _RESULTS,
        "TOPIC",
        "A record that ends in this topic is set aside on purpose; repeatable.",
    ),
]
Results = Annotated[
    Text,
    _option(
        _RESULTS,
        "COMMAND|stdout|stderr|http",
        "A command that prints one result a line; the program's lines; or its requests to {http}.",
    ),
]
Compare = Annotated[
    Text,
    _option(
        _RESULTS,
        "ids|all|last",
        "Find results by ids; or compare all, or the last of each key. Default: ids if results have them.",
    ),
]
Ignore = Annotated[
    Texts,
    _option(_RESULTS, "FIELD", "Field or column of the results that may differ; repeatable."),
]
AtLeastOnce = Annotated[
    bool, _option(_RESULTS, "", "Accept records with more than one result.", "--at-least-once")
]
Late = Annotated[
    float | None,
    _option(_RESULTS, "SECONDS", "A result may come this long after its commit or a restart."),
]
Env = Annotated[
    Texts,
    _option(
        _PROGRAM,
        "NAME=VALUE",
        "Environment variable, for example BROKER={address}; repeatable.",
    ),
]
File = Annotated[
    Texts,
    _option(
        _PROGRAM,
        "TEMPLATE",
        "Config file with placeholders, which is written to {dir}; repeatable.",
    ),
]
Address = Annotated[
    Text,
    _option(_PROGRAM, "HOST:PORT", "Listen at the address that the program has in its code."),
]
Before = Annotated[
    Text, _option(_PROGRAM, "COMMAND", "Run before each run, for example to create a database.")
]
After = Annotated[Text, _option(_PROGRAM, "COMMAND", "Run after each run.")]
StartTimeout = Annotated[
    float | None,
    _option(_PROGRAM, "SECONDS", "Time for each start of the program. Default: 60."),
]
Timeout = Annotated[
    float | None, _option(_PROGRAM, "SECONDS", "Time for its work in each run. Default: 120.")
]
Config = Annotated[
    Texts,
    _option(
        _RUNS,
        "KEY=VALUE",
        "Broker config under Kafka's name, for example min.insync.replicas=1; repeatable.",
    ),
]
Fault = Annotated[
    Texts,
    _option(
        _RUNS,
        "NAME",
        "Only this fault, for example kill, pause or bad-record, or all; repeatable.",
    ),
]
SkipFault = Annotated[Texts, _option(_RUNS, "NAME", "Leave this fault out; repeatable.")]
Runs = Annotated[
    int | None,
    _option(_RUNS, "N", "Runs, each with other faults. Default: 100, or 24 of a PROGRAM."),
]
Seed = Annotated[int | None, _option(_RUNS, "N", "Run only this seed.")]
Jobs = Annotated[
    int | None, _option(_RUNS, "N", "Runs of a PROGRAM at a time. Default: as many as fit.")
]
Json = Annotated[bool, _option(_RUNS, "", "Print one JSON object.", "--json")]
Junit = Annotated[Text, _option(_RUNS, "FILE", "Write the verdict as JUnit XML.")]
Report = Annotated[
    Text, _option(_RUNS, "FILE.html", "Write the stories and their pictures as a page.")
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
    jobs: Jobs = None,
    as_json: Json = False,
    junit: Junit = None,
    report: Report = None,
    engine: Engine = None,
    scheduler: Scheduler = None,
) -> int:
    """Kill an application again and again; show which records it loses or repeats, and why.

    A program runs as a process, and an aiokafka application in a simulation. Arguments, --env,
    --file and commands can have the placeholders {address}, {addresses}, {host}, {port},
    {registry}, {http}, {dir}, {run}, {instance} and {free_port}. {via:HOST:PORT} lets the check disturb a database.
    """
    from minikafka.cli.check_command import check_command

    given = {
        name: each for name, each in context.params.items() if each is not False and each != ()
    }
    del given["application"]
    given.pop("as_json", None)
    return check_command(
        application, context.args, {**given, "program": context.obj or None}, as_json=as_json
    )
