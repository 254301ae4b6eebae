"""Writes the cures of an experiment's outcomes."""

from minikafka.advice.cure import Cure, Setting
from minikafka.advice.profiles import KAFKAJS
from minikafka.advice.wording import Program, spell, write_cure_sentence


def write_cures(*cures: Cure | None) -> str:
    """Return a sentence for each cure, with Kafka's names for the settings, which a file uses too."""
    return " ".join(f"{write_cure_sentence(cure)}." for cure in cures if cure is not None)


def spell_for_any_command(setting: Setting) -> str:
    """Return a setting for a command, whose library is unknown. The names in kafkajs are the hardest to guess."""
    return f"{setting} ({spell(setting, Program(KAFKAJS))} in kafkajs)"
