"""Applies the changes between two mappings, or two tuples, to a third one."""

from collections.abc import Collection, Mapping


def changed_keys[K, V](old: Mapping[K, V], new: Mapping[K, V]) -> list[K]:
    """Return the keys that were added, removed or given another value."""
    return [key for key in {**old, **new} if key not in old or key not in new or old[key] != new[key]]


def with_keys_from[K, V](original: Mapping[K, V], new: Mapping[K, V], keys: Collection[K]) -> dict[K, V]:
    """Return a copy of `original` in which these keys are as in `new`, or absent as there."""
    chosen = set(keys)
    kept = {key: value for key, value in original.items() if key not in chosen}
    return kept | {key: value for key, value in new.items() if key in chosen}


def apply_changes[K, V](base: Mapping[K, V], before: Mapping[K, V], after: Mapping[K, V]) -> dict[K, V]:
    """Return a copy of `base` with the changes from `before` to `after`.

    >>> apply_changes({"a": 1, "b": 1}, {"a": 2, "b": 2}, {"a": 2, "c": 3})
    {'a': 1, 'c': 3}
    """
    return with_keys_from(base, after, changed_keys(before, after))


def apply_to_items[V](base: tuple[V, ...], before: tuple[V, ...], after: tuple[V, ...]) -> tuple[V, ...]:
    """Return `base` without the items that `after` has lost, and with those that it has gained."""
    kept = [item for item in base if item in after or item not in before]
    return (*kept, *(item for item in after if item not in before and item not in kept))
