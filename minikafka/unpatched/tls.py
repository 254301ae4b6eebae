"""The real `ssl.SSLContext`, also while Mocket or truststore replaces it."""

import _ssl
import ssl
from typing import TYPE_CHECKING  # noqa: TID251 - mypy sees the originals

__all__ = ["SSLContext"]

if TYPE_CHECKING:
    from ssl import SSLContext
else:
    _REAL = next(context for context in _ssl._SSLContext.__subclasses__() if context.__module__ == ssl.__name__)

    class SSLContext(_REAL):
        """The setters of the base class look up `ssl.SSLContext`, so these are the ones in C."""

        minimum_version = _ssl._SSLContext.minimum_version
        maximum_version = _ssl._SSLContext.maximum_version
        verify_flags = _ssl._SSLContext.verify_flags
        verify_mode = _ssl._SSLContext.verify_mode
