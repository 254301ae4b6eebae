// Short messages at the bottom of the page.

import { byId, h } from "./dom.js";

const SHOWN_MS = 5_000;
const ERROR_SHOWN_MS = 12_000;
const NOTICES_MAX = 4;
// The server's advice names the fields and routes of the API, and the page has controls for them.
const CONTROLS = [
  [/add native_json/, "select “Native JSON”"],
  [/leave out native_json/, "clear “Native JSON”"],
  [/set acks to 1 or -1/, "choose “the leader” under “Wait for”"],
  [/; GET \/v1\/\w+ lists [\w ]+$/, ""],
];

/** Show a message for some seconds, or until the caller removes it if it `stays`; return its element. */
export function notice(text, tone = "plain", stays = false) {
  const list = byId("notices");
  const said = h("p", { class: "notice", "data-tone": tone }, text);
  list.append(said);
  while (list.childElementCount > NOTICES_MAX) list.firstElementChild.remove();
  if (!stays) setTimeout(() => said.remove(), tone === "bad" ? ERROR_SHOWN_MS : SHOWN_MS);
  return said;
}

/** Return the text of an error, with Kafka's name for it once. */
export function errorText(error) {
  const message = CONTROLS.reduce((text, [words, control]) => text.replace(words, control), error.message);
  return error.name === "Error" || message.includes(error.name) ? message : `${error.name}: ${message}`;
}
