"""Placeholders are filled, and other braces stay."""

from __future__ import annotations

import pytest

from minikafka.core.base.placeholders import (
    check_placeholders,
    expand,
    is_used,
    placeholder_warnings,
)


def test_expansion_leaves_shell_curl_and_json_braces_unchanged() -> None:
    text = '${port} %{port} {"a": 1}'
    check_placeholders(text, "--before")
    assert (
        expand(text + " {dir} {{dir}}", {"port": "1", "dir": "{port}"})
        == text + " {port} {dir}"
    )
    assert expand("{{name}} {{port}}", {"port": "1"}, foreign=True) == "{{name}} {port}"


def test_unknown_placeholder_is_refused() -> None:
    check_placeholders("print(f'{order}')", "here", foreign=True)
    with pytest.raises(ValueError, match=r"\{adress\}: use \{address\}, or write"):
        check_placeholders("connect('{adress}')", "here", foreign=True)
    with pytest.raises(ValueError, match=r"unknown placeholder \{broker\}"):
        check_placeholders("--to={broker}", "here", foreign=True)


def test_escaped_placeholder_does_not_count_as_used() -> None:
    """Doubled braces and variables of the shell must not start a registry or a receiver."""
    assert is_used("http", [None, "--to={http}/orders"])
    assert not is_used("http", ["{{http}}", "${http}", "{https}"])


@pytest.mark.parametrize(
    ("arguments", "remark"),
    [
        (["python", "-c", "print(f'{host}', f'{host}')"], "write {{host}} if the braces"),
        (["bash", "-ec", "exec worker {address}"], "write {{address}} if the braces"),
        (["node", "--eval=listen({port})"], "write {{port}} if the braces"),
        (["worker", "--to={adress}"], "got {adress} unchanged; the placeholder is {address}"),
        (["python", "-c", "print(f'{{host}} {order}')"], None),
        (["worker", "-c", "{dir}/worker.yaml", "-p", "{port}"], None),
        (["worker", "--title", "run {run}", "--format", "{value}"], None),
    ],
)
def test_warns_about_misspelled_placeholders_and_those_in_inline_code(
    arguments: list[str], remark: str | None
) -> None:
    found = list(placeholder_warnings(arguments))
    assert [remark in each for each in found] == [True] if remark else found == []
