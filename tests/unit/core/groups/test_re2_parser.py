"""Expressions of RE2: what is read, what is refused, and what matches, as re2j has it."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.regex.machine import RegexError
from minikafka.core.groups.re2 import compile_regex

TEXTS = (
    "", "a", "b", "aa", "ab", "abA", "A", "a.b", "-", "AB", "aab", "aaab", "1", "a1", "{", "a{", "{a",
)  # fmt: skip
# Made with re2j 1.8, which Apache Kafka 4.1.1 comes with: those of TEXTS that match as a whole,
# and the word for what is not an expression.
MATCHED = [
    ("", '""'),
    ("a", "a"),
    ("a|b", "a b"),
    ("a*", '"" a aa'),
    ("(ab)+", "ab"),
    ("a{2}", "aa"),
    ("a{1,}", "a aa"),
    ("a{,2}", ""),
    ("a{2,3}b?", "aa aab aaab"),
    ("a.b", "a.b aab"),
    (r"a\.b", "a.b"),
    ("[a-c]+", "a b aa ab aab aaab"),
    ("[^a]", "b A - 1 {"),
    ("[]a]", "a"),
    ("[a-]", "a -"),
    ("[[:alpha:]]+", "a b aa ab abA A AB aab aaab"),
    ("[^[:digit:]]", "a b A - {"),
    (r"\d+", "1"),
    (r"\D", "a b A - {"),
    (r"\w+", "a b aa ab abA A AB aab aaab 1 a1"),
    (r"\pL+", "a b aa ab abA A AB aab aaab"),
    (r"\p{Lu}", "A"),
    (r"\P{Lu}+", "a b aa ab a.b - aab aaab 1 a1 { a{ {a"),
    (r"\p{^Lu}", "a b - 1 {"),
    (r"\p{Latin}+", "a b aa ab abA A AB aab aaab"),
    ("(?i)ab", "ab AB"),
    ("(?i:a)b", "ab"),
    ("a(?i)b", "ab"),
    ("(?-i)a", "a"),
    ("(?s).", "a b A - 1 {"),
    ("^a$", "a"),
    ("(?m)^a$", "a"),
    (r"\Aa\z", "a"),
    (r"a\b.*", "a a.b a{"),
    (r"a\B.", "aa ab a1"),
    (r"\Qa.b\E", "a.b"),
    (r"\Qa.b", "a.b"),
    (r"\x61", "a"),
    (r"\x{62}", "b"),
    (r"\141", "a"),
    (r"\-", "-"),
    ("(?P<n>a)b", "ab"),
    ("(?<n>a)b", "ab"),
    ("a(?i)*", '"" a aa'),
    ("a*?b", "b ab aab aaab"),
    ("x*", '""'),
    ("{", "{"),
    ("a{", "a{"),
    ("{a", "{a"),
]
REFUSED = [
    ("(", "missing closing )"),
    ("[a", "missing closing ]"),
    (")", "regexp/syntax: internal error"),
    ("a**", "invalid nested repetition operator"),
    ("*", "missing argument to repetition operator"),
    ("a|*", "missing argument to repetition operator"),
    ("(?=a)", "invalid or unsupported Perl syntax"),
    ("(?<!a)b", "invalid named capture"),
    ("(?P=n)", "invalid or unsupported Perl syntax"),
    ("(?>a)", "invalid or unsupported Perl syntax"),
    (r"\1", "invalid escape sequence"),
    (r"\8", "invalid escape sequence"),
    (r"\Z", "invalid escape sequence"),
    (r"\C", "invalid escape sequence"),
    (r"\e", "invalid escape sequence"),
    ("a++", "invalid nested repetition operator"),
    ("a{1001}", "invalid repeat count"),
    ("a{3,1}", "invalid repeat count"),
    ("[b-a]", "invalid character class range"),
    ("[[:foo:]]", "invalid character class range"),
    (r"\pX", "invalid character class range"),
    (r"\p{Greek", "invalid character class range"),
    ("(?P<n", "invalid named capture"),
    ("(?P<>a)", "invalid named capture"),
    ("(?P<n>a)(?P<n>b)", "duplicate capture group name"),
    ("\\", "trailing backslash at end of expression"),
    (r"\xg", "invalid escape sequence"),
    (r"\x{}", "invalid escape sequence"),
    ("(?z)", "invalid or unsupported Perl syntax"),
    ("{*", "invalid nested repetition operator"),
    ("(?i-)", "invalid or unsupported Perl syntax"),
]


@pytest.mark.parametrize(("regex", "want"), MATCHED)
def test_full_match_results_equal_those_of_re2j(regex: str, want: str) -> None:
    program = compile_regex(regex)
    assert " ".join(text or '""' for text in TEXTS if program.matches(text)) == want


@pytest.mark.parametrize(("regex", "want"), REFUSED)
def test_invalid_regex_is_rejected_with_the_re2j_message(regex: str, want: str) -> None:
    with pytest.raises(RegexError) as refused:
        compile_regex(regex)
    assert str(refused.value) == want


@given(st.text(alphabet="ab()[]{}|*+?^$.\\-,:0123dpQELi<>P!=_é", max_size=12))
def test_arbitrary_pattern_compiles_or_raises_regex_error(regex: str) -> None:
    try:
        program = compile_regex(regex)
    except RegexError:
        return
    assert program.matches("ab") in {True, False}


@pytest.mark.wide
@pytest.mark.parametrize("regex", ["(" * 500 + ")" * 500, "(a{1000}){1000}", "((a{99}){99}){99}"])
def test_oversized_or_deeply_nested_regex_is_rejected(regex: str) -> None:
    with pytest.raises(RegexError):
        compile_regex(regex)


@pytest.mark.long
def test_regex_listing_many_topic_names_is_accepted() -> None:
    """The limits are above the expressions that list each topic."""
    program = compile_regex("|".join(f"orders-region-{number}" for number in range(3_000)))
    assert [program.matches(f"orders-region-{each}") for each in (0, 2_999, 3_000)] == [True, True, False]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("regex", "reason"),
    [
        ("a" * 100_001, "too large: the limit is 100,000 characters"),
        ("(a{1000}){1000}", "too large: the limit is 100,000 characters after"),
        ("(a{0,1000}){20}", "too large: the limit is 10,000 alternatives"),
        ("(((){1000}){1000}){1000}", "too large: the limit is 500,000 parts"),
        ("a" + "*(?i)" * 2_000, "nests too deeply"),
    ],
    ids=["length", "repetitions", "alternatives", "empty groups", "stacked repetitions"],
)
def test_oversized_regex_error_names_the_limit(regex: str, reason: str) -> None:
    with pytest.raises(RegexError, match=reason):
        compile_regex(regex)


@given(st.lists(st.text(alphabet="ab-\n", max_size=4), max_size=8))
def test_reused_matcher_gives_the_same_results_as_a_fresh_one(texts: list[str]) -> None:
    """The matcher caches transitions, which can depend on the previous character."""
    regex = r"(?sm).*\ba.?$.*"
    used = compile_regex(regex)
    assert [used.matches(each) for each in texts] == [compile_regex(regex).matches(each) for each in texts]
