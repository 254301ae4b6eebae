// A search: one fixed question, and one cursor that pages through its answer or follows new records.

import * as api from "./api.js";

export const PAGE = 50;
export const ROWS_MAX = 1_000;
export const OVERFLOW = "more records arrived than the list holds";
const FOLLOW_LIMIT = 250;

export class Search {
  rows = []; // [key, record] each, at most ROWS_MAX
  matches = 0; // including those that have left the rows
  searched = 0;
  aborted = 0; // the records that it has left out
  unstable = new Map(); // the offsets of each partition that an open transaction has hidden from it
  spans = new Map(); // the current offsets of each partition
  unavailable = new Map(); // the reason for each partition that the last response lacks
  error = null;
  isBusy = false;
  hasAnswer = false;
  /** Once the cursor has turned to new records: the number of older offsets that it has left unread. */
  older = null;
  /** Why the cursor no longer fits the topic, so that a new search must replace this one. */
  outdated = null;
  #cursor = null; // the offsets to read next, as the server's ranges; null before the first response
  #firstEnds = new Map(); // where each partition ended when the search began; null if the search has missed a part
  #control = new AbortController();
  #changed;

  /**
   * question: the `topic`, the `filter` of every request, and the `start` of the first one.
   * changed() runs after each response.
   */
  constructor(question, changed) {
    this.question = question;
    this.#changed = changed;
  }

  get hasTurned() {
    return this.older !== null;
  }

  /** Return the number of offsets before the cursor's end, in the partitions that can be read. */
  get left() {
    const ranges = (this.#cursor ?? []).filter((range) => !this.unavailable.has(range.partition));
    return ranges.reduce((sum, range) => sum + (range.end_offset ?? range.start_offset) - range.start_offset, 0);
  }

  /** Return true if the topic may have matches that are not among the rows, and that paging would reach. */
  get hasMore() {
    if (this.hasTurned) return this.older + this.left > 0 || this.matches > this.rows.length;
    return this.#cursor === null || this.#cursor.length > 0;
  }

  /** Add up to `wanted` matches at the end of the rows. */
  page(wanted) {
    const total = this.matches + wanted;
    return this.#run(async () => {
      const where = this.#cursor === null ? this.question.start : { ranges: this.#cursor };
      const got = await this.#request({ ...where, limit: Math.min(total - this.matches, ROWS_MAX) });
      for (const { partition, end_offset: end } of got.partitions) {
        if (this.#firstEnds.has(partition)) continue;
        this.#firstEnds.set(partition, end);
        this.#noteUnstable(partition, got);
      }
      for (const partition of this.unavailable.keys()) this.#firstEnds.set(partition, null);
      this.#cursor = got.remaining;
      this.rows = [...this.rows, ...this.#accept(got)].slice(-ROWS_MAX);
      return this.matches < total && this.left > 0;
    });
  }

  /** Return true if `follow` may find something. endOf(partition) is its high watermark. */
  isBehind(endOf) {
    return !this.hasTurned || this.#rangesBehind(endOf).length > 0;
  }

  /** Return the ranges that are worth a request, each up to its current end. The server opens a reader for each one. */
  #rangesBehind(endOf) {
    const isBehind = ({ partition, start_offset }) =>
      this.error !== null || this.unavailable.has(partition) || start_offset !== endOf(partition);
    return this.#cursor.filter(isBehind).map(({ partition, start_offset }) => ({ partition, start_offset }));
  }

  /** Add the records that have arrived since the last call, before the rows. The first page must be the newest. */
  follow(endOf) {
    if (!this.hasTurned) {
      if (this.error !== null) return this.page(PAGE);
      this.older = this.left;
      this.#cursor = [...this.#firstEnds].map(([partition, end]) => ({ partition, start_offset: end ?? 0 }));
    }
    return this.#run(async () => {
      const ranges = this.#rangesBehind(endOf);
      if (ranges.length === 0) return false;
      // Without a text every record is a row, so reading them all would only load the cluster.
      const arrived = ({ partition, start_offset: start }) => (endOf(partition) ?? start) - start - (this.unstable.get(partition) ?? 0);
      if (this.question.filter.text === "" && ranges.reduce((sum, range) => sum + arrived(range), 0) > ROWS_MAX) {
        this.outdated = OVERFLOW;
        return false;
      }
      const got = await this.#request({ order: "oldest", ranges, limit: FOLLOW_LIMIT });
      this.outdated = ranges.map((range) => this.#whyOutdated(range)).find(Boolean) ?? null;
      if (this.outdated !== null) return false;
      for (const { partition } of got.partitions) this.#noteUnstable(partition, got);
      const finished = got.partitions.map(({ partition, end_offset }) => ({ partition, start_offset: end_offset }));
      const latest = new Map([...this.#cursor, ...finished, ...got.remaining].map((range) => [range.partition, range]));
      this.#cursor = [...latest.values()];
      this.rows = [...this.#accept(got).reverse(), ...this.rows].slice(0, ROWS_MAX);
      await this.#updateOpenRows(ranges);
      if (this.question.filter.text === "" && this.left > ROWS_MAX) this.outdated = OVERFLOW;
      return this.outdated === null && this.left > 0;
    });
  }

  stop() {
    this.#control.abort();
  }

  #noteUnstable(partition, got) {
    const range = got.unstable.find((each) => each.partition === partition);
    if (range === undefined || this.question.filter.isolation !== "read_committed") this.unstable.delete(partition);
    else this.unstable.set(partition, range.end_offset - range.start_offset);
  }

  /** Read the rows of open transactions again if their partition has moved, because that may be their end. */
  async #updateOpenRows(moved) {
    const open = Map.groupBy(this.rows.map(([, record]) => record).filter((record) => record.transaction === "open"), (record) => record.partition);
    let ranges = moved.filter(({ partition }) => open.has(partition)).map(({ partition }) => {
      const offsets = open.get(partition).map(({ offset }) => offset);
      return { partition, start_offset: Math.min(...offsets), end_offset: Math.max(...offsets) + 1 };
    });
    const { topic, filter } = this.question;
    while (ranges.length > 0) {
      const got = await api.post(api.topicPath(topic, "/search"), { ...filter, ranges, limit: ROWS_MAX }, this.#control.signal);
      const fresh = new Map(got.records.map((record) => [`${record.partition} ${record.offset}`, rowOf(record)]));
      this.rows = this.rows.map((row) => fresh.get(`${row[1].partition} ${row[1].offset}`) ?? row);
      ranges = got.unavailable.length > 0 ? [] : got.remaining;
    }
  }

  #whyOutdated({ partition, start_offset: position }) {
    const span = this.spans.get(partition);
    if (span === undefined || this.unavailable.has(partition)) return null;
    if (this.#firstEnds.get(partition) === null) return `partition ${partition} is available again`;
    if (position > span.end_offset) return `partition ${partition} has lost records`;
    return position < span.start_offset ? `records of partition ${partition} were deleted` : null;
  }

  /** Repeat a step while it returns true. A step that fails or is stopped leaves the cursor where it was. */
  async #run(step) {
    this.#control = new AbortController();
    this.isBusy = true;
    try {
      while (await step()) this.#changed();
    } catch (error) {
      if (!this.#control.signal.aborted) this.error = error;
    }
    this.isBusy = false;
    this.hasAnswer = true;
  }

  async #request(body) {
    const { topic, filter } = this.question;
    const got = await api.post(api.topicPath(topic, "/search"), { ...filter, ...body }, this.#control.signal);
    this.error = null;
    this.hasAnswer = true;
    for (const span of got.partitions) this.spans.set(span.partition, span);
    this.unavailable = new Map(got.unavailable.map(({ partition, message }) => [partition, message]));
    return got;
  }

  /** Count a response, and return its rows. */
  #accept({ records, searched, aborted }) {
    this.searched += searched;
    this.aborted += aborted;
    this.matches += records.length;
    return records.map(rowOf);
  }
}

/** A row's key is its content, because an offset can get another record. */
function rowOf(record) {
  return [JSON.stringify(record), record];
}
