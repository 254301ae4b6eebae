// What a dialog acts on. A name is not enough, because it can pass to a new topic, group or cluster.
//
// A target has a name for messages. Its identify() asks the server, and returns a text that stays
// the same as long as the target does, or undefined if there is no such target.

import * as api from "./api.js";

const RECREATED = "was deleted and created again";

export function topicTarget(topic) {
  const identify = async () => (await api.get("v1/topics?internal=true")).topics.find(({ name }) => name === topic)?.topic_id;
  return { name: `topic ${topic}`, identify, change: RECREATED };
}

export function clusterTarget() {
  return { name: "the cluster", identify: async () => (await api.get("v1/cluster")).cluster_id, change: "was replaced by another" };
}

/** Return the target for a broker or a dedicated controller. */
export function brokerTarget(id, name = `broker ${id}`) {
  const identify = async () => {
    const { cluster_id: cluster, brokers, controllers } = await api.get("v1/cluster");
    return brokers.includes(id) || controllers.some((node) => node.id === id) ? cluster : undefined;
  };
  return { name, identify, change: "has become part of another cluster" };
}

/** A group has no id, so its committed offsets stand for it. They are what an action destroys. */
export function groupTarget(name) {
  const identify = async () => {
    const { groups, problem } = await api.get("v1/groups");
    const group = groups.find((known) => known.group_id === name);
    if (group === undefined && problem !== null) throw new Error(`group ${name} cannot be read, because ${problem}.`);
    return group?.offsets.map((commit) => [commit.topic, commit.partition, commit.committed_offset].join()).sort().join(" ");
  };
  return { name: `group ${name}`, identify, change: "has committed other offsets" };
}

/** Fix a target as it is now; return a function that throws if it is gone or has become another. */
export async function fixTarget({ name, identify, change }) {
  const first = await identify();
  if (first === undefined) throw new Error(`there is no ${name}.`);
  return async () => {
    const now = await identify();
    if (now === undefined) throw new Error(`${name} no longer exists.`);
    if (now !== first) throw new Error(`${name} ${change} since this dialog opened. Close the dialog, and open it again.`);
  };
}
