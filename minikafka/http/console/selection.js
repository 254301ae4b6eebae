// The selection, which only the URL holds: #view/part/part. Controls write it, and views read it.

import { byId, setAttribute, setOptions } from "./dom.js";

/** Return the view in the URL, and the parts after it. */
export function selection() {
  const [view, ...parts] = location.hash.slice(1).split("/").map(decodeUrlPart);
  return { view, parts };
}

/** Decode a part of a URL. One that was typed with a bare % stays as it is. */
export function decodeUrlPart(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function linkTo(view, ...parts) {
  return `#${[view, ...parts].map(encodeURIComponent).join("/")}`;
}

export function select(view, ...parts) {
  location.hash = linkTo(view, ...parts);
}

/** Select without a new entry in the browser's history. */
export function selectInPlace(view, ...parts) {
  location.replace(linkTo(view, ...parts));
}

/** Show `value` in a list of [value, text]. If the list lacks it, a browser would show another. */
export function showChoice(id, items, value, text = value) {
  const isMissing = !items.some(([known]) => String(known) === String(value));
  setOptions(id, isMissing && value !== "" ? [[value, `${text} (not available)`], ...items] : items);
  for (const option of byId(id).options) setAttribute(option, "disabled", isMissing && option.value === String(value));
  if (byId(id).value !== String(value)) byId(id).value = value;
}

/** Return the names of the topics, those that start with _ last. */
export function topicChoices(model) {
  return model.topicNames().sort((a, b) => a.startsWith("_") - b.startsWith("_"));
}

/**
 * Return the topic in the URL, and show it in the list with this id. If the URL names no topic,
 * put the first one there. `problem` says why there is nothing to show, and is otherwise null.
 */
export function selectedTopic(model, id) {
  const names = topicChoices(model);
  const { view, parts } = selection();
  const topic = parts[0] || names[0] || "";
  if (!parts[0] && topic !== "") selectInPlace(view, topic);
  showChoice(id, names.map((name) => [name, name]), topic);
  if (names.includes(topic)) return { topic, problem: null, bad: false };
  if (model.whyTopicsAreUnknown) return { topic, problem: model.whyTopicsAreUnknown, bad: false };
  if (topic === "") return { topic, problem: "There are no topics yet.", bad: false };
  return { topic, problem: `There is no topic ${topic}.`, bad: true };
}
