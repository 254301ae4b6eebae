"""Kafka's own authorizer, asked for drawn ACLs and requests."""

import random
import subprocess
from pathlib import Path

import pytest

from tests.conformance.java_tools import JVM
from tests.conformance.kafka import fetch_jars, missing_tools
from tests.support.drawn_acls import World, answer, authorizer_of, draw_world

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]
PROGRAM = Path(__file__).with_name("AuthorizerAnswers.java")
SEED, WORLDS, QUESTIONS = 25, 1000, 50


def _lines(world: World) -> list[str]:
    """Return a world as the input of the Java program."""
    rows = [("config", str(world.allows_without_acl).lower(), world.super_users)]
    rows += [("acl", *map(_text, acl)) for acl in world.acls]
    rows += [("ask", *map(_text, each)) for each in world.questions]
    return ["\t".join(row).rstrip("\t") for row in rows]


def _text(field: object) -> str:
    return "" if field is None else str(int(field) if isinstance(field, int) else field)


def test_authorizer_agrees_with_kafkas_on_random_acls() -> None:
    chance = random.Random(SEED)
    worlds = [draw_world(chance, QUESTIONS) for _ in range(WORLDS)]
    given = "\n".join(line for world in worlds for line in _lines(world))
    done = subprocess.run(
        ["java", *JVM, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", f"{fetch_jars()}/*", str(PROGRAM)],
        input=given,
        capture_output=True,
        text=True,
        check=False,
    )
    theirs = iter(done.stdout.strip())
    count = 0
    for world in worlds:
        authorizer = authorizer_of(world)
        for question in world.questions:
            expected = next(theirs, None)
            assert expected is not None, done.stderr[-2000:]
            assert answer(authorizer, question) == (expected == "1"), (world, question)
            count += 1
    assert count == WORLDS * QUESTIONS
