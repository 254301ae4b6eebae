// The symbols, badges and texts of which drawing.js makes its drawing.

const SVG = "http://www.w3.org/2000/svg";
export const FONT = "system-ui, sans-serif";
const NOT_XML = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff\ufffe\uffff]/gu;
export const BADGE = 8; // its radius, in pixels
const DIGIT = 6.5; // in a badge
// The viewer of a saved file may have a wider font than this browser.
const FONT_RESERVE = 1.08;
// The fills and strokes are variables of picture.css.
export const COLOURS = Object.fromEntries(
  ["leader", "isr", "down", "paused", "bad", "way", "dim", "line", "back", "text"].map((name) => [name, `var(--picture-${name})`]),
);

const box = (fill, more = {}) => (x, y) => element("rect", { x: x - 9, y: y - 5, width: 18, height: 10, fill, ...more });
const dot = (fill) => (cx, cy) => element("circle", { cx, cy, r: 5, fill, stroke: COLOURS.back });
const ring = (cx, cy) => element("circle", { cx, cy, r: 7, fill: "none", stroke: COLOURS.way, "stroke-width": 2, "pointer-events": "all" });
const cross = (x, y) => element("path", { d: `M${x - 5} ${y - 5}l10 10m0 -10l-10 10`, stroke: COLOURS.bad, "stroke-width": 3 });

/** The symbols, by their words in the legend; each is drawn around a point. */
export const SYMBOLS = {
  "leader": box(COLOURS.leader),
  "leader by an unclean election": box(COLOURS.bad),
  "in the ISR": box(COLOURS.isr),
  "down": box(COLOURS.down),
  "paused": box(COLOURS.paused, { stroke: COLOURS.way, "stroke-dasharray": "3 3" }),
  "unknown: not connected": box(COLOURS.line, { stroke: COLOURS.line }),
  "unknown: events dropped": box(COLOURS.line, { stroke: COLOURS.dim, "stroke-dasharray": "2 2" }),
  "lasting fault": box(COLOURS.paused, { stroke: COLOURS.way }),
  "has the record": dot(COLOURS.way),
  "record committed": ring,
  "has another record at this offset": dot(COLOURS.dim),
  "lost the record": cross,
  "fault or repair": (x, y) => badge(x, y, ""),
};

/** Spell out the characters that XML forbids, and those that change the direction of the text after them. */
export function visible(text) {
  return text.replace(NOT_XML, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function element(tag, attributes, ...children) {
  const made = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

export function withTooltip(made, text) {
  made.append(element("title", {}, text));
  return made;
}

/** Return the width of a badge, which grows to the right. */
export function badgeWidth(label) {
  return Math.max(2 * BADGE, DIGIT * label.length + 4);
}

export function badge(x, y, label) {
  if (label === "") return element("circle", { cx: x, cy: y, r: BADGE / 2, fill: COLOURS.text });
  const width = badgeWidth(label);
  return element("g", {},
    element("rect", { x: x - BADGE, y: y - BADGE, width, height: 2 * BADGE, rx: BADGE, fill: COLOURS.text }),
    element("text", { x: x - BADGE + width / 2, y: y + 3.5, fill: COLOURS.back, "text-anchor": "middle", "font-size": 10, "font-weight": 700 }, label));
}

/** Return the label for rising numbers, such as "7", "7–9" or "7,9,…". */
export function numbersLabel(numbers) {
  const runs = [];
  for (const number of numbers) {
    if (runs.at(-1)?.[1] === number - 1) runs.at(-1)[1] = number;
    else runs.push([number, number]);
  }
  const parts = runs.map(([first, last]) => (first === last ? first : `${first}–${last}`));
  return (parts.length > 3 ? [...parts.slice(0, 2), "…", parts.at(-1)] : parts).join(",");
}

const ruler = document.createElement("canvas").getContext("2d");

export function widthOf(text, size = 12, weight = 400) {
  ruler.font = `${weight} ${size}px ${FONT}`;
  return ruler.measureText(text).width * FONT_RESERVE;
}

/** Break a text into lines that fit, between words if possible. */
export function wrap(text, fits) {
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
