"""Services with transactions, retry topics or a slow handler get their own cause, or pass if they are correct."""

import json
import sys
from typing import Any

import pytest

from minikafka.check.check_options import read_options
from minikafka.check.checking import run_check_and_write_reports
from tests.house.tree import ROOT
from tests.judges.verdicts.design import Design
from tests.judges.verdicts.practices import objection_to

pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, pytest.mark.slow, pytest.mark.long]

RETRIES = Design(errors="reroute", retry_topic="careful", declines="dead-letters")


@pytest.mark.parametrize(
    ("design", "options", "causes"),
    [
        (Design(commit="transaction", errors="abort-only"), {"episode": "error-middle"}, ["NOT_REWOUND"]),
        (Design(commit="after-transaction"), {"episode": "kill-before-commit"}, ["OFFSETS_OUTSIDE"]),
        (Design(speed="stuck"), {"runs": 1, "timeout": 40, "topic": "orders:1"}, ["LOOP_SLOW"]),
        (RETRIES, {"episode": "outage-middle", "dead_letters": "declined"}, []),
    ],
)
@pytest.mark.sampled(4)
def test_service_gets_its_own_cause_and_a_new_fix(design: Design, options: dict[str, Any], causes: list[str]) -> None:
    given = {
        "program": [sys.executable, "-m", "tests.judges.verdicts.service", json.dumps(design._asdict())],
        "folder": str(ROOT),
        "topic": "orders",
        "input": '{"id": "{id}", "cents": {n}}',
        "env": {"RUN": "{run}", "INSTANCE": "{instance}"},
        "repeats": "unavoidable",
    }
    verdict = run_check_and_write_reports(read_options(None, given | options))
    assert [finding.cause.name for finding in verdict.findings] == causes
    assert not [fix for finding in verdict.findings for fix in finding.cures if objection_to(fix, design)]
    assert "orders-retry" not in verdict.basis
