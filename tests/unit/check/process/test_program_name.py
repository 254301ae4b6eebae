"""The name by which stories call a program."""

import shlex

import pytest

from minikafka.check.process.program_name import program_name


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("sh -c 'cd . && exec python invoices.py'", "invoices"),
        ("/bin/bash -lc 'source venv/bin/activate; export A=1; python -m shop.worker'", "worker"),
        ("bash -e -o pipefail -c '. ./env.sh && A=1 ./bin/worker -c app.yaml 2>&1 | python format.py'", "worker"),
        ("sh -c 'python migrate.py && node billing.js & wait'", "billing"),
        ("sh -c 'while true; do python billing.py; sleep 1; done'", "billing"),
        ("env A=1 sh -c 'cd shop; worker'", "the program"),
        ("sh -c 'A=1 billing --fast > log'", "billing"),
        ("perl -e 'use Shop; run()'", "the program"),
        ("./worker -c app.yaml", "worker"),
        ("java -cp lib/shop.jar com.example.shop.Billing", "Billing"),
        ("sh start.sh", "the program"),
        ("sh billing.sh", "billing"),
    ],
)
def test_program_is_never_named_after_a_word_of_the_shell(command: str, name: str) -> None:
    assert program_name(shlex.split(command)) == name
