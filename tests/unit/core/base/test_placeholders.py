"""Placeholders are filled, and other braces stay."""

import pytest

from minikafka.core.base.placeholders import (
    expand_placeholders,
    is_placeholder_used,
    placeholder_warnings,
    reject_unknown_placeholders,
)


def test_expansion_leaves_shell_curl_and_json_braces_unchanged() -> None:
    text = '${port} %{port} {"a": 1}'
    reject_unknown_placeholders(text, "--before")
    assert expand_placeholders(text + " {dir} {{dir}}", {"port": "1", "dir": "{port}"}) == text + " {port} {dir}"
    assert expand_placeholders("{{name}} {{port}}", {"port": "1"}, has_own_braces=True) == "{{name}} {port}"


def test_unknown_placeholder_is_refused() -> None:
    reject_unknown_placeholders("print(f'{order}')", "here", has_own_braces=True)
    with pytest.raises(ValueError, match=r"\{adress\}: use \{address\}, or write"):
        reject_unknown_placeholders("connect('{adress}')", "here", has_own_braces=True)
    with pytest.raises(ValueError, match=r"unknown placeholder \{broker\}"):
        reject_unknown_placeholders("--to={broker}", "here", has_own_braces=True)


def test_escaped_placeholder_does_not_count_as_used() -> None:
    """Doubled braces and variables of the shell must not start a registry or a receiver."""
    assert is_placeholder_used("http", [None, "--to={http}/orders"])
    assert not is_placeholder_used("http", ["{{http}}", "${http}", "{https}"])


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
def test_command_placeholder_causes_a_warning_if_misspelled_or_inside_an_inline_script(
    arguments: list[str], remark: str | None
) -> None:
    found = list(placeholder_warnings(arguments))
    assert [remark in each for each in found] == [True] if remark else found == []
