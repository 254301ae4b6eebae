"""The values that processes exchange: a job (code to run on many seeds) and its reports."""

import importlib
import importlib.util
import inspect
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from functools import reduce
from pathlib import Path
from typing import Any

from msgspec import msgpack

from minikafka.sim.engine.trace import TraceEvent
from minikafka.sim.runner.assert_rewriting import RewriteRules, apply_rules_to_spec, rewrite_asserts_of_later_imports


class JobRefused(ValueError):
    """The options of a job are invalid."""


@dataclass(frozen=True)
class Job:
    """Code to run on many seeds.

    Args:
        target: `module:name` of a callable `(seed, trace_file=None, **options) -> Report`, or
            of an object with a method `run_seed` of that signature.
        options: keyword arguments for the target; must be valid JSON.
        file: the module's file if it cannot be imported by name, as with a test module.
        check: `module:name` of a callable that raises ValueError for invalid options. It gets
            the options that it has parameters for.
        imports: modules that a run imports late. The worker imports them once, before it forks.
        rewrite_rules: the modules in which a failed `assert` shows its values; None for no module.
    """

    target: str
    options: dict[str, Any] = field(default_factory=dict)
    file: str | None = None
    check: str | None = None
    imports: Sequence[str] = ()
    rewrite_rules: RewriteRules | None = None

    def import_modules_and_check_options(self) -> None:
        """Import the modules that a run needs, and check the options.

        Raises:
            JobRefused: from `check`.
            ImportError: a module or a name in it does not exist.
        """
        if self.rewrite_rules is not None:
            rewrite_asserts_of_later_imports(self.rewrite_rules)
        for name in self.imports:
            importlib.import_module(name)
        self.import_target()
        if self.check is None:
            return
        check = _import_object(self.check)
        wanted = inspect.signature(check).parameters
        try:
            check(**{name: value for name, value in self.options.items() if name in wanted})
        except ValueError as error:
            raise JobRefused(str(error)) from error

    def run(self, seed: int, trace_file: str | None = None) -> Report:
        """Run one seed in this process."""
        target = self.import_target()
        call = getattr(target, "run_seed", target)
        report: Report = call(seed, trace_file=trace_file, **self.options)
        return report

    def import_target(self) -> Any:
        """Import the target."""
        return _import_object(self.target, self.file, self.rewrite_rules)


def _import_object(import_path: str, file: str | None = None, rules: RewriteRules | None = None) -> Any:
    name, _, attribute = import_path.partition(":")
    module = sys.modules.get(name)
    if module is None and file is not None:
        module = _import_file(name, file, rules)
    if module is None:
        module = importlib.import_module(name)
    try:
        return reduce(getattr, attribute.split("."), module)
    except AttributeError as error:
        raise ImportError(f"no {attribute} in {name}: {error}") from error


def _import_file(name: str, file: str, rules: RewriteRules | None) -> Any:
    spec = importlib.util.spec_from_file_location(name, file)
    if spec is None or spec.loader is None:
        raise ImportError(f"cannot import {file}")
    if rules is not None:
        apply_rules_to_spec(rules, spec)
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    spec.loader.exec_module(module)
    return module


@dataclass(frozen=True)
class Report:
    """The result of one seed.

    Args:
        violations: names of the violated rules; `error:<type>` for an exception of the
            scenario, `crash` for a process that died, and `wall-clock` for a run that took too
            long.
        ops: number of finished client operations.
        faults: number of faults.
        text: the description of the problem.
        sentence: the problem in one sentence.
        details: all brokers, partitions and waiting tasks at the end of a run that kept its trace.
        versions: versions that a replay needs in addition to the seed.
        situations: whether the run reached each situation of `sim.sometimes`.
    """

    seed: int
    hash: str = ""
    violations: list[str] = field(default_factory=list)
    virtual_s: float = 0.0
    wall_s: float = 0.0
    ops: int = 0
    faults: int = 0
    text: str = ""
    sentence: str = ""
    details: str = ""
    versions: dict[str, str] = field(default_factory=dict)
    situations: dict[str, bool] = field(default_factory=dict)

    @property
    def ok(self) -> bool:
        """True if no rule was violated."""
        return not self.violations

    @property
    def verdict(self) -> str:
        """`ok`, or `violation:` and the names."""
        return "ok" if self.ok else "violation:" + ",".join(self.violations)

    def format_versions(self) -> str:
        """Return the versions in one line, e.g. `python 3.15.1, aiokafka 0.15.0`."""
        return ", ".join(f"{name} {number}" for name, number in self.versions.items())

    def as_dict(self) -> dict[str, Any]:
        """Return the report as a dict for JSON."""
        return {**asdict(self), "verdict": self.verdict}

    @classmethod
    def from_dict(cls, data: dict[str, Any]) -> Report:
        """Return the report from the result of `as_dict`."""
        return cls(**{name: value for name, value in data.items() if name != "verdict"})


def write_trace(file: str, events: Sequence[TraceEvent]) -> None:
    """Write the events of a run to a file for another process."""
    Path(file).write_bytes(msgpack.encode([list(event) for event in events]))


def read_trace(file: str) -> list[TraceEvent]:
    """Return the events from a file of `write_trace`."""
    return [TraceEvent(*row) for row in msgpack.decode(Path(file).read_bytes())]
