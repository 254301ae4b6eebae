// The dialog that resets the offsets of a group. It commits exactly the offsets that it has shown.

import * as api from "./api.js";
import { openDialog } from "./dialogs.js";
import { byId, count, setOptions, setText, showLine, showTable } from "./dom.js";
import { errorText } from "./notices.js";
import { showChoice } from "./selection.js";
import { fixTarget, groupTarget, topicTarget } from "./targets.js";

const PATH = "v1/groups/reset-offsets";
const RETRY_MS = 1_000;
const form = byId("reset");
const submit = form.querySelector("[type=submit]");

/** Open the dialog for a group, whose topic the user chooses, or for a record, whose group the user chooses. */
export function openReset({ group, topic, partition, offset }) {
  const isForGroup = group !== undefined;
  let plan = null; // what the table shows
  let request = null;

  const preview = async (closed) => {
    request?.abort();
    request = new AbortController();
    const signal = AbortSignal.any([closed, request.signal]);
    const body = readForm();
    plan = null;
    showPlan(null, body === null ? describeMissingField(isForGroup && topic === undefined) : "Reading the offsets…");
    showLine("reset-result", "");
    if (body !== null) await loadPlan(body, signal);
  };

  const loadPlan = async (body, signal) => {
    try {
      const made = await makePlan(body, signal);
      signal.throwIfAborted();
      plan = made;
      if (plan.isNewGroup) showPlan(plan, `There is no group ${plan.group}. Check the name, or create the group with these offsets.`, true);
      else showPlan(plan, "The group reads the record at the new offset next.");
    } catch (error) {
      if (signal.aborted) return;
      showPlan(null, errorText(error), true);
      // The error advises stopping the consumers, and no input follows that.
      if (error.name === "NON_EMPTY_GROUP") setTimeout(() => signal.aborted || loadPlan(body, signal), RETRY_MS);
    }
  };

  const fill = async (closed) => {
    const [{ groups }, { topics }] = await Promise.all([api.get("v1/groups", closed), api.get("v1/topics?internal=true", closed)]);
    const names = topics.filter((known) => !known.internal || known.name === topic).map((known) => known.name);
    const reader = groups.find((known) => known.offsets.some((commit) => commit.topic === topic));
    setOptions("reset-groups", groups.map((known) => [known.group_id, ""]));
    showChoice("reset-topic", [...(topic === undefined ? [["", "choose a topic"]] : []), ...names.map((name) => [name, name])], topic ?? "");
    byId("reset-topic").disabled = !isForGroup;
    byId("reset-group").disabled = isForGroup;
    byId("reset-group").value = group ?? reader?.group_id ?? "";
    byId("reset-partition").value = partition ?? "";
    byId("reset-to").value = offset === undefined ? "earliest" : "offset";
    byId("reset-number").value = offset ?? 0;
    form.addEventListener("input", () => preview(closed), { signal: closed });
    preview(closed);
  };

  openDialog("reset", {
    title: isForGroup ? `Reset the offsets of ${group}` : `Reset a group's offsets in ${topic}`,
    target: isForGroup ? groupTarget(group) : topicTarget(topic),
    fill,
    read: () => plan,
    save: commit,
    done: (done) => `The offsets of ${done.group} in ${done.topic} were ${done.isNewGroup ? "set, which created the group" : "reset"}`,
  });
}

function describeMissingField(lacksOffsets) {
  if (byId("reset-topic").value === "") return `${lacksOffsets ? "The group has no committed offsets. " : ""}Choose the topic whose offsets you want to set.`;
  const field = form.querySelector("input:invalid");
  return `${field.labels[0].firstChild.textContent}: ${field.validationMessage}`;
}

/** Show the fields that the chosen position needs; return the request, or null if the form is incomplete. */
function readForm() {
  const to = byId("reset-to").value;
  for (const [id, shown] of [["reset-number", ["offset", "shift"].includes(to)], ["reset-time", to === "timestamp"]]) {
    byId(id).closest("label").hidden = byId(id).disabled = !shown;
  }
  if (!form.checkValidity()) return null;
  const time = to === "timestamp" ? new Date(byId("reset-time").value).getTime() : null;
  return {
    group: byId("reset-group").value,
    topic: byId("reset-topic").value,
    partition: byId("reset-partition").value === "" ? null : Number(byId("reset-partition").value),
    to,
    value: byId("reset-number").disabled ? time : Number(byId("reset-number").value),
  };
}

/** Return the new offsets, with checks that their topic and their group are still the same. */
async function makePlan(body, signal) {
  const { group, topic } = body;
  const isNewGroup = (await groupTarget(group).identify()) === undefined;
  const checks = await Promise.all([topicTarget(topic), ...(isNewGroup ? [] : [groupTarget(group)])].map(fixTarget));
  const { offsets } = await api.post(PATH, { ...body, dry_run: true }, signal);
  return { group, topic, isNewGroup, checks, offsets };
}

function showPlan(plan, text, bad = false) {
  const rows = (plan?.offsets ?? []).map((change) => [change.partition, count(change.previous_offset), count(change.offset)]);
  showTable("reset-offsets", ["Partition", "Committed", "New offset"], rows);
  showLine("reset-about", text, bad);
  setText(submit, plan?.isNewGroup ? "Create the group" : "Reset");
  submit.disabled = plan === null;
}

async function commit(plan) {
  const { group, topic } = plan;
  await Promise.all(plan.checks.map((check) => check()));
  await api.post(PATH, { group, topic, to: "offsets", offsets: plan.offsets.map(({ partition, offset }) => ({ partition, offset })) });
  return plan;
}
