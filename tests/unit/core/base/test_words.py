"""Numbers and lists in sentences."""

from minikafka.core.base.words import format_count, format_list


def test_format_count_pluralizes_every_count_except_one() -> None:
    assert [format_count(n, "run") for n in (0, 1, 1234)] == ["0 runs", "1 run", "1,234 runs"]


def test_formatted_list_has_its_conjunction_before_the_last_item() -> None:
    assert [format_list(range(n)) for n in range(4)] == ["", "0", "0 and 1", "0, 1 and 2"]
    assert format_list("abc", "or") == "a, b or c"
