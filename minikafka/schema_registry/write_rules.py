"""Finds the rules of a data contract with which Confluent's serializers would change a record."""

from collections.abc import Iterable, Mapping
from typing import Any


def find_write_rule(
    rule_set: Mapping[str, Any] | None, metadata: Mapping[str, Any] | None, texts: Iterable[str]
) -> str | None:
    """Return the name and type of the first rule that transforms a written record, such as one that encrypts it.

    Args:
        texts: the schema and those that it refers to.
    """
    if not rule_set or rule_set.get("enableAt") not in (None, "ALL", "CLIENT"):
        return None
    # A registry's default rule is part of every schema, but it changes only the fields that have its tags.
    places_of_tags = [*texts, str((metadata or {}).get("tags"))]
    for rule in (*(rule_set.get("domainRules") or ()), *(rule_set.get("encodingRules") or ())):
        transforms = rule.get("kind") != "CONDITION" and rule.get("mode") in (None, "WRITE", "WRITEREAD")
        tags = rule.get("tags") if rule.get("type") in ("ENCRYPT", "CEL_FIELD") else None
        has_target = not tags or any(tag in place for tag in tags for place in places_of_tags)
        if transforms and has_target and not rule.get("disabled"):
            return f"{rule.get('name')!r} ({rule.get('type')})"
    return None
