"""Draws programs one after the other, compares, and reports what differs in a short program.

Kafka counterpart: none.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from threading import Lock

from tests.conformance.drawn.draw import drawn_program
from tests.conformance.drawn.play import Outcome, Pair, kind_of, shortened
from tests.conformance.drawn.program import Program, dump

__all__ = ["Count", "Search", "folded"]

_RACING_APIS = ("share_fetch", "share_acknowledge")
"""A busy Kafka can deliver acquired records again; see "Timing under faults" in docs/divergence.md."""


class Count:
    """How the comparison stands.

    Attributes:
        sequences: how many were compared, of any length.
        full: how many of them were compared to the end.
        different: seeds of those that have an unexplained difference.
        fleeting: how many of these were equal when they ran again.
        requests: by API and version.
        explained: responses with a listed difference, by API and entry.
        unexplained: responses with another difference, by API.
    """

    def __init__(self) -> None:
        self.sequences = 0
        self.full = 0
        self.different: list[int] = []
        self.fleeting = 0
        self.requests: Counter[tuple[str, int]] = Counter()
        self.explained: Counter[tuple[str, str]] = Counter()
        self.unexplained: Counter[str] = Counter()

    def add(self, outcome: Outcome, seed: int) -> None:
        """Count one program."""
        self.sequences += 1
        self.full += not outcome.ended
        self.requests += outcome.requests
        self.explained += outcome.explained
        self.unexplained += outcome.repeated
        if outcome.differences or outcome.repeated:
            self.different.append(seed)
        if outcome.differences:
            self.unexplained[outcome.differences[0].where.partition("/")[0]] += 1

    def plus(self, other: Count) -> Count:
        """Return the sums of two comparisons."""
        both = Count()
        for name, value in vars(other).items():
            setattr(both, name, getattr(self, name) + value)
        return both

    def table(self) -> str:
        """Return one line for each API."""
        lines = [f"{'API':42} {'versions':>9} {'requests':>9} {'unexplained':>11}  explained"]
        for api in sorted({api for api, _ in self.requests}):
            versions = {version: n for (at, version), n in self.requests.items() if at == api}
            entries = [f"{entry} {n}" for (at, entry), n in self.explained.items() if at == api]
            lines.append(
                f"{api:42} {folded(versions):>9} {sum(versions.values()):9} "
                f"{self.unexplained[api]:11}  {', '.join(entries)}"
            )
        return "\n".join([*lines, self.line()])

    def line(self) -> str:
        """Return the sums."""
        total = f"{self.sequences} sequences, {sum(self.requests.values())} requests"
        return (
            f"{total}, {len(self.different)} sequences differ, {self.fleeting} of them only once, "
            f"{self.sequences - self.full} end early"
        )


def folded(versions: Iterable[int]) -> str:
    """Return versions as ranges: 0-3,5."""
    runs: list[list[int]] = []
    for each in sorted(versions):
        if runs and runs[-1][-1] == each - 1:
            runs[-1].append(each)
        else:
            runs.append([each])
    return ",".join(f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs)


class Search:
    """Compares one program for each seed, several at the same time.

    Args:
        pairs: each plays one program at a time, in a thread of its own.
        length: fewest requests of a program.
        say: receives the report of each finding.
        findings: end after so many.
        shortens: whether a report has the shortest program with the same difference.
        keep: receives the counts of each portion.
        portion: number of sequences.
    """

    def __init__(
        self,
        pairs: Sequence[Pair],
        length: int,
        say: Callable[[str], None],
        findings: int = 20,
        *,
        shortens: bool = True,
        keep: Callable[[Count], None] = lambda _: None,
        portion: int = 100,
    ) -> None:
        self._pairs = pairs
        self._length = length
        self._say = say
        self._findings = findings
        self._shortens = shortens
        self._keep = keep
        self._portion = portion
        self._reported: set[str] = set()
        self._lock = Lock()
        self._seeds: Iterator[int] = iter(())
        self._postponed: list[tuple[Program, Outcome, int]] = []
        self._recent = Count()
        self._total = Count()

    def run(self, seeds: Iterable[int]) -> Count:
        """Return the counts of all programs."""
        self._seeds = iter(seeds)
        with ThreadPoolExecutor(len(self._pairs)) as pool:
            list(pool.map(self._work, self._pairs))
        while self._postponed:
            self._judge(self._pairs[0], *self._postponed.pop())
        self._close_portion()
        return self._total

    def _work(self, pair: Pair) -> None:
        while True:
            with self._lock:
                is_over = len(self._reported) >= self._findings
                seed = None if is_over else next(self._seeds, None)
            if seed is None:
                return
            program = drawn_program(seed, self._length, pair.versions, pair.brokers)
            outcome = pair.play(program, f"d{seed}")
            if outcome.kind.partition(" ")[0] in _RACING_APIS:
                # Beside the other threads, the second run would meet the same load, and often the same race.
                self._postponed.append((program, outcome, seed))
            else:
                self._judge(pair, program, outcome, seed)

    def _judge(self, pair: Pair, program: Program, outcome: Outcome, seed: int) -> None:
        """Count a program, after a second run if the first had a difference."""
        is_fleeting = bool(outcome.differences) and not self._look_again(pair, program, outcome, seed)
        with self._lock:
            self._recent.add(outcome, seed)
            self._recent.fleeting += is_fleeting
            if self._recent.sequences == self._portion:
                self._close_portion()

    def _close_portion(self) -> None:
        if self._recent.sequences:
            self._keep(self._recent)
            self._total = self._total.plus(self._recent)
            self._recent = Count()

    def _look_again(self, pair: Pair, program: Program, outcome: Outcome, seed: int) -> bool:
        """Return whether a difference comes again; report a new one."""
        again = pair.play(program, f"r{seed}")
        if not again.differences:
            first = "\n".join(f"  {each}" for each in outcome.differences[:4])
            self._say(f"seed {seed}: only once: {outcome.kind}\n{first}\n")
            return False
        with self._lock:
            is_new = again.kind not in self._reported
            self._reported.add(again.kind)
        if not is_new:
            return True
        short, last = program, again
        if self._shortens:
            short = shortened(pair, program, again.kind, f"s{seed}")
            last = pair.play(short, f"t{seed}")
        lines = [f"seed {seed}: {again.kind}, {len(short)} requests", dump(short)]
        self._say("\n".join([*lines, *(f"  {each}" for each in last.differences[:8])]) + "\n")
        found = (*outcome.differences, *again.differences, *last.differences)
        with self._lock:
            known = set().union(*(each.known for each in self._pairs)) | set(map(kind_of, found))
            for each in self._pairs:
                each.known = known
        return True
