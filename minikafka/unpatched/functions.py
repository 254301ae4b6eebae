"""Copies functions of the standard library, so that they use our sockets and files."""

from types import FunctionType


def with_globals[F](function: F, **names: object) -> F:
    """Return a copy of a function in which these global names have other values.

    >>> from posixpath import basename
    >>> with_globals(basename, _get_sep=lambda path: ":")("host:9092")
    '9092'
    """
    if not isinstance(function, FunctionType):
        return function
    namespace = {**function.__globals__, **names}
    copy = FunctionType(function.__code__, namespace, function.__name__, function.__defaults__, function.__closure__)
    copy.__kwdefaults__ = function.__kwdefaults__
    return copy  # type: ignore[return-value]
