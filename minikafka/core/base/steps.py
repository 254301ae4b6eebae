"""Long work in steps, between which an event loop can run. Pure.

A generator does such work: it yields after each step of about a millisecond, and returns the
result.
"""

from collections.abc import Generator

type Steps[T] = Generator[None, None, T]


def run_to_completion[T](steps: Steps[T]) -> T:
    """Do all steps, and return the result."""
    while True:
        try:
            next(steps)
        except StopIteration as done:
            result: T = done.value
            return result
