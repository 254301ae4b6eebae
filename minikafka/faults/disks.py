"""Faults of simulated disks."""

import errno
from collections.abc import Collection
from typing import Any, override

from minikafka.faults.machines import (
    BrokerFault,
)
from minikafka.faults.wording import format_seconds


class DiskFault(BrokerFault, frozen=True):
    """A fault of the disk of a simulated broker."""

    needs_simulation = True

    @override
    def _affected_host_or_disk(self, target: Any) -> Any:
        return super()._affected_host_or_disk(target).disk


class FailNext(DiskFault, frozen=True):
    """Make the next call of a disk operation fail."""

    name = "fail_next"
    operation: str
    code: int = errno.EIO

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the disk of {self._name(controllers)} was set to fail at its next {self.operation}"


class SlowFsync(DiskFault, frozen=True):
    """Delay each fsync."""

    name = "slow_fsync"
    least: float
    greatest: float

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"each fsync of {self._name(controllers)} took up to {format_seconds(self.greatest)}"


class Mend(DiskFault, frozen=True):
    """Remove a disk's failures and delays."""

    name = "mend"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the disk of {self._name(controllers)} was repaired"


class Rot(DiskFault, frozen=True):
    """Flip one bit of a file."""

    name = "rot"
    file: str
    position: int
    bit: int

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"a bit flipped in byte {self.position} of {self.file} on {self._name(controllers)}"


class CutFile(DiskFault, frozen=True):
    """Keep only the first bytes of a file."""

    name = "cut"
    file: str
    size: int

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self.file} on {self._name(controllers)} was cut to {self.size} bytes"


class LoseFile(DiskFault, frozen=True):
    """Delete a file."""

    name = "lose"
    file: str

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self.file} on {self._name(controllers)} was deleted"


class PutFile(DiskFault, frozen=True):
    """Write a file, as a user would."""

    name = "put"
    file: str
    data: bytes

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self.file} on {self._name(controllers)} was overwritten"
