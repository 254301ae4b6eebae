// Draws brokers over time as an SVG element: a lane for each, for one partition, and the way of one record.
// The drawing contains its title, legend and notes, so that a saved copy needs nothing else.

import { BADGE, COLOURS, FONT, SYMBOLS, badge, badgeWidth, element, numbersLabel, visible, widthOf, withTooltip, wrap } from "./shapes.js";

// In pixels. The rows of a lane are measured from its top.
export const [LEFT, RIGHT] = [76, 12];
const [MARGIN, LINE, LANE] = [10, 17, 62];
const [TICK_GAP, FINE_TICK_GAP] = [72, 110]; // a fraction of a second has a longer label
const ROWS = { badge: 12, leader: 24, way: 29, isr: 36, loss: 53 };
const PARAGRAPH_LETTERS_MAX = 800; // a client's id can have 32,767
const GAP_LABEL = "not connected";
const DROPPED_LABEL = "events dropped";
const [PERIOD_ROW, PERIODS_TOP, PERIOD_ROWS_MAX] = [16, 24, 12];
export const LOST = ["truncated", "missing"];
export const ENDS = ["killed", "power", "halted", "unstarted"];
const CONDITIONS = [...ENDS, "paused", "restarted"];
const NOTED = [...CONDITIONS, "fault"];
const LANE_KINDS = [...CONDITIONS, "ended"];

/** Return the words for a step; in a record's story, another record may have got its offset. */
export function sentence(step) {
  return visible(step.another ? step.textOfAnother : step.text);
}

/**
 * Return the drawing of a scene, which has these members:
 *
 * steps, brokers, controllers, gaps, periods: see `Picture`. `last` is the end of the time, and `view` the part to draw, {from, to}.
 * partition: the index of the partition whose roles are drawn. `way` has the steps of one record.
 * title, subtitle, top: the headings, and the name of the first lane.
 * time(at, digits): returns the time as text.
 * width: in pixels.
 * notesMax: the number of faults that are spelled out; the oldest are left out.
 */
export function drawScene(scene) {
  return new Drawing(scene).draw();
}

class Drawing {
  #scene;
  #shapes = [];
  #symbols = new Set(); // the legend explains only those that were drawn
  #bottom = MARGIN; // of the parts so far
  #lanesTop = 0;
  #topHeight = LANE; // the first lane grows with the rows of lasting faults

  constructor(scene) {
    this.#scene = scene;
  }

  draw() {
    const { title, subtitle, width } = this.#scene;
    this.#paragraph(visible(title), MARGIN, { size: 14, weight: 700 });
    this.#paragraph(visible(subtitle), MARGIN, { fill: COLOURS.dim });
    this.#lanesTop = this.#bottom + MARGIN;
    const periods = this.#placePeriods();
    this.#bottom = this.#lanesTop + this.#height;
    this.#conditions();
    this.#axis();
    this.#roles();
    this.#periods(periods);
    const remarks = this.#gaps();
    this.#way();
    this.#lanes();
    const notes = this.#faults();
    this.#legend();
    for (const text of [...remarks, ...this.#describePeriods(periods)]) this.#paragraph(visible(text), MARGIN, { fill: COLOURS.dim });
    this.#notes(notes);
    const height = this.#bottom + MARGIN;
    const size = { viewBox: `0 0 ${width} ${height}`, width, height };
    const svg = element("svg", { ...size, role: "img", "aria-label": visible(`${title}. ${subtitle}`), "font-family": FONT, "font-size": 12 });
    svg.append(element("rect", { width, height, fill: COLOURS.back }));
    for (const shape of this.#shapes) svg.append(shape);
    return svg;
  }

  #add(tag, attributes, ...children) {
    this.#shapes.push(element(tag, attributes, ...children));
  }

  #x(at) {
    const { view: { from, to }, width } = this.#scene;
    return Math.round(10 * (LEFT + ((at - from) / (to - from)) * (width - LEFT - RIGHT))) / 10;
  }

  /** Return the left and right edge of the visible part of a period. */
  #edges(from, to) {
    return [Math.max(LEFT, this.#x(from)), Math.min(this.#scene.width - RIGHT, this.#x(to))];
  }

  #y(broker) {
    const index = this.#scene.brokers.indexOf(broker);
    return this.#lanesTop + (index < 0 ? 0 : this.#topHeight + LANE * index);
  }

  get #height() {
    return this.#topHeight + this.#scene.brokers.length * LANE;
  }

  #isInView({ at }) {
    return at >= this.#scene.view.from && at <= this.#scene.view.to;
  }

  // --- lanes -------------------------------------------------------------------------------------

  #lanes() {
    const { top, brokers, controllers, width } = this.#scene;
    // This covers the lines of a record's way that begin before the view.
    this.#add("rect", { class: "lane-names", y: this.#lanesTop, width: LEFT - 6, height: this.#height, fill: COLOURS.back });
    const lanes = brokers.map((id) => [this.#y(id), controllers.has(id) ? ["controller ", String(id)] : [`broker ${id}`]]);
    for (const [y, lines] of [[this.#lanesTop, [top]], ...lanes, [this.#lanesTop + this.#height, []]]) {
      this.#add("line", { x1: 0, x2: width, y1: y, y2: y, stroke: COLOURS.line });
      const spans = lines.map((line, index) => element("tspan", { x: MARGIN, dy: index * (LINE - 2) }, line));
      if (lines.length > 0) this.#add("text", { y: y + ROWS.way + 5 - 7 * (lines.length - 1), fill: COLOURS.text }, ...spans);
    }
  }

  #axis() {
    const { view: { from, to }, width, time } = this.#scene;
    const perPixel = (to - from) / (width - LEFT - RIGHT);
    const gap = tickSeconds(Math.max(perPixel * TICK_GAP, Math.min(1, perPixel * FINE_TICK_GAP)));
    for (let at = Math.ceil(from / gap) * gap; at <= to; at += gap) {
      const [x, label] = [this.#x(at), time(at)];
      this.#add("line", { x1: x, x2: x, y1: this.#lanesTop, y2: this.#bottom + 4, stroke: COLOURS.line });
      if (x + widthOf(label) / 2 <= width) this.#add("text", { x, y: this.#bottom + LINE, "text-anchor": "middle", fill: COLOURS.dim }, label);
    }
    this.#bottom += LINE + MARGIN;
  }

  /** Draw a symbol of the legend as a bar from one time to another. */
  #bar(symbol, from, to, y, height, about) {
    const [left, right] = this.#edges(from, to);
    if (right <= left) return;
    const made = SYMBOLS[symbol](0, 0);
    for (const [name, value] of Object.entries({ x: left, y, width: Math.max(1, right - left), height })) made.setAttribute(name, value);
    this.#symbols.add(symbol);
    this.#shapes.push(withTooltip(made, about));
  }

  /** Return the chosen steps as [step, end]: each holds until the next one. */
  #spans(isChosen) {
    const steps = this.#scene.steps.filter(isChosen);
    return steps.map((step, index) => [step, steps[index + 1]?.at ?? this.#scene.last]);
  }

  #conditions() {
    for (const broker of this.#scene.brokers) {
      for (const [step, end] of this.#spans((each) => each.broker === broker && LANE_KINDS.includes(each.kind))) {
        if (!["restarted", "ended"].includes(step.kind)) this.#bar(step.kind === "paused" ? "paused" : "down", step.at, end, this.#y(broker) + 2, LANE - 4, sentence(step));
      }
    }
  }

  /** Cover the bars, which only repeat the last known state. Return the reasons for the visible gaps. */
  #gaps() {
    const { gaps, brokers } = this.#scene;
    const visibleGaps = gaps.filter(({ from, to }) => this.#widthOfPeriod(from, to) > 0);
    for (const { from, to, dropped } of visibleGaps) {
      const [symbol, label] = dropped ? ["unknown: events dropped", DROPPED_LABEL] : ["unknown: not connected", GAP_LABEL];
      // The faults of a time can be known although its leaders are not.
      const areas = dropped === "roles" ? brokers.map((id) => [this.#y(id) + ROWS.leader - 1, 22]) : [[this.#lanesTop, this.#height]];
      const [left, right] = this.#edges(from, to);
      for (const [y, height] of areas) {
        this.#bar(symbol, from, to, y, height, label);
        const place = { x: (left + right) / 2, y: y + Math.min(height / 2, ROWS.way) + 4, "text-anchor": "middle" };
        if (widthOf(label) < right - left) this.#add("text", { ...place, fill: COLOURS.text }, label);
      }
    }
    return new Set(visibleGaps.map(({ text }) => text).filter(Boolean));
  }

  #widthOfPeriod(from, to) {
    const [left, right] = this.#edges(from, to);
    return right - left;
  }

  /** Return the visible periods of lasting faults, each in the first row that has room for it and its label. */
  #placePeriods() {
    const { periods, view, width } = this.#scene;
    const rowEnds = [];
    const placed = periods.filter(({ from, to }) => from <= view.to && to >= view.from).map((period) => {
      const [left, right] = this.#edges(period.from, period.to);
      const labelWidth = widthOf(visible(period.label), 11) + 8;
      const labelX = labelWidth < right - left ? left : right + labelWidth < width ? right : Math.max(LEFT, left - labelWidth);
      const free = rowEnds.findIndex((end) => end < Math.min(left, labelX));
      const row = free < 0 ? Math.min(rowEnds.length, PERIOD_ROWS_MAX - 1) : free;
      const hasRoom = free >= 0 || row === rowEnds.length;
      rowEnds[row] = Math.max(rowEnds[row] ?? 0, right, labelX + labelWidth);
      return { ...period, row, labelX: hasRoom ? labelX + 4 : null };
    });
    this.#topHeight = Math.max(LANE, PERIODS_TOP + rowEnds.length * PERIOD_ROW + 4);
    return placed;
  }

  #periods(placed) {
    for (const { from, to, row, label, labelX, text } of placed) {
      const y = this.#lanesTop + PERIODS_TOP + row * PERIOD_ROW;
      const pixel = (this.#scene.view.to - this.#scene.view.from) / this.#scene.width;
      this.#bar("lasting fault", from, Math.max(to, from + 2 * pixel), y, PERIOD_ROW - 2, visible(text));
      if (labelX !== null) this.#add("text", { x: labelX, y: y + 11, "font-size": 11, fill: COLOURS.text, "pointer-events": "none" }, visible(label));
    }
  }

  /** Return a sentence for each lasting fault whose start or end is not among the notes. */
  #describePeriods(placed) {
    const { view, time } = this.#scene;
    return placed.filter(({ from, to, beganEarlier }) => beganEarlier || from < view.from || to > view.to).map(({ from, to, text, beganEarlier }) => {
      const start = `${beganEarlier ? "before " : ""}${time(from, 3)}`;
      return `Active ${to === Infinity ? `since ${start}` : `from ${start} to ${time(to, 3)}`} · ${text}`;
    });
  }

  #roles() {
    const { partition } = this.#scene;
    let symbol = "leader";
    for (const [step, end] of this.#spans((each) => each.partition === partition && (each.kind === "elected" || each.kind === "isr"))) {
      for (const broker of step.isr) this.#bar("in the ISR", step.at, end, this.#y(broker) + ROWS.isr, 8, `ISR: ${step.isr.join(", ")}`);
      if (step.kind === "elected") symbol = step.unclean ? "leader by an unclean election" : "leader";
      if (step.broker >= 0) this.#bar(symbol, step.at, end, this.#y(step.broker) + ROWS.leader, 10, sentence(step));
    }
  }

  #way() {
    const { way, time } = this.#scene;
    const holders = new Map();
    const line = (from, to, dashes) => this.#add("path", {
      d: `M${this.#x(from.at)} ${from.y}L${this.#x(to.at)} ${to.y}`, stroke: COLOURS.way, "stroke-width": 1.5, fill: "none", "stroke-dasharray": dashes,
    });
    for (const step of way) {
      const point = { at: step.at, y: this.#y(step.broker) + ROWS.way };
      const client = { at: step.at, y: this.#lanesTop + ROWS.way };
      if (step.kind === "copied" && holders.has(step.other)) line(holders.get(step.other), point, "none");
      if (step.kind === "acknowledged" || step.kind === "delivered") line(point, client, step.kind === "delivered" ? "3 3" : "none");
      if (step.kind === "stored" || step.kind === "copied") holders.set(step.broker, point);
    }
    for (const step of way.filter((each) => this.#isInView(each))) {
      // A loss has a row of its own, because the replica copies another record in the same moment.
      const [symbol, row] = LOST.includes(step.kind) ? ["lost the record", ROWS.loss]
        : [step.another ? "has another record at this offset" : step.kind === "committed" ? "record committed" : "has the record", ROWS.way];
      this.#symbols.add(symbol);
      this.#shapes.push(withTooltip(SYMBOLS[symbol](this.#x(step.at), this.#y(step.broker) + row), `${time(step.at, 3)}: ${sentence(step)}`));
    }
  }

  // --- faults ------------------------------------------------------------------------------------

  /** Mark the faults and repairs, and return them as notes. Those without room for a mark of their own share one. */
  #faults() {
    const { steps, width, notesMax, time } = this.#scene;
    const faults = steps.filter((step) => NOTED.includes(step.kind) && this.#isInView(step));
    const omitted = Math.max(0, faults.length - notesMax);
    const marks = [];
    const latest = new Map(); // by lane
    faults.forEach((step, index) => {
      const [x, y] = [this.#x(step.at), this.#y(step.broker) + ROWS.badge];
      const before = latest.get(y);
      if (before === undefined || x - before.x > (before.numbers.length > 0 ? badgeWidth(numbersLabel(before.numbers)) : BADGE)) {
        if (before !== undefined) before.nextX = x;
        marks.push({ x, y, nextX: width, steps: [], numbers: [] });
        latest.set(y, marks.at(-1));
      }
      latest.get(y).steps.push(step);
      if (index >= omitted) latest.get(y).numbers.push(index - omitted + 1);
    });
    for (const { x, y, nextX, steps: marked, numbers } of marks) {
      const number = numbersLabel(numbers);
      const left = Math.min(x, width + BADGE - badgeWidth(number));
      const textX = left - BADGE + badgeWidth(number) + 3;
      this.#symbols.add("fault or repair");
      this.#shapes.push(withTooltip(badge(left, y, number), marked.slice(-notesMax).map((step) => `${time(step.at, 3)}: ${sentence(step)}`).join("\n")));
      const label = number === "" ? "" : marked.map(shortSentence).join(", ");
      if (label !== "" && widthOf(label) < nextX - textX - BADGE - 3) this.#add("text", { x: textX, y: y + 4, fill: COLOURS.text }, label);
    }
    return { notes: faults.slice(omitted), omitted };
  }

  // --- text --------------------------------------------------------------------------------------

  #paragraph(text, x, { size = 12, weight = 400, fill = COLOURS.text } = {}) {
    const kept = text.length > PARAGRAPH_LETTERS_MAX ? `${text.slice(0, PARAGRAPH_LETTERS_MAX).toWellFormed()}…` : text;
    for (const line of wrap(kept, (part) => widthOf(part, size, weight) <= this.#scene.width - x - MARGIN)) {
      this.#bottom += LINE;
      this.#add("text", { x, y: this.#bottom - 4, fill, "font-size": size, "font-weight": weight }, line);
    }
  }

  #legend() {
    let x = MARGIN;
    for (const [words, symbol] of Object.entries(SYMBOLS).filter(([name]) => this.#symbols.has(name))) {
      const width = 24 + widthOf(words);
      if (x + width > this.#scene.width - MARGIN) [x, this.#bottom] = [MARGIN, this.#bottom + LINE];
      this.#shapes.push(symbol(x + 9, this.#bottom + LINE / 2));
      this.#add("text", { x: x + 24, y: this.#bottom + LINE - 4, fill: COLOURS.dim }, words);
      x += width + MARGIN;
    }
    this.#bottom += LINE + MARGIN / 2;
  }

  #notes({ notes, omitted }) {
    if (omitted > 0) this.#paragraph(`Not listed: ${omitted} earlier ${omitted === 1 ? "fault or repair" : "faults and repairs"}. Zoom in to list ${omitted === 1 ? "it" : "them"}.`, MARGIN, { fill: COLOURS.dim });
    for (const [index, step] of notes.entries()) {
      this.#shapes.push(badge(MARGIN + 9, this.#bottom + LINE / 2, String(index + 1)));
      this.#paragraph(`${this.#scene.time(step.at, 3)} · ${sentence(step)}`, MARGIN + 24);
      this.#bottom += 2;
    }
  }
}

/** Return a step's sentence without the broker that its lane names, and without that broker's roles. */
function shortSentence(step) {
  return sentence(step).split(/; (?:it|broker \d+) was /)[0].replace(new RegExp(`^(?:broker|controller) ${step.broker} `), "");
}

/** Return the round distance between two ticks that is at least this long. */
function tickSeconds(least) {
  const power = 10 ** Math.floor(Math.log10(least));
  const onClock = [15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200];
  const decimal = [1, 2, 5, 10].map((each) => each * power);
  return [...(least > 10 ? onClock : []), ...decimal].find((each) => each >= least);
}
