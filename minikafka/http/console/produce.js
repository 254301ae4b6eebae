// The dialog that writes a record.

import * as api from "./api.js";
import { openDialog } from "./dialogs.js";
import { byId, count, setOptions, showLine } from "./dom.js";
import { errorText } from "./notices.js";
import { TYPES } from "./record.js";
import { showChoice } from "./selection.js";
import { topicTarget } from "./targets.js";

const PARTS = ["key", "value"];
let keyless = 0; // the number of records without a key or a partition so far

/** Open the dialog; partition "" leaves the choice to the key. written() runs after each record. */
export function openProduce(topic, partition, written) {
  const types = new Map(); // the schema type of each subject
  openDialog("produce", {
    title: `Produce to ${topic}`,
    target: topicTarget(topic),
    staysOpen: true,
    async fill(signal) {
      const [{ partitions }] = await Promise.all([api.get(api.topicPath(topic), signal), loadTypes(types, signal)]);
      showChoice("to-partition", [["", "automatic"], ...partitions.map((_, number) => [String(number), number])], partition);
      for (const part of PARTS) {
        setOptions(`${part}-schema`, [["", "none: plain text"], ...[...types].map(([name, type]) => [name, `${name} (${TYPES[type]})`])]);
        byId(`${part}-schema`).value = types.has(`${topic}-${part}`) ? `${topic}-${part}` : "";
      }
      updateFields(types);
      byId("produce").addEventListener("change", () => updateFields(types), { signal });
    },
    read: () => readRecord(types),
    async save(record) {
      const isFree = record.key === null && record.partition === undefined;
      const body = isFree ? { ...record, partitioner: null, partition: await nextPartition(topic) } : record;
      const place = await api.post(api.topicPath(topic, "/records"), body);
      written();
      return place;
    },
    done: ({ partition: number, offset }) =>
      `Sent to partition ${number}, ${offset < 0 ? "without acknowledgement" : `offset ${count(offset)}`}`,
  });
}

/** Return the next of the partitions that can take a record, as a Kafka producer chooses one without a key. */
async function nextPartition(topic) {
  const [{ partitions }, { brokers_up: up }] = await Promise.all([api.get(api.topicPath(topic)), api.get("v1/cluster")]);
  const available = partitions.filter(({ leader }) => up.includes(leader));
  if (available.length === 0) throw new Error(`no partition of ${topic} has a running leader. Replicas shows how to get one.`);
  return available[keyless++ % available.length].partition;
}

/** Plain text can be written even if the schemas are unavailable. */
async function loadTypes(types, signal) {
  try {
    for (const { subject, type } of (await api.get("v1/subjects", signal)).subjects) types.set(subject, type);
  } catch (error) {
    showLine("produced", `The schemas are unknown: ${errorText(error)}`, true);
  }
}

function updateFields(types) {
  byId("value").disabled = byId("value-schema").disabled = byId("tombstone").checked;
  byId("partitioner").disabled = byId("to-partition").value !== "";
  for (const part of PARTS) {
    byId(`${part}-message`).closest("label").hidden = types.get(byId(`${part}-schema`).value) !== "PROTOBUF";
  }
  byId("native").closest("label").hidden = !PARTS.some((part) => ["AVRO", "PROTOBUF"].includes(types.get(byId(`${part}-schema`).value)));
}

/** A line without = is a header without a value. One in HTTP's notation would silently become a long name. */
function readHeader(line) {
  const at = line.indexOf("=");
  if (at < 0 ? line.includes(":") : /:\s/.test(line.slice(0, at))) throw new Error(`write the header as ${line.replace(/:\s*/, "=")}, with = after its name.`);
  return at < 0 ? { key: line } : { key: line.slice(0, at), value: line.slice(at + 1) };
}

function readRecord(types) {
  const partition = byId("to-partition").value;
  const record = {
    key: byId("key").value || null,
    value: byId("tombstone").checked ? null : byId("value").value,
    headers: byId("headers").value.split("\n").filter((line) => line.trim() !== "").map(readHeader),
    ...(partition === "" ? { partitioner: byId("partitioner").value || null } : { partition: Number(partition) }),
    acks: Number(byId("acks").value),
  };
  for (const part of PARTS) {
    const subject = byId(`${part}-schema`).value;
    const message = (types.get(subject) === "PROTOBUF" && byId(`${part}-message`).value.trim()) || null;
    if (subject !== "" && record[part] !== null) record[`${part}_schema`] = { subject, message, native_json: byId("native").checked };
  }
  return record;
}

byId("produce").addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) byId("produce").requestSubmit();
});
