"""What the tests of the image need from a container engine, and how Docker and Podman provide it."""

import json
import os
import subprocess
from collections.abc import Sequence
from typing import Protocol

from tests.house.tree import ROOT

PROJECT = "minikafka-image-test"
"""The prefix of all containers and volumes, so that `down --volumes` never deletes a developer's own cluster."""

BUILDAH_SETTINGS = {"BUILDAH_FORMAT": "docker", "BUILDAH_LAYERS": "false"}
"""Podman reads these too. The default format has no health check, and the cache of Buildah 1.28 keeps an old
package, because it overlooks changes in a mounted stage."""


class Engine(Protocol):
    """Runs containers. Arguments are those of Docker's command of the same name.

    Attributes:
        host: the words that run a command on the machine on which ports are published.
    """

    host: Sequence[str]

    def build(self, arguments: Sequence[str]) -> None:
        """Build an image."""

    def run(self, name: str, arguments: Sequence[str]) -> None:
        """Start a container in the background."""

    def compose(self, arguments: Sequence[str]) -> None:
        """Run a command of Compose."""

    def container_of(self, service: str) -> str:
        """Return the container of a service of Compose."""

    def execute(self, name: str, command: Sequence[str]) -> subprocess.CompletedProcess[str]:
        """Run a command in a container."""

    def health_check(self, name: str) -> list[str]:
        """Return the command with which the engine checks a container."""

    def logs(self, name: str) -> str:
        """Return what a container has written to stdout and stderr."""

    def stop(self, name: str) -> None:
        """Send SIGTERM, and SIGKILL after the grace period."""

    def wait(self, name: str) -> int:
        """Return the exit code of a container."""

    def remove_all(self) -> None:
        """Remove the containers and volumes of the tests."""


def output_of(*command: str, **variables: str) -> str:
    """Run a command in the project's root, and return its stdout."""
    return subprocess.check_output(command, cwd=ROOT, env=os.environ | variables, text=True).strip()


class DockerEngine:
    """An `Engine` that hands everything to `docker` or `podman`."""

    host = ()

    def __init__(self, program: str) -> None:
        self._program = program

    def _call(self, *arguments: str) -> str:
        return output_of(self._program, *arguments, COMPOSE_PROJECT_NAME=PROJECT, **BUILDAH_SETTINGS)

    def build(self, arguments: Sequence[str]) -> None:
        self._call("build", *arguments)

    def run(self, name: str, arguments: Sequence[str]) -> None:
        # Unlike Docker, Podman gives a read-only container a writable /tmp by default.
        like_docker = ["--read-only-tmpfs=false"] if self._program == "podman" else []
        # The tests read the logs and the exit code of a stopped container.
        kept = [word for word in arguments if word != "--rm"]
        self._call("run", "--detach", "--name", name, *like_docker, *kept)

    def compose(self, arguments: Sequence[str]) -> None:
        self._call("compose", *arguments)

    def container_of(self, service: str) -> str:
        labels = (f"project={PROJECT}", f"service={service}")
        return self._call("ps", "--all", "--quiet", *(f"--filter=label=com.docker.compose.{text}" for text in labels))

    def execute(self, name: str, command: Sequence[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self._program, "exec", name, *command], capture_output=True, text=True, check=False)

    def health_check(self, name: str) -> list[str]:
        (container,) = json.loads(self._call("container", "inspect", name))
        return container["Config"]["Healthcheck"]["Test"][1:]

    def logs(self, name: str) -> str:
        return subprocess.check_output([self._program, "logs", name], stderr=subprocess.STDOUT, text=True)

    def stop(self, name: str) -> None:
        self._call("stop", name)

    def wait(self, name: str) -> int:
        return int(self._call("wait", name))

    def remove_all(self) -> None:
        for kind, listing, removal in (
            ("container", ["--all"], ["--force"]),
            ("volume", [], []),
            ("network", [], []),
        ):
            for name in self._call(kind, "ls", *listing, "--quiet", f"--filter=name={PROJECT}").split():
                self._call(kind, "rm", *removal, name)
