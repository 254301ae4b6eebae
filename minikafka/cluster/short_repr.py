"""The `repr` of the objects that users get.

A debugger calls it in any thread and at any moment, so the details must come from plain attributes, never
from the brokers' event loop. They leave out configs and arguments, which can contain passwords.
"""

from collections.abc import Callable


def short_repr(subject: object, details: Callable[[], str]) -> str:
    """Return the name of an object's class with its details."""
    try:
        return f"<{type(subject).__name__} {details()}>"
    except AttributeError:  # pytest also shows `self` in the traceback of a constructor
        return f"<{type(subject).__name__}>"


def wrapper_repr(wrapper: object, attribute: str) -> str:
    """Return the `short_repr` of the object in an attribute, under the name of the wrapper's class."""
    wrapped = vars(wrapper).get(attribute)
    name = type(wrapper).__name__
    return f"<{name}>" if wrapped is None else repr(wrapped).replace(type(wrapped).__name__, name, 1)
