"""The route of a method passes on every field that it accepts."""

import inspect
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.exposed_methods import CLUSTER_CALLS, WAIT_CALLS
from minikafka.cluster.waits.waits import Waits
from minikafka.http.routes.broker_fault_routes import _apply_fault


@pytest.mark.parametrize("kind", [*CLUSTER_CALLS, *WAIT_CALLS])
def test_each_field_reaches_its_parameter(kind):
    fields = {name: number for number, name in enumerate(kind.__struct_fields__, 1)}
    cluster = Mock(spec=[kind.name, "_waits"])
    _apply_fault(kind(**fields), SimpleNamespace(cluster=cluster))
    ((path, args, kwargs),) = cluster.mock_calls
    part, _, name = path.rpartition(".")
    given = inspect.signature(getattr(Waits if part else AsyncCluster, name)).bind(None, *args, **kwargs).arguments
    assert given == {"self": None, **{"name" if field == "group" else field: fields[field] for field in fields}}
