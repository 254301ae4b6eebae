// Short messages at the bottom of the page, and actions that may fail.

import { byId, h } from "./dom.js";

const SHOWN_MS = 5_000;
const NOTICES_MAX = 4;

/** Show a message for some seconds. */
export function notice(text, tone = "plain") {
  const list = byId("notices");
  const said = h("p", { class: "notice", "data-tone": tone }, text);
  list.append(said);
  while (list.childElementCount > NOTICES_MAX) list.firstElementChild.remove();
  setTimeout(() => said.remove(), SHOWN_MS);
}

/** Return the text of an error, in which its name appears once. */
export function errorText(error) {
  return error.message.includes(error.name) ? error.message : `${error.name}: ${error.message}`;
}

/** Run a button's action. Show an error; show a success too if `tell` is true. */
export async function attempt(button, what, work, tell = false) {
  if (button.getAttribute("aria-busy") === "true") return undefined;
  button.setAttribute("aria-busy", "true");
  try {
    const done = await work();
    if (tell) notice(what);
    return done;
  } catch (error) {
    notice(`${what}: ${errorText(error)}`, "bad");
    return undefined;
  } finally {
    button.removeAttribute("aria-busy");
  }
}
