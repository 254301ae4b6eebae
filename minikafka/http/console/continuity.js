// Joins the streams of several connections into one history, and marks what is missing from it.

export class Continuity {
  #clusterId = null;
  #latestMs = 0; // the time of the newest event

  /** Note the events of the current connection, [kind, data] each. */
  add(events) {
    if (events.length > 0) this.#latestMs = events.at(-1)[1].time_ms;
  }

  /**
   * Return those of the server's past events that the page lacks. If the server was replaced meanwhile, they begin
   * with a `gap`. Its reason is "restart", "replaced" for another cluster, or "overlap" if its times would go back.
   */
  resume(past, hello) {
    const [formerId, latestMs] = [this.#clusterId, this.#latestMs];
    this.#clusterId = hello.cluster_id;
    if (formerId === null) return past;
    const firstMs = past[0]?.[1].time_ms ?? hello.time_ms;
    const gap = (reason, text) => [["gap", { time_ms: firstMs, reason, text }], ...past];
    const isSame = formerId === hello.cluster_id;
    if ((isSame ? hello.time_ms : firstMs) < latestMs) {
      return gap("overlap", "the cluster was started again with an earlier clock, so the page has removed the former history");
    }
    if (!isSame) return gap("replaced", "another cluster has started at this address; the earlier history is that of the former one");
    if (hello.started_ms > latestMs) return gap("restart", "the cluster was started again");
    return past.filter(([, data]) => data.time_ms > latestMs);
  }
}
