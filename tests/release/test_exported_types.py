"""Each documented type can be imported from the package."""

import ast
import inspect

import pytest
from msgspec import Struct

import minikafka
from minikafka import faults, sim
from tests.release.documented import documented_types, exporting_module


def test_each_type_of_the_reference_can_be_imported():
    assert {"Group", "TopicPartition", "SyncBroker"} <= set(documented_types("cluster"))
    assert [name for name in documented_types("cluster") if name not in minikafka.__all__] == []
    assert [name for name in documented_types("simulation") if not exporting_module(name)] == []


@pytest.mark.parametrize("package", [minikafka, sim])
def test_each_public_name_is_a_lazy_import(package):
    statements = ast.parse(inspect.getsource(package)).body
    imports = [node for node in statements if isinstance(node, ast.ImportFrom) and node.is_lazy]
    assert {each.name for node in imports for each in node.names} == set(package.__all__) - {"__version__"}


@pytest.mark.parametrize("package", [minikafka, sim, faults])
def test_signature_of_each_public_struct_can_be_inspected(package):
    """msgspec evaluates the annotations for it, so a name that only type checkers import would raise NameError."""
    exported = [getattr(package, name) for name in package.__all__]
    for struct in (each for each in exported if isinstance(each, type) and issubclass(each, Struct)):
        assert set(inspect.signature(struct).parameters) == set(struct.__struct_fields__)
