"""Changes a program as the text of a cure says, and in no other way. It does not know the catalogue."""

import re
from collections.abc import Iterator

from tests.judges.cures.libraries import LIBRARIES
from tests.judges.cures.running import Setup

LONG_MS = 30_000
SHORT_MS = 3_000

_BALANCED = r"(?:[^()]|\((?:[^()]|\([^()]*\))*\))*"
_BOTH_NAMES = re.compile(rf"\S+ \(in this client, ({_BALANCED})\)")
_SETTING = {
    "properties": r"([a-z.]+)=(\w+)",
    "keywords": r'([a-z_]+)=(True|False|"\w+")',
    "fields": r"(\w+): (true|false|-1|\w+\.\w+(?:\{\})?)",
    "assignments": r"([A-Z][\w.]+) = (\w+(?:\.\w+)?)",
    "options": rf"(kgo\.\w+)\(({_BALANCED})\)",
}
"""The name and the value of a setting in each notation."""
_NAME = r"[\w.]*\w"
_INSTRUCTIONS = {
    "give each record a key": {"has_keys": True},
    "last processed record plus 1": {"commit": "next"},
    r"call heartbeat\(\) in the handler|move that work to a thread": {"heartbeats": 1},
    "wait for the result of each send before the next": {"pipelines": 0},
    "wait for the first write to each partition": {"pipelines": "later"},
    "different subscriptions different groups": {"has_own_groups": True},
    "before the consumer starts": {"creates_topic_first": True},
    "create the topic with all its partitions, or": {"has_all_partitions": True},
    "send it again only if it has failed": {"awaits_outcome": True},
    "check the result of each write": {"checks": 1},
    "make the handler idempotent": {"is_idempotent": True},
    "never below an earlier commit": {"commit": "next"},
}
"""The words of each instruction, and what it changes in the job."""


def follow(text: str, setup: Setup) -> Iterator[tuple[str, Setup]]:
    """Yield each alternative in the text that changes the program, with the changed program."""
    for alternative in re.split(r", or (?=raise|set)", _BOTH_NAMES.sub(r"\1", text)):
        cured = _follow_instructions(alternative, _follow_timeouts(alternative, _follow_settings(alternative, setup)))
        if cured != setup:
            yield alternative, cured


def _follow_settings(text: str, setup: Setup) -> Setup:
    if "for example franz-go" in text:
        setup = setup._replace(library=LIBRARIES["franz-go"], settings=LIBRARIES["franz-go"].consumer)
    settings = dict(setup.settings)
    if "let the producer retry" in text.lower():
        settings = {name: value for name, value in settings.items() if name not in setup.library.no_retries}
    for name in re.findall(r"\(no (kgo\.\w+)\(\)\)", text):
        settings.pop(name, None)
    if found := re.search(r"(kgo\.\S+) in any (kgo\.\w+) or (kgo\.\w+)", text):
        settings |= {name: found[1] for name in found.groups()[1:] if name in settings}
        text = text.replace(found[0], "")
    pattern = _SETTING[setup.library.syntax]
    # A setting in a statement of fact, such as "(auto.offset.reset=latest)", is not an instruction.
    for clause in re.findall(r"(?:\b[Ss]et|, with) (.*?)(?:; |\. |$)", text):
        settings |= re.findall(rf"(?<![\w.])(?<!no ){pattern}", clause)
    return setup._replace(settings=settings)


def _follow_timeouts(text: str, setup: Setup) -> Setup:
    if "offsets.retention.minutes above the longest downtime" in text:
        return setup._replace(
            config={**setup.config, "offsets.retention.minutes": (setup.job["down_days"] + 1) * 1_440}
        )
    changes = {
        LONG_MS: re.findall(rf"(?:[Rr]aise (?:the broker config )?|keep (?=\S+ at least as long))({_NAME})", text),
        SHORT_MS: [
            *filter(None, names)
            for names in re.findall(rf"\b[Ll]ower (?:the broker configs )?({_NAME})(?: and ({_NAME}))?", text)
        ],
    }
    for milliseconds, names in changes.items():
        if "the broker config" in text:
            setup = setup._replace(config={**setup.config, **dict.fromkeys(names, milliseconds)})
        else:
            duration = setup.library.duration.format(milliseconds)
            setup = setup._replace(settings={**setup.settings, **dict.fromkeys(names, duration)})
    return setup


def _follow_instructions(text: str, setup: Setup) -> Setup:
    job = dict(setup.job)
    for words, effect in _INSTRUCTIONS.items():
        job |= effect if re.search(words, text, re.IGNORECASE) else {}
    # Only a program whose client has no such setting needs the alternative to idempotence.
    if "let the consumers drop repeats" in text and setup.library.program == "kafka_go":
        job["drops_repeats"] = True
    if command := re.search(r"stop the consumers and run: minikafka (.*)", text):
        job["command"] = command[1]
    return setup._replace(job=job)
