"""Patterns in Java's syntax. The verdicts are those of `java.util.regex` in Java 17."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.regex.java_pattern import JavaPattern, UnsupportedPattern
from minikafka.core.base.regex.machine import RegexError

NAMES = ("", "ab", "A_1", "x-é", "{")


@pytest.mark.parametrize(
    ("pattern", "found"),
    [
        ("^([a-z]+_?)*$", ["", "ab"]),
        ("b", ["ab"]),
        ("(?i)^a", ["ab", "A_1"]),
        ("^(?!x-).+", ["ab", "A_1", "{"]),
        (r"-\p{L}$", ["x-é"]),
        (r"^[\w&&[^a-z]]{3}", ["A_1"]),
        (r"\Q{\E|\u00e9", ["x-é", "{"]),
    ],
)
def test_regex_search_matches_the_same_strings_as_in_java(pattern, found):
    """A match can be anywhere in the name."""
    assert list(filter(JavaPattern(pattern).is_found_in, NAMES)) == found


@pytest.mark.parametrize(
    "pattern", ["(a", "a)", "[a", "[b-a]", "*a", "^{.*}$", "a{2,1}", r"\y", "(?P<n>a)", r"\p{Letter}"]
)
def test_pattern_that_java_refuses_is_refused(pattern):
    """Python and JavaScript accept some of them."""
    with pytest.raises(RegexError, match="not a regular expression of Java"):
        JavaPattern(pattern)


@pytest.mark.parametrize("pattern", [r"(a)\1", "(?<=a)b", "a++"])
def test_regex_that_needs_backtracking_compiles_but_raises_an_error_when_searched(pattern):
    """The registry gives no verdict that could be wrong."""
    valid = JavaPattern(pattern)
    with pytest.raises(UnsupportedPattern, match="cannot be compared"):
        valid.is_found_in("a")


@pytest.mark.parametrize(
    ("pattern", "matched"),
    [
        ("b", []),
        (r"(?i)\p{Upper}\p{Lu}", ["ab"]),
        ("a|ab", ["ab"]),
        (r"(?<first>\p{Upper})_\d", ["A_1"]),
        (r"\w*", ["", "ab", "A_1"]),
        (r"\w++(?<!b)\z", ["A_1"]),
        (r"(?<letter>.)(?!\k<letter>)\Q_1\E", ["A_1"]),
    ],
)
def test_whole_text_matches_as_in_java_also_if_the_pattern_needs_backtracking(pattern, matched):
    assert list(filter(JavaPattern(pattern).matches, NAMES)) == matched


@pytest.mark.parametrize(
    ("pattern", "text", "is_match"),
    [
        ("(?i)é", "É", False),
        ("(?iu)é", "É", True),
        ("(?u)é", "É", False),
        ("(?iu)[à-ï]", "É", True),
        ("(?iu)ß", "S", False),
        (r"(?iu)\w", "é", False),
    ],
)
def test_java_flag_u_ignores_unicode_case_but_word_characters_stay_ascii(pattern, text, is_match):
    assert JavaPattern(pattern).matches(text) == is_match


@pytest.mark.parametrize("pattern", ["[a-z&&[^b]]++", "(?iu)a++", r"(\p{Alpha})\1"])
def test_valid_java_pattern_with_an_unsupported_construct_is_refused_with_the_reason(pattern):
    with pytest.raises(UnsupportedPattern, match="constructs that only Java has"):
        JavaPattern(pattern).matches("a")


@given(st.text(alphabet="ab()[]{}|*+?^$.\\-,&01pQEk<>!=é", max_size=12))
def test_random_pattern_is_searched_or_refused_but_never_crashes_the_parser(pattern):
    try:
        found = JavaPattern(pattern).is_found_in("ab")
    except RegexError:
        return
    assert found in (True, False)
