"""No interface writes a record whose schema has a rule that would protect it."""

import io
import json
import sys

import httpx
import pytest

from minikafka import Cluster
from minikafka.cli import main
from minikafka.http.server import HttpServer
from minikafka.schema_registry.write_rules import find_write_rule

FIELD = {"name": "iban", "type": "string", "confluent:tags": ["PII"]}
SCHEMA = json.dumps({"type": "record", "name": "Customer", "fields": [FIELD]})
RULE = {"name": "hide", "kind": "TRANSFORM", "type": "ENCRYPT", "mode": "WRITEREAD", "tags": ["PII"]}


@pytest.mark.parametrize(
    ("rules", "is_found"),
    [
        ({"domainRules": [RULE]}, True),
        ({"domainRules": [RULE | {"type": "CEL_FIELD", "mode": "WRITE"}]}, True),
        ({"domainRules": [RULE | {"tags": ["IN_METADATA"]}]}, True),
        ({"encodingRules": [RULE | {"type": "ENCRYPT_PAYLOAD", "tags": None}]}, True),
        ({"domainRules": [RULE | {"tags": ["UNUSED"]}]}, False),
        ({"domainRules": [RULE | {"disabled": True}]}, False),
        ({"domainRules": [RULE | {"mode": "READ"}]}, False),
        ({"domainRules": [RULE | {"kind": "CONDITION"}]}, False),
        ({"domainRules": [RULE], "enableAt": "NONE"}, False),
        ({"migrationRules": [RULE | {"mode": "UPGRADE"}]}, False),
    ],
)
def test_only_a_rule_that_would_change_a_written_record_counts(rules, is_found):
    assert bool(find_write_rule(rules, {"tags": {"Customer.iban": ["IN_METADATA"]}}, [SCHEMA])) == is_found


def test_command_and_http_refuse_a_schema_that_encrypts_a_field(tmp_path, monkeypatch, capsys):
    file = tmp_path / "customer.avsc"
    file.write_text(SCHEMA)
    with Cluster(1, schema_registry=True) as kafka, HttpServer(kafka) as server, httpx.Client(trust_env=False) as http:
        kafka.create_topic("customers")
        body = {"schema": SCHEMA, "ruleSet": {"domainRules": [RULE]}}
        number = http.post(f"{kafka.schema_registry_url}/subjects/customers-value/versions", json=body).json()["id"]
        monkeypatch.setenv("MINIKAFKA_HTTP", server.url)
        for name in ("customers-value", str(number), str(file)):
            monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(b'{"iban": "XX00"}')))
            assert main(["produce", "customers", "--schema", name]) != 0
            assert "rule 'hide' (ENCRYPT)" in capsys.readouterr().err
        body = {"value": '{"iban": "XX00"}', "value_schema": {"subject": "customers-value"}}
        answer = http.post(f"{server.url}/v1/topics/customers/records", json=body)
        assert "rule 'hide' (ENCRYPT)" in answer.text
        assert kafka.records("customers") == []
