// The dialog that resets the offsets of a group. It shows the new offsets before it commits them.

import * as api from "./api.js";
import { byId, count, setOptions, showLine, showTable, onSubmit } from "./dom.js";
import { errorText, notice } from "./notices.js";

const form = byId("reset");
let turn = 0;

/** Open the dialog for a group, or for the position of a record. */
export async function openReset({ group, topic, partition, offset }) {
  const [{ groups }, { topics }] = await Promise.all([api.get("v1/groups"), api.get("v1/topics")]).catch((error) => {
    notice(errorText(error), "bad");
    return [{ groups: [] }, { topics: [] }];
  });
  const reader = groups.find((known) => known.offsets.some((commit) => commit.topic === topic));
  setOptions("reset-groups", groups.map((known) => [known.group_id, ""]));
  setOptions("reset-topic", topics.map((known) => [known.name, known.name]));
  byId("reset-group").value = group ?? reader?.group_id ?? "";
  if (topic !== undefined) byId("reset-topic").value = topic;
  byId("reset-partition").value = partition ?? "";
  byId("reset-to").value = offset === undefined ? "earliest" : "offset";
  byId("reset-number").value = offset ?? 0;
  form.closest("dialog").showModal();
  requestReset(true);
}

async function requestReset(dry) {
  const to = byId("reset-to").value;
  for (const [id, shown] of [["reset-number", ["offset", "shift"].includes(to)], ["reset-time", to === "timestamp"]]) {
    byId(id).closest("label").hidden = byId(id).disabled = !shown;
  }
  const own = ++turn;
  const show = (rows, text, bad) => {
    if (own !== turn) return;
    showTable("reset-offsets", ["Partition", "Committed", "New offset"], rows);
    showLine("reset-about", text, bad);
  };
  if (!form.checkValidity()) return show([], "");
  const time = to === "timestamp" ? new Date(byId("reset-time").value).getTime() : null;
  const body = {
    group: byId("reset-group").value,
    topic: byId("reset-topic").value,
    partition: byId("reset-partition").value === "" ? null : Number(byId("reset-partition").value),
    to,
    value: byId("reset-number").disabled ? time : Number(byId("reset-number").value),
    dry_run: dry,
  };
  try {
    const { offsets } = await api.post("v1/groups/reset-offsets", body);
    if (dry) return show(offsets.map((change) => [change.partition, count(change.previous_offset), count(change.offset)]), "The group reads the record at the new offset next.");
    form.closest("dialog").close();
    return notice(`The offsets of ${body.group} were reset`);
  } catch (error) {
    return show([], errorText(error), true);
  }
}

onSubmit("reset", () => requestReset(false));
form.addEventListener("input", () => requestReset(true));
