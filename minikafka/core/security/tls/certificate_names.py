"""The user of a client certificate.

Counterparts: javax.security.auth.x500.X500Principal.getName, SslPrincipalMapper; KIP-371.
"""

import re
from collections.abc import Callable
from functools import lru_cache

from msgspec import Struct
lazy from cryptography import x509

from minikafka.core.base.regex.java_pattern import JavaPattern
from minikafka.core.base.regex.machine import RegexError
from minikafka.core.config.values import ConfigError
from minikafka.core.security.extra import require_cryptography

_RULE = r"(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?).*?|(?:.*?)"
_SPLITTER = re.compile(rf"\s*(?P<rule>{_RULE})\s*(?:,\s*|$)")
_PARSER = re.compile(_RULE)
_CONFIG = "ssl.principal.mapping.rules"
_REFERENCE = re.compile(r"\\(?P<literal>.)|\$(?P<group>[0-9]+)")
# As in RFC 2253. Java writes other attributes as their object id and the encoded value.
_NAMED = frozenset(
    [
        "0.9.2342.19200300.100.1.1",
        "0.9.2342.19200300.100.1.25",
        "2.5.4.10",
        "2.5.4.11",
        "2.5.4.3",
        "2.5.4.6",
        "2.5.4.7",
        "2.5.4.8",
        "2.5.4.9",
    ]
)


class NoMatchingRule(Exception):
    """No rule applies to the name of a certificate, so its client is refused."""


class _PrincipalMappingRule(Struct, frozen=True):
    """A pattern and its replacement; DEFAULT has no pattern."""

    pattern: re.Pattern[str] | None
    replacement: str = ""
    case: str = ""

    def map_distinguished_name(self, name: str) -> str | None:
        if self.pattern is None:
            return name
        if re.fullmatch(self.pattern, name) is None:
            return None
        result = re.sub(self.pattern, self._expand_replacement, name)
        changes: dict[str, Callable[[str], str]] = {"L": str.lower, "U": str.upper}
        return changes.get(self.case, str)(result)

    def _expand_replacement(self, match: re.Match[str]) -> str:
        """Return the replacement with `$1` filled in; a group that does not exist is literal."""

        def expand_reference(reference: re.Match[str]) -> str:
            if reference["literal"] is not None:
                return reference["literal"]
            digits = reference["group"]
            rest = ""
            while len(digits) > 1 and int(digits) > match.re.groups:
                digits, rest = digits[:-1], digits[-1] + rest
            if int(digits) > match.re.groups:
                return reference[0]
            return (match[int(digits)] or "") + rest

        return _REFERENCE.sub(expand_reference, self.replacement)


@lru_cache(maxsize=16)
def _parse_rules(text: str) -> tuple[_PrincipalMappingRule, ...]:
    rules = []
    for part in _SPLITTER.finditer(text.strip()):
        rule = part["rule"]
        match = _PARSER.match(rule)
        if match is None or match.end() != len(rule):
            end = 0 if match is None else match.end()
            problem = f"Invalid rule: `{rule}`, unmatched substring: `{rule[end:]}`"
            raise ConfigError(f"{problem}; {_CONFIG} must look like RULE:PATTERN/NAME/,DEFAULT")
        if match[1] is not None:
            rules.append(_PrincipalMappingRule(None))
        elif match[2] is not None:
            rules.append(_PrincipalMappingRule(_compile_pattern(match[2]), match[3], match[4]))
    return tuple(rules)


def _compile_pattern(text: str) -> re.Pattern[str]:
    try:
        return JavaPattern(text).with_backtracking  # a replacement needs the groups
    except RegexError as error:
        raise ConfigError(f"{_CONFIG} is invalid: {error}") from None


def check_principal_mapping_rules(rules: str) -> None:
    """Raise ConfigError if the text of `ssl.principal.mapping.rules` is malformed."""
    _parse_rules(rules)


def apply_principal_mapping_rules(name: str, rules: str) -> str:
    """Return the user for the distinguished name of a certificate.

    Args:
        rules: the text of `ssl.principal.mapping.rules`.

    Raises:
        NoMatchingRule: no rule applies.
        ConfigError: a rule is malformed.

    >>> apply_principal_mapping_rules("CN=alice,OU=dev", "RULE:^CN=(.*?),.*$/$1/U,DEFAULT")
    'ALICE'
    >>> apply_principal_mapping_rules("CN=alice,OU=dev", "DEFAULT")
    'CN=alice,OU=dev'
    """
    for rule in _parse_rules(rules):
        user = rule.map_distinguished_name(name)
        if user is not None:
            return user
    raise NoMatchingRule(f"No rules apply to {name}")


def distinguished_name(certificate: bytes) -> str:
    """Return the subject of a certificate (DER) as Java writes it: most specific part first."""
    require_cryptography("ssl.client.auth")
    subject = x509.load_der_x509_certificate(certificate).subject

    def format_attribute(attribute: x509.NameAttribute[str | bytes]) -> str:
        if attribute.oid.dotted_string in _NAMED:
            return attribute.rfc4514_string()
        encoded = x509.Name([attribute]).public_bytes()
        for _ in range(3):  # a sequence of sets of sequences
            encoded = _der_content(encoded)
        value = encoded[_der_content_bounds(encoded)[1] :]  # after the object id
        return f"{attribute.oid.dotted_string}=#{value.hex()}"

    return ",".join("+".join(map(format_attribute, rdn)) for rdn in reversed(subject.rdns))


def _der_content_bounds(encoded: bytes) -> tuple[int, int]:
    """Return the start and the end position of the content of a DER value."""
    length = encoded[1]
    start = 2
    if length & 0x80:
        start += length & 0x7F
        length = int.from_bytes(encoded[2:start])
    return start, start + length


def _der_content(encoded: bytes) -> bytes:
    start, end = _der_content_bounds(encoded)
    return encoded[start:end]
