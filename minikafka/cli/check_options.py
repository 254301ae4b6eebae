"""The options that both forms of `minikafka check` have, and the report that both print."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cached_property

from minikafka.base.config_names import unknown_configs
from minikafka.check.findings import Finding, finding_text, summary
from minikafka.check.input_records import PARTITIONS
from minikafka.cli.failures import UsageFailed
from minikafka.cli.output import progress_bar, show_text
from minikafka.cli.parsing import parse_pairs

__all__ = ["COMMAND", "CheckOptions"]

COMMAND = "minikafka check"


@dataclass(frozen=True)
class CheckOptions:
    """The options of the command line.

    Args:
        topic: input topics, as NAME or NAME:PARTITIONS.
        output: the topic with the results, or None.
        runs: the number of seeds, if `seed` is None.
        at_least_once: accept records with more than one result.
        config: broker configs, as KEY=VALUE.

    Raises:
        UsageFailed: a topic is malformed, or both an input and the output.
    """

    topic: Sequence[str]
    records: int
    output: str | None
    runs: int
    seed: int | None
    as_json: bool
    at_least_once: bool = False
    config: Sequence[str] = ()
    began: float = field(default_factory=time.monotonic)  # noqa: TID251 - the user's waiting time

    def __post_init__(self) -> None:
        """Check the topics."""
        if self.output in self.topics:
            raise UsageFailed(COMMAND, f"--output {self.output} is also an input topic")

    @cached_property
    def topics(self) -> dict[str, int]:
        """The input topics, as {name: number of partitions}."""
        return dict(map(_topic, self.topic))

    @cached_property
    def configs(self) -> dict[str, str]:
        """The configs of the brokers."""
        try:
            pairs = parse_pairs("--config", self.config)
        except ValueError as error:
            raise UsageFailed(COMMAND, str(error)) from error
        if unknown := unknown_configs(pairs):
            raise UsageFailed(COMMAND, f"--config: Kafka has no {', '.join(unknown)}")
        return pairs

    @property
    def outputs(self) -> list[str]:
        """The topics with the results; empty for all that the application writes to."""
        return [] if self.output is None else [self.output]

    @property
    def seeds(self) -> range:
        """The seeds to run."""
        return range(self.runs) if self.seed is None else range(self.seed, self.seed + 1)

    def report(
        self,
        found: Sequence[Finding],
        runs: int,
        application: Sequence[str] = (),
        program: Sequence[str] = (),
    ) -> int:
        """Print the findings; return the exit code.

        Args:
            application: repeats the command if the options are added to it.
            program: the part of the command line after the options.
        """
        if self.at_least_once:
            found = [each for each in found if each.anomaly != "duplicated"]
        if self.as_json:
            findings = [each.as_dict() for each in found]
            show_text(json.dumps({"runs": runs, "findings": findings}))
            return 1 if found else 0
        again = [*COMMAND.split(), *application]
        again += (part for topic in self.topic for part in ("--topic", topic))
        again += ["--records", str(self.records)]
        again += (part for topic in self.outputs for part in ("--output", topic))
        again += (part for each in self.config for part in ("--config", each))
        seconds = time.monotonic() - self.began  # noqa: TID251
        texts = [summary(found, runs, seconds)]
        texts += [finding_text(each, again, program) for each in found]
        show_text("\n\n".join(texts))
        return 1 if found else 0

    @contextmanager
    def progress(self) -> Iterator[Callable[[], None]]:
        """Show a progress bar on a terminal; the value is to be called after each run."""
        if not sys.stderr.isatty():
            yield lambda: None
            return
        with progress_bar() as progress:
            task = progress.add_task("runs", total=len(self.seeds))
            yield lambda: progress.update(task, advance=1)


def _topic(text: str) -> tuple[str, int]:
    name, colon, partitions = text.partition(":")
    if not name or (colon and not (partitions.isdecimal() and 0 < int(partitions) <= 100)):
        message = f"--topic must look like NAME or NAME:PARTITIONS, with 1 to 100 partitions, not {text!r}"
        raise UsageFailed(COMMAND, message)
    return name, int(partitions) if colon else PARTITIONS
