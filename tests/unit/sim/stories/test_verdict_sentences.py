"""Each rule has a sentence that names what it is about."""

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.sim.rules.all_rules import ALL_RULES
from minikafka.sim.rules.subjects import Subject
from minikafka.sim.stories.verdict_sentences import ANOMALIES, SENTENCES, summarize_violation


def test_every_invariant_has_a_user_facing_message() -> None:
    """Rules without one would be shown with the text for maintainers."""
    assert {"R1", "R11", "W4"} < set(ALL_RULES)
    assert [rule for rule in ALL_RULES if rule not in SENTENCES] == []
    assert [rule for rule in ANOMALIES if rule not in SENTENCES] == []


@pytest.mark.wide
@pytest.mark.parametrize("name", list(SENTENCES))
def test_violation_message_has_no_unfilled_placeholder_if_details_are_unknown(name: str) -> None:
    sentence = summarize_violation(name, "text", Subject())
    assert sentence[0].isupper()
    assert sentence.endswith(f"({name})")
    assert "{" not in sentence


def test_violation_message_names_the_record_and_the_broker() -> None:
    subject = Subject(TopicPartition("orders", 1), 7, 3)
    assert summarize_violation("R13", "text", subject) == (
        "Lost write: broker 3 truncated orders-1@7, which was committed (R13)"
    )


def test_custom_violation_message_uses_the_first_line_of_its_text() -> None:
    assert summarize_violation("mine", "no invoice\nfor 7", Subject()) == "No invoice (mine)"
