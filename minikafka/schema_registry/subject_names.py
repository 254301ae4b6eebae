"""Names of subjects.

A subject can belong to a context, which has schema ids of its own: `:.staging:orders-value` is
the subject `orders-value` in the context `.staging`. Other names are in the default context.
"""

import unicodedata
from typing import NamedTuple, override

DEFAULT_CONTEXT = "."
GLOBAL_CONTEXT = ".__GLOBAL"
"""Has no schemas, but settings that apply to all contexts without their own."""
EVERY_CONTEXT = ":*:"
"""Prefix of a search in all contexts."""

_RESERVED = ("__GLOBAL", "__EMPTY")


class SubjectName(NamedTuple):
    """A subject in its context; with an empty `name`, the context itself."""

    context: str
    name: str

    @classmethod
    def parse(cls, text: str) -> SubjectName:
        """Return the parts of a name."""
        if not text.startswith(":."):
            return cls(DEFAULT_CONTEXT, text)
        context, _, name = text[1:].partition(":")
        return cls(context, name)

    @property
    def context_prefix(self) -> str:
        """The text before the name: empty in the default context."""
        return "" if self.context == DEFAULT_CONTEXT else f":{self.context}:"

    @override
    def __str__(self) -> str:
        return self.context_prefix + self.name

    def qualify_referenced_subject(self, text: str) -> str:
        """Return the full name of a subject that this one refers to, in this context by default."""
        other = SubjectName.parse(text)
        return text if other.context != DEFAULT_CONTEXT else self.context_prefix + other.name


def has_prefix(subject: str, prefix: str) -> bool:
    """Return True if a subject begins with a prefix, in its context or with `:*:` in any."""
    context, name = SubjectName.parse(subject)
    wanted = SubjectName.parse(prefix.removeprefix(EVERY_CONTEXT))
    context_matches = prefix.startswith(EVERY_CONTEXT) or context == wanted.context
    return context_matches and name.startswith(wanted.name)


def is_valid_subject(text: str, *, for_settings: bool = False) -> bool:
    """Return True if the name is valid for a subject, or with `for_settings` for settings."""
    if any(unicodedata.category(letter) == "Cc" for letter in text):
        return False
    context, name = SubjectName.parse(text)
    if name in _RESERVED:
        return False
    return for_settings or (name not in ("", "*") and context != GLOBAL_CONTEXT)
