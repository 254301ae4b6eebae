"""Shows how to put a relay in front of the database that a command line names."""

import re

from minikafka.check.check_options import CheckOptions
from minikafka.system import join_shell_command

_PORTS = {"postgres": 5432, "postgresql": 5432, "mysql": 3306, "mariadb": 3306, "redis": 6379, "mongodb": 27017}
# An address with a placeholder is relayed already, and its user name must not be taken for the host.
_URL = re.compile(
    rf"\b(?P<scheme>{'|'.join(_PORTS)})(?:\+\w+)?://(?>(?:[^\s/]*@)?)"
    r"(?P<address>(?P<host>[\w.-]+)(?::(?P<port>\d+))?)(?![\w.:{-])"
)


def suggest_database_proxy_option(options: CheckOptions) -> str:
    """Return the option that lets the check disturb a database, filled in if its URL is known.

    >>> suggest_database_proxy_option(CheckOptions(program=("worker", "redis://cache/0")))
    "write 'redis://{via:cache:6379}/0'"
    """
    for flag, texts in ((["--env"], options.env), ([], options.program)):
        for text in texts:
            if (url := _URL.search(text)) is not None:
                relay = f"{{via:{url['host']}:{url['port'] or _PORTS[url['scheme']]}}}"
                changed = text[: url.start("address")] + relay + text[url.end("address") :]
                return f"write {join_shell_command([*flag, changed])}"
    return "if that is a server, give the program {via:HOST:PORT} as its address"
