"""An `Engine` for machines that can build images, but cannot run them: Buildah, and Linux namespaces.

A container is process 1 of its own namespaces, in the files of the built image, with the image's user,
variables and command. It has no cgroup and no seccomp filter. A private network with a bridge stands in for
the machine, `socat` for published ports, and a shared hosts file for the engine's DNS.
"""

import argparse
import json
import os
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import psutil
import yaml

from tests.house.tree import ROOT
from tests.image.engine import BUILDAH_SETTINGS, output_of

PROGRAMS = ("buildah", "ip", "nsenter", "socat", "unshare")
_SUBNET = "172.30.0"
_GRACE_S = 10
_SERVICE_KEYS = {
    "build", "cap_drop", "command", "healthcheck", "hostname", "image", "ports", "read_only",
    "restart", "security_opt", "stop_grace_period", "volumes",
}  # fmt: skip
"""No container gets capabilities or new privileges, and none is restarted: one that exits fails its test."""


def _parse_run_arguments(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="docker run", allow_abbrev=False)
    for flag in ("--rm", "--read-only"):
        parser.add_argument(flag, action="store_true")
    for option in ("--publish", "--env", "--volume", "--tmpfs"):
        parser.add_argument(option, action="append", default=[])
    parser.add_argument("--hostname", default="container")
    parser.add_argument("--network")  # there is only one
    parser.add_argument("image")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    return parser.parse_args(arguments)


@contextmanager
def _new_network() -> Iterator[int]:
    """Yield a process that holds a network with only loopback."""
    command = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo && exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline(), "this machine does not allow network namespaces"
        yield holder.pid


def _in_network(holder: int) -> list[str]:
    return ["nsenter", "--net", "--target", str(holder)]


@dataclass
class _Container:
    options: argparse.Namespace
    config: dict[str, Any]
    root: str
    log: Path
    grace_s: int = _GRACE_S
    address: str | None = None
    process: subprocess.Popen[bytes] | None = None
    while_running: ExitStack = field(default_factory=ExitStack)

    def as_user(self, command: Sequence[str]) -> list[str]:
        """Return the words that run a command with the user and the variables of the container."""
        user = [f"--reuid={self.config['User']}", f"--regid={self.config['User']}", "--clear-groups"]
        variables = [*self.config["Env"], *self.options.env]
        return ["setpriv", *user, "--no-new-privs", "--bounding-set=-all", "env", "-i", *variables, *command]

    def first_process(self) -> psutil.Process | None:
        """Return process 1, while it runs."""
        return (
            None if self.process.poll() is not None else next(iter(psutil.Process(self.process.pid).children()), None)
        )

    def send(self, number: int) -> None:
        """Send a signal to process 1, if it still runs."""
        with suppress(psutil.NoSuchProcess):
            if process := self.first_process():
                process.send_signal(number)


class NamespaceEngine:
    """See the module. Call `close` after the last test."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._containers: dict[str, _Container] = {}
        self._removals = ExitStack()
        self._machine = ExitStack()
        self._holder = self._machine.enter_context(_new_network())
        self.host = _in_network(self._holder)
        bridge = f"ip link add bridge0 type bridge; ip address add {_SUBNET}.1/24 dev bridge0; ip link set bridge0 up"
        output_of(*self.host, "sh", "-ec", bridge)

    def close(self) -> None:
        """Remove the network."""
        self._machine.close()

    def build(self, arguments: Sequence[str]) -> None:
        output_of("buildah", "build", "--isolation=chroot", *arguments, **BUILDAH_SETTINGS)

    def run(self, name: str, arguments: Sequence[str]) -> None:
        self._create(name, arguments)
        self._start(name)

    def compose(self, arguments: Sequence[str]) -> None:
        flag, file, *command = arguments
        assert flag == "-f"
        services = yaml.safe_load((ROOT / file).read_text("utf-8"))["services"]
        match command:
            case ["up", "--build", "--detach"]:
                builds = {service["image"]: service["build"] for service in services.values()}
                for image, build in builds.items():
                    context = ((ROOT / file).parent / build["context"]).resolve()
                    self.build(["--file", str(context / build["dockerfile"]), "--tag", image, str(context)])
                for name, service in services.items():
                    self._create_service(name, service)
                    self._start(name)
            case ["kill", name]:
                self._containers[name].send(signal.SIGKILL)
                self.wait(name)
            case ["start", *names]:
                for name in names or services:
                    self._start(name)
            case ["stop"]:
                self._stop_together(list(services))
            case ["down", "--volumes"]:
                self._stop_together(list(services))
                self.remove_all()
            case _:
                raise NotImplementedError(f"compose {command}")

    def container_of(self, service: str) -> str:
        return service

    def execute(self, name: str, command: Sequence[str]) -> subprocess.CompletedProcess[str]:
        container = self._containers[name]
        process = container.first_process()
        assert process, f"{name} is not running:\n{self.logs(name)}"
        enter = ["nsenter", "--target", str(process.pid), "--mount", "--net", "--pid", "--uts", "--root", "--wd"]
        return subprocess.run([*enter, *container.as_user(command)], capture_output=True, text=True, check=False)

    def health_check(self, name: str) -> list[str]:
        return self._containers[name].config["Healthcheck"]["Test"][1:]

    def logs(self, name: str) -> str:
        return self._containers[name].log.read_text("utf-8")

    def stop(self, name: str) -> None:
        self._stop_together([name])

    def wait(self, name: str) -> int:
        container = self._containers[name]
        code = container.process.wait()
        container.while_running.close()
        container.address = None
        self._write_hosts()
        return code

    def remove_all(self) -> None:
        for name, container in self._containers.items():
            if container.process:
                container.send(signal.SIGKILL)
                self.wait(name)
        self._containers.clear()
        self._removals.close()

    def _create(self, name: str, arguments: Sequence[str]) -> _Container:
        options = _parse_run_arguments(arguments)
        config = json.loads(output_of("buildah", "inspect", "--type=image", options.image))["Docker"]["config"]
        working = output_of("buildah", "from", "--pull-never", options.image)
        self._removals.callback(output_of, "buildah", "rm", working)
        container = _Container(options, config, output_of("buildah", "mount", working), self._folder / f"{name}.log")
        container.log.write_bytes(b"")
        self._containers[name] = container
        return container

    def _create_service(self, name: str, service: dict[str, Any]) -> None:
        assert service.keys() <= _SERVICE_KEYS, "this engine does not imitate the other keys"
        arguments = [
            f"--hostname={service['hostname']}",
            *(["--read-only"] if service["read_only"] else []),
            *(f"--publish={ports}" for ports in service["ports"]),
            *(f"--volume={volume}" for volume in service["volumes"]),
        ]
        container = self._create(name, [*arguments, service["image"], *service["command"]])
        container.config["Healthcheck"]["Test"] = service["healthcheck"]["test"]
        container.grace_s = int(service["stop_grace_period"].removesuffix("s"))

    def _start(self, name: str) -> None:
        container = self._containers[name]
        network = self._connect(container)
        command = [*container.config["Entrypoint"], *(container.options.command or container.config["Cmd"])]
        steps = [
            *self._mounts(container),
            ["hostname", container.options.hostname],
            ["exec", "chroot", container.root, *container.as_user(command)],
        ]
        isolate = ["unshare", "--mount", "--uts", "--pid", "--fork", "sh", "-ec", "\n".join(map(shlex.join, steps))]
        with container.log.open("ab") as log:
            container.process = subprocess.Popen([*network, *isolate], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        # A command that entered the container before `chroot` would run in the machine's files.
        while container.process.poll() is None:
            with suppress(psutil.NoSuchProcess):
                if (process := container.first_process()) and process.uids().real:
                    break
            with suppress(subprocess.TimeoutExpired):
                container.process.wait(0.05)

    def _mounts(self, container: _Container) -> Iterator[list[str]]:
        root, options = container.root, container.options
        yield ["mount", "--bind", root, root]
        yield ["touch", f"{root}/etc/hosts", f"{root}/etc/resolv.conf"]
        yield ["mount", "--bind", str(self._folder / "hosts"), f"{root}/etc/hosts"]
        yield ["mount", "--bind", "/dev/null", f"{root}/etc/resolv.conf"]
        yield ["mount", "--bind", "/dev", f"{root}/dev"]
        yield ["mount", "--types", "proc", "proc", f"{root}/proc"]
        for path in options.tmpfs:
            yield ["mount", "--types", "tmpfs", "tmpfs", root + path]
        for name, path in (text.split(":") for text in options.volume):
            volume = self._folder / name
            if not volume.exists():
                # As in Docker, a new volume is a copy of the image's directory, with its owner.
                output_of("cp", "--archive", root + path, str(volume))
                self._removals.callback(shutil.rmtree, volume)
            yield ["mount", "--bind", str(volume), root + path]
        if options.read_only:
            yield ["mount", "--options", "remount,bind,ro", root]

    def _connect(self, container: _Container) -> list[str]:
        """Give a container the lowest free address, and publish its ports; return the words that enter its network."""
        used = {other.address for other in self._containers.values()}
        number = next(number for number in range(2, 255) if f"{_SUBNET}.{number}" not in used)
        container.address = address = f"{_SUBNET}.{number}"
        holder = container.while_running.enter_context(_new_network())
        link = f"veth{number}"
        output_of(*self.host, "ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", str(holder))
        container.while_running.callback(output_of, *self.host, "ip", "link", "delete", link)
        output_of(*self.host, "ip", "link", "set", link, "master", "bridge0", "up")
        # As in Docker, the hardware address follows from the IP address, so that no ARP cache is outdated.
        inside = f"ip address add {address}/24 dev eth0; ip link set eth0 address 02:42:00:00:00:{number:02x} up"
        output_of(*_in_network(holder), "sh", "-ec", inside)
        self._write_hosts()
        for text in container.options.publish:
            *host, outer, inner = text.split(":")
            for published, port in zip(_port_range(outer), _port_range(inner), strict=True):
                listen = f"TCP4-LISTEN:{published},bind={''.join(host) or '0.0.0.0'},reuseaddr,fork"
                command = [*self.host, "socat", listen, f"TCP4:{address}:{port}"]
                proxy = subprocess.Popen(command, stderr=subprocess.DEVNULL, start_new_session=True)
                container.while_running.enter_context(proxy)
                container.while_running.callback(os.killpg, proxy.pid, signal.SIGKILL)
        return _in_network(holder)

    def _write_hosts(self) -> None:
        """Let the names of the running containers resolve, and no others."""
        running = (container for container in self._containers.values() if container.address)
        lines = "".join(f"{container.address} {container.options.hostname}\n" for container in running)
        (self._folder / "hosts").write_text(f"127.0.0.1 localhost\n{lines}")

    def _stop_together(self, names: Sequence[str]) -> None:
        containers = [self._containers[name] for name in names]
        for container in containers:
            container.send(signal.Signals[container.config["StopSignal"]])
        running = [process for container in containers if (process := container.first_process())]
        psutil.wait_procs(running, min(container.grace_s for container in containers))
        for container in containers:
            container.send(signal.SIGKILL)
        for name in names:
            self.wait(name)


def _port_range(text: str) -> range:
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)
