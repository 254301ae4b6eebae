// Only the tabs that were used last keep a stream of events.
//
// A browser opens at most six connections to a server for all its tabs, and each stream holds one.
// Without a free connection, an action would wait unsent. Closing the stream of every hidden tab
// would not help with several windows, and would put a gap in the History of a single tab.

export const LIVE_TABS_MAX = 3;

export class Tabs {
  #id = Math.random();
  #channel = new BroadcastChannel("minikafka.tabs");
  #newer = null; // the ids of the tabs that were used after this one; null until this one is seen
  #changed;

  /** changed() runs when this tab gains or loses its right to a stream. */
  constructor(changed) {
    this.#changed = changed;
    this.#channel.addEventListener("message", ({ data: { id, isOpen } }) => {
      this.#update(() => (isOpen ? this.#newer?.add(id) : this.#newer?.delete(id)));
    });
    for (const name of ["focus", "click", "keydown", "visibilitychange", "pageshow"]) addEventListener(name, () => this.#use());
    addEventListener("pagehide", () => this.#channel.postMessage({ id: this.#id, isOpen: false }));
    this.#use();
  }

  get mayListen() {
    return this.#newer !== null && this.#newer.size < LIVE_TABS_MAX;
  }

  #use() {
    if (document.hidden) return;
    this.#channel.postMessage({ id: this.#id, isOpen: true });
    this.#update(() => { this.#newer = new Set(); });
  }

  #update(change) {
    const before = this.mayListen;
    change();
    if (this.mayListen !== before) this.#changed();
  }
}
