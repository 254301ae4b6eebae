"""What is read out of the schema library's classes."""

import subprocess
import sys

import pytest

from minikafka.core.wire.primitives import UnsupportedVersion
from minikafka.core.wire.schemas import NO_DEFAULT, field_names, request_class, response_class, schema_fields
from minikafka.core.wire.versions import ApiKey


@pytest.mark.parametrize("load", [request_class, response_class])
@pytest.mark.parametrize(("api_key", "version"), [(ApiKey.METADATA, 99), (999, 0), (ApiKey.PRODUCE, 14)])
def test_schema_lookup_for_an_unknown_api_key_or_version_raises_unsupported_version(load, api_key, version) -> None:  # type: ignore[no-untyped-def]
    """No error of the schema library itself leaves this module."""
    with pytest.raises(UnsupportedVersion):
        load(api_key, version)


def test_schema_fields_are_listed_in_wire_order_with_type_default_tag_and_nullability() -> None:
    """Type, nullability, tag and default come out of the class."""
    replica_epochs, topics, *_ = schema_fields(request_class(ApiKey.FETCH, 4))
    assert (replica_epochs.name, replica_epochs.kafka_type) == ("replica_id", "int32")
    assert (replica_epochs.default, topics.default) == (-1, NO_DEFAULT)
    cluster_id = schema_fields(request_class(ApiKey.FETCH, 12))[0]
    assert (cluster_id.name, cluster_id.tag, cluster_id.nullable) == ("cluster_id", 0, True)


def test_schema_field_describes_a_nullable_array_of_structs() -> None:
    topics = schema_fields(request_class(ApiKey.METADATA, 12))[0]
    assert (topics.is_array, topics.nullable, topics.kafka_type) == (True, True, None)
    assert field_names(topics.struct) == {"topic_id", "name"}


DURING_THE_IMPORT_OF_KIO = """
import datetime, sys
from concurrent.futures import ThreadPoolExecutor
from minikafka.core.wire.schemas import error_codes_by_number

class Frozen(datetime.datetime): ...

def test_in_its_thread():
    assert "hypothesis" not in sys.modules
    import hypothesis
    datetime.datetime = Frozen

def interrupt(event, arguments):
    if event == "import" and arguments[0] == "kio.schema.response_header.v0":
        ThreadPoolExecutor().submit(test_in_its_thread).result()

sys.addaudithook(interrupt)
error_codes_by_number()
assert sys.modules["kio.static._phantom"].hypothesis is None
assert datetime.datetime is Frozen
"""


@pytest.mark.long
@pytest.mark.realtime
def test_other_threads_can_import_hypothesis_or_freeze_time_while_kio_is_being_imported() -> None:
    """A test may import Hypothesis or freeze the time while a broker loads its first schema."""
    subprocess.run([sys.executable, "-c", DURING_THE_IMPORT_OF_KIO], check=True)
