"""Finds the broker of the container in which a command runs, as after `docker exec`."""

import os

import psutil

from minikafka.broker.net.listening import is_this_machine
from minikafka.core.base.addresses import format_host_port, host_for_clients
from minikafka.core.config.listeners import client_listeners
from minikafka.harness.image_variables import parse_container_environment


def find_container_address() -> str | None:
    """Return the address of a listener that the variables `KAFKA_*` open here, a plaintext one if possible.

    Return None unless a process of minikafka reads such variables, because a developer's shell can have
    those of another Kafka.
    """
    lines = (process.info["cmdline"] or [] for process in psutil.process_iter(["cmdline"]))
    if not any("--from-env" in words and "minikafka" in map(os.path.basename, words) for words in lines):
        return None
    try:
        listeners = client_listeners(parse_container_environment(os.environ).config)
    except ValueError:
        return None
    for listener in sorted(listeners, key=lambda listener: listener.protocol != "PLAINTEXT"):
        host = host_for_clients(listener.host)
        if listener.is_advertised and is_this_machine(host):
            return format_host_port(host, listener.port)
    return None
