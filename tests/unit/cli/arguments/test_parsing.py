"""Parsers of option values."""

import pytest

from minikafka.cli.arguments.parsing import (
    TopicSpec,
    parse_address,
    parse_choice,
    parse_key_value_pairs,
    parse_topic,
    parse_voters,
)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("orders", TopicSpec("orders", 1, None)),
        ("orders:6", TopicSpec("orders", 6, None)),
        ("orders:6:3", TopicSpec("orders", 6, 3)),
    ],
)
def test_topic_option_defaults_to_one_partition(text: str, expected: TopicSpec) -> None:
    assert parse_topic(text) == expected


@pytest.mark.parametrize("text", ["", ":3", "a:", "a:0", "a:x", "a:1:", "a:1:2:3", "a:-1", "a:²"])
def test_malformed_topic_option_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"NAME\[:PARTITIONS\[:RF\]\]"):
        parse_topic(text)


def test_value_of_a_key_value_option_may_contain_the_separator() -> None:
    """Only the first equals sign separates; a later pair of the same key wins."""
    assert parse_key_value_pairs("--config", ["a=1", "b=x=y", "a=2"]) == {"a": "2", "b": "x=y"}


@pytest.mark.parametrize("text", ["a", "=1", " =1", ""])
def test_pair_without_key_or_separator_is_refused(text: str) -> None:
    """The message names the option."""
    with pytest.raises(ValueError, match="--config must look like KEY=VALUE, not "):
        parse_key_value_pairs("--config", [text])


def test_invalid_choice_error_lists_the_choices() -> None:
    assert parse_choice("--acks", "all", ("0", "all")) == "all"
    with pytest.raises(ValueError, match="--acks must be one of 0, all, not '2'"):
        parse_choice("--acks", "2", ("0", "all"))


@pytest.mark.parametrize(
    ("text", "expected"),
    [("h:0", ("h", 0)), (" h:9 ", ("h", 9)), ("[::]:9", ("::", 9)), ("a.b:65535", ("a.b", 65_535))],
)
def test_address_option_is_parsed_into_host_and_port(text: str, expected: tuple[str, int]) -> None:
    """An IPv6 address is in brackets, as in a URL."""
    assert parse_address("--listen", text) == expected


@pytest.mark.parametrize("text", ["", "h", ":9", "h:", "h:x", "h:-1", "h:65536", "::1:9", "[h]:9"])
def test_malformed_address_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="--listen must look like HOST:PORT, "):
        parse_address("--listen", text)


@pytest.mark.parametrize("text", ["", "1", "1@", "a@h:1", "1@h:1,", "1@h:0", "1@h:1,2@h:1", "²@h:1"])
def test_malformed_or_duplicate_voters_are_refused(text: str) -> None:
    with pytest.raises(ValueError, match="voter"):
        parse_voters(text)
