// Draws brokers over time as an SVG element: a lane for each, for one partition, and the way of one record.
// The drawing contains its title, legend and notes, so that a saved copy needs nothing else.

const SVG = "http://www.w3.org/2000/svg";
const FONT = "system-ui, sans-serif";
const NOT_XML = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff\ufffe\uffff]/gu;
// In pixels. The rows of a lane are measured from its top.
export const [LEFT, RIGHT] = [76, 12];
const [MARGIN, LINE, LANE, BADGE] = [10, 17, 62, 8];
const [TICK_GAP, FINE_TICK_GAP] = [72, 110]; // a fraction of a second has a longer label
const ROWS = { badge: 12, leader: 24, way: 29, isr: 36, loss: 53 };
// The viewer of a saved file may have a wider font than this browser.
const FONT_RESERVE = 1.08;
const PARAGRAPH_LETTERS_MAX = 800; // a client's id can have 32,767
const GAP_LABEL = "not connected";
// The fills and strokes are variables of picture.css.
const COLOURS = Object.fromEntries(
  ["leader", "isr", "down", "paused", "bad", "way", "dim", "line", "back", "text"].map((name) => [name, `var(--picture-${name})`]),
);
export const LOST = ["truncated", "missing"];
export const ENDS = ["killed", "power", "halted", "unstarted"];
const CONDITIONS = [...ENDS, "paused", "restarted"];
const NOTED = [...CONDITIONS, "fault"];

const box = (fill, more = {}) => (x, y) => element("rect", { x: x - 9, y: y - 5, width: 18, height: 10, fill, ...more });
const dot = (fill) => (cx, cy) => element("circle", { cx, cy, r: 5, fill, stroke: COLOURS.back });
const ring = (cx, cy) => element("circle", { cx, cy, r: 7, fill: "none", stroke: COLOURS.way, "stroke-width": 2, "pointer-events": "all" });
const cross = (x, y) => element("path", { d: `M${x - 5} ${y - 5}l10 10m0 -10l-10 10`, stroke: COLOURS.bad, "stroke-width": 3 });

/** The symbols, by their words in the legend; each is drawn around a point. */
const SYMBOLS = {
  "leader": box(COLOURS.leader),
  "leader by an unclean election": box(COLOURS.bad),
  "in the ISR": box(COLOURS.isr),
  "down": box(COLOURS.down),
  "paused": box(COLOURS.paused, { stroke: COLOURS.way, "stroke-dasharray": "3 3" }),
  "unknown: not connected": box(COLOURS.line, { stroke: COLOURS.line }),
  "has the record": dot(COLOURS.way),
  "record committed": ring,
  "has another record at this offset": dot(COLOURS.dim),
  "lost the record": cross,
  "fault or repair": (x, y) => badge(x, y, ""),
};

/** Spell out the characters that XML forbids, and those that change the direction of the text after them. */
function visible(text) {
  return text.replace(NOT_XML, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Return the words for a step; in a record's story, another record may have got its offset. */
export function sentence(step) {
  return visible(step.another ? step.text.replace(/\bit\b/, "another record") : step.text);
}

function element(tag, attributes, ...children) {
  const made = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

function withTooltip(made, text) {
  made.append(element("title", {}, text));
  return made;
}

function badge(x, y, number) {
  return element("g", {},
    element("circle", { cx: x, cy: y, r: number === "" ? BADGE / 2 : BADGE, fill: COLOURS.text }),
    element("text", { x, y: y + 3.5, fill: COLOURS.back, "text-anchor": "middle", "font-size": 10, "font-weight": 700 }, number));
}

const ruler = document.createElement("canvas").getContext("2d");

function widthOf(text, size = 12, weight = 400) {
  ruler.font = `${weight} ${size}px ${FONT}`;
  return ruler.measureText(text).width * FONT_RESERVE;
}

/** Break a text into lines that fit, between words if possible. */
function wrap(text, fits) {
  const lines = [""];
  for (const word of text.split(/\s+/)) {
    const joined = `${lines.at(-1)} ${word}`.trimStart();
    if (fits(joined)) lines[lines.length - 1] = joined;
    else if (fits(word)) lines.push(word);
    else {
      for (const char of lines.at(-1) === "" ? word : ` ${word}`) {
        if (fits(lines.at(-1) + char)) lines[lines.length - 1] += char;
        else lines.push(char.trimStart());
      }
    }
  }
  return lines;
}

/**
 * Return the drawing of a scene, which has these members:
 *
 * steps, brokers, gaps: see `Picture`. `last` is the end of the time, and `view` the part to draw, {from, to}.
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

  constructor(scene) {
    this.#scene = scene;
  }

  draw() {
    const { title, subtitle, width, brokers } = this.#scene;
    this.#paragraph(visible(title), MARGIN, { size: 14, weight: 700 });
    this.#paragraph(visible(subtitle), MARGIN, { fill: COLOURS.dim });
    this.#lanesTop = this.#bottom + MARGIN;
    this.#bottom = this.#lanesTop + (1 + brokers.length) * LANE;
    this.#conditions();
    this.#axis();
    this.#roles();
    this.#gaps();
    this.#way();
    this.#lanes();
    const notes = this.#faults();
    this.#legend();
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
    return this.#lanesTop + LANE * (1 + this.#scene.brokers.indexOf(broker));
  }

  #isInView({ at }) {
    return at >= this.#scene.view.from && at <= this.#scene.view.to;
  }

  // --- lanes -------------------------------------------------------------------------------------

  #lanes() {
    const { top, brokers, width } = this.#scene;
    // This covers the lines of a record's way that begin before the view.
    this.#add("rect", { class: "lane-names", y: this.#lanesTop, width: LEFT - 6, height: (1 + brokers.length) * LANE, fill: COLOURS.back });
    [top, ...brokers.map((each) => `broker ${each}`), ""].forEach((name, index) => {
      const y = this.#lanesTop + LANE * index;
      this.#add("line", { x1: 0, x2: width, y1: y, y2: y, stroke: COLOURS.line });
      if (name !== "") this.#add("text", { x: MARGIN, y: y + ROWS.way + 5, fill: COLOURS.text }, name);
    });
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
      for (const [step, end] of this.#spans((each) => each.broker === broker && CONDITIONS.includes(each.kind))) {
        if (step.kind !== "restarted") this.#bar(step.kind === "paused" ? "paused" : "down", step.at, end, this.#y(broker) + 2, LANE - 4, sentence(step));
      }
    }
  }

  /** Cover the bars, which only repeat the last known state. */
  #gaps() {
    const height = (1 + this.#scene.brokers.length) * LANE;
    for (const { from, to } of this.#scene.gaps) {
      this.#bar("unknown: not connected", from, to, this.#lanesTop, height, GAP_LABEL);
      const [left, right] = this.#edges(from, to);
      const place = { x: (left + right) / 2, y: this.#lanesTop + ROWS.way + 5, "text-anchor": "middle" };
      if (widthOf(GAP_LABEL) < right - left) this.#add("text", { ...place, fill: COLOURS.text }, GAP_LABEL);
    }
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

  /** Mark the faults and repairs. Return them as notes: those without room for a mark share the number before. */
  #faults() {
    const { steps, width, notesMax, time } = this.#scene;
    const faults = steps.filter((step) => NOTED.includes(step.kind) && this.#isInView(step));
    const noted = new Set(faults.slice(-notesMax));
    const marks = [];
    const latest = new Map(); // by lane
    const notes = faults.map((step) => {
      const [x, y] = [this.#x(step.at), this.#y(step.broker) + ROWS.badge];
      const before = latest.get(y);
      if (before === undefined || x - before.x > (before.steps.some((each) => noted.has(each)) ? 2 * BADGE : BADGE)) {
        if (before !== undefined) before.nextX = x;
        marks.push({ x, y, nextX: width, steps: [], number: "" });
        latest.set(y, marks.at(-1));
      }
      latest.get(y).steps.push(step);
      return { step, mark: latest.get(y) };
    }).filter(({ step }) => noted.has(step));
    [...new Set(notes.map(({ mark }) => mark))].forEach((mark, index) => { mark.number = String(index + 1); });
    for (const { x, y, nextX, steps: marked, number } of marks) {
      this.#symbols.add("fault or repair");
      this.#shapes.push(withTooltip(badge(x, y, number), marked.slice(-notesMax).map((step) => `${time(step.at, 3)}: ${sentence(step)}`).join("\n")));
      const label = number === "" ? "" : marked.map(shortSentence).join(", ");
      if (label !== "" && widthOf(label) < nextX - x - 2 * BADGE - 6) this.#add("text", { x: x + BADGE + 3, y: y + 4, fill: COLOURS.text }, label);
    }
    return { notes, omitted: faults.length - notes.length };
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
    if (omitted > 0) this.#paragraph(`Not listed: ${omitted} earlier ${omitted === 1 ? "fault or repair" : "faults and repairs"}.`, MARGIN, { fill: COLOURS.dim });
    for (const { step, mark } of notes) {
      this.#shapes.push(badge(MARGIN + 9, this.#bottom + LINE / 2, mark.number));
      this.#paragraph(`${this.#scene.time(step.at, 3)} · ${sentence(step)}`, MARGIN + 24);
      this.#bottom += 2;
    }
  }
}

/** Return a step's sentence without the broker that its lane names, and without that broker's roles. */
function shortSentence(step) {
  return sentence(step).split(/; (?:it|broker \d+) was /)[0].replace(new RegExp(`^broker ${step.broker} `), "");
}

/** Return the round distance between two ticks that is at least this long. */
function tickSeconds(least) {
  const power = 10 ** Math.floor(Math.log10(least));
  const onClock = [15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200];
  const decimal = [1, 2, 5, 10].map((each) => each * power);
  return [...(least > 10 ? onClock : []), ...decimal].find((each) => each >= least);
}
