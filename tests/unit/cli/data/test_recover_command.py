"""`minikafka recover` prints what brokers have set aside."""

import json
from contextlib import closing

from minikafka.cli import main
from minikafka.cluster.nodes.file_storage import FileStorage
from tests.unit.core.log.test_set_aside import filled_log


def test_recover_prints_truncated_records_in_offset_order_and_skips_corrupt_bytes(tmp_path, capfd):
    """The directory may contain those of several brokers."""
    (data := tmp_path / "my data" / "1").mkdir(parents=True)
    (data / "meta.properties").touch()
    with closing(FileStorage(data)) as storage:
        filled_log(storage).truncate_to(2)
    damaged = sorted(data.glob("set-aside/t-0/*"))[-2]  # has the offsets 3 to 5
    damaged.write_bytes(damaged.read_bytes().replace(b"t-0", b"t-?", 1))
    assert main(["recover", str(data.parent)]) == 1
    out, errors = capfd.readouterr()
    listing, failure = errors.split("minikafka recover: ")
    assert failure.startswith("the output lacks the records in")
    records = [json.loads(line) for line in out.splitlines()]
    assert [record["offset"] for record in records] == [2, 4, 5, 6, 7, 8, 9]
    assert records[0].items() >= {"topic": "t", "partition": 0, "value": "t-0" * 40}.items()
    assert "t-0: 3 records at the offsets 6 to 8, set aside at 1970-01-01" in listing
    assert f"t-0: skipped {damaged.stat().st_size // 3} damaged bytes in" in listing
    assert main(["recover", str(data), "--list"]) == 0
    assert capfd.readouterr().out == listing
    assert main(["recover", str(data), "--topic", "other"]) == 0
    assert capfd.readouterr() == ("", "No records of other are set aside.\n")


def test_recover_exits_with_2_if_the_directory_contains_no_broker_data(tmp_path, capfd):
    """A mistyped path must not look like a broker that has lost nothing."""
    assert main(["recover", str(tmp_path / "missing")]) == 2
    assert "has no data of a broker" in capfd.readouterr().err
