// One record: its line, and all of it after a click.

import { get, topicPath } from "./api.js";
import { count, escapeControls, h, LATEST_MS, moment, pill, zoneAt } from "./dom.js";
import { openReset } from "./reset.js";

const SHORT = 300;
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]/; // data with one of these is binary
const UNSTABLE = { aborted: ["aborted", "bad"], open: ["open transaction", "warn"] };
const TIME_WIDTH = "12:00:03.120".length;
const STYLED_MAX = 100_000;
const TOKENS = /"(?:[^"\\]|\\.)*"|\[\s*]|{\s*}|[[\]{},:]|[^\s"[\]{},:]+/g;
export const TYPES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

/** Make the element of a record; `text` is marked in it. */
export function makeRecord(topic, record, text) {
  const { partition, offset, decoded_value: decoded } = record;
  const value = makePreview(record.value, decoded, text, "value");
  if (decoded !== null) value.prepend(pill(TYPES[decoded.type], decoded.error ? "bad" : "accent"));
  const header = record.headers.map((each) => findForm(each.value ?? "", null, text, `${each.key}=`)).find(({ at }) => at >= 0);
  if (header !== undefined) value.prepend(pill("header"), ...highlight(excerpt(header, 8, text.length + 12), text), " · ");
  if (record.transaction in UNSTABLE) value.prepend(pill(...UNSTABLE[record.transaction]));
  const details = h("details", { "data-partition-number": partition, "data-offset": offset },
    h("summary", { class: "record" },
      h("span", { class: "partition" }, String(partition)),
      h("span", { class: "offset" }, count(offset)),
      h("span", { class: "time" }, moment(record.timestamp_ms)),
      makePreview(record.key, record.decoded_key, text, "key"),
      value));
  details.addEventListener("toggle", () => {
    if (details.childElementCount === 1) details.append(makeDetails(topic, record, text), h("div", { class: "record-history" }));
    if (details.open) showHistory(details.lastElementChild, topic, record);
  });
  return details;
}

/** Fill an element with what has happened to a record so far. */
async function showHistory(element, topic, { partition, offset, timestamp_ms: timestampMs }) {
  const about = (text) => h("p", { class: "about" }, text);
  element.replaceChildren(about("History: loading…"));
  // The zone is that of the record's row, even if the browser's has changed since for daylight saving time.
  const zoneMs = timestampMs >= 0 && timestampMs <= LATEST_MS ? timestampMs : Date.now();
  const minutes = Math.round(-new Date(zoneMs).getTimezoneOffset());
  try {
    const { text } = await get(topicPath(topic, `/partitions/${partition}/history?offset=${offset}&utc_offset_minutes=${minutes}`));
    const steps = text.split("\n").flatMap((line) => [
      h("span", { class: "time" }, line.slice(0, TIME_WIDTH).trim()), h("span", {}, line.slice(TIME_WIDTH).trim())]);
    element.replaceChildren(about(`History, in UTC${zoneAt(zoneMs)}`), h("div", { class: "steps" }, ...steps));
  } catch (error) {
    element.replaceChildren(about(`History: unknown, because ${error.message}`));
  }
}

/** Return the usual text for a key or a value, and then any other in which the server's search looks. */
function formsOf(value, decoded) {
  if (decoded?.json) return [decoded.json];
  if (typeof value !== "string") {
    const bytes = Uint8Array.from(atob(value.base64), (char) => char.charCodeAt(0));
    return [`base64 ${value.base64}`, new TextDecoder().decode(bytes)];
  }
  if (CONTROL.test(value)) return [`base64 ${btoa(Array.from(new TextEncoder().encode(value), (byte) => String.fromCharCode(byte)).join(""))}`, value];
  if (!value.includes("\\u")) return [value];
  return [value, value.replace(/\\u([0-9a-f]{4})|\\./gi, (escape, code) => (code ? String.fromCharCode(parseInt(code, 16)) : escape))];
}

/** Return the first form that contains `wanted` with the place of the match, or else the usual form with -1. */
function findForm(value, decoded, wanted, prefix = "") {
  const forms = formsOf(value, decoded).map((form) => escapeControls(prefix + form));
  const places = forms.map((form) => (wanted === "" ? -1 : form.search(patternOf(wanted))));
  const index = Math.max(0, places.findIndex((at) => at >= 0));
  return { text: forms[index], at: places[index], isOtherForm: index > 0, usual: forms[0] };
}

/** Return the pattern for a text as it is typed or as JSON has it. As in the server's search, spaces around JSON's punctuation do not count. */
function patternOf(wanted) {
  const literal = (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
  const forms = [wanted, JSON.stringify(wanted).slice(1, -1)].map((form) =>
    escapeControls(form).split(/\s*([[\]{},:])\s*/).filter(Boolean).map(literal).join("\\s*"));
  return new RegExp(`(${forms.join("|")})`, "iu");
}

/** Return a part of a form that has its match within the first `room` characters. */
function excerpt({ text, at }, room, length = SHORT) {
  const start = at > room ? at - Math.floor(room * 0.6) : 0;
  const end = Math.max(0, at) + length;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}

/** Return the start of a key or a value. */
export function previewText(value) {
  return value === null ? "null" : excerpt(findForm(value, null, ""), 0) || "(empty)";
}

function makePreview(value, decoded, text, name) {
  // The search for null finds tombstones, so a missing key has another sign.
  if (value === null) return h("span", { class: `none ${name}` }, ...(name === "key" ? ["–"] : highlight("null", /^null$/i.test(text) ? text : "")));
  const room = name === "key" ? 8 : matchMedia("(max-width: 89rem)").matches ? 16 : 40;
  return h("span", { class: `mono ${name}` }, ...highlight(excerpt(findForm(value, decoded, text), room) || "(empty)", text));
}

/** Make the element with the key, the value and the headers of a record. */
export function makeDetails(topic, record, text = "") {
  const part = (name, value, decoded) => {
    // A null has no box, so that it differs from the text "null".
    if (value === null) return h("p", { class: "about" }, name === "Value" ? "Value: null, so this record is a tombstone" : `${name}: none`);
    const schema = decoded ? ` · ${TYPES[decoded.type]}, schema ${decoded.schema_id}` : "";
    const box = (form) => h("pre", {}, ...highlight(indentJson(form), text));
    const found = findForm(value, decoded, text);
    return h("div", {},
      h("p", { class: "about" }, `${name}${schema}${decoded?.error ? `: ${decoded.error}` : ""}`),
      box(found.usual),
      ...(found.isOtherForm ? [h("p", { class: "about" }, "As text"), box(found.text)] : []));
  };
  const click = () => openReset({ topic, partition: record.partition, offset: record.offset });
  return h("div", { class: "whole" },
    part("Value", record.value, record.decoded_value),
    h("div", { class: "side" },
      part("Key", record.key, record.decoded_key),
      ...record.headers.map((header) => part(`Header ${header.key}`, header.value)),
      h("button", { type: "button", click }, "Reset a group to this record…")));
}

/** Return the parts of a text, with the names of JSON dimmed and `wanted` marked. */
export function highlight(text, wanted = "") {
  if (text.length > STYLED_MAX) return [text];
  const pieces = wanted === "" ? [text] : text.split(patternOf(wanted));
  return pieces.flatMap((piece, n) => (n % 2 ? h("mark", {}, piece)
    : piece.split(/("[\w.-]+":)/).map((part, m) => (m % 2 ? h("span", { class: "field-name" }, part) : part))));
}

/** Indent JSON. It keeps the digits of each number, which JSON.parse would round. */
export function indentJson(text) {
  if (text.length > STYLED_MAX || !/^\s*[[{]/.test(text)) return text;
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, 30))}`;
  return text.match(TOKENS).map((token) => {
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if ("{[,".includes(token) && token.length === 1) return token + line();
    return token === "}" || token === "]" ? line() + token : token === ":" ? ": " : token;
  }).join("");
}
