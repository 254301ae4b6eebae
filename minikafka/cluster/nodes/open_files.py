"""The open files of the brokers, which share one budget of descriptors in a process."""

from collections import OrderedDict
from weakref import WeakSet

from minikafka.system import descriptor_limit, raise_descriptor_limit
from minikafka.unpatched.files import os

DESCRIPTORS_MAX = 768
"""The number of files that all brokers of a process keep open."""
_PARTS_OF_LIMIT = 4
"""Files get a quarter of the process's limit (`ulimit -n`), and leave the rest to connections."""


class OpenFiles:
    """The descriptors of one storage by file name, at most an equal share of the budget.

    Clusters can run in different threads, so a storage never closes the files of another one.
    """

    def __init__(self) -> None:
        self._descriptors: OrderedDict[str, int] = OrderedDict()
        wanted = DESCRIPTORS_MAX * _PARTS_OF_LIMIT
        if (descriptor_limit() or wanted) < wanted:
            raise_descriptor_limit(wanted)
        self._budget = min(descriptor_limit() or wanted, wanted) // _PARTS_OF_LIMIT
        _sharing.add(self)

    def __len__(self) -> int:
        return len(self._descriptors)

    def get(self, name: str) -> int | None:
        """Return the descriptor of a file, or None if it is closed."""
        descriptor = self._descriptors.get(name)
        if descriptor is not None:
            self._descriptors.move_to_end(name)
        return descriptor

    def add(self, name: str, descriptor: int) -> None:
        """Take over the descriptor of a file."""
        self._descriptors[name] = descriptor
        self.close_least_recently_used()

    def close_least_recently_used(self) -> None:
        """Close the least recently used files beyond the share, which new storages reduce."""
        while len(self._descriptors) > max(1, self._budget // max(1, len(_sharing))):
            os.close(self._descriptors.popitem(last=False)[1])

    def close_file(self, name: str) -> None:
        """Close a file if it is open."""
        descriptor = self._descriptors.pop(name, None)
        if descriptor is not None:
            os.close(descriptor)

    def close(self) -> None:
        """Close all files, and leave the share to the other storages."""
        _sharing.discard(self)
        while self._descriptors:
            os.close(self._descriptors.popitem()[1])


_sharing: WeakSet[OpenFiles] = WeakSet()
