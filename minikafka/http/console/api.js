// Requests to the HTTP API, with the token if there is one.

const TOKEN = "minikafka.token";
const TIMEOUT_MS = 35_000; // the server gives up on most requests after 30 s, and knows more about the cause

/** An error response: Kafka's name of the error, and a message. */
export class Refused extends Error {
  mayHaveActed = false; // the request can change the cluster, and its response is missing

  constructor(status, name, message) {
    super(message);
    this.status = status;
    this.name = name;
  }
}

/** Store the token until the tab is closed. */
export function setToken(token) {
  sessionStorage.setItem(TOKEN, token);
}

export function hasToken() {
  return sessionStorage.getItem(TOKEN) !== null;
}

function headers(more = {}) {
  if (!hasToken()) return more;
  // A header consists of bytes, and the server compares them with the UTF-8 of its token.
  const bytes = Array.from(new TextEncoder().encode(sessionStorage.getItem(TOKEN)), (byte) => String.fromCharCode(byte)).join("");
  if (/[\0-\x1f\x7f]/.test(bytes)) throw new Refused(401, "INVALID TOKEN", "a token cannot contain control characters");
  return { ...more, Authorization: `Bearer ${bytes}` };
}

async function parseError(response) {
  try {
    const { error } = await response.json();
    return new Refused(response.status, error.name, error.message);
  } catch {
    return new Refused(response.status, `HTTP ${response.status}`, response.statusText);
  }
}

async function send(method, path, body, signal) {
  const options = { method, headers: headers(), signal, cache: "no-store", redirect: "error" };
  if (body !== undefined) {
    options.headers = headers({ "Content-Type": "application/json" });
    options.body = JSON.stringify(body);
  }
  const response = await fetch(path, options);
  if (!response.ok) throw await parseError(response);
  return response;
}

/** Return the JSON of a response. The time limit also withdraws a request that the browser has not sent yet. */
async function request(method, path, body, signal) {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return await (await send(method, path, body, signal ? AbortSignal.any([signal, timeout]) : timeout)).json();
  } catch (error) {
    if (error instanceof Refused || signal?.aborted) throw error;
    const missing = timeout.aborted
      ? new Refused(0, "TIMED OUT", `the server did not respond within ${TIMEOUT_MS / 1_000} s`)
      : new Refused(0, "NOT CONNECTED", "no response has arrived from the server; is minikafka still running?");
    throw Object.assign(missing, { mayHaveActed: method !== "GET" });
  }
}

/** Return the response to a GET. */
export function get(path, signal) {
  return request("GET", path, undefined, signal);
}

/** Return the response to a POST. */
export function post(path, body, signal) {
  return request("POST", path, body, signal);
}

/** Return the response to a DELETE. */
export function remove(path) {
  return request("DELETE", path);
}

/** Return the path of a topic, followed by `rest`. */
export function topicPath(topic, rest = "") {
  return `v1/topics/${encodeURIComponent(topic)}${rest}`;
}

/** Yield lists of events, [kind, data] each, as they arrive; those before hello are past. */
export async function* events(signal) {
  const response = await send("GET", "v1/events?offsets=true&past=true&state=true", undefined, signal);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop();
    yield blocks.map(eventOf).filter((event) => event !== null);
  }
}

function eventOf(block) {
  let kind = null;
  let data = null;
  for (const line of block.split("\n")) {
    if (line.startsWith("event: ")) kind = line.slice(7);
    else if (line.startsWith("data: ")) data = line.slice(6);
  }
  return kind === null || data === null ? null : [kind, JSON.parse(data)];
}
