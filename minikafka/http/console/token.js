// The token, from the URL or from a dialog. The stream of events finds out whether the server accepts it.

import * as api from "./api.js";
import { byId, showLine } from "./dom.js";
import { decodeUrlPart } from "./selection.js";

const REFUSED = "The server refused the token. Enter it exactly, without quotes. A generated token may have changed when the cluster started again.";
const dialog = byId("token-dialog");

/** Accept a token from the URL, now and later, and from the dialog; reconnect() then tries it. */
export function startToken(reconnect) {
  const useToken = (token) => {
    api.setToken(token);
    dialog.close("token");
    reconnect();
  };
  // Browsers do not send the part after #. Remove it all the same, so that a copied URL has no token.
  const takeFromUrl = (previousUrl) => {
    const [, view, token] = /^(.*?)#token=(.*)$/.exec(location.hash) ?? [];
    if (token === undefined) return;
    history.replaceState(null, "", view || previousUrl);
    useToken(decodeUrlPart(token));
  };
  takeFromUrl(location.pathname);
  addEventListener("hashchange", ({ oldURL }) => takeFromUrl(oldURL));
  dialog.querySelector("form").addEventListener("submit", (event) => {
    event.preventDefault();
    useToken(byId("token").value);
  });
  // The page can show nothing without a token, so it asks again after Escape.
  dialog.addEventListener("close", () => dialog.returnValue === "" && !dialog.open && reconnect());
}

/** Ask for a token, because the server has refused a request. */
export function askForToken() {
  if (dialog.open) return;
  byId("token").value = "";
  showLine("token-refused", api.hasToken() ? REFUSED : "", true);
  dialog.returnValue = "";
  dialog.showModal();
}
