"""Replaces Docker in the Kafka classes of testcontainers when a project imports them.

testcontainers reads its environment variables at import, and projects set them in conftest.py.
So importing it any earlier would change how their other containers start.
"""

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import ModuleType

lazy from minikafka.testcontainers.without_docker import WithoutDocker

_MODULES = ("testcontainers.community.kafka", "testcontainers.kafka")


class ContainerHook:
    """An import hook that is active until `close`.

    Args:
        has_races: returns the value of `--kafka-races`.
    """

    def __init__(self, has_races: Callable[[], bool]) -> None:
        self._has_races = has_races
        self._undo = ExitStack()
        sys.meta_path.insert(0, self)
        for name in _MODULES:
            if name in sys.modules:
                self._patch_container_classes(sys.modules[name])

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Find the Kafka module of testcontainers, and arrange to patch it after it has run."""
        spec = PathFinder.find_spec(name, path) if name in _MODULES else None
        if spec is None or spec.loader is None:
            return None
        if name == "testcontainers.kafka" and find_spec("testcontainers.community"):
            return None  # it only imports the new module, with a warning for the user's line
        execute = spec.loader.exec_module

        def execute_and_patch(module: ModuleType) -> None:
            execute(module)
            self._patch_container_classes(module)

        vars(spec.loader)["exec_module"] = execute_and_patch
        return spec

    def close(self) -> None:
        """Let the classes use Docker again."""
        if self in sys.meta_path:
            sys.meta_path.remove(self)
        self._undo.close()

    def _patch_container_classes(self, module: ModuleType) -> None:
        self._undo.callback(setattr, WithoutDocker, "has_races", WithoutDocker.has_races)
        WithoutDocker.has_races = self._has_races()
        for container in (module.KafkaContainer, module.RedpandaContainer):
            if not issubclass(container, WithoutDocker):
                # A new base class also reaches subclasses, and names that are already imported.
                self._undo.callback(setattr, container, "__bases__", container.__bases__)
                container.__bases__ = (WithoutDocker,)
