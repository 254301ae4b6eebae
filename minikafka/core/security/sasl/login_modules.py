"""Reads JAAS: the login module in `sasl.jaas.config`, and the sections of a JAAS file.

Words, comments and escapes are those of java.io.StreamTokenizer. Messages contain no value of an
option, because it may be a password. Counterparts: JaasConfig, sun.security.provider.ConfigFile,
PlainServerCallbackHandler; KIP-85.
"""

import re
from collections.abc import Mapping
from typing import override

from msgspec import Struct

from minikafka.core.config.values import ConfigError

PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
OAUTH_MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"

_LETTER = r"A-Za-z_$\xa0-\U0010ffff"
_WORD = rf"[{_LETTER}][{_LETTER}0-9.\-]*"
_FILE_WORD = rf"[*{_LETTER}][*{_LETTER}0-9.\-]*"
# A single slash begins a comment, too, which includes the next character in any case.
_BETWEEN = re.compile(r"(?>(?:[\x00-\x20]+|/\*.*?(?:\*/|\Z)|/.?[^\r\n]*)*)", re.DOTALL)
_QUOTED = re.compile(r"""(["'])((?>(?:\\.|(?!\1)[^\\\r\n])*))\1""", re.DOTALL)
_ESCAPE = re.compile(r"\\([0-3][0-7]{0,2}|[4-7][0-7]?|.)", re.DOTALL)
_ESCAPED = {"a": "\a", "b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}
_TO_ESCAPE = re.compile(r'[\\"\x00-\x1f]|(?<=\$)\{')
_PROPERTY = re.compile(r"\$\{\{.*?\}\}|\$\{([^}]*)\}", re.DOTALL)
_FLAGS = ("required", "requisite", "sufficient", "optional")
_USER = "user_"
_IN_QUOTES = "put a value in double quotes unless it is one word that begins with a letter"


class LoginModule(Struct, frozen=True):
    """A Java class, for example `PLAIN_MODULE`, with its options."""

    name: str
    options: Mapping[str, str]

    @override
    def __repr__(self) -> str:
        # The options may be passwords.
        return f"LoginModule({self.name})"

    @property
    def passwords(self) -> dict[str, str]:
        """The users of SASL/PLAIN with their passwords: the options `user_NAME`."""
        return {
            name.removeprefix(_USER): value
            for name, value in self.options.items()
            if name.startswith(_USER) and self.name == PLAIN_MODULE
        }

    @property
    def username_and_password(self) -> tuple[str, str] | None:
        """The options `username` and `password`, with which the owner of the config logs in."""
        user = self.options.get("username")
        password = self.options.get("password")
        return (user, password) if user and password else None

    @property
    def jaas_config(self) -> str:
        """The value of `sasl.jaas.config`: one line, without placeholders of config providers."""
        options = "".join(
            f" {name if re.fullmatch(_WORD, name) else _quote(name)}={_quote(value)}"
            for name, value in self.options.items()
        )
        return f"{self.name} required{options};"


def login_module_class_name(mechanism: str) -> str:
    """Return the class of Kafka's login module for a mechanism."""
    return {"PLAIN": PLAIN_MODULE, "OAUTHBEARER": OAUTH_MODULE}.get(mechanism, SCRAM_MODULE)


def parse_login_module(text: str, name: str = "sasl.jaas.config") -> LoginModule:
    """Return the login module in the text of `sasl.jaas.config`.

    Args:
        name: the name of the config, for messages.

    Raises:
        ConfigError: the text is malformed.

    >>> parse_login_module('org.example.Module required user_app="a b" /* new */ debug=true;').options
    {'user_app': 'a b', 'debug': 'true'}
    """
    reader = _JaasReader(text, name, is_file=False)
    module = reader.read_module()
    if not reader.has_ended:
        raise reader.syntax_error("has text after the semicolon; it must have one login module only")
    return module


def parse_jaas_sections(text: str, name: str, properties: Mapping[str, str]) -> dict[str, list[LoginModule]]:
    """Return the login modules of a JAAS file, by the name of their section.

    Args:
        name: the name of the file, for messages.
        properties: Java's system properties, for `${NAME}` in values.

    Raises:
        ConfigError: the text is malformed.
    """
    reader = _JaasReader(text, name, is_file=True)

    def expand_property(match: re.Match[str]) -> str:
        if match[1] is None:
            return match[0]
        if match[1] not in properties:
            problem = f"uses the system property {match[1]}, which is not set"
            raise reader.syntax_error(f"{problem}; add -D{match[1]}=VALUE to KAFKA_OPTS")
        return properties[match[1]]

    sections: dict[str, list[LoginModule]] = {}
    while not reader.has_ended:
        section = reader.read_word_or_quoted()
        if section is None or not reader.skip_symbol("{"):
            raise reader.syntax_error("must have sections like KafkaServer { MODULE required ...; };")
        if section in sections:
            raise reader.syntax_error(f"has the section {section} twice; join the two")
        sections[section] = []
        while not reader.skip_symbol("}"):
            module = reader.read_module()
            options = {key: _PROPERTY.sub(expand_property, value) for key, value in module.options.items()}
            sections[section].append(LoginModule(module.name, options))
        if not reader.skip_symbol(";"):
            raise reader.syntax_error(f"must have a semicolon after the }} of {section}")
    return sections


class _JaasReader:
    """Reads words, quoted texts and signs, and skips the comments between them."""

    def __init__(self, text: str, name: str, *, is_file: bool) -> None:
        self._text = text
        self._name = name
        self._is_file = is_file
        self._word = re.compile(_FILE_WORD if is_file else _WORD)
        self._position = 0
        self._move_to(0)

    @property
    def has_ended(self) -> bool:
        return self._position == len(self._text)

    def syntax_error(self, problem: str) -> ConfigError:
        line = self._text.count("\n", 0, self._position) + 1
        location = f"{self._name}, line {line}," if self._is_file else self._name
        if self._text.startswith("#", self._position):
            problem = "has a # outside of quotes; a comment begins with // or /*"
        return ConfigError(f"{location} {problem}")

    def skip_symbol(self, sign: str) -> bool:
        """Skip a punctuation character if it comes next, and return whether it did."""
        is_next = self._text.startswith(sign, self._position)
        if is_next:
            self._move_to(self._position + 1)
        return is_next

    def read_word_or_quoted(self) -> str | None:
        """Return the next word or quoted text; None if something else comes next."""
        word = self._word.match(self._text, self._position)
        if word is not None:
            self._move_to(word.end())
            return word[0]
        if not self._text.startswith('"' if self._is_file else ('"', "'"), self._position):
            return None
        quoted = _QUOTED.match(self._text, self._position)
        if quoted is None:
            raise self.syntax_error("has a quotation mark without an end in the same line")
        self._move_to(quoted.end())
        return _ESCAPE.sub(_unescape, quoted[2])

    def read_module(self) -> LoginModule:
        name = self.read_word_or_quoted()
        flag = self.read_word_or_quoted()
        if name is None or flag is None or flag.lower() not in _FLAGS:
            raise self.syntax_error("must look like MODULE required NAME=VALUE ... ;")
        options: dict[str, str] = {}
        while not self.skip_symbol(";"):
            if self.has_ended or self._text.startswith("}", self._position):
                raise self._missing_semicolon_error()
            key = self.read_word_or_quoted()
            value = self.read_word_or_quoted() if key is not None and self.skip_symbol("=") else None
            if key is None or value is None:
                raise self.syntax_error(f"has an option that is not NAME=VALUE; {_IN_QUOTES}")
            options[key] = value
        return LoginModule(name, options)

    def _missing_semicolon_error(self) -> ConfigError:
        if self._is_file:
            return self.syntax_error("must have a semicolon after the last option of a login module")
        if self._text.rstrip().endswith(";"):
            return self.syntax_error(f"has its semicolon in a comment, which / begins; {_IN_QUOTES}")
        return self.syntax_error(
            "must end with a semicolon; in a file, each line before the last one must end with a backslash"
        )

    def _move_to(self, position: int) -> None:
        between = _BETWEEN.match(self._text, position)
        assert between is not None
        self._position = between.end()


def _unescape(match: re.Match[str]) -> str:
    escape = match[1]
    return chr(int(escape, 8)) if escape[0] in "01234567" else _ESCAPED.get(escape, escape)


def _quote(text: str) -> str:
    def escape_char(match: re.Match[str]) -> str:
        return f"\\{match[0]}" if match[0] in '\\"' else f"\\{ord(match[0]):03o}"

    return f'"{_TO_ESCAPE.sub(escape_char, text)}"'
