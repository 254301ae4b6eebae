"""FailStopStorage rejects every operation after the first I/O error."""

import errno
from collections.abc import Callable
from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.log.fail_stop import FailStopStorage
from minikafka.core.log.storage import MemoryStorage

CALLS: dict[str, Callable[[Any], Any]] = {
    "append": lambda storage: storage.append("d/f", b"x"),
    "read": lambda storage: storage.read("d/f", 0, 1),
    "size": lambda storage: storage.size("d/f"),
    "fsync": lambda storage: storage.fsync("d/f"),
    "truncate": lambda storage: storage.truncate("d/f", 1),
    "rename": lambda storage: storage.rename("d/f", "d/g"),
    "list": lambda storage: storage.list("d/"),
    "delete": lambda storage: storage.delete("d/f"),
}


class Failing:
    """Fails at everything."""

    def __getattr__(self, name: str) -> Any:
        def fail(*_: Any) -> None:
            raise OSError(errno.EIO, f"{name} failed")

        return fail


def test_fail_stop_storage_forwards_operations_to_the_wrapped_storage_while_none_fails() -> None:
    memory = MemoryStorage()
    failures: list[OSError] = []
    storage = FailStopStorage(memory, failures.append)
    assert storage.append("d/f", b"xyz") == 0
    storage.fsync("d/f")
    storage.truncate("d/f", 2)
    assert b"".join(storage.read("d/f", 0, 9)) == b"xy"
    storage.rename("d/f", "d/g")
    assert storage.list("d/") == memory.list("d/") == ["d/g"]
    assert storage.size("d/g") == 2
    storage.delete("d/g")
    assert memory.list("d/") == []
    assert failures == []


@pytest.mark.parametrize("name", CALLS)
def test_storage_rejects_all_operations_after_reporting_its_first_failure(name: str) -> None:
    """No data may be written after data that was possibly lost (KAFKA-10778)."""
    failures: list[OSError] = []
    storage = FailStopStorage(Failing(), failures.append)
    for call in (CALLS[name], *CALLS.values()):
        with pytest.raises(KafkaError) as caught:
            call(storage)
        assert caught.value.code == ErrorCode.KAFKA_STORAGE_ERROR
    assert [str(error) for error in failures] == [f"[Errno 5] {name} failed"]
