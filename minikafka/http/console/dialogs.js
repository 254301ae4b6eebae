// Dialogs: the token, changes of topics and groups, and confirmations.

import * as api from "./api.js";
import { byId, setText } from "./dom.js";
import { attempt, errorText } from "./notices.js";

/** Add the listeners of the dialogs. */
export function startDialogs() {
  for (const button of document.querySelectorAll("dialog [data-close]")) {
    button.addEventListener("click", () => button.closest("dialog").close());
  }
  const dialog = byId("topic-dialog");
  byId("create").addEventListener("click", () => {
    setText(byId("new-refused"), "");
    dialog.showModal();
    byId("new-name").select();
  });
  dialog.querySelector("form").addEventListener("submit", (event) => {
    event.preventDefault();
    createTopic(dialog, event.submitter);
  });
}

async function createTopic(dialog, button) {
  const optional = (id) => (byId(id).value === "" ? null : Number(byId(id).value));
  const insync = optional("new-insync");
  const body = {
    name: byId("new-name").value,
    partitions: Number(byId("new-partitions").value),
    replication_factor: optional("new-replicas"),
    config: insync === null ? {} : { "min.insync.replicas": insync },
  };
  button.disabled = true;
  try {
    await api.post("v1/topics", body);
    dialog.close();
    byId("new-name").value = "";
  } catch (error) {
    setText(byId("new-refused"), errorText(error));
  } finally {
    button.disabled = false;
  }
}

/** Delete a topic after a confirmation. */
export async function deleteTopic(topic, button) {
  const about = "This deletes all its records.";
  if (!(await askToConfirm(`Delete ${topic}?`, about, "Delete"))) return;
  await attempt(button, `Topic ${topic} deleted`, () => api.remove(api.topicPath(topic)), true);
}

/** Delete the records of a topic after a confirmation. */
export async function emptyTopic(topic, button) {
  const about = "This deletes all its records. The topic and its configs stay.";
  if (!(await askToConfirm(`Empty ${topic}?`, about, "Empty"))) return;
  await attempt(button, `Empty topic ${topic}`, () => api.remove(api.topicPath(topic, "/records")));
}

/** Ask for the new number of a topic's partitions, and add them. */
export async function addPartitions(topic, present, button) {
  const field = byId("grow-total");
  setText(byId("grow-title"), `Add partitions to ${topic}`);
  field.min = field.value = present + 1;
  if (!(await awaitDialog(byId("grow-dialog")))) return;
  const body = { partitions: Number(field.value) };
  await attempt(button, `Add partitions to ${topic}`, () => api.post(api.topicPath(topic, "/partitions"), body));
}

/** Delete a group after a confirmation. */
export async function deleteGroup(group, button) {
  if (!(await askToConfirm(`Delete ${group}?`, "This deletes the group's committed offsets.", "Delete"))) return;
  await attempt(button, `Delete group ${group}`, () => api.post("v1/groups/delete", { group }));
}

/** Ask for a confirmation; return true if the user gives it. */
export function askToConfirm(title, about, yes) {
  setText(byId("sure-title"), title);
  setText(byId("sure-about"), about);
  setText(byId("sure-yes"), yes);
  return awaitDialog(byId("sure-dialog"));
}

function awaitDialog(dialog) {
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true });
  });
}

/** Ask for the token and store it. */
export async function askForToken() {
  const dialog = byId("token-dialog");
  const field = byId("token");
  field.value = "";
  dialog.showModal();
  await new Promise((resolve) => { dialog.addEventListener("close", resolve, { once: true }); });
  if (field.value !== "") api.setToken(field.value);
}
