// The dialog that writes a record.

import * as api from "./api.js";
import { byId, count, setOptions, showLine, setText, onSubmit } from "./dom.js";
import { errorText } from "./notices.js";
import { TYPES } from "./record.js";

const PARTITIONERS = ["java", "librdkafka"];
const PARTS = ["key", "value"];
let current = { topic: null };
let types = new Map();

/** Open the dialog; done() runs after each record. */
export async function openProduce(topic, partitions, partition, done) {
  const same = current.topic === topic;
  current = { topic, done };
  setText(byId("produce-title"), `Produce to ${topic}`);
  const hashes = PARTITIONERS.map((name) => [name, `by the key, with the partitioner ${name}`]);
  setOptions("to-partition", [["", "by the key"], ...hashes, ...Array.from({ length: partitions }, (_, n) => [n, n])]);
  byId("to-partition").value = partition;
  showLine("produced", "");
  try {
    types = new Map((await api.get("v1/subjects")).subjects.map((schema) => [schema.subject, schema.type]));
  } catch (error) {
    showLine("produced", errorText(error), true);
  }
  for (const part of PARTS) {
    setOptions(`${part}-schema`, [["", "none: plain text"], ...[...types].map(([name, type]) => [name, `${name} (${TYPES[type]})`])]);
    if (!same) byId(`${part}-schema`).value = types.has(`${topic}-${part}`) ? `${topic}-${part}` : "";
  }
  updateFields();
  byId("produce").closest("dialog").showModal();
}

function updateFields() {
  byId("value").disabled = byId("value-schema").disabled = byId("tombstone").checked;
  for (const part of PARTS) {
    byId(`${part}-message`).closest("label").hidden = types.get(byId(`${part}-schema`).value) !== "PROTOBUF";
  }
}

async function send() {
  const place = byId("to-partition").value;
  const partitioner = PARTITIONERS.includes(place) ? place : null;
  const body = {
    key: byId("key").value || null,
    value: byId("tombstone").checked ? null : byId("value").value,
    headers: byId("headers").value.split("\n").filter((line) => line.trim() !== "").map((line) => {
      const at = line.indexOf("=");
      return at < 0 ? { key: line } : { key: line.slice(0, at), value: line.slice(at + 1) };
    }),
    partition: place === "" || partitioner ? null : Number(place),
    partitioner,
    acks: Number(byId("acks").value),
  };
  for (const part of PARTS) {
    const subject = byId(`${part}-schema`).value;
    const message = (types.get(subject) === "PROTOBUF" && byId(`${part}-message`).value.trim()) || null;
    if (subject !== "" && body[part] !== null) body[`${part}_schema`] = { subject, message };
  }
  try {
    const { partition, offset } = await api.post(api.topicPath(current.topic, "/records"), body);
    showLine("produced", `Sent to partition ${partition}, ${offset < 0 ? "without acknowledgement" : `offset ${count(offset)}`}`);
    current.done();
  } catch (error) {
    showLine("produced", errorText(error), true);
  }
}

onSubmit("produce", send);
byId("produce").addEventListener("change", updateFields);
byId("produce").addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) byId("produce").requestSubmit();
});
