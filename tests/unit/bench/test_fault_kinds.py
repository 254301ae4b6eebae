"""The faults of a file that stand for methods of the cluster."""

import inspect
from typing import Any, get_type_hints

import pytest
from msgspec import structs

from minikafka import AsyncCluster
from minikafka.bench.fault_kinds import CLUSTER_CALLS, REQUEST_FAULTS


@pytest.mark.parametrize("kind", [kind for kind in CLUSTER_CALLS if kind.name not in REQUEST_FAULTS])
def test_fields_are_the_parameters_of_the_method(kind):
    """The steps of request faults are derived from their methods, so they cannot differ."""
    method = getattr(AsyncCluster, kind.name)
    types = get_type_hints(method, localns={"ActiveFault": Any})
    _, *parameters = inspect.signature(method).parameters.values()
    fields = [(f.name, f.type, inspect.Parameter.empty if f.required else f.default) for f in structs.fields(kind)]
    assert fields == [(parameter.name, types[parameter.name], parameter.default) for parameter in parameters]
