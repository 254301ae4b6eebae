"""Draws one row of an experiment over time: faults, harms, throughput, pauses, leaders, lag."""

import math
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import groupby, pairwise
from statistics import fmean, median
from typing import NamedTuple

from minikafka.bench.report.drawing import text_width, truncate_to_width
from minikafka.bench.results import ExperimentRow, Stall
from minikafka.harness.axes import (
    Axis,
    format_number,
    format_seconds,
    linear_axis,
    log_axis,
    round_up_to_tick_step,
    time_axis,
)
from minikafka.harness.page import NARROW, Markup, html_element, join_markup

STYLE = """
svg .title { font-size: 16px; font-weight: 600 } svg .paper { fill: var(--panel) }
svg .fault { fill: var(--bad); fill-opacity: .1 } svg .loss { fill: var(--bad) } svg .bar { fill: var(--accent) }
svg .curve { fill: none; stroke: currentColor; stroke-width: 1.4; stroke-linejoin: round }
svg .key, svg .stall { fill: currentColor } svg .minor { opacity: .3 }
svg .length, svg .quiet, svg .probe text { stroke: var(--panel); stroke-width: 4; paint-order: stroke }
svg .length { font-weight: 600 } svg .inside { fill: var(--panel); stroke: none; pointer-events: none }
svg .writes, svg .broker1 { color: var(--accent) } svg .median, svg .broker0 { color: var(--dim) }
svg .isr { color: var(--text) } svg .group1, svg .broker2 { color: var(--blue) }
svg .group0, svg .broker3 { color: var(--violet) } svg .group2, svg .broker4 { color: var(--good) }
svg .load-end { stroke: var(--dim); stroke-dasharray: 4 3 }
svg .gone { color: var(--bad) } svg .doubt { color: var(--warn) }
svg .probe rect { fill: var(--text); opacity: 0 } svg .probe:hover rect { opacity: .12 }
svg .probe text { display: none; pointer-events: none } svg .probe:hover text { display: block }
"""

_GROUP_COLOURS = 3
_BROKER_COLOURS = 5
_LEADER_LANES_MAX = 12
_PROBES = 40
_LEFT_MIN = 84
_LEFT_MAX = 150
_RIGHT = 24
_LINE = 16
_LANE = 20
_HEAD = 26
_FOOT = 22
_GAP = 6
_FAULT_LINES_MAX = 4
_FAULT_WIDTH_MAX = 600
# A client sends its backlog in one burst, which at full height would flatten the rest.
_BURST_FACTOR = 2.5
# Rates are means of at most so many windows, and a curve continues over so short a gap.
_WINDOWS_MAX = 80
_GAP_S = 1.0
# A pause gets a number if it has this share of the longest one of its lane.
_LABELLED_SHARE = 0.1

Curve = tuple[str, str, Sequence[float | None]]
"""Class, name and values."""


class _Bar(NamedTuple):
    """A time in a lane, with its label, its text on hover, and its class."""

    from_s: float
    to_s: float
    label: str
    hint: str
    kind: str


def format_length_of_pause(stall: Stall) -> str:
    """Return the length of a pause, and say if the run has cut it short."""
    return ("at least " if stall.is_lower_bound else "") + format_seconds(stall.to_s - stall.from_s)


def _describe_end_of_load(row: ExperimentRow) -> str:
    return "end of the load" if row.repaired_s is None else "end of the load; the run repairs the faults"


def _non_null_values(lists: Iterable[Sequence[float | None]]) -> list[float]:
    return [value for values in lists for value in values if value is not None]


def _timeline_end_s(row: ExperimentRow) -> float:
    series = row.series
    lists: list[Sequence[float | None]] = [series.acknowledged, series.latency_p99_ms]
    lists += [*series.processed.values(), *series.lag.values(), series.isr]
    return max(
        row.seconds,
        series.step_s * max(map(len, lists)),
        *(stall.to_s for stall in row.stalls),
        *(fault.ended_s or fault.at_s for fault in row.faults),
    )


def _average_in_windows(rates: Sequence[float], steps: int) -> list[float]:
    """Replace the rates of each window of so many steps by their mean.

    >>> _average_in_windows([0, 500, 0, 100, 7], 2)
    [250.0, 250.0, 50.0, 50.0, 7.0]
    """
    windows = [rates[first : first + steps] for first in range(0, len(rates), steps)]
    return [mean for window in windows for mean in [fmean(window)] * len(window)]


def _fill_short_gaps(values: Sequence[float | None], steps_max: int) -> list[float | None]:
    """Fill each short gap between two values with the value before it.

    >>> _fill_short_gaps([None, 1, None, 2, None, None, 3, None], 1)
    [None, 1, 1, 2, None, None, 3, None]
    """
    filled: list[float | None] = []
    for is_gap, group in groupby(values, lambda value: value is None):
        run = list(group)
        is_inside = bool(filled) and len(filled) + len(run) < len(values)
        filled += filled[-1:] * len(run) if is_gap and is_inside and len(run) <= steps_max else run
    return filled


def _smooth_rates(row: ExperimentRow, rates: Sequence[float], window_s: float) -> list[float]:
    return _average_in_windows(rates, max(1, round(window_s / row.series.step_s)))


def _build_throughput_axis(rows: Sequence[ExperimentRow], window_s: float) -> Axis:
    most = 0.0
    for row in rows:
        counted = (row.series.acknowledged, *row.series.processed.values())
        lists = [_smooth_rates(row, rates, window_s) for rates in counted]
        usual = [median(busy) for rates in lists if (busy := [v for v in rates if v])]
        most = max(most, min(max([0, *_non_null_values(lists)]), _BURST_FACTOR * max([0, *usual])))
    return linear_axis(most * 1.05)


def _with_outages_of_controller(
    terms: Sequence[tuple[float, int | None]], row: ExperimentRow
) -> Iterator[tuple[float, int | None]]:
    """End a controller's term when its process ends, because no broker reports that there is none."""
    exits = [fault for fault in row.faults if fault.exits]
    for (from_s, controller), (to_s, _) in pairwise([*terms, (math.inf, None)]):
        yield from_s, controller
        times = [fault.at_s for fault in exits if controller in fault.brokers and from_s <= fault.at_s < to_s]
        if times:
            yield times[0], None


def _svg_text_element(kind: str, text: str, anchor: str, x: float, y: float) -> Markup:
    return html_element("text", kind, text, text_anchor=anchor, x=x, y=y)


def _is_interval_free(left: float, right: float, occupied_intervals: Sequence[tuple[float, float]]) -> bool:
    return all(right <= start or end <= left for start, end in occupied_intervals)


class Timeline:
    """The scales that all rows of a sweep share. Each row gets a drawing of the same size.

    Args:
        rows: all rows.
        width: the width of a drawing, in pixels.
        is_brief: leave out leaders, latency, lag, ISR and the values on hover, and label only the lowest time axis.
    """

    def __init__(self, rows: Sequence[ExperimentRow], width: int, *, is_brief: bool = False) -> None:
        self.width = width
        self._right = width - _RIGHT
        self._time = time_axis(max([0.0, *map(_timeline_end_s, rows)]), width // 64)
        self._window_s = round_up_to_tick_step(self._time.high / _WINDOWS_MAX)
        self._rate = _build_throughput_axis(rows, self._window_s)
        series = [] if is_brief else [row.series for row in rows]
        latencies = _non_null_values(v for s in series for v in (s.latency_p50_ms, s.latency_p99_ms))
        lags = _non_null_values(values for row_series in series for values in row_series.lag.values())
        sizes = _non_null_values(row_series.isr for row_series in series)
        self._latency = log_axis(min(latencies), max(latencies)) if latencies else None
        self._lag = linear_axis(max(lags)) if lags else None
        self._isr = linear_axis(max(sizes), 3) if sizes else None
        names = [
            name
            for row in rows
            for name in (*row.series.processed, *row.series.lag, *(s.group for s in row.stalls))
            if name is not None
        ]
        self._groups = {name: f"group{number % _GROUP_COLOURS}" for number, name in enumerate(dict.fromkeys(names))}
        names_width = min(max(map(text_width, self._groups), default=0) + 8, _LEFT_MAX, width / 4)
        self._left = max(_LEFT_MIN, math.ceil(names_width))
        self._is_brief = is_brief
        self._rate_height = 64 if is_brief else 110
        self._has_probes = not is_brief and width > NARROW
        self._harms = list(dict.fromkeys((h.kind, h.group) for row in rows for h in row.harms))
        # The partitions whose leader changed come first, if there is no room for all.
        changes = [] if is_brief else [*row.roles for row in rows]
        lanes = dict.fromkeys(change.of for change in sorted(changes, key=lambda change: not change.at_s))
        self._leader_lane_names = sorted(
            list(lanes)[:_LEADER_LANES_MAX], key=lambda of: (of == "controller", len(of), of)
        )
        self._omitted_lanes = len(lanes) - len(self._leader_lane_names)
        lines = [line for row in rows for _, line in self._lay_out_fault_labels(row)]
        self._top = (max([-1, *lines]) + 1) * _LINE

    def draw(self, row: ExperimentRow) -> tuple[Markup, int]:
        """Return the shapes of a row, and their height."""
        series = row.series
        means = partial(_smooth_rates, row, window_s=self._window_s)
        rates: list[Curve] = [("writes", "acknowledged", means(series.acknowledged))]
        lags: list[Curve] = []
        for name, kind in self._groups.items():
            rates.append((kind, f"processed by {name}", means(series.processed.get(name, []))))
            lags.append((kind, name, series.lag.get(name, [])))
        latencies: list[Curve] = [
            ("writes", "99th percentile", series.latency_p99_ms),
            ("median", "median", series.latency_p50_ms),
        ]
        sizes: list[Curve] = [("isr", "", series.isr)]
        panels: list[tuple[str, str, Axis | None, list[Curve], int]] = [
            ("throughput", "Records a second", self._rate, rates, self._rate_height),
            ("latency", "Latency of writes in ms", self._latency, latencies, 90),
            ("lag", "Lag in records", self._lag, lags, 72),
            ("replicas", "Replicas in the smallest ISR", self._isr, sizes, 48),
        ]
        shapes, top = self._draw_lanes(row, "harms", "Harmed records", self._bars_for_record_anomalies(row), self._top)
        for kind, title, axis, curves, height in panels:
            if axis is None:
                continue
            head, top = self._draw_panel_header(title, curves, top)
            plot = self._plot_curves(row, axis, curves, top, height)
            shapes.append(html_element("g", kind, *head, *plot))
            top += height + (_GAP if self._is_brief else _FOOT)
            if axis is self._rate:
                pauses, top = self._draw_lanes(row, "pauses", "Longest pauses", self._bars_for_pauses(row), top)
                more = f", without {self._omitted_lanes:,} more" if self._omitted_lanes else ""
                leaders, top = self._draw_lanes(row, "leaders", f"Leaders{more}", self._bars_for_leader_terms(row), top)
                shapes += [*pauses, *leaders]
        return join_markup([*(name for name, _ in self._lay_out_fault_labels(row)), *shapes]), top

    def _time_to_x(self, at_s: float) -> float:
        return self._left + self._time.fraction_along_axis(at_s) * (self._right - self._left)

    def _lay_out_fault_labels(self, row: ExperimentRow) -> Iterator[tuple[Markup, int]]:
        """Yield the name of each fault that finds room, and its line. The end of the load, outages and lasting faults come first."""
        lines: list[list[tuple[float, float]]] = [[] for _ in range(_FAULT_LINES_MAX)]
        marks = [(row.seconds, _describe_end_of_load(row), "quiet")] if row.seconds else []
        faults = sorted(row.faults, key=lambda fault: (not fault.is_outage, not fault.lasts and fault.ended_s is None))
        for at_s, name, kind in (*marks, *((fault.at_s, fault.text or fault.do, "named") for fault in faults)):
            x = self._time_to_x(at_s)
            room = min(_FAULT_WIDTH_MAX, max(x, self.width - x) - 14)
            text = truncate_to_width(name, room)
            width = text_width(text) + 14
            # The arrow stays above the fault, so a name near the right edge extends to the left.
            fits = x + width <= self.width
            left = x - 5 if fits else x + 5 - width
            for line, taken in enumerate(lines):
                if _is_interval_free(left, left + width, taken):
                    taken.append((left, left + width))
                    text, anchor = (f"▾ {text}", "start") if fits else (f"{text} ▾", "end")
                    x += -3 if fits else 3
                    yield _svg_text_element(kind, text, anchor, x, line * _LINE + 12), line
                    break

    def _draw_panel_header(self, title: str, curves: Sequence[Curve], top: int) -> tuple[list[Markup], int]:
        """Return the title and the legend of a panel, and their lower edge."""
        shapes = [html_element("text", "head", title, x=0, y=top + 16)]
        x = text_width(title) + 20
        for kind, name, _ in curves:
            if not name:
                continue
            text = truncate_to_width(name, self.width / 2)
            if x + 16 + text_width(text) > self.width:
                x = self._left
                top = top + _LINE
            shapes += [
                html_element("rect", f"key {kind}", x=x, y=top + 10, width=12, height=3),
                html_element("text", "", text, x=x + 16, y=top + 16),
            ]
            x += text_width(text) + 28
        return shapes, top + _HEAD

    def _draw_axis_and_faults(self, row: ExperimentRow, top: int, height: int, *, has_times: bool) -> Iterator[Markup]:
        """Yield the time axis and the faults of a panel."""
        bottom = top + height
        lines = "".join(f"M{self._time_to_x(at_s):.1f} {top}V{bottom + 4}" for at_s in self._time.ticks)
        yield html_element("path", "grid", d=lines)
        for at_s in self._time.ticks if has_times else ():
            text = f"{format_number(at_s)} s"
            yield _svg_text_element("tick time", text, "middle", self._time_to_x(at_s), bottom + 17)
        for fault in row.faults:
            x = self._time_to_x(fault.at_s)
            text = f"{format_seconds(fault.at_s)}: {fault.text}"
            ended_s = row.repaired_s if fault.lasts and fault.ended_s is None else fault.ended_s
            if ended_s is not None:
                width = max(self._time_to_x(ended_s) - x, 0)
                hint = html_element("title", "", f"{text}; repair at {format_seconds(ended_s)}")
                yield html_element("rect", "fault", hint, x=x, y=top, width=width, height=height)
            hint = html_element("title", "", text)
            yield html_element("line", "onset", hint, x1=x, x2=x, y1=top, y2=bottom)
        x = self._time_to_x(row.seconds)
        hint = html_element("title", "", f"{format_seconds(row.seconds)}: {_describe_end_of_load(row)}")
        yield html_element("line", "load-end", hint, x1=x, x2=x, y1=top, y2=bottom)

    def _plot_curves(
        self, row: ExperimentRow, axis: Axis, curves: Sequence[Curve], top: int, height: int
    ) -> Iterator[Markup]:
        yield from self._draw_axis_and_faults(row, top, height, has_times=not self._is_brief)
        levels = {tick: top + height * (1 - axis.fraction_along_axis(tick)) for tick in axis.ticks}
        lines = "".join(f"M{self._left - 4} {y:.1f}H{self._right}" for y in levels.values())
        yield html_element("path", "grid", d=lines)
        for tick, y in levels.items():
            text = format_number(tick)
            yield html_element("text", "tick level", text, x=self._left - 8, y=y + 4, text_anchor="end")
        for kind, _, values in reversed(curves):
            heights = [
                None if value is None else round(top + height * (1 - axis.fraction_along_axis(value)))
                for value in _fill_short_gaps(values, round(_GAP_S / row.series.step_s))
            ]
            yield html_element("path", f"curve {kind}", d=self._step_curve_path(heights, row.series.step_s))
        peak = max([0, *_non_null_values(values for _, _, values in curves)])
        if peak > axis.high:
            yield _svg_text_element("quiet", f"peak: {peak:,.0f}", "end", self._right - 4, top + 13)
        for index in range(_PROBES if self._has_probes else 0):
            from_s, to_s = (self._time.high * edge / _PROBES for edge in (index, index + 1))
            first = int(from_s / row.series.step_s)
            steps = slice(first, max(first + 1, int(to_s / row.series.step_s)))
            known = ((name, _non_null_values([values[steps]])) for _, name, values in curves)
            worst = min if axis is self._isr else max
            texts = [f"{name} {format_number(round(worst(v), 1))}".strip() for name, v in known if v]
            text = truncate_to_width(f"{from_s:.1f} s: {', '.join(texts) or 'no value'}", self._right - self._left)
            x = self._time_to_x(from_s)
            area = html_element("rect", "", x=x, y=top, width=self._time_to_x(to_s) - x, height=height)
            yield html_element("g", "probe", area, html_element("text", "", text, x=self._left + 4, y=top + height - 5))

    def _step_curve_path(self, heights: Sequence[int | None], step_s: float) -> str:
        """Return a path of steps. Values that share a column of pixels keep their extremes."""
        path: list[str] = []
        last: int | None = None
        columns = groupby(enumerate(heights), lambda point: round(self._time_to_x(point[0] * step_s)))
        for x, column in columns:
            known = [y for _, y in column if y is not None]
            if not known and last is not None:
                path.append(f"H{x}")
                last = None
            for y in (min(known), max(known), known[-1]) if known else ():
                if last is None:
                    path.append(f"M{x} {y}")
                elif y != last:
                    path.append(f"H{x}V{y}")
                last = y
        if last is not None:
            path.append(f"H{round(self._time_to_x(len(heights) * step_s))}")
        return "".join(path)

    def _bars_for_record_anomalies(self, row: ExperimentRow) -> Iterator[tuple[str, list[_Bar]]]:
        for kind, group in self._harms:
            by = f" by {group}" if group else ""
            colour = "gone" if kind in ("lost", "skipped") else "doubt"
            bars = [
                _Bar(h.from_s, h.to_s, f"{h.count:,}", f"{h.count:,} {kind}{by}", colour)
                for h in row.harms
                if (h.kind, h.group) == (kind, group)
            ]
            yield kind, bars

    def _bars_for_pauses(self, row: ExperimentRow) -> Iterator[tuple[str, list[_Bar]]]:
        for group, kind in ((None, "writes"), *self._groups.items()):
            own = [(s, format_length_of_pause(s)) for s in row.stalls if s.group == group]
            bars = [_Bar(s.from_s, s.to_s, text, f"{s.partition}: {text}. {s.cause}", kind) for s, text in own]
            yield group or "writes", bars

    def _bars_for_leader_terms(self, row: ExperimentRow) -> Iterator[tuple[str, list[_Bar]]]:
        for of in self._leader_lane_names:
            changes = [change for change in row.roles if change.of == of]
            if of == "controller":
                terms = list(_with_outages_of_controller([(change.at_s, change.leader) for change in changes], row))
            else:
                terms = [(next(same).at_s, leader) for leader, same in groupby(changes, lambda change: change.leader)]
            bars = []
            for (from_s, leader), (to_s, _) in pairwise([*terms, (self._time.high, None)]):
                label = (
                    "none" if leader is None else f"{'controller' if leader in row.controllers else 'broker'} {leader}"
                )
                kind = "gone" if leader is None else f"broker{leader % _BROKER_COLOURS}"
                bars.append(_Bar(from_s, to_s, label, f"leader of {of}: {label}", kind))
            yield of, [bar for bar in bars if bar.from_s < self._time.high]

    def _draw_lanes(
        self, row: ExperimentRow, kind: str, title: str, lanes: Iterable[tuple[str, list[_Bar]]], top: int
    ) -> tuple[list[Markup], int]:
        """Return a panel with a lane of bars for each name, and its lower edge."""
        if not (lanes := list(lanes)):
            return [], top
        shapes = [html_element("text", "head", title, x=0, y=top + 16)]
        has_times = kind == "pauses" or not self._is_brief
        shapes += self._draw_axis_and_faults(row, top := top + _HEAD, _LANE * len(lanes), has_times=has_times)
        for name, bars in lanes:
            parts = (truncate_to_width(name, self._left - 8), html_element("title", "", name))
            shapes.append(html_element("text", "", *parts, x=self._left - 8, y=top + 14, text_anchor="end"))
            shapes += self._draw_lane(bars, top, highlights_longest=kind == "pauses", bars_fill_lane=kind == "leaders")
            top += _LANE
        return [html_element("g", kind, *shapes)], top + (_FOOT if has_times else _GAP)

    def _draw_lane(
        self, bars: Sequence[_Bar], top: int, *, highlights_longest: bool, bars_fill_lane: bool
    ) -> list[Markup]:
        """Return the bars. The longest ones that do not overlap get their label.

        Args:
            highlights_longest: the other bars are pale, and short ones get no label.
            bars_fill_lane: the bars fill the lane, so a label has room only inside of its bar.
        """
        bars = sorted(bars, key=lambda bar: bar.from_s - bar.to_s)
        taken: list[tuple[float, float]] = []
        minor = []
        major = []
        for bar in bars:
            x = self._time_to_x(bar.from_s)
            room = text_width(bar.label) + 8
            width = max(self._time_to_x(bar.to_s) - x, 2)
            if room <= width:
                left = x + (width - room) / 2
                label = "length inside"
            else:
                left = x + width if x + width + room <= self.width else x - room
                label = "length"
            extent = (left, left + room) if bars_fill_lane else (min(x, left), max(x + width, left + room))
            span = f"From {format_seconds(bar.from_s)} to {format_seconds(bar.to_s)}"
            hint = html_element("title", "", f"{span}, {bar.hint}")
            geometry = {"x": x, "y": top + 2, "width": width, "height": _LANE - 4}
            rect = html_element("rect", f"stall {bar.kind}", hint, **geometry)
            least_s = _LABELLED_SHARE * (bars[0].to_s - bars[0].from_s) if highlights_longest else 0.0
            fits = _is_interval_free(*extent, taken) and (room <= width or not bars_fill_lane)
            if fits and bar.to_s - bar.from_s >= least_s:
                taken.append(extent)
                major += [rect, _svg_text_element(label, bar.label, "middle", left + room / 2, top + 14)]
            else:
                minor.append(rect)
        return [html_element("g", "minor" if highlights_longest else "", *minor), *major]
