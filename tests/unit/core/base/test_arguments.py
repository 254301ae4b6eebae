"""A wrong argument of any public method is an error that names the argument."""

import inspect
import re
from annotationlib import Format, get_annotations
from collections.abc import Iterator, Sequence
from typing import Any

import pytest

from minikafka import AsyncCluster, Client, Cluster
from minikafka.cluster.sync import async_cluster_and_thread_of
from minikafka.core.base.arguments import with_argument_type_checks

TYPES = ("int", "float", "str", "Sequence[int]", "Callable[[], object]")


def checked_arguments(cls: type) -> Iterator[tuple[str, str]]:
    """Yield method and argument for all arguments with one of the simple types."""
    for name, method in inspect.getmembers(cls, inspect.isfunction):
        if name == "__init__" or not name.startswith("_"):
            for argument, annotation in get_annotations(method, format=Format.STRING).items():
                if argument != "return" and annotation.removesuffix(" | None") in TYPES:
                    yield name, argument


async def error_of(owner: object, name: str, argument: str) -> str:
    """Call a method with an object as the argument; return the error."""
    try:
        result = getattr(owner, name)(**{argument: object()})
        if inspect.isawaitable(result):
            await result
    except TypeError as error:
        return str(error)
    return "none"


@pytest.mark.parametrize("cls", [AsyncCluster, Cluster, Client])
@pytest.mark.realtime
async def test_type_error_names_the_wrong_argument_in_every_public_method(cls: type) -> None:
    arguments = list(checked_arguments(cls))
    assert len(arguments) > 5
    with Cluster(1) as cluster:
        # The error comes before a method does anything, so the thread does not matter.
        inner, _ = async_cluster_and_thread_of(cluster)
        owner = {Cluster: cluster, AsyncCluster: inner, Client: inner.client()}[cls]
        for name, argument in arguments:
            error = await error_of(owner, name, argument)
            assert re.match(rf"{argument} must be an? .*, not <obj", error), name


@with_argument_type_checks
class Sample:
    """Has one method of each kind."""

    def add(self, a: int, b: float = 1.0, *, label: str | None = None) -> str:
        """Return the sum and the label."""
        return f"{a + b} {label}"

    async def total(self, numbers: Sequence[int]) -> int:
        """Return the sum."""
        return sum(numbers)


class Index:
    """A whole number that is not an int, such as those of numpy."""

    def __index__(self) -> int:
        return 2

    def __add__(self, other: float) -> float:
        return 2 + other


async def test_valid_arguments_pass_the_type_check() -> None:
    """None is allowed if the annotation has it; an iterator is not emptied."""
    assert Sample().add(1, 2) == "3 None"
    assert Sample().add(Index(), b=0.5, label="x") == "2.5 x"  # type: ignore[arg-type]
    assert await Sample().total(iter([1, 2])) == 3
    assert inspect.iscoroutinefunction(Sample.total)
    assert list(inspect.signature(Sample.add).parameters) == ["self", "a", "b", "label"]


@pytest.mark.parametrize("number", ["3", 1.5, True, None])
def test_int_argument_rejects_str_float_bool_and_none(number: Any) -> None:
    with pytest.raises(TypeError) as raised:
        Sample().add(number)
    assert str(raised.value) == f"a must be a whole number, not {number!r}"
