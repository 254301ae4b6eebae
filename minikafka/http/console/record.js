// One record: its line, and all of it after a click.

import { get, topicPath } from "./api.js";
import { count, h, moment, pill } from "./dom.js";
import { openReset } from "./reset.js";

const SHORT = 300;
const TIME_WIDTH = "12:00:03.120".length;
const STYLED_MAX = 100_000;
const TOKENS = /"(?:[^"\\]|\\.)*"|\[\s*]|{\s*}|[[\]{},:]|[^\s"[\]{},:]+/g;
export const TYPES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

/** Make the element of a record; `text` is marked in it. */
export function makeRecord(topic, record, text) {
  const { partition, offset, decoded_value: decoded } = record;
  const value = makePreview(record.value, decoded, text, "value");
  if (decoded !== null) value.prepend(pill(TYPES[decoded.type], decoded.error ? "bad" : "accent"));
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
async function showHistory(element, topic, { partition, offset }) {
  const about = (text) => h("p", { class: "about" }, text);
  element.replaceChildren(about("History: loading…"));
  try {
    const { text } = await get(topicPath(topic, `/partitions/${partition}/history?offset=${offset}`));
    const steps = text.split("\n").flatMap((line) => [
      h("span", { class: "time" }, line.slice(0, TIME_WIDTH).trim()), h("span", {}, line.slice(TIME_WIDTH).trim())]);
    element.replaceChildren(about("History, in the cluster's time zone"), h("div", { class: "steps" }, ...steps));
  } catch (error) {
    element.replaceChildren(about(`History: unknown, because ${error.message}`));
  }
}

function plainText(value, decoded) {
  return decoded?.json ?? (typeof value === "string" ? value : `base64 ${value.base64}`);
}

/** Return the start of a key or a value. */
export function previewText(value) {
  return value === null ? "null" : plainText(value).slice(0, SHORT) || "(empty)";
}

function makePreview(value, decoded, text, name) {
  // The search for null finds tombstones, so a missing key has another sign.
  if (value === null) return h("span", { class: `none ${name}` }, name === "key" ? "–" : "null");
  const all = plainText(value, decoded);
  const at = all.toLowerCase().indexOf(text.toLowerCase());
  const shown = at > 40 ? `…${all.slice(at - 25, at + SHORT)}` : all.slice(0, SHORT);
  return h("span", { class: `mono ${name}` }, ...highlight(shown || "(empty)", text));
}

/** Make the element with the key, the value and the headers of a record. */
export function makeDetails(topic, record, text = "") {
  const part = (name, value, decoded) => {
    // A null has no box, so that it differs from the text "null".
    if (value === null) return h("p", { class: "about" }, name === "Value" ? "Value: null, so this record is a tombstone" : `${name}: none`);
    const schema = decoded ? ` · ${TYPES[decoded.type]}, schema ${decoded.schema_id}` : "";
    return h("div", {},
      h("p", { class: "about" }, `${name}${schema}${decoded?.error ? `: ${decoded.error}` : ""}`),
      h("pre", {}, ...highlight(indentJson(plainText(value, decoded)), text)));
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
  const pattern = new RegExp(`(${wanted.replace(/[^\w\s]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`)})`, "i");
  const pieces = wanted === "" ? [text] : text.split(pattern);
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
