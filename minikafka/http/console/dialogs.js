// The one way to open a dialog, and the dialogs that change topics and groups.

import { act } from "./actions.js";
import * as api from "./api.js";
import { byId, setText, showLine } from "./dom.js";
import { clusterTarget, fixTarget, groupTarget, topicTarget } from "./targets.js";

/**
 * Open a dialog with a fresh form, for a target that cannot change afterwards.
 *
 * id: the id of the dialog or of its form.
 * title: an imperative that names the target. It is also the label of the action.
 * target: see targets.js. If it is gone or has become another, `save` does not run.
 * fill(signal): fills the form. The signal aborts when the dialog closes, which removes listeners.
 * read(button): returns the form's values at the click, because the user can type on while the target is checked.
 * save(values, signal): the work of the action.
 * done: as for `act`.
 * staysOpen: keep the dialog open after a success.
 */
export function openDialog(id, { title, target = clusterTarget(), fill, read, save, done, staysOpen = false }) {
  const dialog = byId(id).closest("dialog");
  const form = dialog.querySelector("form");
  const line = dialog.querySelector("[data-result]").id;
  return act(title, async () => {
    const checkTarget = await fixTarget(target);
    // A slow response must not change the target of a dialog that the user has opened meanwhile.
    if (dialog.open) throw new Error("another dialog is open.");
    dialog.opening?.abort();
    const opening = new AbortController();
    dialog.opening = opening;
    const { signal } = opening;
    form.reset();
    setText(dialog.querySelector("h3"), title);
    showLine(line, "");
    await fill?.(signal);
    if (signal.aborted) return;
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      act(title, async () => {
        const values = read?.(event.submitter);
        await checkTarget();
        const result = await save(values, signal);
        if (!staysOpen && !signal.aborted) dialog.close();
        return result;
      }, { done, line });
    }, { signal });
    // The event comes late, so it may belong to the previous opening.
    dialog.addEventListener("close", () => dialog.open || opening.abort(), { signal });
    dialog.showModal();
  });
}

/** Open a dialog that only asks for a confirmation. `yes` is the text of its button. */
export function confirmAction({ about, yes, ...rest }) {
  return openDialog("sure-dialog", { fill: () => showQuestion(about, yes), ...rest });
}

/** Fill the dialog of confirmations. */
export function showQuestion(about, yes) {
  setText(byId("sure-about"), about);
  setText(byId("sure-yes"), yes);
}

/** Add the listeners of the dialogs. */
export function startDialogs() {
  for (const button of document.querySelectorAll("dialog [data-close]")) {
    button.addEventListener("click", () => button.closest("dialog").close());
  }
  byId("create").addEventListener("click", () => {
    openDialog("topic-dialog", { title: "Create a topic", read: readNewTopic, save: (body) => api.post("v1/topics", body) });
  });
}

function readNewTopic() {
  const optional = (id) => (byId(id).value === "" ? null : Number(byId(id).value));
  const insync = optional("new-insync");
  return {
    name: byId("new-name").value,
    partitions: Number(byId("new-partitions").value),
    replication_factor: optional("new-replicas"),
    config: insync === null ? {} : { "min.insync.replicas": insync },
  };
}

export function deleteTopic(topic) {
  confirmAction({
    title: `Delete topic ${topic}`,
    about: "This deletes all its records.",
    yes: "Delete",
    target: topicTarget(topic),
    save: () => api.remove(api.topicPath(topic)),
    done: `Topic ${topic} deleted`,
  });
}

export function emptyTopic(topic) {
  confirmAction({
    title: `Empty topic ${topic}`,
    about: "This deletes all its records. The topic and its configs stay.",
    yes: "Empty",
    target: topicTarget(topic),
    save: () => api.remove(api.topicPath(topic, "/records")),
    done: `Topic ${topic} emptied`,
  });
}

/** Ask for the new number of a topic's partitions, and add them. */
export function addPartitions(topic, present) {
  const field = byId("grow-total");
  openDialog("grow-dialog", {
    title: `Add partitions to ${topic}`,
    target: topicTarget(topic),
    fill: () => { field.min = field.value = present + 1; },
    read: () => ({ partitions: Number(field.value) }),
    save: (body) => api.post(api.topicPath(topic, "/partitions"), body),
    done: `Partitions added to ${topic}`,
  });
}

export function deleteGroup(group) {
  confirmAction({
    title: `Delete group ${group}`,
    about: "This deletes the group's committed offsets.",
    yes: "Delete",
    target: groupTarget(group),
    save: () => api.post("v1/groups/delete", { group }),
    done: `Group ${group} deleted`,
  });
}
