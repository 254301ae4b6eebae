"""The options that several commands have."""

from collections.abc import Callable
from functools import wraps
from typing import Any

from minikafka.cli.arguments.declaring import argument, option
from minikafka.cli.arguments.numbers import Timeout
lazy from minikafka.cli.data.target import ConnectionOptions

HTTP_SECONDS = 60.0

topic_argument = argument("topic", help="Name of the topic.")
http_option = option(
    "--http",
    "url",
    metavar="URL",
    envvar="MINIKAFKA_HTTP",
    help="URL of the cluster's HTTP API. If it requires a token, set MINIKAFKA_HTTP_TOKEN. Default: the cluster of "
    "this project, or without one http://127.0.0.1:8080.",
)
command_config_option = option(
    "--command-config",
    metavar="FILE",
    help="Properties file with Java client settings for TLS and SASL. Default: MINIKAFKA_COMMAND_CONFIG.",
)
engine_option = option(
    "--engine", metavar="NAME", help="Run on this machine (local, the default) or on a Dask cluster (dask)."
)
scheduler_option = option(
    "--scheduler",
    metavar="HOST:PORT",
    help="Address of the Dask scheduler that distributes the runs with --engine dask.",
)


def timeout_option[F: Callable[..., Any]](default_s: float) -> Callable[[F], F]:
    """Return a decorator that adds `--timeout` to a command."""
    text = "Fail if the cluster does not respond within this many seconds."
    return option("--timeout", "timeout_s", type=Timeout(0.001), default=default_s, metavar="SECONDS", help=text)


def http_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of a command that calls the HTTP API; it gets `url` and `timeout_s`."""
    return http_option(timeout_option(HTTP_SECONDS)(command))


def connection_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of a command that uses Kafka's protocol; it gets them as `ConnectionOptions`."""

    @option(
        "--bootstrap-servers",
        "--bootstrap-server",
        "-b",
        metavar="HOST:PORT,...",
        help="Brokers of any Kafka cluster. Default: those in --command-config, then MINIKAFKA_BOOTSTRAP_SERVERS, "
        "then the cluster of this project, or without one 127.0.0.1:9092.",
    )
    @command_config_option
    @timeout_option(30.0)
    @wraps(command)
    def run(bootstrap_servers: str | None, command_config: str | None, timeout_s: float, **options: Any) -> int:
        return command(ConnectionOptions(bootstrap_servers, command_config, timeout_s), **options)

    return run
