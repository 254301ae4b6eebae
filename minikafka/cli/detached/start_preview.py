"""Lets `up --detach` name the open addresses of a project before the cluster's process exists."""

import io
from contextlib import redirect_stderr

from msgspec.structs import replace

from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import CommandFailed
lazy from minikafka.cli.serving.open_addresses import warn_about_open_addresses
lazy from minikafka.cli.serving.up import check_options


def warn_about_addresses_to_open(options: UpOptions) -> None:
    """Print the addresses that other machines will be able to reach."""
    if not _may_choose_hosts(options):
        return  # loading the brokers here would delay the start
    try:
        with redirect_stderr(io.StringIO()):  # the start repeats the warnings
            cluster, *_ = check_options(replace(options, input=(), import_from=()))
    except CommandFailed:
        return  # the start fails in the same way, and keeps the error in its log
    warn_about_open_addresses(cluster, options)


def _may_choose_hosts(options: UpOptions) -> bool:
    return (
        options.host is not None
        or options.http_host != UpOptions().http_host
        or options.containers is not None
        or options.properties is not None
        or options.from_env
        or any("listeners" in setting for setting in options.config)
    )
