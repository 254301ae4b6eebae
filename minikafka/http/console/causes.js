// The likely causes of a failure, on the Cluster view.

import * as api from "./api.js";
import { byId, formatCount, h, setText, syncChildren } from "./dom.js";
import { errorText } from "./notices.js";

// No event announces a cause, so the page asks. The brokers stand still while the server writes a summary,
// so the pause grows with the time that a summary takes.
const PAUSE_MS_MIN = 3_000;
const PAUSE_MS_MAX = 30_000;
const PAUSE_RATIO = 40;

export class Causes {
  #changed;
  #next = 0;
  #lastMs = 0;

  /** changed() runs after the list was drawn, which can move the rows below it. */
  constructor(changed) {
    this.#changed = changed;
  }

  /** Ask again, unless the pause after the last answer still lasts. */
  async refresh() {
    const start = performance.now();
    if (start < this.#next || document.hidden) return;
    this.#next = Infinity;
    try {
      const { causes, doubts } = await api.get("v1/summary");
      this.#draw(causes, doubts.join("; ") || undefined);
    } catch (error) {
      // The status beside the title shows a lost connection.
      if (error.status !== 401 && error.name !== "NOT CONNECTED") this.#draw([], `the request failed: ${errorText(error)}`);
    }
    const end = performance.now();
    // One slow answer says little: the first one loads the server's modules.
    const usualMs = Math.min(this.#lastMs, end - start);
    this.#lastMs = end - start;
    this.#next = end + Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, PAUSE_RATIO * usualMs));
  }

  #draw(causes, doubt) {
    byId("causes").hidden = causes.length === 0 && doubt === undefined;
    setText(byId("causes-count"), causes.length > 0 ? `${formatCount(causes.length, "likely cause")} of a failure` : "The likely causes are unknown");
    syncChildren(byId("causes-list"), causes.map((text, index) => [index, text]), () => h("li"), setText);
    byId("causes-doubt").hidden = doubt === undefined;
    setText(byId("causes-doubt"), doubt === undefined ? "" : `Likely causes may be missing, because ${doubt}.`);
    this.#changed();
  }
}
