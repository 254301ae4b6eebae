// Helpers for elements and text. They never turn data into markup.

const UNSEEN = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;
const NUMBERS = ["Committed", "High watermark", "Lag", "New offset", "Versions", "Records", ""];
const LONG_WORD = /\S{25}/;
const NUMBER = new Intl.NumberFormat("en");
const CLOCK = new Intl.DateTimeFormat("en-GB", {
  hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3,
});
const DAY = new Intl.DateTimeFormat("sv-SE", { dateStyle: "short" }); // 2030-12-31
const ZONE = new Intl.DateTimeFormat("en-US", { timeZoneName: "longOffset" }); // ends in GMT+01:00
export const LATEST_MS = 8.64e15; // of a Date

/** Return the element with this id. */
export function byId(id) {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`the page has no #${id}`);
  return element;
}

/** Escape control characters, and those that change the direction of the text after them. */
export function escapeControls(text) {
  return text.replace(UNSEEN, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Make an element; an attribute whose value is a function becomes a listener. */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else setAttribute(element, name, value);
  }
  for (const child of children) {
    if (child !== null) element.append(typeof child === "string" ? escapeControls(child) : child);
  }
  return element;
}

/** Set an attribute if it differs; null, undefined and false remove it. */
export function setAttribute(element, name, value) {
  if (value === null || value === undefined || value === false) {
    if (element.hasAttribute(name)) element.removeAttribute(name);
    return;
  }
  const text = value === true ? "" : String(value);
  if (element.getAttribute(name) !== text) element.setAttribute(name, text);
}

/** Set the text of an element; return true if it changed. */
export function setText(element, value) {
  const text = String(value);
  if (element.shownText === text) return false;
  element.shownText = text;
  element.textContent = escapeControls(text);
  return true;
}

/**
 * Make the children of an element match `items`. Children with a known key keep their element,
 * and with it the focus.
 *
 * items: [key, value] each; make(value, key) returns an element, update(element, value) fills it.
 */
export function syncChildren(parent, items, make, update) {
  parent.byKey ??= new Map();
  const known = parent.byKey;
  const wanted = new Set(items.map(([key]) => key));
  for (const [key, element] of known) {
    if (!wanted.has(key)) {
      element.remove();
      known.delete(key);
    }
  }
  let cursor = parent.firstElementChild;
  for (const [key, value] of items) {
    let element = known.get(key);
    if (element === undefined) {
      element = make(value, key);
      known.set(key, element);
    }
    update(element, value);
    if (element === cursor) cursor = cursor.nextElementSibling;
    else parent.insertBefore(element, cursor);
  }
}

/** Show a result or an error in the line with this id; return the line's `turn`, which counts its messages. */
export function showLine(id, text, bad = false) {
  const line = byId(id);
  setText(line, text);
  setAttribute(line, "class", bad ? "about refused" : "about");
  line.turn = (line.turn ?? 0) + 1;
  return line.turn;
}

/** Set the options of a list, [value, text] each. */
export function setOptions(id, items) {
  syncChildren(byId(id), items, (_, value) => h("option", { value }), setText);
}

/** Make a table for `fillTable`; numbers are right-aligned. */
export function makeTable([heads]) {
  const right = (n) => (n > 0 && NUMBERS.includes(heads[n]) ? "right" : null);
  const body = h("tbody");
  const head = h("tr", {}, ...heads.map((text, n) => h("th", { class: right(n), scope: "col" }, text)));
  return Object.assign(h("div", { class: "scroll" }, h("table", {}, h("thead", {}, head), body)), { body, right });
}

/**
 * Fill a table. A cell is a text or an element, which stays while its words do.
 *
 * The style sheet breaks only long words, so that one long name does not squeeze the other columns.
 * On a phone it replaces the columns by the cells' labels.
 */
export function fillTable(table, [heads, rows]) {
  const words = (button) => button?.ariaLabel ?? button?.textContent;
  syncChildren(table.body, rows.map((row, n) => [n, row]),
    (row) => h("tr", {}, ...row.map((_, n) => h("td", { class: table.right(n), "data-label": heads[n] || null }))),
    (line, row) => row.forEach((value, n) => {
      const cell = line.children[n];
      if (!(value instanceof Node)) setText(cell, value);
      else if (words(cell.firstElementChild) !== words(value)) Object.assign(cell, { shownText: null }).replaceChildren(value);
      setAttribute(cell, "data-long", LONG_WORD.test(cell.textContent));
    }));
}

/** Show a table in the element with this id; nothing without rows. */
export function showTable(id, heads, rows) {
  syncChildren(byId(id), rows.length === 0 ? [] : [["all", [heads, rows]]], makeTable, fillTable);
}

export function capitalize(text) {
  return text[0].toUpperCase() + text.slice(1);
}

/** Format a number; a dash for null. */
export function count(value) {
  return value === null || value === undefined ? "–" : NUMBER.format(value);
}

/** Format a number with its noun. */
export function formatCount(value, one, many = `${one}s`) {
  return `${count(value)} ${value === 1 ? one : many}`;
}

/** Format the time of day, with milliseconds. */
export function clock(timeMs) {
  return CLOCK.format(timeMs);
}

/** Format date, time and zone, as the command line accepts them; a dash for null. */
export function moment(timeMs) {
  if (timeMs === null || timeMs < 0) return "–";
  if (timeMs > LATEST_MS) return `${timeMs}ms`;
  return `${DAY.format(timeMs)} ${clock(timeMs)}${zoneAt(timeMs)}`;
}

/** Format the browser's offset from UTC at a time, such as +01:00. */
export function zoneAt(timeMs) {
  return ZONE.format(timeMs).split("GMT")[1] || "+00:00";
}

/** Format a duration. */
export function duration(ms) {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 120_000) return `${(ms / 1_000).toFixed(ms < 10_000 ? 1 : 0)} s`;
  return `${Math.round(ms / 60_000)} min`;
}

/** Format a rate in records per second. */
export function rate(perSecond) {
  if (perSecond <= 0) return "";
  return `${perSecond < 10 ? perSecond.toFixed(1) : count(Math.round(perSecond))}/s`;
}

/** Make a label; its tone sets the colour. */
export function pill(text, tone = "plain") {
  return h("span", { class: "pill", "data-tone": tone }, text);
}

/** Highlight an element for a moment, because it has changed. */
export function flash(element) {
  if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
  element.animate(
    [{ boxShadow: "0 0 0 3px var(--flash)" }, { boxShadow: "0 0 0 3px transparent" }],
    { duration: 1_500, easing: "ease-out" },
  );
}
