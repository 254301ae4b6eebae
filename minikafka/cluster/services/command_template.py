"""Gives a command the addresses of a cluster, for `cluster.service` and `minikafka run`."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from minikafka.broker.net.listening import is_this_machine
from minikafka.cluster.listeners.lent_ports import lend_port
from minikafka.core.base.addresses import parse_host_port
from minikafka.core.base.cluster_variables import (
    BROKERS_VARIABLE,
    CLUSTER_VARIABLES,
    CONFIG_VARIABLE,
    HTTP_VARIABLE,
    REGISTRY_VARIABLE,
    TOKEN_VARIABLE,
)
from minikafka.core.base.placeholders import (
    address_placeholder_values,
    expand_placeholders,
    is_placeholder_used,
    reject_unknown_placeholders,
)
from minikafka.unpatched.files import Path, os

_LOOPBACK = ("localhost", "127.", "::1")


class ClusterAccess(NamedTuple):
    """How a command reaches a cluster.

    Args:
        servers: the addresses of all brokers, separated by commas.
        properties: the settings of a Java client; empty without TLS and SASL.
        server: the address for a command that takes only one; the default is the first.
        token: the token of the HTTP API and the registry, if one of them needs it.
    """

    servers: str
    properties: str = ""
    registry_url: str | None = None
    http_url: str | None = None
    server: str | None = None
    token: str | None = None


class CommandTemplate:
    """The words and the added variables of a command, with their placeholders.

    Args:
        variables_name: the option or the argument that has the variables, for errors.

    Raises:
        ValueError: a placeholder is unknown.
    """

    def __init__(self, words: Sequence[str], variables: Mapping[str, str], variables_name: str) -> None:
        for text in variables.values():
            reject_unknown_placeholders(text, variables_name, has_own_braces=True)
        for text in words:
            reject_unknown_placeholders(text, "the command", has_own_braces=True)
        self.words = words
        self._variables = variables

    @cached_property
    def free_port(self) -> int:
        """The value of `{free_port}`."""
        return lend_port()

    def uses(self, placeholder: str) -> bool:
        """Return True if a word or a variable has the placeholder."""
        return is_placeholder_used(placeholder, [*self.words, *self._variables.values()])

    def passes_all_addresses(self, access: ClusterAccess) -> bool:
        """Return True if the words or the added variables name all brokers."""
        given = " ".join([*self.words, *self._variables.values()])
        return self.uses("addresses") or all(server in given for server in access.servers.split(","))

    def fill(self, access: ClusterAccess, folder: Path) -> tuple[list[str], dict[str, str]]:
        """Return the words and the whole environment for one start. `{free_port}` is the same in each.

        Args:
            folder: a private one, for `{dir}` and for the settings of a Java client.
        """
        (folder / "dir").mkdir(exist_ok=True)
        values = {
            **address_placeholder_values(access.server or access.servers), "addresses": access.servers,
            "registry": access.registry_url or "", "http": access.http_url or "", "dir": str(folder / "dir"),
            "run": "0", "free_port": str(self.free_port),
        }  # fmt: skip
        # Inherited addresses are those of another cluster.
        environment = {name: text for name, text in os.environ.items() if name not in CLUSTER_VARIABLES}
        environment |= _cluster_variables(access, values["address"], folder)
        for name, text in self._variables.items():
            environment[name] = expand_placeholders(text, values, has_own_braces=True)
        return [expand_placeholders(word, values, has_own_braces=True) for word in self.words], environment


def _cluster_variables(access: ClusterAccess, address: str, folder: Path) -> dict[str, str]:
    """Return the variables that each command gets. Other commands of minikafka read most of them."""
    variables = {"KAFKA_BOOTSTRAP_SERVERS": address, BROKERS_VARIABLE: access.servers}
    if access.http_url is not None:
        variables[HTTP_VARIABLE] = access.http_url
    if access.registry_url is not None:
        variables[REGISTRY_VARIABLE] = access.registry_url
    if access.token is not None:
        variables[TOKEN_VARIABLE] = access.token
    if access.properties:
        path = folder / "client.properties"
        path.write_text(access.properties, "ascii")
        variables[CONFIG_VARIABLE] = str(path)
    return variables


def first_local_listener(servers_by_listener: Mapping[str, str]) -> str | None:
    """Return the first listener for this machine: the others of a compose file are for containers."""
    hosts = {name: parse_host_port(servers.partition(",")[0])[0] for name, servers in servers_by_listener.items()}
    for name in sorted(hosts, key=lambda name: not hosts[name].startswith(_LOOPBACK)):
        if is_this_machine(hosts[name]):
            return name
    return None
