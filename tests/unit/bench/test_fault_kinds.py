"""The faults of a file that stand for methods of the cluster."""

import inspect
from typing import Any, get_type_hints

import pytest
from msgspec import structs

from minikafka import AsyncCluster
from minikafka.bench.fault_kinds import CLUSTER_CALLS


@pytest.mark.parametrize("kind", CLUSTER_CALLS)
def test_fields_are_the_parameters_of_the_method(kind):
    method = getattr(AsyncCluster, kind.name)
    types = get_type_hints(method, localns={"ActiveFault": Any})
    _, *parameters = inspect.signature(method).parameters.values()
    fields = [(f.name, f.type, inspect.Parameter.empty if f.required else f.default) for f in structs.fields(kind)]
    assert fields == [(parameter.name, types[parameter.name], parameter.default) for parameter in parameters]
