"""The table of API versions, and docs/reference/apis.md, which is generated from it."""

from pathlib import Path

import pytest

from minikafka.core.wire.schemas import request_class, response_class
from minikafka.core.wire.versions import SERVED, ApiKey, request_is_flexible, response_header_is_flexible
from tests.unit.core.wire.entities import EVERY_API, served
from tools.gen_docs import ROOT, apis_document, main


@pytest.mark.wide
@EVERY_API
def test_header_version_of_every_served_api_version_matches_its_schema(api_key: int) -> None:
    """Header versions follow from the table, so the table must follow the schemas."""
    for version in served(api_key):
        request, response = request_class(api_key, version), response_class(api_key, version)
        request_header = 2 if request_is_flexible(api_key, version) else 1
        response_header = 1 if response_header_is_flexible(api_key, version) else 0
        assert (version, request.__header_schema__.__version__) == (version, request_header)
        assert (version, response.__header_schema__.__version__) == (version, response_header)


def test_version_table_covers_every_api_key() -> None:
    assert sorted(SERVED) == sorted(ApiKey)
    assert SERVED[10] is ApiKey.FIND_COORDINATOR
    assert SERVED[10].pascal_case_name == "FindCoordinator"


def test_document_of_apis_is_up_to_date() -> None:
    """docs/reference/apis.md says what the table says."""
    assert (ROOT / "docs" / "reference" / "apis.md").read_text("utf-8") == apis_document()


@pytest.mark.long
def test_api_docs_check_fails_on_a_stale_file_and_passes_after_regeneration(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The check fails with one line until the document is made again."""
    path = tmp_path / "docs" / "reference" / "apis.md"
    path.parent.mkdir(parents=True)
    path.write_text("old")
    assert main(["--check"], tmp_path) == 1
    assert "docs/reference/apis.md is stale: make docs" in capsys.readouterr().out.splitlines()
    assert path.read_text() == "old"
    assert main([], tmp_path) == 0
    assert main(["--check"], tmp_path) == 0
