"""The optional dependencies of this package."""

from importlib import import_module

from minikafka.core.base.extras import install_instruction
from minikafka.unpatched.modules import keep_modules


class MissingExtra(ImportError):
    """A package is missing; the message has the command that installs it."""


def require_cryptography(purpose: str) -> None:
    """Raise MissingExtra if the package `cryptography` is not installed."""
    keep_modules("cryptography")  # its compiled part accepts only the classes of the first import
    _require_package(purpose, "cryptography", "cryptography")


def require_jwt() -> None:
    """Raise MissingExtra if a package for signed tokens is not installed."""
    require_cryptography("a signed OAuth token")
    # Another distribution also has a package `jwt`, but not this module.
    _require_package("a signed OAuth token", "PyJWT", "jwt.api_jwk")


def _require_package(purpose: str, package: str, module: str) -> None:
    try:
        import_module(module)
    except ImportError as error:
        raise MissingExtra(f"{purpose} needs the package {package}; {install_instruction('security')}") from error
