// The one path of all actions: each acts once, and reports its result or its failure.

import { byId, showLine } from "./dom.js";
import { errorText, notice } from "./notices.js";

const SLOW_MS = 1_000;
const waiting = new Map(); // the number of running actions for each label

/**
 * Run an action; return true if it succeeded.
 *
 * label: an imperative that names the target, such as "Crash broker 1".
 * work: makes the requests, which time out by themselves.
 * done: the text for a success, or a function that makes it from the result of `work`.
 * line: the id of a line that shows the result instead of a notice.
 * most: how many actions with this label may wait at once. A browser has only six connections to a server.
 */
export async function act(label, work, { done = "", line = null, most = 1 } = {}) {
  const earlier = waiting.get(label) ?? 0;
  if (earlier >= most) {
    notice(`${label} was not sent again, because it is still waiting for a response.`, "bad");
    return false;
  }
  waiting.set(label, earlier + 1);
  const report = line === null ? waitInNotice(label) : waitInLine(line);
  try {
    const result = await work();
    report(typeof done === "function" ? done(result) : done, false);
    return true;
  } catch (error) {
    const outcome = error.mayHaveActed ? "may have taken effect, so check before you repeat it." : "failed:";
    report(`${label} ${outcome} ${errorText(error)}`, true);
    return false;
  } finally {
    waiting.set(label, waiting.get(label) - 1);
    if (waiting.get(label) === 0) waiting.delete(label);
  }
}

function showInNotice(text, bad) {
  if (text !== "") notice(text, bad ? "bad" : "plain");
}

/** Say that a slow action is waiting; return the function that reports its end. */
function waitInNotice(label) {
  let shown = null;
  const timer = setTimeout(() => { shown = notice(`${label}: waiting for the response…`, "plain", true); }, SLOW_MS);
  return (text, bad) => {
    clearTimeout(timer);
    shown?.remove();
    showInNotice(text, bad);
  };
}

/** The same in a line. If the line is hidden or has newer news by then, the end goes to a notice. */
function waitInLine(id) {
  const turn = showLine(id, "Waiting for the response…");
  return (text, bad) => {
    const isOurs = byId(id).turn === turn;
    const isSeen = isOurs && byId(id).checkVisibility();
    if (isOurs) showLine(id, text, bad);
    if (!isSeen) showInNotice(text, bad);
  };
}

/**
 * Let a double click or a held Enter key act once, except on a button with `data-repeat`.
 *
 * Waiting for the response is not enough. It arrives before the second click, and another button
 * may be under the pointer by then.
 */
export function ignoreRepeats() {
  const ignoreIf = (isRepeat) => (event) => {
    if (!isRepeat(event) || event.target.closest("[data-repeat]") !== null) return;
    event.preventDefault();
    event.stopPropagation();
  };
  const isSecondClick = ({ detail, target }) => detail > 1 && target.closest("button") !== null;
  const isHeldEnter = ({ key, repeat, ctrlKey, metaKey, target }) =>
    key === "Enter" && repeat && (ctrlKey || metaKey || !target.matches("textarea"));
  addEventListener("click", ignoreIf(isSecondClick), { capture: true });
  addEventListener("keydown", ignoreIf(isHeldEnter), { capture: true });
}
