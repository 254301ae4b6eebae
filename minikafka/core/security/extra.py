"""The optional dependency of this package."""

from __future__ import annotations

__all__ = ["MissingExtra", "require_cryptography"]


class MissingExtra(ImportError):
    """A package is missing; the message has the command that installs it."""


def require_cryptography(purpose: str) -> None:
    """Check that the package `cryptography` can be imported.

    Raises:
        MissingExtra: it is not installed.
    """
    try:
        import cryptography  # noqa: F401
    except ImportError as error:
        raise MissingExtra(
            f"{purpose} needs the package cryptography: pip install 'minikafka[security]'"
        ) from error
