r"""Finds the blocks of PEM in text as people paste and join it (RFC 7468).

OpenSSL needs each boundary on a line of its own, and Python's `ssl` needs ASCII. Files and configs
have comments, indentation, no line breaks at all, or `\n` as two characters.
"""

import re
from base64 import b64decode, b64encode

from msgspec import Struct

from minikafka.core.config.values import ConfigError

_BOUNDARY = re.compile(r"-(BEGIN|END)\s+([A-Z0-9][A-Z0-9\s]{0,60}+)-")
_HEADERS = re.compile(r"\s*Proc-Type:\s*4,ENCRYPTED\s*DEK-Info:\s*([\w-]+,[0-9A-Fa-f]+)")
_LINE = 64


class PemBlock(Struct, frozen=True):
    """One block: `label` is for example CERTIFICATE, and `text` has the form that OpenSSL reads."""

    label: str
    text: str


def pem_blocks(text: str, source: str) -> list[PemBlock]:
    r"""Return the blocks of a text, without the text between them.

    Args:
        source: the file or the config, for messages.

    Raises:
        ConfigError: a block is incomplete or damaged.

    >>> pem_blocks("# CA -----BEGIN CERTIFICATE----- AQ ID -----END CERTIFICATE-----", "")[0].text
    '-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n'
    """
    text = text.replace("\\r", "\r").replace("\\n", "\n")
    blocks = []
    boundaries = _BOUNDARY.finditer(text)
    for begin in boundaries:
        label = " ".join(begin[2].split())
        end = next(boundaries, None)
        if begin[1] != "BEGIN" or end is None or end[1] != "END":
            raise ConfigError(
                f"{source} has a {label} without its BEGIN or END line; copy all of it again. "
                "In a properties file, each line before the last one must end with a backslash"
            )
        body = text[begin.end() : end.start()].strip("-")
        try:
            blocks.append(PemBlock(label, _format_block(label, body)))
        except ValueError as error:
            message = f"{source} has a {label} that is not Base64; copy all of it again"
            raise ConfigError(message) from error
    return blocks


def _format_block(label: str, body: str) -> str:
    lines = [f"-----BEGIN {label}-----"]
    headers = _HEADERS.match(body)
    if headers is not None:
        lines += ["Proc-Type: 4,ENCRYPTED", f"DEK-Info: {headers[1]}", ""]
        body = body[headers.end() :]
    data = b64encode(b64decode("".join(body.split()), validate=True)).decode()
    lines += [data[start : start + _LINE] for start in range(0, len(data), _LINE)]
    return "\n".join([*lines, f"-----END {label}-----", ""])
