// The picture of brokers over time, with its controls and lists; drawing.js draws it.
// The page of a simulated run and the console use it.

import { ENDS, LEFT, LOST, RIGHT, drawScene, sentence } from "./drawing.js";

const EVENTS_MAX = 2_000;
const LIVE_EVENTS_MAX = 200;
const [RECENT_S, LIVE_S_MIN] = [60, 10];
const SHORTEST_S = 0.001;
const [NOTES_MAX, SAVED_NOTES_MAX] = [12, 99];
const SAVED_WIDTH_MIN = 960; // a picture from a phone is read on other screens
const OWN = ["stored", "copied", "committed", "acknowledged", "delivered", "truncated", "missing"];

function h(tag, attributes = {}, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

function isBad(step) {
  return ENDS.includes(step.kind) || LOST.includes(step.kind) || step.unclean || step.kind === "fault";
}

function secondsBetween(from, to) {
  return `from ${seconds(from, 3)} to ${seconds(to, 3)} of virtual time`;
}

function seconds(at, digits) {
  return `${digits === undefined ? +at.toFixed(6) : at.toFixed(digits)} s`;
}

/**
 * The picture, in an element of the page.
 *
 * A step is {at, kind, broker, partition, start, end, other, epoch, isr, unclean, text}: `at` is in
 * seconds, `partition` an index, and minikafka/sim/stories/cluster_recorder.py describes the rest.
 * The console also has the kind "paused".
 *
 * prefix: of the ids of its parts.
 * top: the name of the first lane.
 * time(at, digits): returns the time as text.
 * period(from, to): returns the time between two moments as text, for the heading.
 * live: the picture follows the present, and shows the newest record.
 */
export class Picture {
  #parts = {};
  #model = { steps: [], partitions: [], brokers: [], gaps: [] };
  #view = { from: 0, to: 1 };
  #following = true;
  #followedS = Infinity;
  #title = "run";
  #width = 0;
  #listed = "";

  constructor(root, { prefix = "", top = "clients", time = seconds, period = secondsBetween, live = false } = {}) {
    this.prefix = prefix;
    this.top = top;
    this.time = time;
    this.period = period;
    this.live = live;
    root.classList.add("picture");
    root.append(...this.#controls(), ...this.#sections());
    this.#listen();
    new ResizeObserver(() => {
      if (this.#parts.drawing.clientWidth !== this.#width) this.draw();
    }).observe(this.#parts.drawing);
  }

  /** Show steps, oldest first. `record` is [partition, offset], `now` the end of the time, and `gaps` the unknown times, {from, to}. */
  show({ steps, partitions, brokers, gaps = [], record = null, now = null, title = this.#title }) {
    this.#model = { steps, partitions, brokers, gaps };
    this.#title = title;
    this.first = steps.length ? steps[0].at : 0;
    this.last = Math.max(this.first + SHORTEST_S, now ?? (steps.length ? steps[steps.length - 1].at : 1));
    const { partition, offset } = this.#parts;
    for (const text of partitions.slice(partition.options.length)) partition.append(new Option(text, partition.options.length));
    if (record !== null) [partition.value, offset.value] = record;
    if (this.#following) this.#follow();
    this.draw();
    this.#list();
  }

  /** The index of the chosen partition. */
  get partition() {
    return Number(this.#parts.partition.value);
  }

  set partition(index) {
    this.#parts.partition.value = index;
  }

  // --- elements --------------------------------------------------------------------------------

  #part(name, tag, attributes = {}, ...children) {
    this.#parts[name] = h(tag, { id: this.prefix + name, ...attributes }, ...children);
    return this.#parts[name];
  }

  #zoomer(name, text, label) {
    return this.#part(name, "button", { type: "button", "aria-label": label, "data-repeat": "" }, text);
  }

  #button(name, text) {
    return this.#part(name, "button", { type: "button" }, text);
  }

  #controls() {
    const newest = this.live ? { placeholder: "newest" } : {};
    return [this.#part("choice", "form", {},
      h("label", {}, "Partition ", this.#part("partition", "select")),
      h("label", {}, "Record at offset ", this.#part("offset", "input", { type: "number", min: 0, step: 1, ...newest })),
      h("span", {}, this.#zoomer("in", "+", "Zoom in"), this.#zoomer("out", "−", "Zoom out"),
        this.#button("all", "Whole run"), ...(this.live ? [this.#button("recent", "Last minute")] : [])),
      h("span", {}, this.#button("svg", "Save SVG"), this.#button("png", "Save PNG")),
    )];
  }

  #sections() {
    return [
      this.#part("drawing", "div"),
      h("p", { class: "advice" }, "Scroll over the lanes to zoom, and drag to move."),
      h("section", {}, this.#part("way", "h3"), this.#part("story", "ol")),
      h("section", {}, h("h3", {}, "Events"),
        h("label", {}, "Search ", this.#part("search", "input", { type: "search", placeholder: "killed, ISR, broker 2" })),
        this.#part("events", "ol"),
        this.#part("none", "p", { class: "advice" }, "No event matches.")),
    ];
  }

  #listen() {
    const { choice, partition, offset, search, drawing } = this.#parts;
    const on = (part, kind, work) => this.#parts[part].addEventListener(kind, work);
    partition.addEventListener("change", () => this.draw());
    offset.addEventListener("input", () => this.draw());
    search.addEventListener("input", () => this.#list());
    choice.addEventListener("submit", (event) => event.preventDefault());
    on("in", "click", () => this.#zoomButton(0.5));
    on("out", "click", () => this.#zoomButton(2));
    on("all", "click", () => this.#followLast(Infinity));
    if (this.live) on("recent", "click", () => this.#followLast(RECENT_S));
    on("svg", "click", () => this.#save(this.#source(), "svg"));
    on("png", "click", () => this.#savePng());
    drawing.addEventListener("wheel", (event) => {
      const { left, top, bottom } = drawing.querySelector(".lane-names").getBoundingClientRect();
      if (event.clientY < top || event.clientY > bottom) return;
      event.preventDefault();
      this.#zoomBy(event.deltaY > 0 ? 1.25 : 0.8, this.#view.from + (event.clientX - left - LEFT) * this.#perPixel());
    }, { passive: false });
    drawing.addEventListener("pointermove", (event) => {
      const by = event.movementX * this.#perPixel();
      if (event.buttons & 1 && by !== 0) this.#zoom(this.#view.from - by, this.#view.to - by);
    });
  }

  // --- the time that is shown --------------------------------------------------------------------

  #followLast(seconds) {
    [this.#following, this.#followedS] = [true, seconds];
    this.#follow();
    this.draw();
  }

  #follow() {
    // A page that was just opened has seen only a few seconds.
    const from = Math.min(Math.max(this.first, this.last - this.#followedS), this.last - Math.min(this.#followedS, LIVE_S_MIN));
    this.#view = { from: this.live ? from : this.first, to: this.last };
  }

  #zoom(from, to) {
    const first = this.live ? Math.min(this.first, this.last - LIVE_S_MIN) : this.first;
    const span = Math.min(this.last - first, Math.max(SHORTEST_S, to - from));
    const start = Math.min(Math.max(first, from), this.last - span);
    this.#following = false;
    this.#view = { from: start, to: start + span };
    this.draw();
  }

  #zoomButton(factor) {
    if (!this.live || !this.#following) return this.#zoomBy(factor);
    const span = (this.#view.to - this.#view.from) * factor;
    this.#followLast(factor > 1 && span >= this.last - this.first ? Infinity : Math.max(SHORTEST_S, span));
  }

  #zoomBy(factor, at = (this.#view.from + this.#view.to) / 2) {
    this.#zoom(at - (at - this.#view.from) * factor, at + (this.#view.to - at) * factor);
  }

  #perPixel() {
    return (this.#view.to - this.#view.from) / (this.#width - LEFT - RIGHT);
  }

  // --- the drawing -------------------------------------------------------------------------------

  /** Draw everything again, if the picture is visible. */
  draw() {
    const { drawing, way, story, all, recent } = this.#parts;
    if (!drawing.clientWidth) return;
    this.#width = drawing.clientWidth;
    const scene = this.#scene(this.#width, NOTES_MAX);
    drawing.replaceChildren(drawScene(scene));
    all.setAttribute("aria-pressed", String(this.#following && this.#followedS === Infinity));
    recent?.setAttribute("aria-pressed", String(this.#following && this.#followedS === RECENT_S));
    const [place, offset] = [this.#model.partitions[scene.partition] ?? "The cluster", this.#offset(scene.partition)];
    way.textContent = offset < 0 ? `${place} has no record ${this.live ? "from after this page was opened" : "yet"}` : `The record ${place}@${offset}`;
    story.replaceChildren(...this.#story(scene.way, scene.partition).map((step) => this.#item(step)));
  }

  /** Return the argument of `drawScene`. */
  #scene(width, notesMax) {
    const { steps, brokers, partitions, gaps } = this.#model;
    const { partition, top, time, last } = this;
    const [view, offset] = [this.#view, this.#offset(partition)];
    const way = recordSteps(steps, partition, offset);
    const roles = partition in partitions ? `Leader and ISR of ${partitions[partition]}` : "Brokers";
    const subtitle = `${roles}${way.length > 0 ? `, and its record at offset ${offset}` : ""}, ${this.period(view.from, view.to)}`;
    return { steps, brokers, gaps, last, view, partition, way, title: this.#title, subtitle, top, time, width, notesMax };
  }

  /** Return the chosen offset; without one, the newest that is replicated, or -1. */
  #offset(partition) {
    const given = this.#parts.offset.value;
    if (given !== "") return Number(given);
    const last = this.#model.steps.findLast((step) => step.partition === partition && step.kind === "committed");
    return last === undefined ? -1 : last.end - 1;
  }

  // --- lists -------------------------------------------------------------------------------------

  /** Return a record's steps with what happened to its brokers meanwhile. */
  #story(found, partition) {
    if (!found.length) return [];
    const [from, to] = [found[0].at, found[found.length - 1].at];
    const between = this.#model.steps.filter((step) => step.at >= from && step.at <= to
      && (ENDS.includes(step.kind) || step.kind === "restarted" || (step.kind === "elected" && step.partition === partition)));
    return [...found, ...between].sort((a, b) => a.at - b.at);
  }

  #item(step) {
    const made = h("li", { class: isBad(step) ? "bad" : "" }, h("time", {}, this.time(step.at, 3)), sentence(step));
    made.addEventListener("click", () => {
      const half = Math.min(this.#view.to - this.#view.from, (this.last - this.first) / 10) / 2;
      this.#zoom(step.at - half, step.at + half);
    });
    return made;
  }

  #list() {
    const words = this.#parts.search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const { steps, partitions } = this.#model;
    // The console lists all events elsewhere.
    const all = !this.live ? steps : words.length > 0 ? steps.toReversed() : [];
    const found = [];
    for (const step of all) {
      if (found.length >= (this.live ? LIVE_EVENTS_MAX : EVENTS_MAX)) break;
      if (OWN.includes(step.kind) && !words.length) continue;
      const text = `${step.kind === "isr" ? "ISR" : ""} ${sentence(step)} ${partitions[step.partition] ?? ""}`.toLowerCase();
      if (words.every((word) => text.includes(word))) found.push(step);
    }
    this.#parts.none.hidden = found.length > 0 || words.length === 0;
    const listed = found.map((step) => `${step.at} ${step.text}`).join("\n");
    if (listed === this.#listed) return;
    this.#listed = listed;
    this.#parts.events.replaceChildren(...found.map((step) => this.#item(step)));
  }

  // --- files -------------------------------------------------------------------------------------

  /** Return the drawing as a URL; outside of the page, its colours cannot be variables. */
  #source() {
    const svg = drawScene(this.#scene(Math.max(SAVED_WIDTH_MIN, this.#width), SAVED_NOTES_MAX));
    this.#parts.drawing.append(svg);
    const colours = ["fill", "stroke"].flatMap((name) => [...svg.querySelectorAll(`[${name}]`)].map((each) => [each, name, getComputedStyle(each)[name]]));
    svg.remove();
    for (const [each, name, colour] of colours) each.setAttribute(name, colour);
    return `data:image/svg+xml;charset=utf-8,${encodeURIComponent(new XMLSerializer().serializeToString(svg))}`;
  }

  #save(url, type) {
    const name = this.#title.replace(/[^\w-]+/g, "-").slice(0, 60) || "run";
    h("a", { href: url, download: `${name}.${type}` }).click();
  }

  #savePng() {
    const image = new Image();
    image.addEventListener("load", () => {
      const canvas = Object.assign(document.createElement("canvas"), { width: 2 * image.width, height: 2 * image.height });
      canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
      this.#save(canvas.toDataURL("image/png"), "png");
    });
    image.src = this.#source();
  }
}

/** Return the steps of the record that got the offset first, and of one that replaced it. */
function recordSteps(steps, partition, offset) {
  const found = steps.filter((step) => step.partition === partition && OWN.includes(step.kind) && step.start <= offset && offset < step.end);
  const original = found.find((step) => step.kind === "stored");
  const next = found.find((step) => step.kind === "stored" && step.epoch !== original.epoch);
  const isAnother = (step) => next !== undefined && step.at >= next.at && step.epoch !== original.epoch && !LOST.includes(step.kind);
  return found.map((step) => ({ ...step, another: isAnother(step) }));
}
