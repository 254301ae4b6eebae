"""Draws a run as a page: the steps of each broker over time, and the path of one record."""

import json
import re
from collections.abc import Sequence
from html import escape
from importlib.resources import files
from typing import Any

from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, TopicPartition
from minikafka.sim.engine.trace import escape_unprintable
from minikafka.sim.stories.cluster_recorder import ClusterStep
from minikafka.sim.stories.story import describe_step

_ANOTHER = "another record"
STEPS_MAX = 200_000
"""The most steps on a page; older steps are left out. Browsers open larger pages slowly."""


def render_run_as_html(
    steps: Sequence[ClusterStep],
    title: str,
    *,
    text: str = "",
    record: tuple[TopicPartition, int] | None = None,
    controllers: Sequence[int] = (),
) -> str:
    """Return the page.

    Args:
        steps: the steps from a `ClusterRecorder`.
        title: the heading.
        text: a description of the run, e.g. the violation.
        record: the record to show first; by default one that was replaced, or the last one.
        controllers: the ids of the dedicated controllers.
    """
    shown = [step for step in steps if not _is_redundant_leader_step(step)][-STEPS_MAX:]
    kinds = sorted({step.kind for step in shown})
    partitions = sorted({step.partition for step in shown if step.partition is not None})
    chosen = record or _pick_record_to_show(shown)
    model: dict[str, Any] = {
        "title": title,
        "text": text,
        "kinds": kinds,
        "partitions": [f"{partition.topic}-{partition.partition}" for partition in partitions],
        "brokers": sorted({step.broker for step in shown if step.broker >= 0}),
        "controllers": list(controllers),
        "record": None if chosen is None else [partitions.index(chosen[0]), chosen[1]],
        "steps": _steps_as_json_rows(shown, kinds, partitions, controllers),
    }
    page = files("minikafka.sim").joinpath("picture", "picture.html").read_text("utf-8")
    parts = {
        "title": escape(escape_unprintable(title)),
        "style": files("minikafka.sim.picture").joinpath("picture.css").read_text("utf-8"),
        "script": _join_modules(),
        # "<" could end the element that holds the data.
        "data": json.dumps(model, separators=(",", ":")).replace("<", "\\u003c"),
    }
    # In one pass, because a title may have the name of another part.
    return re.sub(r"\{\{(title|style|script|data)\}\}", lambda match: parts[match[1]], page)


def _join_modules() -> str:
    """Return the scripts as one module, because a page without a server cannot import files."""
    folder = files("minikafka.sim.picture")
    text = "".join(folder.joinpath(name).read_text("utf-8") for name in ("shapes.js", "drawing.js", "picture.js"))
    return re.sub(r"^import .*\n", "", text, flags=re.MULTILINE)


def _steps_as_json_rows(
    steps: Sequence[ClusterStep], kinds: Sequence[str], partitions: Sequence[TopicPartition], controllers: Sequence[int]
) -> list[list[Any]]:
    """Return the steps as short arrays; picture.html names the columns."""
    kind_at = {kind: index for index, kind in enumerate(kinds)}
    partition_at = {partition: index for index, partition in enumerate(partitions)}
    return [
        [
            round(step.at_s, 4),
            kind_at[step.kind],
            step.broker,
            -1 if step.partition is None else partition_at[step.partition],
            step.start,
            step.end,
            step.other,
            step.epoch,
            list(step.isr),
            int(step.unclean),
            describe_step(step, controllers=controllers),
            # In the story of a record, another record may have got its offset.
            describe_step(step, _ANOTHER, pronoun=_ANOTHER, controllers=controllers) if step.start < step.end else "",
        ]
        for step in steps
    ]


def _is_redundant_leader_step(step: ClusterStep) -> bool:
    """Return True for a "led" step that repeats the controller's "elected" step."""
    partition = step.partition
    return step.kind == "led" and (partition is not None and partition.topic != CLUSTER_METADATA_TOPIC)


def _pick_record_to_show(steps: Sequence[ClusterStep]) -> tuple[TopicPartition, int] | None:
    """Return the first offset that was used again, or else the last record that a client wrote."""
    chosen_step = None
    acknowledged: dict[TopicPartition | None, int] = {}
    for step in steps:
        if step.partition is None or step.partition.topic.startswith("__"):
            continue
        if step.kind == "acknowledged":
            acknowledged[step.partition] = max(acknowledged.get(step.partition, 0), step.end)
        elif step.kind == "stored":
            chosen_step = step
            if step.start < acknowledged.get(step.partition, 0):
                break  # another record has replaced an acknowledged record
    if chosen_step is None or chosen_step.partition is None:
        return None
    return chosen_step.partition, chosen_step.start
