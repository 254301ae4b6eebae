"""The first cure of a verdict works when it is followed literally."""

import shutil

import pytest

from tests.judges.advice.broken_services import SERVICES
from tests.judges.advice.trial import CURED, ROOT, try_first_cure

pytestmark = [pytest.mark.client, pytest.mark.nightly, pytest.mark.timeout(3600)]


@pytest.mark.parametrize("name", SERVICES)
def test_first_cure_removes_the_finding_and_causes_no_other_harm(name: str) -> None:
    service = SERVICES[name]
    if service.client == "kafka-go" and not shutil.which("go"):
        pytest.skip("Go is not installed")
    if service.client == "kafkajs" and not (ROOT / "build" / "node" / "node_modules").exists():
        pytest.skip("kafkajs is not installed")
    trial = try_first_cure(service)
    assert trial.outcome == CURED, trial
