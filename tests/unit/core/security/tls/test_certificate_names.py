"""The users of client certificates, compared with what Java and Kafka return."""

import ssl
from pathlib import Path

import pytest

from minikafka.core.config.values import ConfigError
from minikafka.core.security.tls.certificate_names import (
    NoMatchingRule,
    apply_principal_mapping_rules,
    distinguished_name,
)
from tests.support.tls_files import TlsFiles

NAME = "CN=Duke,OU=ServiceUsers,O=Org,C=US"


@pytest.mark.parametrize(
    ("rules", "user"),
    [
        ("DEFAULT", NAME),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", "Duke"),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L", "duke"),
        ("RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/U", "DUKE@SERVICEUSERS"),
        ("RULE:^CN=x$/y/, RULE:^cn=(.*)$/$1/L, DEFAULT", NAME),
        ("RULE:^CN=(.*?),.*$/$1@$4\\/$12/", "Duke@$4/Duke2"),
    ],
)
def test_first_matching_principal_mapping_rule_applies(rules: str, user: str) -> None:
    assert apply_principal_mapping_rules(NAME, rules) == user


def test_unmatched_or_malformed_mapping_rules_raise_errors() -> None:
    with pytest.raises(NoMatchingRule, match="No rules apply to CN=Duke"):
        apply_principal_mapping_rules(NAME, "RULE:^CN=x$/y/")
    with pytest.raises(ConfigError, match="Invalid rule"):
        apply_principal_mapping_rules(NAME, "RULE:^CN=x$/y/LU")


def test_distinguished_name_escapes_special_characters(tmp_path: Path) -> None:
    """Special characters are escaped as in RFC 2253."""
    text = Path(TlsFiles(tmp_path).issue("a,b")).read_text()
    der = ssl.PEM_cert_to_DER_cert(text[text.index("-----BEGIN CERT") :])
    assert distinguished_name(der) == "CN=a\\,b"
