"""Parses and writes the format of java.util.Properties, which Kafka's brokers, clients and tools read."""

import re
from collections.abc import Mapping

lazy import javaproperties

from minikafka.core.base.text_files import decode_text_file


def parse_properties(data: bytes, *, trim: bool = True) -> dict[str, str]:
    r"""Return the settings in the format of java.util.Properties; the last one of a name wins.

    Java reads Latin-1, but editors save UTF-8, so that is the encoding here.

    Args:
        trim: remove the spaces around values, as Kafka does with its configs.

    Raises:
        ValueError: the data is not UTF-8, or a `\u` escape is malformed.

    >>> parse_properties(b"num.partitions : 3\nlog.dirs=/a,\\\n  /b")
    {'num.partitions': '3', 'log.dirs': '/a,/b'}
    """
    properties = javaproperties.loads(decode_text_file(data))
    return {name: value.strip() if trim else value for name, value in properties.items() if name}


def client_properties_file(settings: Mapping[str, str]) -> str:
    """Return the settings of a Java client as a properties file; nothing if they have only the addresses."""
    security = security_lines(settings)
    return security and f"bootstrap.servers={settings['bootstrap.servers']}\n{security}"


def security_lines(settings: Mapping[str, str]) -> str:
    """Return the settings of a Java client that concern security, as lines of a properties file."""
    lines = javaproperties.dumps(
        {name: text for name, text in settings.items() if name != "bootstrap.servers"}, timestamp=False
    )
    # A value needs no escape before punctuation, and people copy values into code and into the files of other clients.
    return re.sub(r"(\\\\)|\\(?=[=:#!])", r"\1", lines)
