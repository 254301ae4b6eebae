"""The comparison of shapes finds what breaks a program, and ignores what differs between runs."""

from typing import Any

import pytest

from tests.release.documented import shown_facts
from tests.release.shapes import differences, differences_of_probes, json_shape, lines_shape, table_shape, xml_shape

RECORDED = {"rows": [{"lost": 1, "story": {"title": "a"}, "tried": None}], "seeds": {"kill": [1]}}
ROW = RECORDED["rows"][0]


@pytest.mark.parametrize(
    ("changes", "broken"),
    [
        ({"new": 1, "seeds": {"stop": [2.5]}}, []),
        ({"rows": [], "seeds": {}}, []),
        ({"rows": [{"lost": None, "story": None, "tried": {"runs": 1}}]}, []),
        ({"rows": [{**ROW, "lost": "1"}]}, ["$.rows[].lost"]),
        ({"rows": [ROW, {**ROW, "lost": True}]}, ["$.rows[].lost"]),
        ({"rows": [{**ROW, "story": {}}]}, ["$.rows[].story.title"]),
        ({"rows": [{"lost": 1, "story": None}]}, ["$.rows[].tried"]),
        ({"seeds": []}, ["$.seeds", "$.seeds.*", "$.seeds.*[]"]),
    ],
)
def test_missing_json_key_or_changed_type_is_a_breaking_change_but_a_new_key_is_not(
    changes: dict[str, Any], broken: list[str]
) -> None:
    """A missing key or another type breaks a program. A null or an empty list does not."""
    old, new = (json_shape(each, ["$.seeds"]) for each in (RECORDED, RECORDED | changes))
    assert list(differences(old, new)) == broken


def test_reordered_output_columns_are_a_breaking_change_but_a_new_last_column_is_not() -> None:
    """A new last column does no harm. Swapped titles and swapped cells do."""
    old = table_shape("acks\tlost\nall\t0\nA sentence.\n")
    assert not differences(old, table_shape("acks\tlost\tnew\nall\t-\t1\n"))
    assert list(differences(old, table_shape("lost\tacks\n0\tall\n"))) == ["column 1", "column 2"]
    assert differences(old, table_shape("acks\tlost\n0\tall\n"))
    old = lines_shape("broker 1 state=up leads=2\n")
    assert not differences(old, lines_shape("broker 3 state=down leads=0 rack=a\n"))
    assert differences(old, lines_shape("broker 1 leads=2 state=up\n"))


def test_attribute_removed_from_xml_output_is_a_breaking_change() -> None:
    """The order and the number of elements do not matter."""
    old = xml_shape('<suite><case name="a"/><case name="b"/></suite>')
    assert list(differences(old, xml_shape("<suite><case/></suite>"))) == ["/suite/case/@name"]


def test_only_the_keys_and_columns_that_the_manual_names_are_promised() -> None:
    manual = "`rows` has `lost`; `lost-records`, `title`\n```\nacks  p99 (ms)\n```"
    old = {"run": shown_facts({"exit code": 1, **json_shape(RECORDED)}, manual)}

    def broken(row: dict[str, Any], code: int = 1) -> list[str]:
        return list(differences_of_probes(old, {"run": {"exit code": code, **json_shape({"rows": [row]})}}))

    assert broken({"lost": 1}) == []
    assert broken({"story": ROW["story"]}) == ["run: $.rows[].lost"]
    assert broken(ROW, code=2) == ["run: exit code"]
    columns = shown_facts(table_shape("acks\trecords\tp99 (ms)\n"), manual)
    assert [title for key, title in columns.items() if key.startswith("column")] == ["acks", "p99 (ms)"]


def test_key_or_probe_that_is_gone_is_one_difference() -> None:
    old = {"a": json_shape(RECORDED), "b": {"exit code": 0, "column 1": "lost"}}
    assert list(differences_of_probes(old, {"a": json_shape({"seeds": RECORDED["seeds"]})})) == ["a: $.rows", "b"]
