"""The schemas of `minikafka produce` and `consume`, from the REST API of any schema registry."""

import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from minikafka.cli.arguments.parsing import is_whole_number
from minikafka.cli.data.record_lines import DecodedPart, DecodedParts
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.harness.registry_client import RegistryClient
from minikafka.harness.schema_files import SchemaFiles
from minikafka.harness.user_files import InvalidInput
from minikafka.schema_registry.record_decoding import drop_schema_header, split_schema_id
from minikafka.schema_registry.record_encoding import Encoder, NoJson, build_payload_encoder, describes_array
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.whole_schema import SchemaWithReferences

_MESSAGE = re.compile(r"([^:].*):([A-Za-z_][\w.]*)")
_SUFFIXES = (".avsc", ".proto", ".json")
_SCHEMAS_MAX = 1_000


class LineEncoder:
    """Encodes the keys and values of lines, which are JSON.

    Attributes:
        value_is_array: the schema of the values describes an array.
    """

    def __init__(self, encoders: Mapping[str, Encoder], *, value_is_array: bool = False) -> None:
        self._encoders = encoders
        self.value_is_array = value_is_array

    @classmethod
    async def from_schema_names(
        cls, registry: RegistryClient, topic: str, names: Mapping[str, str], *, native_json: bool
    ) -> LineEncoder:
        """Return an encoder with the schemas that `names` has for "key" and "value".

        Raises:
            ValueError: there is no such schema, or it is invalid.
            ConnectionError: the registry does not answer.
        """
        encoders = {}
        value_is_array = False
        for part, name in names.items():
            option = "--key-schema" if part == "key" else "--schema"
            try:
                schema, encoders[part] = await _load_encoder(
                    registry, f"{topic}-{part}", name.strip(), option, native_json
                )
                if part == "value":
                    value_is_array = describes_array(schema)
            except InvalidInput:
                raise  # its message names the option
            except ValueError as error:
                raise ValueError(f"{option}: {error}") from error
        return cls(encoders, value_is_array=value_is_array)

    def encode(self, record: OutgoingRecord) -> None:
        """Encode the key and the value of a record in place.

        Raises:
            ValueError: the record does not fit its schemas.
        """
        for part in self._encoders:
            setattr(record, part, self._encode_key_or_value(part, getattr(record, part)))
            if record.headers:
                record.headers = drop_schema_header(part, record.headers)

    def _encode_key_or_value(self, part: str, text: bytes | None) -> bytes | None:
        # As Confluent's serializers do, write null without a schema: `consume` prints it so.
        if text is None or text.strip() == b"null":
            return None
        try:
            return self._encoders[part](text)
        except NoJson as error:
            raise ValueError(f"the {part} is not valid JSON ({error}); a schema needs JSON on one line") from None
        except SchemaMismatch as error:
            reason = error.describe(to_native="add --native-json", from_native="leave out --native-json")
            raise ValueError(f"the {part} does not fit its schema: {reason}") from None


async def _load_encoder(
    registry: RegistryClient, subject: str, name: str, option: str, native_json: bool
) -> tuple[SchemaWithReferences, Encoder]:
    """Return the schema and the encoder of an id, a subject, or a file, which gets registered in `subject`."""
    message = None
    if match := _MESSAGE.fullmatch(name):
        name, message = match.groups()
    if is_whole_number(name):
        schema = await registry.fetch_schema_with_references(int(name))
    else:
        path = Path(name)
        is_file = _is_file(name)
        schema = None if is_file else await registry.latest_schema(name)
        if is_file or (schema is None and name.lower().endswith(_SUFFIXES)):
            files = SchemaFiles(registry, option)
            return await files.register_and_build_encoder(subject, path, message, native_json=native_json)
    if schema is None:
        raise ValueError(f"the registry has no subject or id {name!r}; name one that it has, or a schema file")
    return schema, build_payload_encoder(schema, message, native_json=native_json)


def _is_file(name: str) -> bool:
    return os.path.isfile(name)  # unlike `Path`, it accepts a name that is too long for a file


class RemoteDecoder:
    """Decodes keys and values. It reports each schema with a problem once, on stderr."""

    def __init__(self, registry: RegistryClient) -> None:
        self._registry = registry
        self._reported: set[int | str] = set()

    async def decode(self, partition: int, records: Sequence[DecodedRecord]) -> list[DecodedParts]:
        """Return the parts of each record that a schema decodes.

        Raises:
            ConnectionError: the registry does not answer.
        """
        decoded: list[DecodedParts] = []
        for offset, _, key, value, headers in records:
            parts = {}
            for part, data in (("key", key), ("value", value)):
                # Binary numbers begin with zeros, and no schema has the id 0.
                if data is None or (marked := split_schema_id(part, data, headers)) is None or marked.schema == 0:
                    continue
                try:
                    text = await self._registry.decode_to_json(marked)
                    parts[part] = DecodedPart(marked.schema, text.encode())
                except ValueError as error:
                    self._report(marked.schema, f"the {part} at {partition}:{offset} stays as it is: {error}")
            decoded.append(parts)
        return decoded

    def _report(self, schema: int | str, problem: str) -> None:
        if schema not in self._reported and len(self._reported) < _SCHEMAS_MAX:
            self._reported.add(schema)
            print_to_stderr(f"minikafka consume: {problem}")
