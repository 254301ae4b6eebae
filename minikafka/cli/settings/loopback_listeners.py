"""Keeps the listeners of a server.properties or of a Compose file on loopback, unless others need them.

Kafka's own file and its images listen on all interfaces, which is right in a container. On a laptop,
it would open the cluster to the network, although clients get only the address `localhost`.
"""

import os
import re
from collections.abc import Mapping, Sequence

from minikafka.broker.net.http.guard import is_loopback
from minikafka.broker.net.listening import is_this_machine
from minikafka.cli.settings.up_options import CONTAINER_VARIABLE
from minikafka.cluster.cluster_config import resolve_config_providers
from minikafka.core.base.addresses import EVERY_INTERFACE, format_host_port
from minikafka.core.config.listeners import client_listeners
from minikafka.core.config.values import ConfigError

_LOOPBACK = "127.0.0.1"
_ENTRY = re.compile(r"(?P<name>[^,\s]+)://\[?(?P<host>[^,\[\]]*)\]?:(?P<port>\d+)")


def keep_listeners_on_loopback(
    config: dict[str, str], typed: Mapping[str, str], advertised_host: str | None, voter_hosts: Sequence[str] = ()
) -> None:
    """Bind loopback instead of all interfaces, for each listener whose address no other machine gets.

    Args:
        typed: the configs of the options and the project file. Listeners there are what the user asks for.
        voter_hosts: where a single broker finds the other ones.
    """
    if "listeners" not in config or "listeners" in typed or os.environ.get(CONTAINER_VARIABLE):
        return
    if not all(map(is_loopback, voter_hosts)):
        return  # the cluster spans several machines or containers
    try:
        resolved = resolve_config_providers(config)
        advertised = {each.name: each.advertised_listener.host for each in client_listeners(resolved, advertised_host)}
    except ConfigError:
        return  # the start reports it

    def narrow(entry: re.Match[str]) -> str:
        # Only the listeners for controllers are not among those of clients.
        host = advertised.get(entry["name"].upper(), next(iter(voter_hosts), _LOOPBACK))
        if entry["host"] not in EVERY_INTERFACE or _is_for_other_machines(host):
            return entry[0]
        # Without `advertised.listeners`, clients get the bound host, and that has to stay `localhost`.
        is_kept = is_loopback(host) and (host.lower() != "localhost" or "advertised.listeners" not in config)
        return f"{entry['name']}://{format_host_port(host if is_kept else _LOOPBACK, int(entry['port']))}"

    config["listeners"] = _ENTRY.sub(narrow, resolved["listeners"])


def _is_for_other_machines(host: str) -> bool:
    """Return False for loopback, and for the name of a Compose service, such as `kafka`, which leads nowhere here."""
    return not is_loopback(host) and ("." in host or ":" in host or is_this_machine(host))
