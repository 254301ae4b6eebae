"""An unrelated library does not change the verdict of a simulated check."""

import pytest

from tests.support.library_services import LIBRARIES, SERVICES, check_service


@pytest.mark.nightly
@pytest.mark.parametrize("service", SERVICES)
@pytest.mark.parametrize("library", LIBRARIES)
def test_service_with_a_library_gets_the_verdict_of_the_plain_service(library, service, tmp_path):
    code, text = check_service(tmp_path, service, "--topic=orders:3", library=library)
    if library == "opentelemetry" and code == 2:  # most of its releases detect resources in threads
        assert "started inside a simulated run" in text
        assert "minikafka check -- COMMAND" in text
    else:
        assert (code, "Lost:" in text) == ((0, False) if service == "correct" else (1, True)), text


@pytest.mark.long
@pytest.mark.parametrize("library", ["pydantic", "prometheus"])
def test_killed_service_loses_the_state_of_its_module(library, tmp_path):
    code, text = check_service(tmp_path, "state-in-module", "--topic=orders:3", library=library)
    assert (code, "Lost:" in text) == (1, True), text
