"""Parsers of option values; their `ValueError` is a message for the user."""

import re
from collections.abc import Sequence
from os.path import dirname, isdir

from msgspec import Struct

from minikafka.core.base.addresses import LISTEN_PORTS, parse_host_port

_DIGITS_MAX = 19


class TopicSpec(Struct, frozen=True):
    """A topic to create; without a replication factor it gets the cluster's default."""

    name: str
    partitions: int
    replication_factor: int | None
    config: dict[str, str] = {}


def parse_topic(text: str, option: str = "--topic") -> TopicSpec:
    """Return the topic of `NAME[:PARTITIONS[:RF]][:KEY=VALUE...]`; the default is one partition.

    >>> parse_topic("orders:6:cleanup.policy=compact")
    TopicSpec(name='orders', partitions=6, replication_factor=None, config={'cleanup.policy': 'compact'})
    """
    # A value can have colons, as the lists of throttled replicas do.
    head, *configs = re.split(r":(?=[a-z][\w.]*=)", text)
    name, *numbers = head.split(":")
    if not name or len(numbers) > 2 or not all(is_whole_number(number) and int(number) > 0 for number in numbers):
        shape = "NAME[:PARTITIONS[:RF]][:KEY=VALUE...], for example orders:6:3"
        raise ValueError(f"{option} must look like {shape}, not {text!r}")
    counts = [int(number) for number in numbers]
    partitions = counts[0] if counts else 1
    factor = counts[1] if len(counts) == 2 else None
    return TopicSpec(name, partitions, factor, parse_key_value_pairs(option, configs))


def has_partition_count(text: str) -> bool:
    """Return True if a valid `--topic` states its number of partitions.

    >>> has_partition_count("orders:1"), has_partition_count("orders:retention.ms=1")
    (True, False)
    """
    return text.partition(":")[2][:1].isdecimal()


def parse_key_value_pairs(option: str, items: Sequence[str], metavar: str = "KEY=VALUE") -> dict[str, str]:
    """Return `KEY=VALUE` items as a mapping; the last value of a key wins."""
    pairs = {}
    for item in items:
        key, equals, value = item.partition("=")
        if not equals or not key.strip():
            shown = re.sub(r"(?s)(?<=[\s:=]).+", "…", item)  # the value may be a password from a file
            raise ValueError(f"{option} must look like {metavar}, not {shown!r}")
        pairs[key.strip()] = value
    return pairs


def check_output_path(option: str, file: str | None) -> None:
    """Raise ValueError if a command could not write this file at its end."""
    if file is not None and (isdir(file) or not isdir(dirname(file) or ".")):
        raise ValueError(f"{option} must be a file in an existing directory, not {file}")


def parse_address(option: str, text: str) -> tuple[str, int]:
    """Return the host and the port of a broker's listener, where port 0 picks a free one.

    >>> parse_address("--listen", "[::1]:9092")
    ('::1', 9092)
    """
    return parse_host_port(text, option, ports=LISTEN_PORTS)


def parse_voters(text: str) -> dict[int, tuple[str, int]]:
    """Return the addresses in `ID@HOST:PORT,...` by voter id.

    >>> parse_voters("1@a:9193,2@b:9193")
    {1: ('a', 9193), 2: ('b', 9193)}
    """
    voters: dict[int, tuple[str, int]] = {}
    for item in text.split(","):
        voter, at, address = item.strip().partition("@")
        if not at or not is_whole_number(voter):
            shape = "ID@HOST:PORT,..., for example 1@127.0.0.1:9193"
            raise ValueError(f"--voters must look like {shape}, not {text!r}")
        host, port = parse_address(f"the address of voter {voter}", address)
        if not port:
            raise ValueError(f"voter {voter} needs a fixed port in --voters, not 0")
        if int(voter) in voters or (host, port) in voters.values():
            message = "every voter needs an id and an address of its own"
            raise ValueError(f"--voters repeats {item.strip()!r}: {message}")
        voters[int(voter)] = (host, port)
    return voters


def parse_choice(option: str, text: str, choices: Sequence[str]) -> str:
    """Return the choice that `text` names; upper case is accepted too."""
    if text.lower() not in choices:
        raise ValueError(f"{option} must be one of {', '.join(choices)}, not {text!r}")
    return text.lower()


def is_whole_number(text: str) -> bool:
    """Return True for digits that can be a number of 64 bits. `int` fails for thousands of digits."""
    return text.isdecimal() and text.isascii() and len(text) <= _DIGITS_MAX
