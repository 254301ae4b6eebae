// Draws brokers over time: a lane for each, for one partition at a time, and the way of one record.
// The page of a simulated run and the console use it.

const SVG = "http://www.w3.org/2000/svg";
const [LEFT, RIGHT, TOP, LANE, WIDTH_MIN] = [84, 12, 8, 50, 480];
const EVENTS_MAX = 2_000;
const LIVE_EVENTS_MAX = 200;
const [LIVE_S, LIVE_S_MIN] = [60, 10];
const SHORTEST_S = 0.001;
// The fills and strokes are variables of picture.css.
const COLOURS = Object.fromEntries(
  ["leader", "isr", "down", "bad", "way", "dim", "line", "back", "text"].map((name) => [name, `var(--picture-${name})`]),
);
const OWN = ["stored", "copied", "committed", "acknowledged", "delivered", "truncated", "missing"];
const LOST = ["truncated", "missing"];
const ENDS = ["killed", "power", "halted", "unstarted"];

function h(tag, attributes = {}, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

function element(tag, attributes, text) {
  const made = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  if (text !== undefined) made.textContent = text;
  return made;
}

function withTitle(made, text) {
  made.append(element("title", {}, text));
  return made;
}

/** Return the words for a step; in a record's story, another record may have got its offset. */
function sentence(step) {
  return step.another ? step.text.replace(/\bit\b/, "another record") : step.text;
}

function isBad(step) {
  return ENDS.includes(step.kind) || LOST.includes(step.kind) || step.unclean || step.kind === "fault";
}

const isWithin = (at, { from, to }) => at >= from && at <= to;

function seconds(at, digits) {
  return `${digits === undefined ? +at.toFixed(6) : at.toFixed(digits)} s`;
}

/**
 * The picture, in an element of the page.
 *
 * A step is {at, kind, broker, partition, start, end, other, epoch, isr, unclean, text}: `at` is in
 * seconds, `partition` an index, and minikafka/sim/stories/cluster_recorder.py describes the rest.
 *
 * prefix: of the ids of its parts.
 * top: the name of the first lane.
 * time(at, digits): returns the time as text.
 * live: the picture follows the present, and shows the newest record.
 */
export class Picture {
  #parts = {};
  #model = { steps: [], partitions: [], brokers: [] };
  #view = { from: 0, to: 1 };
  #following = true;
  #followedS = LIVE_S;
  #title = "run";
  #width = 0;
  #listed = "";

  constructor(root, { prefix = "", top = "clients", time = seconds, live = false } = {}) {
    this.prefix = prefix;
    this.top = top;
    this.time = time;
    this.live = live;
    root.classList.add("picture");
    root.append(...this.#controls(), ...this.#sections());
    this.#listen();
    new ResizeObserver(() => {
      if (this.#parts.drawing.clientWidth !== this.#width) this.draw();
    }).observe(this.#parts.drawing);
  }

  /** Show steps, oldest first; `record` is [partition, offset], and `now` the end of the time. */
  show({ steps, partitions, brokers, record = null, now = null, title = this.#title }) {
    this.#model = { steps, partitions, brokers };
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

  #button(name, text, label = text) {
    return this.#part(name, "button", { type: "button", "aria-label": label }, text);
  }

  #controls() {
    const newest = this.live ? { placeholder: "newest" } : {};
    return [this.#part("choice", "form", {},
      h("label", {}, "Partition ", this.#part("partition", "select")),
      h("label", {}, "Record at offset ", this.#part("offset", "input", { type: "number", min: 0, step: 1, ...newest })),
      h("label", {}, "Search ", this.#part("search", "input", { type: "search", placeholder: "killed, ISR, broker 2" })),
      h("span", {}, this.#button("in", "+", "Zoom in"), this.#button("out", "−", "Zoom out"),
        this.#button("all", this.live ? "Follow" : "Whole run")),
      h("span", {}, this.#button("svg", "Save SVG"), this.#button("png", "Save PNG")),
    )];
  }

  #sections() {
    const key = (name, text) => h("span", {}, h("i", { class: name }), ` ${text}`);
    const sign = (name, text) => h("span", {}, h("b", { class: name }, text[0]), ` ${text.slice(2)}`);
    return [
      this.#part("drawing", "div"),
      h("p", { class: "legend" }, key("leader", "leader"), key("isr", "in sync"), key("down", "down"),
        sign("way", "● has the record"), sign("bad", "✕ lost it"), sign("bad", "▼ fault"), h("span", {}, "Scroll to zoom, drag to move.")),
      h("section", {}, this.#part("way", "h3"), this.#part("story", "ol")),
      this.#part("found", "section", {}, h("h3", {}, "Events"), this.#part("events", "ol")),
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
    on("all", "click", () => {
      [this.#following, this.#followedS] = [true, LIVE_S];
      this.#follow();
      this.draw();
    });
    on("svg", "click", () => this.#save(this.#source(), "svg"));
    on("png", "click", () => this.#savePng());
    drawing.addEventListener("wheel", (event) => {
      event.preventDefault();
      const left = drawing.getBoundingClientRect().left + LEFT;
      this.#zoomBy(event.deltaY > 0 ? 1.25 : 0.8, this.#view.from + (event.clientX - left) * this.#perPixel());
    }, { passive: false });
    drawing.addEventListener("pointermove", (event) => {
      const by = event.movementX * this.#perPixel();
      if (event.buttons & 1) this.#zoom(this.#view.from - by, this.#view.to - by);
    });
  }

  // --- the time that is shown --------------------------------------------------------------------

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
    this.#followedS = Math.max(SHORTEST_S, Math.min(this.last - this.first, (this.#view.to - this.#view.from) * factor));
    this.#follow();
    this.draw();
  }

  #zoomBy(factor, at = (this.#view.from + this.#view.to) / 2) {
    this.#zoom(at - (at - this.#view.from) * factor, at + (this.#view.to - at) * factor);
  }

  #perPixel() {
    return (this.#view.to - this.#view.from) / (this.#width - LEFT - RIGHT);
  }

  // --- the drawing -------------------------------------------------------------------------------

  #x(at) {
    return Math.round(10 * (LEFT + (at - this.#view.from) / this.#perPixel())) / 10;
  }

  #y(broker) {
    return TOP + LANE * (broker < 0 ? 0 : 1 + this.#model.brokers.indexOf(broker));
  }

  #bar(from, to, broker, top, tall, fill, about) {
    const [left, right] = [Math.max(LEFT, this.#x(from)), Math.min(this.#width - RIGHT, this.#x(to))];
    if (right <= left) return [];
    const place = { x: left, y: this.#y(broker) + top, width: Math.max(1, right - left), height: tall };
    return [withTitle(element("rect", { ...place, fill }), about)];
  }

  #down() {
    const drawn = [], since = new Map();
    const bar = (ended, until) => drawn.push(...this.#bar(ended.at, until, ended.broker, 4, LANE - 8, COLOURS.down, sentence(ended)));
    for (const step of this.#model.steps) {
      if (ENDS.includes(step.kind) && !since.has(step.broker)) since.set(step.broker, step);
      if (step.kind !== "restarted" || !since.has(step.broker)) continue;
      bar(since.get(step.broker), step.at);
      since.delete(step.broker);
    }
    for (const ended of since.values()) bar(ended, this.last);
    return drawn;
  }

  #roles(partition) {
    const changes = this.#model.steps.filter((step) => step.partition === partition && (step.kind === "elected" || step.kind === "isr"));
    return changes.flatMap((step, index) => {
      const until = changes[index + 1]?.at ?? this.last;
      const inSync = `in sync: ${step.isr.join(", ")}`;
      const drawn = step.isr.flatMap((broker) => this.#bar(step.at, until, broker, 29, 8, COLOURS.isr, inSync));
      const colour = step.unclean ? COLOURS.bad : COLOURS.leader;
      return step.broker < 0 ? drawn : [...drawn, ...this.#bar(step.at, until, step.broker, 17, 10, colour, sentence(step))];
    });
  }

  #faults() {
    return this.#model.steps.filter((step) => step.kind === "fault" && isWithin(step.at, this.#view)).map((step) => {
      const d = `M${this.#x(step.at) - 4} ${this.#y(step.broker) + 6}h8l-4 8z`;
      return withTitle(element("path", { d, fill: COLOURS.bad }), step.text);
    });
  }

  #way(found) {
    const drawn = [], seen = new Map();
    const line = (from, to, dashes) => drawn.push(element("path", {
      d: `M${this.#x(from.at)} ${from.y}L${this.#x(to.at)} ${to.y}`, stroke: COLOURS.way, "stroke-width": 1.5, fill: "none", "stroke-dasharray": dashes,
    }));
    for (const step of found) {
      const point = { at: step.at, y: this.#y(step.broker) + 22 };
      if (step.kind === "copied" && seen.has(step.other)) line(seen.get(step.other), point, "none");
      if (step.kind === "acknowledged" || step.kind === "delivered") line(point, { at: step.at, y: TOP + 22 }, step.kind === "delivered" ? "3 3" : "none");
      if (step.kind === "stored" || step.kind === "copied") seen.set(step.broker, point);
      if (isWithin(step.at, this.#view)) drawn.push(this.#mark(step, point.y));
    }
    return drawn;
  }

  #mark(step, y) {
    const [at, colour] = [this.#x(step.at), step.another ? COLOURS.dim : COLOURS.way];
    const made = LOST.includes(step.kind)
      ? element("path", { d: `M${at - 5} ${y - 5}l10 10m0 -10l-10 10`, stroke: COLOURS.bad, "stroke-width": 3 })
      : element("circle", { cx: at, cy: y, r: 4.5, fill: step.kind === "committed" ? COLOURS.back : colour, stroke: colour, "stroke-width": 2 });
    return withTitle(made, `${this.time(step.at, 3)}: ${sentence(step)}`);
  }

  #axis(height) {
    const rough = ((this.#view.to - this.#view.from) / (this.#width - LEFT)) * 110;
    const power = 10 ** Math.floor(Math.log10(rough));
    const gap = [1, 2, 5, 10].map((each) => each * power).find((each) => each >= rough);
    const drawn = [];
    for (let at = Math.ceil(this.#view.from / gap) * gap; at <= this.#view.to; at += gap) {
      const x = this.#x(at);
      drawn.push(element("line", { x1: x, x2: x, y1: TOP, y2: height - 22, stroke: COLOURS.line }));
      if (x < LEFT + 25) continue;
      const anchor = x > this.#width - 40 ? "end" : "middle";
      drawn.push(element("text", { x: anchor === "end" ? this.#width - 2 : x, y: height - 7, "text-anchor": anchor, fill: COLOURS.dim }, this.time(at)));
    }
    return drawn;
  }

  /** Draw everything again, if the picture is visible. */
  draw() {
    const { drawing, way, story, all } = this.#parts;
    if (!drawing.clientWidth) return;
    this.#width = Math.max(WIDTH_MIN, drawing.clientWidth);
    const { brokers, partitions } = this.#model;
    const height = TOP + (1 + brokers.length) * LANE + 24;
    const [partition, offset] = [this.partition, this.#offset(this.partition)];
    const found = recordSteps(this.#model.steps, partition, offset);
    const size = { viewBox: `0 0 ${this.#width} ${height}`, width: this.#width, height };
    const svg = element("svg", { xmlns: SVG, ...size, role: "img", "aria-label": "Brokers over time", "font-family": "system-ui, sans-serif", "font-size": 12 });
    svg.append(element("rect", { width: this.#width, height, fill: COLOURS.back }), ...this.#axis(height));
    svg.append(...this.#down(), ...this.#roles(partition), ...this.#faults(), ...this.#way(found));
    svg.append(element("rect", { width: LEFT - 6, height, fill: COLOURS.back }));
    [this.top, ...brokers.map((each) => `broker ${each}`)].forEach((name, index) => {
      const y = TOP + LANE * index;
      svg.append(element("line", { x1: 0, x2: this.#width, y1: y, y2: y, stroke: COLOURS.line }));
      svg.append(element("text", { x: 10, y: y + 27, fill: COLOURS.text }, name));
    });
    drawing.replaceChildren(svg);
    if (this.live) all.setAttribute("aria-pressed", String(this.#following));
    const place = partitions[partition] ?? "The cluster";
    way.textContent = offset < 0 ? `${place} has no record ${this.live ? "from after this page was opened" : "yet"}` : `The record ${place}@${offset}`;
    story.replaceChildren(...this.#story(found, partition).map((step) => this.#item(step)));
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
    this.#parts.found.hidden = this.live && !words.length; // the console lists all events elsewhere
    if (this.#parts.found.hidden) return;
    const all = this.live ? steps.toReversed() : steps;
    const found = [];
    for (const step of all) {
      if (found.length >= (this.live ? LIVE_EVENTS_MAX : EVENTS_MAX)) break;
      if (OWN.includes(step.kind) && !words.length) continue;
      const text = `${sentence(step)} ${partitions[step.partition] ?? ""}`.toLowerCase();
      if (words.every((word) => text.includes(word))) found.push(step);
    }
    const listed = found.map((step) => `${step.at} ${step.text}`).join("\n");
    if (listed === this.#listed) return;
    this.#listed = listed;
    this.#parts.events.replaceChildren(...found.map((step) => this.#item(step)));
  }

  // --- files -------------------------------------------------------------------------------------

  /** Return the drawing as a URL; outside of the page, its colours cannot be variables. */
  #source() {
    const shown = this.#parts.drawing.firstChild;
    const copy = shown.cloneNode(true);
    const copies = copy.querySelectorAll("*");
    shown.querySelectorAll("*").forEach((each, index) => {
      for (const name of ["fill", "stroke"]) {
        if (each.hasAttribute(name)) copies[index].setAttribute(name, getComputedStyle(each)[name]);
      }
    });
    return `data:image/svg+xml;charset=utf-8,${encodeURIComponent(new XMLSerializer().serializeToString(copy))}`;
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
