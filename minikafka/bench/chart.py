"""Draws the results of benchmarks as SVG documents. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape

from minikafka.bench.bench_row import BenchRow, common_settings
from minikafka.bench.failover import Run
from minikafka.bench.failover_row import fault_text
from minikafka.bench.settings import Setting

__all__ = ["bar_chart", "chart_of"]

WIDTH = 960
LEFT = 24
STRIP = 46
GAP = 34
HEAD = 56
BIN_S = 0.1
NAMES = 300
VALUES = 90
ROW = 34

_STYLE = """
  text { font: 12px system-ui, sans-serif; fill: #24292f }
  .title { font-size: 16px; font-weight: 600 }
  .quiet { fill: #57606a }
  .lost { fill: #b3261e; font-weight: 600 }
  .loss { fill: #b3261e }
  .acked, .bar { fill: #4c78a8 }
  .fault { fill: #f2c9c5 }
  .led { stroke: #b3261e; stroke-width: 1; stroke-dasharray: 2 2 }
  .base { stroke: #d0d7de }
"""


def chart_of(runs: Sequence[Run], title: str) -> str:
    """Draw acknowledged writes over time, one strip per setting."""
    end_s = max([1.0, *(run.acked_s[-1] for run in runs if run.acked_s)])
    end_s = max([end_s, *(span.over_s for run in runs for span in run.spans)])
    height = HEAD + len(runs) * (STRIP + GAP) + 16
    scale = (WIDTH - 2 * LEFT) / end_s
    legend = (
        f"acknowledged writes during {end_s:.0f} s; red: from the fault until all replicas are in "
        "sync again; dashed line: a new leader"
    )
    parts = []
    # A client sends its backlog in a burst; at full height the burst would flatten the rest.
    usual = [count for run in runs for count in _bins(run, end_s) if count]
    most = 2 * max([1, *sorted(usual)[: len(usual) // 2 + 1]])
    for number, run in enumerate(runs):
        parts += _strip(run, HEAD + number * (STRIP + GAP), scale, end_s, most)
    return _document(title, legend, height, parts)


def _name(setting: Setting) -> str:
    elections = "unclean elections, " if setting.unclean else ""
    configs = f"acks={setting.acks_text}, min.insync.replicas={setting.min_insync_replicas}"
    return f"{configs}, {elections}{setting.client}: {fault_text(setting)}"


def _bins(run: Run, end_s: float) -> list[int]:
    counts = [0] * (int(end_s / BIN_S) + 1)
    for acked_s in run.acked_s:
        counts[min(int(acked_s / BIN_S), len(counts) - 1)] += 1
    return counts


def _strip(run: Run, top: int, scale: float, end_s: float, most: int) -> list[str]:
    figures = run.figures
    floor = top + GAP // 2 + STRIP
    verdict = f"{figures.lost} lost" if figures.lost else "none lost"
    kind = "lost" if figures.lost else "quiet"
    parts = [
        f'<text x="{LEFT}" y="{top + 12}">{escape(_name(figures.setting))}</text>',
        f'<text class="{kind}" x="{WIDTH - LEFT}" y="{top + 12}" text-anchor="end">{verdict}</text>',
    ]
    for span in run.spans:
        x, width = LEFT + span.at_s * scale, (span.over_s - span.at_s) * scale
        parts.append(
            f'<rect class="fault" x="{x:.1f}" y="{floor - STRIP}" width="{width:.1f}" height="{STRIP}"/>'
        )
        if span.led_s is not None:
            x = LEFT + span.led_s * scale
            parts.append(
                f'<line class="led" x1="{x:.1f}" x2="{x:.1f}" y1="{floor - STRIP}" y2="{floor}"/>'
            )
    width = BIN_S * scale
    for index, count in enumerate(_bins(run, end_s)):
        if count:
            tall = STRIP * min(count / most, 1)
            parts.append(
                f'<rect class="acked" x="{LEFT + index * width:.1f}" y="{floor - tall:.1f}" '
                f'width="{max(width - 0.5, 0.5):.1f}" height="{tall:.1f}"/>'
            )
    parts.append(
        f'<line class="base" x1="{LEFT}" x2="{WIDTH - LEFT}" y1="{floor}" y2="{floor}"/>'
    )
    return parts


def bar_chart(title: str, figure: str, rows: Sequence[BenchRow]) -> str:
    """Draw one figure of a benchmark's rows as bars.

    Args:
        title: a question that the chart answers.
        figure: the name of the figure to draw; rows without a number have no bar.
    """
    same = common_settings(rows)
    height = HEAD + len(rows) * ROW + 16
    numbers = [_number(row.figures[figure]) for row in rows]
    scale = (WIDTH - 2 * LEFT - NAMES - VALUES) / max([1e-9, *numbers])
    subtitle = ", ".join([figure, *(f"{name}={value}" for name, value in same.items())])
    parts = []
    for index, (row, number) in enumerate(zip(rows, numbers, strict=True)):
        top = HEAD + index * ROW
        name = ", ".join(f"{k}: {v}" for k, v in row.setting.items() if k not in same)
        width, kind = max(number * scale, 1.0), "loss" if row.is_loss else "bar"
        parts += [
            f"<g><title>{escape(row.sentence)}</title>",
            f'<text x="{LEFT}" y="{top + 17}">{escape(name)}</text>',
            f'<rect class="{kind}" x="{LEFT + NAMES}" y="{top}" width="{width:.1f}" height="24"/>',
            f'<text x="{LEFT + NAMES + width + 8:.1f}" y="{top + 17}">{escape(row.figures[figure])}</text>',
            "</g>",
        ]
    return _document(title, subtitle, height, parts)


def _number(text: str) -> float:
    try:
        return max(0.0, float(text))
    except ValueError:
        return 0.0


def _document(title: str, subtitle: str, height: int, parts: Sequence[str]) -> str:
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" role="img">',
        f"<style>{_STYLE}</style>",
        f'<rect width="{WIDTH}" height="{height}" fill="#ffffff"/>',
        f'<text class="title" x="{LEFT}" y="24">{escape(title)}</text>',
        f'<text class="quiet" x="{LEFT}" y="42">{escape(subtitle)}</text>',
    ]
    return "\n".join([*head, *parts, "</svg>", ""])
