"""Passwords stay out of everything that a check writes."""

from pathlib import Path
from typing import Any

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.verdict import JudgedRun, build_verdict
from minikafka.check.judging.verdict_files import write_junit_and_html_reports
from minikafka.core.base.passwords import make_password_masker
from tests.support.check_findings import make_finding


@pytest.mark.parametrize(
    "given",
    [
        {"env": ("URL=postgresql://app:s3cr3t@db/shop",)},
        {"env": ("PGPASSWORD=my s3cr3t",)},
        {"env": ("AWS_SECRET_ACCESS_KEY=s3cr3t",)},
        {"header": ("Authorization=Bearer s3cr3t",)},
        {"results": "psql 'host=db password=s3cr3t' -c 'table payments'"},
        {"results": "redis-cli -p 6379 -a s3cr3t keys '*'"},
        {"header": ("Authorization=Token s3cr3t",)},
        {"header": ("Cookie=theme=dark; session=s3cr3t",)},
        {"env": ("DSN=app:s3cr3t@tcp(db:3306)/shop",)},
        {"env": ('SETTINGS={"db": {"password": "s3cr3t"}}',)},
        {"env": ("BASIC_AUTH_USER_INFO=app:s3cr3t",)},
        {"env": ("REDISCLI_AUTH=s3cr3t",)},
        {"env": ("URL=postgresql://app:my/s3cr3t@db/shop",)},
        {"before": "mysql -u app -ps3cr3t"},
        {"program": ("worker", "--db-password", "s3cr3t")},
        {"program": ("worker", "--url=redis://:s3cr3t@db")},
    ],
)
def test_reports_have_no_password(given: dict[str, Any], tmp_path: Path) -> None:
    """The command that repeats a run has the options, and the title has the program."""
    files = {"folder": str(tmp_path), "junit": "a.xml", "report": "a.html"}
    options = CheckOptions(**{"program": ("worker",), **files, **given})
    finding = make_finding("lost", "order-1", 0, ["a story"], AnomalyCause.UNKNOWN, [])
    verdict = build_verdict(options, "The basis", [JudgedRun(0, ["a kill"], [finding])], [], {})
    write_junit_and_html_reports(options, verdict)
    for text in (verdict.text(), *(path.read_text("utf-8") for path in tmp_path.iterdir())):
        assert "***" in text
        assert "s3cr3t" not in text


@pytest.mark.parametrize("option", ["env", "header"])
@pytest.mark.parametrize("value", ["s3cr3t", "it's\ns3cr3t", "{http}/hooks/s3cr3t"])
def test_report_files_mask_option_values_that_could_be_secrets(option, value, tmp_path):
    pairs = (f"ANYTHING={value}", "BROKER={address}", "DATABASE={dir}/shop.db")
    files = {"folder": str(tmp_path), "junit": "a.xml", "report": "a.html"}
    options = CheckOptions(program=("worker",), **files, **{option: pairs})
    output = value.replace("{http}", "http://127.0.0.1:80").splitlines()
    finding = make_finding("lost", "order-1", 0, ["a story"], AnomalyCause.UNKNOWN, [], output=output)
    write_junit_and_html_reports(options, build_verdict(options, "", [JudgedRun(0, ["a kill"], [finding])], [], {}))
    for name in ("a.xml", "a.html"):
        text = (tmp_path / name).read_text("utf-8")
        assert "s3cr3t" not in text
        assert all(pair in text for pair in ("ANYTHING=***", *pairs[1:]))


def test_masking_leaves_text_that_is_not_a_password() -> None:
    """A short password is removed only where its form shows it, and a variable is not a password."""
    mask = make_password_masker(["URL=postgresql://app:app@db", "PASSWORD=hunter22"])
    assert mask("app:app@db at postgresql://app:app@db") == "app:app@db at postgresql://app:***@db"
    assert mask("hunter22 is wrong") == "*** is wrong"
    for text in ("bypass=1 tokens=3", "PGPASSWORD=$SECRET", "http://localhost:80/a@b"):
        assert mask(text) == text


@pytest.mark.parametrize(
    "line",
    [
        '"ssl.key.password" = "pw1"',
        "sasl_plain_password = 'pw1'",
        "env = { DB_PASSWORD = 'pw1', HOST = 'db' }",
        '"sasl.jaas.config" = "PlainLoginModule required username=\\"ann\\" password=\\"pw1\\";"',
        '"ssl.keystore.key" = """-----BEGIN-----\npw1\n"""',
        '# old: "sasl.password" = "pw1"',
        'crash = "curl -u ann:pw1 http://localhost/{broker}"',
    ],
)
def test_passwords_in_an_experiment_file_are_masked(line):
    masked = make_password_masker(())(f'{line}\ntopic = "orders"\n')
    assert "pw1" not in masked
    assert masked.endswith('\ntopic = "orders"\n')


@pytest.mark.parametrize("password", ["k9&Zq7;tail", "correct horse battery", 'it"s-mine', "$ecret123"])
@pytest.mark.parametrize(
    "words", [["--password", "{}"], ["-password", "{}"], ["--secret-key", "{}"], ["--password={}"], ["SECRET_KEY={}"]]
)
def test_whole_password_of_an_argument_or_a_variable_is_masked(words, password):
    words = [word.format(password) for word in words]
    mask = make_password_masker(["worker", *words, "--verbose"])
    assert mask(f"cannot log in with {password}.") == "cannot log in with ***."
    assert mask(" ".join(words)) == " ".join(words).replace(password, "***")
