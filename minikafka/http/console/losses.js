// The banner above every view that lists the lost records and their causes.

import * as api from "./api.js";
import { byId, count, formatCount, h, setText, showTable } from "./dom.js";
import { errorText } from "./notices.js";
import { previewText } from "./record.js";
import { Refresher } from "./refresher.js";

const RECORDS_MAX = 100;
const CAUSES_MAX = 20;
// A retry or an abort can end a loss without an event.
const AGAIN_MS = 5_000;
const KINDS = ["loss", "hello", "topic_deleted"];

export class Losses {
  #refresher = new Refresher(() => this.#load(), (error) => this.#fail(error));
  #timer = 0;
  #shown = "";

  /** Ask again if one of these events, [kind, data] each, can change the losses. */
  add(events) {
    if (events.some(([kind]) => KINDS.includes(kind))) this.#refresher.refresh();
  }

  async #load() {
    const { losses, next_skip: more } = await api.get(`v1/losses?limit=${RECORDS_MAX}`);
    clearTimeout(this.#timer);
    if (losses.length > 0) this.#timer = setTimeout(() => this.#refresher.refresh(), AGAIN_MS);
    const texts = losses.map((loss) => loss.text);
    byId("losses").hidden = losses.length === 0;
    if (this.#shown === texts.join()) return;
    this.#shown = texts.join();
    const total = losses.reduce((sum, loss) => sum + loss.count, 0);
    setText(byId("losses-count"), `${formatCount(total, "acknowledged record")} ${total === 1 ? "is" : "are"} lost`);
    const hidden = texts.length > CAUSES_MAX ? [`${count(texts.length - CAUSES_MAX)} more; minikafka lost lists all`] : [];
    byId("losses-causes").replaceChildren(...[...texts.slice(0, CAUSES_MAX), ...hidden].map((text) => h("li", {}, text)));
    const rows = losses.flatMap((loss) => loss.records.map((record) =>
      [`${loss.topic}-${loss.partition}`, count(record.offset), previewText(record.key), previewText(record.value)]));
    showTable("losses-records", ["Partition", "Former offset", "Key", "Value"], rows);
    byId("losses-more").hidden = more === null;
  }

  #fail(error) {
    // The status beside the title shows a lost connection.
    if (error.status === 0 || error.status === 401) return;
    this.#shown = "";
    byId("losses").hidden = false;
    setText(byId("losses-count"), `The lost records are unknown: ${errorText(error)}`);
  }
}
