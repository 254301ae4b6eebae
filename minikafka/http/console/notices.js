// Short messages at the bottom of the page.

import { byId, h } from "./dom.js";

const SHOWN_MS = 5_000;
const ERROR_SHOWN_MS = 12_000;
const NOTICES_MAX = 4;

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
  return error.name === "Error" || error.message.includes(error.name) ? error.message : `${error.name}: ${error.message}`;
}
