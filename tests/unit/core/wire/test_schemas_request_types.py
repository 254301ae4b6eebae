"""The generated types of requests agree with the decoder's schemas."""

import re
from pathlib import Path

import pytest

import minikafka.broker
from tools.gen_request_types import MODULE, render_module


@pytest.mark.long
def test_checked_in_request_type_stub_matches_the_generators_output() -> None:
    assert MODULE.read_text("utf-8") == render_module(), "run python -m tools.gen_request_types"


def test_request_fields_read_with_a_default_exist_in_only_some_api_versions() -> None:
    """mypy cannot check these names, and a misspelled one would always yield the default."""
    version_dependent = set(re.findall(r"(\w+): .*# versions", MODULE.read_text("utf-8")))
    names = {
        *re.findall(r'\bfield_or_default\(\s*\w+,\s*"(\w+)"', path.read_text("utf-8"))
        for path in Path(minikafka.broker.__file__).parent.rglob("*.py")
    }
    # AlterConfigs lacks this field, and shares its code with IncrementalAlterConfigs.
    assert names - version_dependent == {"config_operation"}
