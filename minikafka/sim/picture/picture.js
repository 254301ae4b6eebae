// The picture of brokers over time, with its controls and lists; drawing.js draws it.
// The page of a simulated run and the console use it.

import { ENDS, LEFT, LOST, RIGHT, drawScene, sentence } from "./drawing.js";

const EVENTS_MAX = 2_000;
const LIVE_EVENTS_MAX = 200;
const [RECENT_S, LIVE_S_MIN] = [60, 10];
const SHORTEST_S = 0.001;
const [NOTES_MAX, SAVED_NOTES_MAX] = [12, 99];
const SAVED_WIDTH_MIN = 960; // a picture from a phone is read on other screens
const BY_NAME = new Intl.Collator("en", { numeric: true });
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
 * A step is {at, kind, broker, partition, start, end, other, epoch, isr, unclean, text, textOfAnother}: `at` is in
 * seconds, `partition` an index, and minikafka/sim/stories/cluster_recorder.py describes the rest.
 * The console also has the kinds "paused", and "ended" for a node whose cluster was replaced.
 *
 * prefix: of the ids of its parts.
 * top: the name of the first lane.
 * time(at, digits): returns the time as text.
 * period(from, to): returns the time between two moments as text, for the heading.
 * live: the picture follows the present, and shows the newest record.
 * changed(): runs after the user has changed the `choice`.
 */
export class Picture {
  #parts = {};
  #model = { steps: [], partitions: [], brokers: [], controllers: new Set(), gaps: [], periods: [] };
  #view = { from: 0, to: 1 };
  #following = true;
  #followedS = Infinity;
  #title = "run";
  #width = 0;

  constructor(root, { prefix = "", top = "clients", time = seconds, period = secondsBetween, live = false, changed = () => {} } = {}) {
    this.prefix = prefix;
    this.top = top;
    this.time = time;
    this.period = period;
    this.live = live;
    this.changed = changed;
    root.classList.add("picture");
    root.append(...this.#controls(), ...this.#sections());
    this.#listen();
    new ResizeObserver(() => {
      if (this.#parts.drawing.clientWidth !== this.#width) this.draw();
    }).observe(this.#parts.drawing);
  }

  /**
   * Show steps, oldest first.
   *
   * controllers: the set of the `brokers` that are dedicated controllers.
   * gaps: the unknown times, {from, to, dropped, text}. `dropped` is "roles" or "faults" if only events are missing.
   * periods: the times of lasting faults, {from, to, label, text, beganEarlier}. With `beganEarlier`, the true start is unknown.
   * record: [partition, offset]. `choice` also sets the period.
   * now: the end of the time.
   */
  show({ steps, partitions, brokers, controllers = new Set(), gaps = [], periods = [], record = null, choice = null, now = null, title = this.#title }) {
    this.#model = { steps, partitions, brokers, controllers, gaps, periods };
    this.#title = title;
    this.first = steps.length ? steps[0].at : 0;
    this.last = Math.max(this.first + SHORTEST_S, now ?? (steps.length ? steps[steps.length - 1].at : 1));
    const { partition, offset } = this.#parts;
    if (partitions.length !== partition.options.length) {
      const chosen = partition.value || 0;
      const options = partitions.map((text, index) => new Option(text, index));
      partition.replaceChildren(...options.sort((a, b) => BY_NAME.compare(a.text, b.text)));
      partition.value = chosen;
    }
    if (record !== null) [partition.value, offset.value] = record;
    if (choice !== null) this.#choose(choice);
    if (this.#following) this.#follow();
    this.draw();
    this.#list();
  }

  /** The index of the chosen partition. */
  get partition() {
    return Number(this.#parts.partition.value);
  }

  /** The partition, the offset and the period: [from, to], or the seconds to follow, or [] for the whole run. */
  get choice() {
    const followed = this.#followedS === Infinity ? [] : [this.#followedS];
    return { partition: this.partition, offset: this.#parts.offset.value, period: this.#following ? followed : [this.#view.from, this.#view.to] };
  }

  #choose({ partition, offset, period: [from = Infinity, to] }) {
    [this.#parts.partition.value, this.#parts.offset.value] = [partition, offset];
    this.#following = !(to > from);
    if (this.#following) this.#followedS = to === undefined ? Math.max(SHORTEST_S, from) : Infinity;
    else this.#view = { from, to: Math.max(to, from + SHORTEST_S) };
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
        this.#part("none", "p", { class: "advice" }, "No event matches."),
        this.#part("cut", "p", { class: "advice" }, "More events match. Add words to the search to see them.")),
    ];
  }

  #listen() {
    const { choice, partition, offset, search, drawing } = this.#parts;
    const on = (part, kind, work) => this.#parts[part].addEventListener(kind, work);
    partition.addEventListener("change", () => this.#drawChoice());
    offset.addEventListener("input", () => this.#drawChoice());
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
    this.#drawChoice();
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
    this.#drawChoice();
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

  #drawChoice() {
    this.changed();
    this.draw();
  }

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
    if (this.live && offset >= 0 && scene.way.length === 0) way.append(" was not seen recently by this page; Records has its history");
    this.#fill(story, this.#story(scene.way, scene.partition));
  }

  /** Return the argument of `drawScene`. */
  #scene(width, notesMax) {
    const { steps, partitions } = this.#model;
    const { partition, top, time, last } = this;
    const [view, offset] = [this.#view, this.#offset(partition)];
    const way = recordSteps(steps, partition, offset);
    const roles = partition in partitions ? `Leader and ISR of ${partitions[partition]}` : "Brokers";
    const subtitle = `${roles}${way.length > 0 ? `, and its record at offset ${offset}` : ""}, ${this.period(view.from, view.to)}`;
    return { ...this.#model, last, view, partition, way, title: this.#title, subtitle, top, time, width, notesMax };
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

  /** Tab stops once in each list, and the arrow keys move within it. */
  #item(step, index) {
    const made = h("li", { class: isBad(step) ? "bad" : "", tabindex: index === 0 ? 0 : -1 }, h("time", {}, this.time(step.at, 3)), sentence(step));
    made.addEventListener("click", () => {
      const half = Math.min(this.#view.to - this.#view.from, (this.last - this.first) / 10) / 2;
      this.#zoom(step.at - half, step.at + half);
    });
    made.addEventListener("keydown", (event) => {
      const next = { ArrowUp: made.previousElementSibling, ArrowDown: made.nextElementSibling }[event.key];
      if (event.key === "Enter") made.click();
      else if (next) event.preventDefault();
      next?.focus();
    });
    return made;
  }

  #list() {
    const words = this.#parts.search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const { steps, partitions } = this.#model;
    // The console lists all events elsewhere.
    const all = !this.live ? steps : words.length > 0 ? steps.toReversed() : [];
    const most = this.live ? LIVE_EVENTS_MAX : EVENTS_MAX;
    const found = [];
    for (const step of all) {
      if (found.length > most) break;
      if (step.kind === "ended" || (OWN.includes(step.kind) && !words.length)) continue;
      const text = `${step.kind === "isr" ? "ISR" : ""} ${sentence(step)} ${partitions[step.partition] ?? ""}`.toLowerCase();
      if (words.every((word) => text.includes(word))) found.push(step);
    }
    this.#parts.cut.hidden = found.splice(most).length === 0;
    this.#parts.none.hidden = found.length > 0 || words.length === 0;
    this.#fill(this.#parts.events, found);
  }

  /** A list that has not changed keeps its elements, and with them the focus. */
  #fill(list, steps) {
    const listed = steps.map((step) => `${step.at} ${sentence(step)}`).join("\n");
    if (listed === list.listed) return;
    list.listed = listed;
    list.replaceChildren(...steps.map((step, index) => this.#item(step, index)));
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
