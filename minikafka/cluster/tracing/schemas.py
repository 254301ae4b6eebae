"""Decodes keys and values with the schemas in the topic `_schemas`. The registry itself need not run."""

from collections.abc import Sequence

from minikafka.cluster.views.fetched_records import delivered_records
from minikafka.core.base.steps import Steps
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.schema_topic import replay_record
from minikafka.schema_registry.state import RegistryState
from minikafka.schema_registry.stored_decoding import StoredSchemaDecoder, split_keys_and_values
lazy from minikafka.cluster.views.replica_reading import CommittedLog

_WHOLE_LOG_BYTES = 1 << 60


class Schemas:
    """The schemas of a cluster at one moment.

    Attributes:
        failed: the number of keys and values whose schema could not decode them.
        error: the first of their errors.
    """

    def __init__(self) -> None:
        self.failed = 0
        self.error = ""
        self._state = RegistryState()
        self._decoder = StoredSchemaDecoder()

    def read(self, log: CommittedLog) -> Steps[None]:
        """Read the schemas from their topic."""
        for batch in log.read(log.start, _WHOLE_LOG_BYTES, "read_uncommitted"):
            for record in delivered_records(batch, log.start):
                replay_record(self._state, record)
            yield

    def decode(self, records: Sequence[DecodedRecord]) -> list[tuple[str, str]]:
        """Return the JSON of each key and value; empty for one without a schema."""
        parts = split_keys_and_values(records)
        if not any(parts):
            return [("", "")] * len(records)
        try:
            decoded = [each or {} for each in self._decoder.decode(self._state, parts)]
        except RegistryError as error:
            decoded = [{"error": error.message} if each else {} for each in parts]
        if errors := [each["error"] for each in decoded if "error" in each]:
            self.failed, self.error = self.failed + len(errors), self.error or errors[0]
        texts = [each.get("json", "") for each in decoded]
        return list(zip(texts[::2], texts[1::2], strict=True))
